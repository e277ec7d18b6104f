"""`overview`: all clusters on one screen.

The Home tab and the daily post come from here too. All are built from the stored snapshots and the `hourly_facts`,
which have their own thread and lease, so that they delay no poll.
"""
