"""TLS certificates of nodes, the cluster CA and ACME settings: facts and checks."""
