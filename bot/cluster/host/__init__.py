"""Operating system facts and commands: network, disk, clock, packages, repositories, systemd and SSH."""
