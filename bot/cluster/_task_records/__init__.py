"""Who did what according to Proxmox's task lists, for `history`."""
