"""Recognize the step of `--force --timeout`, which a Stop still changes while it runs.

The step waits and forces on its node, because the bot may reach that node only through the guest. So the worker has to
deliver a Stop, and the node decides whether it came in time.
"""

from bot.core.action import Step
from bot.core.step_intents import TimedForce

CANCEL_FORCE = "cancel-force"
"""With this further argument and the ticket's ID, the step's command only cancels the power cut."""
CANCELLED_MARK = "the forced stop was cancelled"


def is_cancellable_force(step: Step) -> bool:
    """Return whether the step takes `CANCEL_FORCE`."""
    return isinstance(step.intent, TimedForce) and step.intent.can_cancel


def was_force_cancelled(step_output: str) -> bool:
    """Return whether the step has left a guest running that it would otherwise have forced off."""
    return CANCELLED_MARK in step_output.splitlines()
