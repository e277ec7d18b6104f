"""A node's interfaces, bridges and name resolution, and what it can reach."""
