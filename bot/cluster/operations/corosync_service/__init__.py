"""The checks and guards for taking corosync down on a node, by `corosync stop` or `restart` or by a reboot."""
