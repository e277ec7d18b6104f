"""The backups on each storage, and what they, the jobs (`pve.vzdump_jobs`) and failed tasks mean for each guest."""
