"""The `certs acme` subcommands: publicly trusted certificates through Proxmox VE's ACME client."""
