"""The commands that can be routine, as (action, subcommand). `routine.py` decides for each plan."""

MIGRATE = ("guest", "migrate")
DISABLE_JOB = ("replication", "disable")
COMMANDS = frozenset(
    {
        ("guest", "snapshot"),
        ("guest", "start"),
        ("guest", "resume"),
        ("guest", "unlock"),
        ("guest", "backup"),
        ("updates", "refresh"),
        ("pmxcfs", "backup"),
        ("audit", "export"),
        ("history", "export"),
        MIGRATE,
        DISABLE_JOB,
    }
)
