"""Simulate corosync, its links and the QDevice."""
