"""Building blocks for changing a cluster: step guards, corosync.conf updates, create and join."""
