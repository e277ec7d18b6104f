"""A cluster on its first node: what is looked at, what forbids it, the step, and what is left where that fails."""
