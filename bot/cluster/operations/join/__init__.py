"""Joining a node, shared by `join`, `build` and `diagnose join`: facts, checks, steps and reports."""
