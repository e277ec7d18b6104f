"""Simulate creating a cluster, and adding and removing nodes."""
