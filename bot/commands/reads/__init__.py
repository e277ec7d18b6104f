"""Gather a command's facts, and list the reads that the read-only login allows."""
