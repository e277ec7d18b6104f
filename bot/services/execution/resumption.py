"""End an unknown outcome without an answer: follow the step again, or conclude from a power cut that it is over.

A resumed run only reads. People may have worked on the cluster by hand meanwhile, and an emergency may have passed it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial

from bot.approvals.integrity import integrity_error
from bot.approvals.lost_step import find_doubtful_steps, find_followable_step, switches_power_off
from bot.approvals.repository import CorruptRequestError, RequestRepository, RequestUpdate
from bot.approvals.request import Progress, Request, State, StepRun, Transition, Trigger
from bot.core.events import EventType
from bot.core.i18n import Text
from bot.core.step_ticket import StepOutcome
from bot.services.execution.step_monitor import StepMonitor
from bot.services.periodic import Job

INTERVAL_S = 5.0
MAX_THREADS = 4
_MAX_LOST = 1_000


@dataclass(frozen=True)
class LostStepWatch:
    """Every replica checks every unknown outcome. The request's lock lets only one of them act."""

    requests: RequestRepository
    step_monitor: StepMonitor

    def jobs_by_request(self) -> Mapping[str, Job]:
        """Return a job for each request, because a silent node takes long to ask."""
        lost = self.requests.find((State.INDETERMINATE,), limit=_MAX_LOST)
        return {request.id: partial(self._check, request) for request in lost}

    def check_all(self) -> None:
        for check in self.jobs_by_request().values():
            check()

    def _check(self, request: Request) -> None:
        power_cut = self._find_completed_power_cut(request)
        if power_cut:
            ended = Transition(Trigger.RECONCILE, _ENDED_BY_CUT.format(id=power_cut.id))
            self._apply(request, RequestUpdate(moved=ended))
            return
        run = find_followable_step(request)
        if run and self._can_follow(request, run):
            self._apply(request, _resume_update(request, run))

    def _find_completed_power_cut(self, request: Request) -> Request | None:
        """Return the power cut that approvers let pass, once the BMC has confirmed that the step's node was off."""
        if request.is_shared or not request.stop_by:  # see `admit_power_cut`
            return None
        nodes = {request.plan.steps[run.number].on for run in find_doubtful_steps(request)}
        admitted_ids: list[str] = []
        for entry in self.requests.line():
            if entry.id == request.id:
                admitted_ids += entry.overruled_by
        for id_ in admitted_ids:
            try:
                power_cut = self.requests.get(id_)
            except CorruptRequestError:
                continue  # the repository has logged it
            if power_cut and nodes <= _find_switched_off(power_cut):
                return power_cut
        return None

    def _can_follow(self, request: Request, run: StepRun) -> bool:
        if not self.step_monitor.can_execute(request):
            return False
        parent_events = self.requests.events(request.parent_id) if request.parent_id else ()
        if integrity_error(request, self.requests.events(request.id), parent_events):
            return False
        return self.step_monitor.read_outcome(request, run.number) is not StepOutcome.UNKNOWN

    def _apply(self, checked: Request, update: RequestUpdate) -> None:
        def edit(current: Request, _at_us: int) -> RequestUpdate | None:
            is_unchanged = current.state is State.INDETERMINATE and current.fence == checked.fence
            return update if is_unchanged else None

        self.requests.change(checked.id, edit)


def _find_switched_off(request: Request) -> set[str]:
    nodes: set[str] = set()
    for run in request.steps:
        step = request.plan.steps[run.number]
        if run.progress is Progress.DONE and switches_power_off(step):
            nodes.add(step.on)
    return nodes


def _resume_update(request: Request, run: StepRun) -> RequestUpdate:
    """Leave the run without a worker, so that a dispatcher has it taken over as after a crash."""
    why = _RESUMED.format(number=run.number + 1, node=request.plan.steps[run.number].on)
    resumed = Transition(Trigger.RESUME, why, {"fence": request.fence + 1, "owner": ""})
    return RequestUpdate(moved=resumed, step=replace(run, progress=Progress.STARTED, output="", finished_us=None))


def was_resumed(requests: RequestRepository, request: Request) -> bool:
    """Return whether a running request has had an unknown outcome. It then sends no step, not even that one again."""
    if request.fence <= 1:
        return False
    return any(event.kind == EventType.RUN_INDETERMINATE for event in requests.events(request.id))


_RESUMED = Text("{node} shows the status of step {number} again, so the bot follows it")
_ENDED_BY_CUT = Text("The step may have run. It is over, because request {id} has cut the power of its node")
NOT_CONTINUED = Text(
    "Step {number} was not started, because the bot had lost track of this run. Request the rest again."
)
