"""The running corosync daemon: its loaded configuration, unit and package, and its and pmxcfs's logs."""
