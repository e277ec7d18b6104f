"""`pve-cluster-bot init`: set up the bot from the address of one node."""
