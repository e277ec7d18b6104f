"""Parsers for generic output formats, and helpers for per-node results."""
