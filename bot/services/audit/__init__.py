"""/pve-cluster audit: what happened, asked where people are. Reads the bot's own ledger, no node."""
