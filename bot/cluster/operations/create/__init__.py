"""Cluster creation, shared by `create` and `build`: facts, checks, the step and failure reports."""
