"""Facts from /etc/pve and the Proxmox VE API: members, guests, storage, replication and migration.

`qm`, `pct`, `pvesh` and `ha-manager` take seconds to start, so a change runs them for the change itself, and reads
state without them: `guests.state` asks a guest's process and QEMU's monitor, and resources.pl builds /cluster/resources
from /etc/pve. The guards before a node's drain and reboot keep `qm list` and `pct list`.

When a round asks one node for several of the API's lists (resources, tasks, backup jobs), one Perl process answers them
(`combined_reads`). If it fails, or the login is read-only, each list is read by itself.
"""
