"""Run the steps of a claimed request, each at most once.

A step is stored as started before it is sent, and only the worker that stored that sends it. A worker that takes over
a run therefore reads a started step's outcome from the node. It sends the step itself only if the node proves that it
never arrived, and then under the same single-use ticket.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from bot.approvals import outcomes, rollout_outcomes
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Progress, Request, State, StepRun, Transition, Trigger
from bot.approvals.timers import NOT_RUN
from bot.core.action import NodeUnreachableError, Report
from bot.core.bmc import NODE_OFF, powered_on
from bot.core.i18n import Text, UserError
from bot.core.units import SECOND_US
from bot.services.execution.background import find_tasks, follows_task
from bot.services.execution.bmc_steps import BmcStep
from bot.services.execution.handover import Handover
from bot.services.execution.polling import poll
from bot.services.execution.protocols import RunSupport
from bot.services.execution.resumption import NOT_CONTINUED, was_resumed
from bot.services.execution.run_store import RunStore
from bot.services.execution.silent_node import NodeOffError
from bot.services.execution.step_monitor import StepMonitor, UnreadableStatusError
from bot.services.execution.stop_delivery import StopDelivery
from bot.services.execution.stopping import RunStoppedError, read_unless_stopped


@dataclass(frozen=True)
class StepRunner:
    """Takes one claimed request through its steps. Each method returns the request as it is stored afterwards.

    Attributes:
        before: The facts from just before the first step, for the report. None if this worker has not read them.
    """

    requests: RequestRepository
    store: RunStore
    support: RunSupport
    step_monitor: StepMonitor
    before: Any

    def run_all(self, request: Request) -> Request:
        """Run the remaining steps, until the run ends or goes on in the background."""
        for number, step in enumerate(request.plan.steps):
            if follows_task(step):
                request = self.store.release_cluster(request)
            elif request.steps[number].progress is not Progress.DONE:
                request = self._run_step(request, number)
            if _has_left_foreground(request):
                return request
        return self.support.finisher.finish(request, self.before)

    def _run_step(self, request: Request, number: int) -> Request:
        step = request.plan.steps[number]
        is_new = request.steps[number].progress is Progress.TODO

        # A run whose outcome was unknown only follows its lost step. Much may have changed since its recheck.
        is_new_change = is_new and not step.wait
        if is_new_change and not request.stop_by and was_resumed(self.requests, request):
            return self._abort_before_step(request, number, NOT_CONTINUED.format(number=number + 1))

        if step.on_bmc:
            return self._run_bmc_step(request, number)
        if is_new:
            return self._run_new_step(request, number)
        return self._take_over_step(request, number)

    def _run_new_step(self, request: Request, number: int) -> Request:
        if self._is_too_late(request, number):
            return self.store.postpone_before_step(request, NOT_RUN)
        fence_error = self._find_fence_error(request, number)
        if fence_error:
            return self._abort_before_step(request, number, fence_error)

        request = self._record_start(request, number)
        if _has_left_foreground(request):
            return request
        if not request.plan.steps[number].wait:
            request = self._send(request, number)
        return self._await_step(request, number)

    def _take_over_step(self, request: Request, number: int) -> Request:
        """Follow a step that an earlier worker has stored as started. That voids its ticket if it was never sent."""
        if not self._is_too_late(request, number) and self._may_resend(request, number):
            request = self.store.renew_start(request, number)
            if not request.stop_by:
                request = self._send(request, number)
        return self._await_step(request, number)

    def _run_bmc_step(self, request: Request, number: int) -> Request:
        is_new = request.steps[number].progress is Progress.TODO
        if is_new:
            request = self._record_start(request, number)
            if request.state is not State.RUNNING:
                return request
        ended = self._bmc_step(request, number).run(must_send=is_new)
        return self._end_step(request, ended)

    def _bmc_step(self, request: Request, number: int) -> BmcStep:
        check_stop = partial(self.store.check_stop, request)
        return BmcStep(request, number, self.step_monitor, self.requests.clock_us, check_stop)

    def _is_too_late(self, request: Request, number: int) -> bool:
        """Return whether this is a child's first change, and its rollout's window has ended while it prepared."""
        if number == 0 or number != rollout_outcomes.preparation_steps(request):
            return False
        return self.requests.clock_us() >= (request.execute_by_us or 0)

    def _may_resend(self, request: Request, number: int) -> bool:
        # Only a plan with waits is worth it: aborting a drain or a reboot halfway leaves a node out of service.
        if not request.plan.has_waits or request.plan.steps[number].wait:
            return False
        if was_resumed(self.requests, request):
            return False
        if not self.step_monitor.is_unsent(request, number):
            return False
        return self._find_fence_error(request, number) is None

    def _find_fence_error(self, request: Request, number: int) -> Text | None:
        """Return why a change must not be sent, if it relies on a power-off that an earlier worker confirmed."""
        steps = request.plan.steps
        if steps[number].wait:
            return None

        last_bmc_steps = {}
        for earlier, step in enumerate(steps[:number]):
            if step.on_bmc:
                last_bmc_steps[step.on] = earlier

        for node, earlier in last_bmc_steps.items():
            if powered_on([steps[earlier]]):
                continue
            if request.steps[earlier].fence == request.fence:
                continue  # this worker has seen the node off, and has not been interrupted since
            doubt = self._bmc_step(request, earlier).recheck()
            if doubt:
                return _FENCE_OUTDATED.format(node=node, why=doubt)
        return None

    def _record_start(self, request: Request, number: int) -> Request:
        """Store the step as started, or end the run if it was stopped or the step cannot start."""
        try:
            boot_id = self._read_boot_id(request, number)
        except RunStoppedError:
            boot_id = ""  # the write below sees the Stop
        except UserError as error:
            return self._give_up_start(request, number, error)

        request = self.store.record_start(request, number, boot_id)
        if request.state is State.RUNNING and request.stop_by:
            return self._abort_before_step(request, number, outcomes.stopped_message(request, number))
        return request

    def _read_boot_id(self, request: Request, number: int) -> str:
        """Return the boot ID of a command's node, by which a later read can tell that it has restarted."""
        step = request.plan.steps[number]
        if step.wait or step.on_bmc:
            return ""
        read = partial(self.step_monitor.boot_id, request, number)
        check_stop = partial(self.store.check_stop, request)

        def attempt() -> str | NodeUnreachableError:
            try:
                return read_unless_stopped(read, check_stop)
            except NodeUnreachableError as error:
                check_stop()
                return error

        # An earlier step may have restarted sshd or pmxcfs, so later steps retry for a while.
        limit_s = self.step_monitor.pace.reconnect_s if number > 0 else 0
        for result in poll(attempt, limit_s, self.step_monitor.sleep, self.step_monitor.now_us):
            if isinstance(result, str):
                return result
            failure = result
        raise failure

    def _give_up_start(self, request: Request, number: int, error: UserError) -> Request:
        node = request.plan.steps[number].on
        is_silent = isinstance(error, NodeUnreachableError) and not isinstance(error, UnreadableStatusError)
        if not is_silent:
            return self._abort_before_step(request, number, _CANNOT_START.format(node=node, why=error.text))

        reason = _NEVER_STARTED.format(node=node, why=error.text)
        if rollout_outcomes.may_postpone(request, request.steps[number]):
            return self.store.postpone_before_step(request, reason)
        return self._abort_before_step(request, number, reason)

    def _send(self, request: Request, number: int) -> Request:
        error = self.step_monitor.start(request, number)
        if error:
            # The step may have started all the same. Only its node can tell, so it is still followed.
            return self.store.record_output(request, number, error)
        return request

    def _await_step(self, request: Request, number: int) -> Request:
        handover = Handover(self.requests, self.step_monitor, request, number)
        if request.plan.steps[number].wait:
            ended = self._follow_wait(request, number)
        else:
            ended = self._follow_command(request, number, handover)

        forced = handover.find_successor(ended)
        if forced:
            transition = outcomes.transition_for_handover(request, ended, forced)
            return self.store.record_result(request, ended, None, transition)
        return self._end_step(request, self.step_monitor.accept_silence(request, ended))

    def _follow_wait(self, request: Request, number: int) -> StepRun:
        on_output = partial(self.store.record_output, request, number)
        check_stop = partial(self.store.check_stop, request)
        return self.step_monitor.wait(request, number, on_output, check_stop, self._seconds_left(request, number))

    def _follow_command(self, request: Request, number: int, handover: Handover) -> StepRun:
        if request.plan.absence_s(number):
            ended = self._wait_out_absence(request, number)
            if ended:
                return ended

        on_output = self._build_output_handler(request, number)
        check_stop = partial(self.store.check_stop, request)
        age_s = 0.0
        if request.steps[number].fence != request.fence:  # an earlier worker has started it
            age_s = request.plan.steps[number].timeout_s - self._seconds_left(request, number)
        stop_delivery = StopDelivery(self.store, self.step_monitor, request, number)

        def on_active() -> None:
            stop_delivery.deliver()
            handover.end_task()

        return self.step_monitor.follow(request, number, on_output, check_stop, age_s, on_active)

    def _wait_out_absence(self, request: Request, number: int) -> StepRun | None:
        """Wait for a node that its own step has taken away. Return None once it is back, or else the step's end."""
        run = request.steps[number]
        try:
            is_back = self.step_monitor.wait_out_absence(request, number, partial(self.store.check_stop, request))
        except RunStoppedError:
            return replace(run, progress=Progress.UNKNOWN)
        except NodeOffError:
            note = NODE_OFF.format(node=request.plan.steps[number].on).render(self.step_monitor.language)
            return replace(run, progress=Progress.UNKNOWN, output=note)
        if is_back:
            return None
        # As if the following wait had timed out, which leaves the cluster unlocked.
        return replace(run, progress=Progress.FAILED)

    def _build_output_handler(self, request: Request, number: int) -> Callable[[str], object]:
        if request.plan.steps[number].kill_on_timeout:
            return partial(self.store.record_output, request, number)
        due_us = self.step_monitor.now_us() + self._seconds_left(request, number) * SECOND_US
        return self.support.watch_step(request, number, due_us)

    def _seconds_left(self, request: Request, number: int) -> float:
        """Return the rest of a step's timeout, which counts from its stored start."""
        elapsed_us = self.requests.clock_us() - (request.steps[number].started_us or 0)
        return request.plan.steps[number].timeout_s - elapsed_us / SECOND_US

    def _end_step(self, request: Request, ended: StepRun) -> Request:
        if ended.progress is Progress.DONE:
            return self.store.record_result(request, ended, None)
        if ended.progress is not Progress.UNKNOWN and find_tasks(request):
            return self.store.release_cluster(request, ended)  # the tasks of earlier steps are still followed
        if rollout_outcomes.may_postpone(request, ended):
            return self.store.postpone_after_step(request, ended)
        if ended.progress is Progress.NEVER and ended.number == 0:
            return self.store.record_result(request, ended, None)  # nothing ran, so there is nothing to report

        # The report has to see the step's result, which is stored only together with it.
        steps = list(request.steps)
        steps[ended.number] = ended
        failed = replace(request, steps=tuple(steps))
        end = partial(self.store.record_result, request, ended)
        return self.support.finisher.end_with_failure_report(failed, ended.number, self.before, end)

    def _abort_before_step(self, request: Request, number: int, reason: Text) -> Request:
        """Abort the run, and report the state that earlier steps have left."""
        if find_tasks(request):
            return self.store.release_cluster(request)  # the tasks of earlier steps are still followed

        def abort(report: Report | None) -> Request:
            transition = outcomes.with_failure_report(Transition(Trigger.ABORT, reason), report)
            return self.store.record_end(request, transition, report)

        if number == 0:
            return abort(None)
        return self.support.finisher.end_with_failure_report(request, number, self.before, abort)


def _has_left_foreground(request: Request) -> bool:
    """Return whether the run has ended, or only follows Proxmox tasks from now on."""
    return request.state is not State.RUNNING or request.is_background


_NEVER_STARTED = Text("{node} does not respond, so this step was never started: {why}")
_CANNOT_START = Text("This step on {node} was never started: {why}")
_FENCE_OUTDATED = Text("The run was interrupted, and cannot confirm that {node} is still off: {why}")
