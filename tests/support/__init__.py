"""Builders, fakes and harnesses shared by several test packages."""
