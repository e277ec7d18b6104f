"""The `update NODE` command."""
