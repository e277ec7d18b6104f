"""Simulate the commands that read and change guests."""
