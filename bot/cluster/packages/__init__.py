"""Pending updates, repositories, dpkg and kernels: facts, checks and scripts."""
