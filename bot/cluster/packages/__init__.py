"""Pending updates, dpkg and kernels: facts, checks and scripts."""
