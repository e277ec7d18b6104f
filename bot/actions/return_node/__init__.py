"""The `return NODE` command."""
