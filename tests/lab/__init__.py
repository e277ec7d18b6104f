"""Tests on containers with real systemd, sshd and corosync, and the tools that run them. Start with `lab.py`."""
