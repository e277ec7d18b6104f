"""Health checks that span subsystems, and the ranking and grouping of their findings."""
