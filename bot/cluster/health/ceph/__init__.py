"""Checks of Ceph: its health, OSDs that are down, and what these mean for nodes and storages."""
