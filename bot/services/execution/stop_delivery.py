"""Deliver a Stop to a running command that takes one. A restore ends, and a timed force does not cut the guest's power.

Its clean shutdown goes on until its timeout: the guest has been asked already, and a reboot still has to start it.
"""

from contextlib import suppress
from dataclasses import dataclass

from bot.approvals.request import Request
from bot.core.action import Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.probe_arguments import STOP
from bot.core.step_intents import RestoreGuest
from bot.core.step_ticket import ticket_id
from bot.core.timed_force import CANCEL_FORCE, is_cancellable_force
from bot.services.execution.run_store import RunStore
from bot.services.execution.step_monitor import StepMonitor


@dataclass
class StopDelivery:
    """One started step. The command that cancels is that approved step itself, with further arguments."""

    store: RunStore
    monitor: StepMonitor
    request: Request
    number: int
    _is_confirmed: bool = False

    def deliver(self) -> None:
        """Try once. Call this on every poll: it is safe to repeat, and only the node's confirmation is announced."""
        step = self.request.plan.steps[self.number]
        if isinstance(step.intent, RestoreGuest):
            argument, confirmation = STOP, _STOPPING_RESTORE
        elif is_cancellable_force(step):
            argument, confirmation = CANCEL_FORCE, _CANCELLED
        else:
            return
        if self._is_confirmed:
            return
        current = self.store.reload(self.request)
        if not current.stop_by:
            return
        ticket = ticket_id(self.request.id, self.number)
        exit_, _output = self.monitor.probe_task(self.request, self.number, argument, ticket)
        if exit_ != 0:
            return
        with suppress(UserError):  # database outage
            self.store.post(current, Report(Severity.NOTE, confirmation.format(node=step.on)))
            self._is_confirmed = True


_CANCELLED = Text(
    "{node} has cancelled the power cut. The clean shutdown cannot be taken back, so the request waits for it until "
    "the timeout",
    code="request.force-cancelled",
)
_STOPPING_RESTORE = Text("{node} is stopping the restore", code="request.restore-stopping")
