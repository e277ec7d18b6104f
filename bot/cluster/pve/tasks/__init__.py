"""Facts about Proxmox VE's tasks: the running ones, their history and their logs."""
