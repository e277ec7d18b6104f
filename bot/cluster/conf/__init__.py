"""corosync.conf as a file: parsing, editing, comparing and linting. See `corosync` for the daemon."""
