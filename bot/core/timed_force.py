"""Recognize the step of `--force --timeout`, the only command that a Stop still changes while it runs.

The step waits and forces on its node, because the bot may reach that node only through the guest. So the worker has to
deliver a Stop, and the node decides whether it came in time.
"""

TIMED_FORCE_NAME = "shut-down-or-force"
CANCEL_FORCE = "cancel-force"
"""With this further argument and the ticket's ID, the step's command only cancels the power cut."""
CANCELLED_MARK = "the forced stop was cancelled"


def can_cancel_force(argv: tuple[str, ...]) -> bool:
    """Return whether a stored step takes `CANCEL_FORCE`. An earlier release's would ignore it, and run again."""
    return argv[3:4] == (TIMED_FORCE_NAME,) and CANCEL_FORCE in argv[2]


def was_force_cancelled(step_output: str) -> bool:
    """Return whether the step has left a guest running that it would otherwise have forced off."""
    return CANCELLED_MARK in step_output.splitlines()
