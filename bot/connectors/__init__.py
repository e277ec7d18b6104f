"""Adapters for external systems other than Slack and the database. Its subpackages are independent."""
