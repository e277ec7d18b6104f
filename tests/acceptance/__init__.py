"""The acceptance suite, which runs the bot against disposable Proxmox VE hosts. See docs/acceptance.md."""
