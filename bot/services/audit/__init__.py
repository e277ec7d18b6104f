"""`/pve-cluster audit`: query, chart and export the bot's ledger. Nothing here contacts a node."""
