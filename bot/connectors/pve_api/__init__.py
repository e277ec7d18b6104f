"""The Proxmox VE API client, a second way to tell whether a node is up. All use of proxmoxer belongs here."""
