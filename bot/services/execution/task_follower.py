"""Follow the Proxmox tasks of a run that has released its cluster.

Each poll is short and needs no claim: any replica may do the next one, and a step's end is recorded only once.
"""

from dataclasses import dataclass, replace

from bot.approvals.repository import RequestRepository, RequestUpdate
from bot.approvals.request import Progress, Request, State, StepRun
from bot.core.action import NOT_YET
from bot.core.bmc import NODE_OFF
from bot.core.probe_arguments import STOP
from bot.core.units import MINUTE_US, SECOND_US
from bot.services.execution.background import find_tasks
from bot.services.execution.protocols import RunSupport
from bot.services.execution.silent_node import NodeOffError, PowerWatch
from bot.services.execution.step_monitor import StepMonitor

_CHECK_FOR_US = 3 * MINUTE_US  # a storage can be slow to list right after a backup
_UNFINISHED = frozenset({Progress.TODO, Progress.STARTED})


@dataclass(frozen=True)
class TaskFollower:
    """The waits of a run in the background.

    Attributes:
        stopping_us: Since when this process has tried to stop each request's tasks, without news from them.
        power_watches: The watch on each task's node, by request and step.
    """

    requests: RequestRepository
    step_monitor: StepMonitor
    support: RunSupport
    stopping_us: dict[str, int]
    power_watches: dict[str, dict[int, PowerWatch]]

    def poll(self, request: Request) -> Request:
        """Probe each unfinished task once, and stop it if somebody has pressed Stop."""
        tasks = find_tasks(request)
        for number in tasks:
            if request.steps[number].progress is Progress.TODO:
                started = StepRun(number, Progress.STARTED, request.fence, started_us=self.requests.clock_us())
                request = self._update(request, number, RequestUpdate(step=started))
        for number, upid in tasks.items():
            if request.state is State.RUNNING and request.steps[number].progress is Progress.STARTED:
                request = self._probe(request, number, upid)
        if self.have_ended(request):
            self.stopping_us.pop(request.id, None)
            self.power_watches.pop(request.id, None)
        return request

    def have_ended(self, request: Request) -> bool:
        return all(request.steps[number].progress not in _UNFINISHED for number in find_tasks(request))

    def may_check_again(self, request: Request) -> bool:
        """Return whether a result that could not be read is worth another attempt."""
        ended_us = max(run.finished_us or 0 for run in request.steps)
        return not request.stop_by and self.requests.clock_us() < ended_us + _CHECK_FOR_US

    def _probe(self, request: Request, number: int, upid: str) -> Request:
        arguments = (upid, STOP) if request.stop_by else (upid,)
        exit_, output = self.step_monitor.probe_task(request, number, *arguments)
        run = replace(request.steps[number], output=output, finished_us=self.requests.clock_us())
        has_responded = exit_ is not None
        has_new_output = output != request.steps[number].output

        if has_responded and exit_ != NOT_YET:
            progress = Progress.FAILED if exit_ else Progress.DONE
            return self._end_wait(request, replace(run, progress=progress, exit=exit_))
        if has_responded and has_new_output:  # a Stop ends one guest's backup at a time
            self.stopping_us.pop(request.id, None)

        if self._is_node_off(request, number, has_responded=has_responded):
            # As for any wait whose node is off.
            note = NODE_OFF.format(node=request.plan.steps[number].on).render(self.step_monitor.language)
            return self._end_wait(request, replace(run, progress=Progress.FAILED, exit=NOT_YET, output=note))
        if self._gives_up(request, number):
            return self._end_wait(request, replace(run, progress=Progress.FAILED))
        if not has_responded and self.support.has_node_failed(request, number):
            return self._end_wait(request, replace(run, progress=Progress.FAILED))

        if has_new_output:
            return self._update(request, number, RequestUpdate(heard=(number, output)))
        return request

    def _end_wait(self, request: Request, ended: StepRun) -> Request:
        return self._update(request, ended.number, RequestUpdate(step=ended))

    def _is_node_off(self, request: Request, number: int, *, has_responded: bool) -> bool:
        watches = self.power_watches.setdefault(request.id, {})
        power = watches.setdefault(number, self.step_monitor.watch_power(request, number))
        power.note_poll(has_responded=has_responded)
        try:
            power.check()
        except NodeOffError:
            return True
        return False

    def _gives_up(self, request: Request, number: int) -> bool:
        """Return whether the wait has timed out, or a Stop has had no effect, as on a node that is down."""
        now_us = self.requests.clock_us()
        if request.stop_by:
            since_us = self.stopping_us.setdefault(request.id, now_us)
            return now_us - since_us >= self.step_monitor.pace.grace_s * SECOND_US
        return now_us >= (request.steps[number].started_us or 0) + request.plan.steps[number].timeout_s * SECOND_US

    def _update(self, request: Request, number: int, update: RequestUpdate) -> Request:
        def edit(current: Request, _at_us: int) -> RequestUpdate | None:
            is_unchanged = current.steps[number].progress is request.steps[number].progress
            return update if current.state is State.RUNNING and is_unchanged else None

        return self.requests.change(request.id, edit)
