"""The checks and steps that several actions share: migrating guests, HA maintenance and rebooting a node.

These are whole procedures. They build on the health checks, on `placement` and on the building blocks in `changes`.
"""
