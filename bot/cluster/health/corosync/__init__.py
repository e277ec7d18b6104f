"""Checks of corosync: membership, quorum, links and the service itself."""
