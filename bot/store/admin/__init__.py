"""Maintenance that an operator starts from the shell: migrate, copy, recover and erase."""
