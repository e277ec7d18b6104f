"""Corosync links: argument types, live state, checks of existing and planned links, and failover tests."""
