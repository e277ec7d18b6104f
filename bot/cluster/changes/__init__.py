"""Building blocks for changing a cluster: step guards, corosync.conf updates, create and join.

The health checks use these, so nothing here may use a health check. Whole procedures are in `operations`.
"""
