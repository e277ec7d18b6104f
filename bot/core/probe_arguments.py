"""The arguments that a worker may add to an approved step's command. `CANCEL_FORCE` in `timed_force` is one more.

None of them comes from a user. A task's ID comes from a node, and is passed on only if it has exactly that form.
"""

import re

HAND_OVER = "hand-over"
"""A forced stop's command then only ends the task of the clean shutdown that it has overruled."""
STOP = "stop"
"""After the task's ID: the wait that follows a backup then stops it. Before a ticket's ID: a restore's command then
only tells that ticket's restore to end."""
RESTORE_STOPPED_MARK = "the restore was stopped"

_STARTED = re.compile(r"^started task (UPID:[\w.-]+(?::[0-9A-F]{8,9}){3}:vzdump:\d*:root@pam:)$", re.MULTILINE)


def find_upid(output: str) -> str:
    """Return the task that a step started, or "" if its output names none."""
    match = _STARTED.search(output)
    return match[1] if match else ""
