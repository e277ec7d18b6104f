"""Building blocks for changing a cluster: step guards, corosync.conf updates, create and join.

The health checks and `placement` use these, so nothing here may use them. Whole procedures are in `operations`.
"""
