"""Renderers that turn the simulated state into the exact text of real tools and files."""
