"""Operating system facts and commands: network, disk, clock, packages, systemd and SSH."""
