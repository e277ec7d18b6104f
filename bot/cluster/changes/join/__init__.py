"""A node that joins a cluster: who joins whom, over which addresses, and what stands in the way."""
