"""Plan `update` and `reboot` for several nodes, or for a later time, under one approval."""
