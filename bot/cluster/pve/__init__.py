"""Facts from /etc/pve and the Proxmox VE API: members, guests, storage, replication and migration."""
