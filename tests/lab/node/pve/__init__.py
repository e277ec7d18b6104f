"""Stand-ins for the Proxmox VE commands of a lab node, acting on its real corosync and systemd.

Each command has a module of the same name with a `run` function. State is stored in the real locations: /etc/pve,
/etc/corosync and /var/lib/pve-cluster.

The commands start thousands of times per test run, and importing `re` alone takes as long as starting Python. Slow
imports are therefore deferred, and parsed JSON and corosync.conf values are unannotated to avoid `typing`.
"""
