"""End the Proxmox task of a clean shutdown or reboot, for the forced request that has overruled it.

The command is that request's own approved step, with one more argument. Its card says that it cancels the task.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass

from bot.approvals.integrity import integrity_error
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Progress, Request, State, StepRun
from bot.core.claims import ClaimType, GuestStep
from bot.core.i18n import UserError
from bot.core.probe_arguments import HAND_OVER
from bot.core.step_intents import ForceOff, ResetVm
from bot.services.execution.step_monitor import StepMonitor

# What `qm` and `pct` print when their task is ended or killed (pve-common 9.2.1, RESTEnvironment.pm).
_INTERRUPTED = re.compile(r"received interrupt|got unexpected control message")
_TIMED_OUT = re.compile(r"VM quit/powerdown failed|container did not stop")


@dataclass
class Handover:
    """One started step. Any other Stop leaves its task alone: a guest whose reboot is cancelled may stay off."""

    requests: RequestRepository
    monitor: StepMonitor
    request: Request
    number: int
    _ended_for: Request | None = None

    def end_task(self) -> None:
        """Try once. Call this on every poll, because the task may not exist yet."""
        with suppress(UserError):  # database outage
            for forced, number in self._find_forced_steps():
                if forced.state is State.APPROVED:
                    exit_, _output = self.monitor.probe_task(forced, number, HAND_OVER)
                    if exit_ == 0:
                        self._ended_for = forced
                    return

    def find_successor(self, ended: StepRun) -> Request | None:
        """Return the forced request to which the step gave way. Any other failure, as of a reboot's start, stands."""
        if ended.progress is not Progress.FAILED:
            return None
        if self._ended_for:
            return self._ended_for
        # An earlier worker may have ended the task, or the reply was lost.
        for forced, _number in self.monitor.retry_write(lambda: [*self._find_forced_steps()]):
            if _INTERRUPTED.search(ended.output) or (forced.is_open and _TIMED_OUT.search(ended.output)):
                return forced
        return None

    def _find_forced_steps(self) -> Iterator[tuple[Request, int]]:
        """Yield each overruling request that forces this step's guest, with the number of its own step for that."""
        clean_steps = _guest_steps(self.request, ClaimType.CLEAN_STOP)
        guests = {(step.node, step.guest) for step in clean_steps if step.number == self.number}
        if not guests:
            return
        for forced in _load_overruling(self.requests, self.request):
            for step in _guest_steps(forced, ClaimType.FORCE):
                intent = forced.plan.steps[step.number].intent
                can_hand_over = isinstance(intent, ForceOff | ResetVm) and intent.can_hand_over
                if (step.node, step.guest) in guests and can_hand_over:
                    yield forced, step.number


def _load_overruling(requests: RequestRepository, request: Request) -> Iterator[Request]:
    entry = next((entry for entry in requests.line() if entry.id == request.id), None)
    for id_ in sorted(entry.overruled_by if entry else ()):
        other = requests.get(id_)
        if other and not integrity_error(other, requests.events(id_)):
            yield other


def _guest_steps(request: Request, claim_type: ClaimType) -> tuple[GuestStep, ...]:
    claims = request.plan.claims
    return claims.steps if claims and claims.type is claim_type else ()
