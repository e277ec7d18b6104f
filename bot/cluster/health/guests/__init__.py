"""Checks of guests: those that are down, paused, locked or run twice, their tasks and their backups."""
