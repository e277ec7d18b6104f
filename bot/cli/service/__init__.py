"""`pve-cluster-bot service`: install the bot as a systemd service."""
