"""The `history` command: what the bot, its users and Proxmox VE did to a guest, node or cluster."""
