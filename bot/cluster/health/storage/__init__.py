"""Checks of storages, their pools, and replication between them."""
