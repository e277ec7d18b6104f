"""Check and plan the migration of a node's guests, for `evacuate` and for a drain."""
