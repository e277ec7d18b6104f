"""The immutable state of the simulated hosts, and the rules for votes, networks, replication and certificates."""
