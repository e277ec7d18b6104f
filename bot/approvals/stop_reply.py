"""What Stop does to a run that is not at a wait."""

from bot.approvals.request import Progress, Request
from bot.core.i18n import Text, join_texts
from bot.core.step_intents import RestoreGuest
from bot.core.timed_force import is_cancellable_force


def is_at_timed_force(request: Request) -> bool:
    """Return whether the current step may be waiting to force a guest off, which a Stop cancels."""
    run = request.current_step
    if run is None or run.progress is not Progress.STARTED:
        return False
    return is_cancellable_force(request.plan.steps[run.number])


def is_at_restore(request: Request) -> bool:
    """Return whether the current step is a running restore, which a Stop ends."""
    run = request.current_step
    if run is None or run.progress is not Progress.STARTED:
        return False
    return isinstance(request.plan.steps[run.number].intent, RestoreGuest)


def describe_stop(request: Request, before_next_step: Text) -> Text:
    """Cover both cases, because only the worker that follows the step knows whether its node responds."""
    run = request.current_step
    if run is None:
        return _CHECKING
    if run.progress is Progress.TODO:
        return before_next_step
    effect = _LAST_STEP if run.number == len(request.steps) - 1 else before_next_step
    step = request.plan.steps[run.number]
    if is_at_timed_force(request):
        return _AT_TIMED_FORCE.format(node=step.on)
    if is_at_restore(request):
        effect = _AT_RESTORE.format(node=step.on)
    if step.on_bmc:
        return _AT_BMC
    if step.until_silent:
        return effect
    if_silent = _IF_AWAY if request.plan.absence_s(run.number) else _IF_SILENT
    return join_texts((effect, if_silent.format(node=step.on)), " ")


_CHECKING = Text("All steps have run. The bot still checks the result, unless the node is silent.")
_LAST_STEP = Text("The last step cannot be interrupted. If it finishes, its result stands.")
_AT_TIMED_FORCE = Text(
    "The bot asks {node} to cancel the power cut, and confirms that in the request's thread. If the timeout is over "
    "before {node} gets this, the guest is forced off all the same. The clean shutdown goes on, and no later step starts."
)
_AT_RESTORE = Text("The bot asks {node} to stop the restore and remove what it has created, unless it is complete.")
_AT_BMC = Text("The bot sends nothing more to the BMC. What the BMC has already accepted still happens.")
_IF_SILENT = Text("If {node} is silent, the bot stops waiting in about 2 minutes at most, and the outcome is unknown.")
_IF_AWAY = Text("If {node} is silent, the bot stops waiting now.")
