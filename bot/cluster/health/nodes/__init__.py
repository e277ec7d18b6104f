"""Checks of each node: its daemons, units, packages, certificates and power. `host` has those of the machine below."""
