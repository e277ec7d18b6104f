"""Failed tasks that no later success has resolved.

`tasks`, `backups`, the health checks and the alerts all ask here. In `bot.cluster`, `pve.tasks.excuses` recognizes
slips, `backups.failed_tasks` drops those that a backup's verdict covers, `health.failed_tasks` gives each failure its
subject, and `placement.failed_targets` derives the nodes to avoid.
"""
