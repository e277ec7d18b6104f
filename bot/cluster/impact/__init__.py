"""What the loss of a node costs, or has cost.

`targets` says where a guest could start without its node, `ceph` and `outage` what else fails with the node, and
`verdicts` what becomes of each guest. No answer from the lost node is needed.
"""
