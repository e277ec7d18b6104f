"""Backup jobs, the backups on each storage, and what they mean for each guest."""
