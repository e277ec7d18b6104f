"""The `reboot NODE` command."""
