"""Check and plan HA node maintenance, for `maintenance` and for a drain."""
