"""The Ceph cluster on the nodes: its health, and taking a node's daemons down and back up."""
