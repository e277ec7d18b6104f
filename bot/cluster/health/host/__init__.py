"""Checks of the machine under Proxmox VE. The registry finds the `CHECK` of each module here."""
