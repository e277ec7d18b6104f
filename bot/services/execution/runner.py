"""Execute an approved request: recheck it, claim it, run each step at most once, and report the result.

A worker that takes over a run reads each started step's outcome from the node. It never repeats the step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, TypeVar

import structlog

from bot.approvals import outcomes, rollout_outcomes
from bot.approvals.integrity import integrity_error
from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import (
    ClusterBusyError,
    CorruptRequestError,
    RequestRepository,
    RequestUpdate,
)
from bot.approvals.request import NEVER_RAN, Progress, Request, State, StepRun, Transition, Trigger
from bot.approvals.timers import NOT_RUN, transition_for_missed_start
from bot.cluster.backups.running import follows_task
from bot.commands.plans.planner import stale_reason
from bot.commands.processor import CommandProcessor
from bot.commands.replies.button_check import FOR_LATER
from bot.core import progress
from bot.core.action import NodeUnreachableError, Report, Severity
from bot.core.bmc import NODE_OFF, powered_on
from bot.core.claims import Claims, conflicts
from bot.core.errors import BotError
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan
from bot.core.run_result import NEVER_RAN_KEY, UNSENT_KEY
from bot.core.times.windows import is_within
from bot.core.units import SECOND_US
from bot.services.approval_service import LookupFactory, UserDirectory
from bot.services.execution.authorization import approval_error
from bot.services.execution.background import find_tasks, with_task_results
from bot.services.execution.bmc_steps import BmcStep
from bot.services.execution.children import OUTDATED_CODE, RETRY_US, ChildCheck, FreshPlans, scope_error
from bot.services.execution.failed_saves import find_failed_save
from bot.services.execution.handover import Handover
from bot.services.execution.later_emergencies import with_later_emergencies
from bot.services.execution.memory_wait import require_memory
from bot.services.execution.report_stop import ReportStop
from bot.services.execution.restored_ha_states import observe_ha_states
from bot.services.execution.resumption import NOT_CONTINUED, was_resumed
from bot.services.execution.silent_node import NodeOffError, PowerWatch
from bot.services.execution.snapshot_logs import with_snapshot_logs
from bot.services.execution.step_monitor import StepMonitor, UnreadableStatusError
from bot.services.execution.stopping import RunStoppedError, finish_or_detach, read_unless_stopped, refine_or_keep
from bot.services.execution.task_follower import TaskFollower
from bot.services.execution.turns import is_behind_run, require_turn, stop_overruled, supersede_passed
from bot.services.execution.unprotected_disks import report_unprotected, with_disk_warning
from bot.services.periodic import ShutdownRequestedError
from bot.services.waits import snapshot_freeze
from bot.services.waits.expiry import explain_missed_start
from bot.services.waits.failed_attempts import recording_failure

log = structlog.get_logger()
MAX_RECHECKED = 10_000


T = TypeVar("T")
Clock = Callable[[], int]
SETTLE_POLL_S = 2.0
ResultRenderer = Callable[[Request, Report], tuple[OutboundMessage, ...]]
"""Render a run's report as messages."""


class ClaimLostError(BotError):
    """Another worker has taken over the request and will report its result."""


@dataclass(frozen=True)
class Runner:
    """The executor of approved requests.

    Attributes:
        owner: This worker's ID, recorded with each claim.
        glass_group: The group allowed to use break-glass, or "" for none.
        fresh: The plans of rollout children that this process has just made.
    """

    requests: RequestRepository
    workflow: CommandProcessor
    users: UserDirectory
    render_result: ResultRenderer
    step_monitor: StepMonitor
    sleep: Callable[[float], object]
    owner: str
    glass_group: str = ""
    look_up: LookupFactory | None = None
    fresh: FreshPlans = field(default_factory=FreshPlans)
    _resting_us: dict[str, int] = field(default_factory=dict, init=False)  # children that wait, perhaps for hours
    _stopping_us: dict[str, int] = field(default_factory=dict, init=False)  # see `TaskFollower`
    _power_watches: dict[str, dict[int, PowerWatch]] = field(default_factory=dict, init=False)

    def run(self, id_: str) -> bool:
        """Run a request to its end, or until it releases its cluster. Dispatchers then call again, as for an orphan.

        Return False if it must wait for its turn, for an unavailable service or for its Proxmox tasks.
        """
        try:
            return self.run_in_turn(id_)
        except ClusterBusyError as reason:
            log.info("request is waiting", request_id=id_, reason=str(reason))
            return False

    def run_in_turn(self, id_: str) -> bool:
        """Like `run`, but raise `ClusterBusyError` if another request has to go first."""
        try:
            request = self.requests.get(id_)
        except CorruptRequestError:
            return False  # the plan is unreadable; already logged
        if request is None or request.is_rollout or request.state not in {State.APPROVED, State.RUNNING}:
            return True
        try:
            with recording_failure(self.requests, request):
                return self._run(request)
        except UserError as reason:
            log.info("request is waiting", request_id=id_, reason=str(reason))
            return False
        except ClaimLostError:
            return True

    def _run(self, request: Request) -> bool:
        if request.id in self._resting_us and self.requests.clock_us() < self._resting_us[request.id]:
            return False
        self._resting_us.pop(request.id, None)
        if transition := self._precheck(request):
            self._warn_of_disks(self._transition(request, transition))
            return True
        return self._follow_tasks(request) if request.is_background else self._claim_and_run(request)

    def _claim_and_run(self, request: Request) -> bool:
        checked_seq = self.requests.head_seq()
        require_turn(self.requests, request)
        check = self._child_check(request) if request.is_unstarted else None
        stale, before = self._check_facts(request, check) if request.is_unstarted else (None, None)
        if stale:
            # The recheck may have seen the passing locks of a run that overtook it.
            require_turn(self.requests, request)
            why = with_disk_warning(stale, self.requests, request)
            self._warn_of_disks(self._transition(request, _choose_end(stale)(request, why)))
            return True
        if request.state is State.APPROVED and self._may_overrule(request):
            stop_overruled(self.requests, request)
        claimed = self._claim(request, check.earlier if check else (), None if check else checked_seq)
        if claimed.state is not State.RUNNING:
            return True
        supersede_passed(self.requests, claimed)
        if check and (abort_reason := check.after_claim()):
            self._record_end(claimed, _choose_end(abort_reason)(claimed, abort_reason), None)
            return True
        ended = self._run_steps(claimed, before)
        self._after_run(ended, partial(self._follow_up, request))
        return True

    def _may_overrule(self, request: Request) -> bool:
        """Return whether the request is urgent, and its claim would be neither too early nor too late."""
        if not (request.plan.claims and request.plan.claims.is_urgent):
            return False
        now_us = self.requests.clock_us()
        return now_us < (request.execute_by_us or 0) and _may_start(request, now_us, self.requests.clock_lead_us())

    def _follow_tasks(self, request: Request) -> bool:
        """Look at the run's tasks once, so that no worker is occupied for hours. Return whether the run has ended."""
        follower = TaskFollower(self.requests, self.step_monitor, self._stopping_us, self._power_watches)
        request = follower.poll(request)
        if request.state is not State.RUNNING:
            return True
        if not follower.have_ended(request):
            return False
        try:
            report = self.workflow.reporter.final_report(
                with_later_emergencies(with_task_results(request), request, self.requests), None
            )
        except UserError as reason:
            report = Report(Severity.UNKNOWN, LEFT_UNSEEN.format(why=reason.text))
        if report.level is Severity.UNKNOWN and follower.may_check_again(request):
            return False
        if report.level is Severity.UNKNOWN and all(run.progress is Progress.DONE for run in request.steps):
            report = outcomes.report_finished_tasks(report)
        report = self._check_buttons(request, report)
        transition = outcomes.transition_for_tasks(request, report)
        self._record_end(request, transition, replace(report, headline=transition.why or report.headline))
        return True

    def _release_cluster(self, request: Request, ended: StepRun | None = None) -> Request:
        """Go on in the background. `ended` is a step that failed to start a further task."""

        def edit(current: Request, at_us: int) -> RequestUpdate | None:
            self._require_claim(current, request)
            if current.is_background:  # stored by an attempt that seemed to fail
                return None
            return RequestUpdate(fields={"is_background": True}, step=ended and ended.ended_at(at_us))

        return self.step_monitor.retry_write(lambda: self.requests.change(request.id, edit))

    def _follow_up(self, request: Request) -> None:
        with suppress(UserError, CorruptRequestError):  # the run has ended, so it must not be retried
            ended = self.requests.get(request.id) or request
            self._warn_of_disks(ended)
            observe_ha_states(self.workflow, ended)
        recheck_pending(
            self.requests,
            self.workflow,
            request.cluster,
            self.sleep,
            on_stale=self._warn_of_disks,
            after=request.plan.claims,
        )

    def _warn_of_disks(self, request: Request) -> None:
        if not request.is_open and (report := report_unprotected(self.requests, self.workflow, request)):
            self._post(request, report)

    def _child_check(self, request: Request) -> ChildCheck | None:
        if request.parent is None:
            return None
        earlier = rollout_outcomes.node_runs(self.requests.children(request.parent_id)[: request.position])
        return ChildCheck(self.requests, self.workflow, request, request.parent, earlier, self.requests.clock_us())

    def _check_facts(self, request: Request, check: ChildCheck | None) -> tuple[Text | None, Any]:
        """Return why the plan no longer fits the cluster, if so, and the facts that were read."""
        if check:
            try:
                return check.before_claim(is_fresh=self.fresh.take(request, check.now_us)), None
            except UserError:
                if request.state is State.APPROVED:  # a claimed child holds the cluster, so it does not rest
                    self._resting_us[request.id] = check.now_us + RETRY_US
                raise
        if failed_save := find_failed_save(self.requests, request):
            return failed_save, None
        with progress.reporting_to(progress.throttled(partial(self._notify, request), self.step_monitor.now_us)):
            replanned = self.workflow.replanner.replan(request.plan, request.requirements)
        stale = stale_reason(request.plan, replanned.plan)
        if stale is None and request.state is State.APPROVED:
            require_memory(replanned.plan)
        return stale, replanned.facts

    def _after_run(self, request: Request, work: Callable[[], object]) -> None:
        """Do work that may read a dead node. On PostgreSQL, the cluster's next job waits until this one returns."""
        if request.plan.has_waits or request.stop_by or request.state is State.INDETERMINATE:
            finish_or_detach(work, partial(self._is_awaited, request))
        else:
            work()

    def _report_after_stop(self, ended: Request, query: Callable[[], Report | None]) -> None:
        def post() -> None:
            if report := query():
                checked = self._drop_refused_buttons(ended, report)
                self.step_monitor.retry_write(partial(self._post, ended, checked))

        self._after_run(ended, post)

    def _notify(self, request: Request, notice: Text) -> None:
        """Post the progress of the pre-run check in the request's thread."""
        self._post(request, Report(Severity.NOTE, RECHECKING.format(notice=notice)))

    def _post(self, request: Request, report: Report) -> None:
        """Post a report in the request's thread, unless the run has moved on."""

        def edit(current: Request, _at_us: int) -> RequestUpdate | None:
            return (
                RequestUpdate(messages=self.render_result(current, report))
                if _progress_key(current) == _progress_key(request)
                else None
            )

        self.requests.change(request.id, edit)

    def _precheck(self, request: Request) -> Transition | None:
        """Return a transition that ends the request without querying nodes. Raise `UserError` if Slack fails."""
        parent_events = self.requests.events(request.parent_id) if request.parent_id else ()
        if tampered := integrity_error(request, self.requests.events(request.id), parent_events):
            return Transition(Trigger.SUPERSEDE if request.state is State.APPROVED else Trigger.LOSE, tampered)
        if request.state is State.RUNNING and not self.step_monitor.can_execute(request):
            return outcomes.transition_for_removed_cluster(request)
        if ended := outcomes.transition_for_orphan(request, self.requests.clock_us()):
            return ended  # before any lookup, so that an outage cannot keep the cluster locked
        if not request.is_unstarted:
            return None
        stale = approval_error(request.parent or request, self.workflow, self.users, self.look_up, self.glass_group)
        return outcomes.transition_for_unstarted(request, stale) if stale else None

    def _claim(self, request: Request, earlier: Sequence[Request] = (), checked_seq: int | None = None) -> Request:
        """Claim the request. Raise `ClusterBusyError` if it conflicts with a run, or `UserError` if it is too early."""
        lead_us = self.requests.clock_lead_us()
        is_late = self.requests.clock_us() >= (request.execute_by_us or 0)
        missed = explain_missed_start(self.requests, request) if is_late else None

        def edit(current: Request, at_us: int) -> RequestUpdate | None:
            if current.state not in {State.APPROVED, State.RUNNING} or not _holds_claim(current, request):
                return None
            if current.is_unstarted and at_us >= (current.execute_by_us or 0):
                return RequestUpdate(moved=transition_for_missed_start(current, missed))
            if current.is_unstarted and not _may_start(current, at_us, lead_us):
                raise UserError(NOT_YET)
            parent = current.parent if current.is_unstarted else None
            if parent and (why := scope_error(parent, current.plan, earlier, at_us)):
                return RequestUpdate(moved=outcomes.transition_for_unstarted(current, why))
            claim = Transition(Trigger.CLAIM, fields={"fence": current.fence + 1, "owner": self.owner})
            return RequestUpdate(moved=claim, checked_seq=checked_seq)

        claimed = self.requests.change(request.id, edit)
        if claimed.state is State.RUNNING and (claimed.owner != self.owner or claimed.fence != request.fence + 1):
            raise ClaimLostError
        return claimed

    def _run_steps(self, request: Request, before: Any) -> Request:
        for number in range(len(request.plan.steps)):
            if follows_task(request.plan.steps[number]):
                request = self._release_cluster(request)
            elif request.steps[number].progress is not Progress.DONE:
                request = self._run_step(request, number, before)
            if request.state is not State.RUNNING or request.is_background:
                return request
        return self._finish(request, before)

    def _run_step(self, request: Request, number: int, before: Any) -> Request:
        """Start a step unless any worker already has, then follow it to its end."""
        is_wait, must_send = request.plan.steps[number].wait, request.steps[number].progress is Progress.TODO
        if must_send and not (is_wait or request.stop_by) and was_resumed(self.requests, request):
            return self._abort_before_step(request, number, before, NOT_CONTINUED.format(number=number + 1))
        if request.plan.steps[number].on_bmc:
            return self._run_bmc_step(request, number, before)
        if self._is_too_late(request, number):
            if must_send:  # otherwise, following the step voids its ticket unless it was sent in time
                return self._postpone(request, request.steps[number], NOT_RUN)
        elif must_send:
            if why := self._fence_error(request, number):
                return self._abort_before_step(request, number, before, why)
            request = self._record_start(request, number, before)
            if request.state is not State.RUNNING or request.is_background:
                return request
        elif self._may_resend(request, number):
            request = self._renew_start(request, number)
            must_send = not request.stop_by
        if must_send and not is_wait and (start_error := self.step_monitor.start(request, number)):
            request = self._record_output(request, number, start_error)
        return self._await_step(request, number, before)

    def _await_step(self, request: Request, number: int, before: Any) -> Request:
        handover = Handover(self.requests, self.step_monitor, request, number)
        is_wait = request.plan.steps[number].wait
        ended = self._wait(request, number) if is_wait else self._follow(request, number, handover)
        if forced := handover.find_successor(ended):
            return self._record_result(request, ended, None, outcomes.transition_for_handover(request, ended, forced))
        return self._end_step(request, self.step_monitor.accept_silence(request, ended), before)

    def _may_resend(self, request: Request, number: int) -> bool:
        if not request.plan.has_waits or request.plan.steps[number].wait or was_resumed(self.requests, request):
            return False
        return self.step_monitor.is_unsent(request, number) and not self._fence_error(request, number)

    def _fence_error(self, request: Request, number: int) -> Text | None:
        """Return why a change must not be sent, if it relies on a power-off that an earlier worker confirmed."""
        steps = request.plan.steps
        if steps[number].wait:
            return None
        last_bmc_steps = {step.on: at for at, step in enumerate(steps[:number]) if step.on_bmc}
        for node, at in last_bmc_steps.items():
            if powered_on([steps[at]]) or request.steps[at].fence == request.fence:
                continue
            if why := self._bmc_step(request, at).recheck():
                return _FENCE_OUTDATED.format(node=node, why=why)
        return None

    def _bmc_step(self, request: Request, number: int) -> BmcStep:
        return BmcStep(request, number, self.step_monitor, self.requests.clock_us, partial(self._check_stop, request))

    def _run_bmc_step(self, request: Request, number: int, before: Any) -> Request:
        if must_send := request.steps[number].progress is Progress.TODO:
            request = self._record_start(request, number, before)
            if request.state is not State.RUNNING:
                return request
        return self._end_step(request, self._bmc_step(request, number).run(must_send=must_send), before)

    def _end_step(self, request: Request, ended: StepRun, before: Any) -> Request:
        if ended.progress is Progress.DONE:
            return self._record_result(request, ended, None)
        if ended.progress is not Progress.UNKNOWN and find_tasks(request):
            return self._release_cluster(request, ended)
        if rollout_outcomes.may_postpone(request, ended):
            return self._postpone(request, ended)
        if ended.progress is Progress.NEVER and ended.number == 0:  # nothing ran, so there is nothing to report
            return self._record_result(request, ended, None)
        steps = tuple(ended if run.number == ended.number else run for run in request.steps)
        return self._end_with_failure_report(
            replace(request, steps=steps), ended.number, before, partial(self._record_result, request, ended)
        )

    def _is_too_late(self, request: Request, number: int) -> bool:
        """Return whether this is a child's first change, and its rollout's window has ended while it prepared."""
        is_first_change = 0 < number == rollout_outcomes.preparation_steps(request)
        return is_first_change and self.requests.clock_us() >= (request.execute_by_us or 0)

    def _postpone(self, request: Request, ended: StepRun, why: Text | None = None) -> Request:
        """End a child that has changed nothing, and so has nothing to report. `why` is for a step that was not sent."""

        def edit(current: Request, at_us: int) -> RequestUpdate:
            self._require_claim(current, request)
            moved = Transition(Trigger.ABORT, why) if why else outcomes.transition_for_step(current, ended)
            if not current.stop_by:
                moved = rollout_outcomes.transition_for_postponement(current, why or _held_up_at(current, ended))
            return RequestUpdate(step=None if why else ended.ended_at(at_us), moved=moved)

        return self.step_monitor.retry_write(lambda: self.requests.change(request.id, edit))

    def _renew_start(self, request: Request, number: int) -> Request:
        """Renew the start deadline of a step that the previous worker never sent. Its ticket stays single-use."""

        def edit(current: Request, at_us: int) -> RequestUpdate | None:
            self._require_claim(current, request)
            renewed = replace(current.steps[number], fence=request.fence, started_us=at_us)
            return None if current.stop_by else RequestUpdate(step=renewed)

        return self.requests.change(request.id, edit)

    def _wait(self, request: Request, number: int) -> StepRun:
        on_output, check_stop = partial(self._record_output, request, number), partial(self._check_stop, request)
        return self.step_monitor.wait(request, number, on_output, check_stop, self._seconds_left(request, number))

    def _follow(self, request: Request, number: int, handover: Handover) -> StepRun:
        check_stop = partial(self._check_stop, request)
        step = request.plan.steps[number]
        if request.plan.absence_s(number):
            try:
                is_back = self.step_monitor.wait_out_absence(request, number, check_stop)
            except RunStoppedError:
                return replace(request.steps[number], progress=Progress.UNKNOWN)
            except NodeOffError:
                note = NODE_OFF.format(node=step.on).render(self.step_monitor.language)
                return replace(request.steps[number], progress=Progress.UNKNOWN, said=note)
            if not is_back:  # as if the following wait had timed out, which leaves the cluster unlocked
                return replace(request.steps[number], progress=Progress.FAILED)
        record = partial(self._record_output, request, number)
        heard = record if step.kill_on_timeout else self._record_and_warn(request, number)
        age_s = 0.0
        if request.steps[number].fence != request.fence:  # an earlier worker has started it
            age_s = step.timeout_s - self._seconds_left(request, number)
        return self.step_monitor.follow(request, number, heard, check_stop, age_s, handover.end_task)

    def _record_and_warn(self, request: Request, number: int) -> Callable[[str], None]:
        """Return the output handler of a step that is never killed. It warns once if overdue, or if an agent hangs."""
        due_us = self.step_monitor.now_us() + self._seconds_left(request, number) * SECOND_US
        started_us = due_us - request.plan.steps[number].timeout_s * SECOND_US
        recorded, has_warned = "", False
        has_named_agent = bool(snapshot_freeze.check_run(request, self.requests.clock_us()))  # before a takeover

        def heard(output: str) -> None:
            nonlocal recorded, has_warned, has_named_agent
            if output != recorded:
                recorded = output
                self._record_output(request, number, output)
            elapsed_s = (self.step_monitor.now_us() - started_us) / SECOND_US
            if not has_named_agent and (agent := snapshot_freeze.check_step(request.plan, number, output, elapsed_s)):
                with suppress(UserError):
                    self._post(request, Report(agent.level, agent.text, findings=(agent,)))
                    has_named_agent = True
            if not has_warned and self.step_monitor.now_us() >= due_us:
                with suppress(UserError):  # database outage; the next poll tries again
                    self._post(request, Report(Severity.WARNING, outcomes.overdue_message(request, number)))
                    has_warned = True

        return heard

    def _seconds_left(self, request: Request, number: int) -> float:
        """Return the rest of a step's timeout, which counts from its stored start."""
        elapsed_us = self.requests.clock_us() - (request.steps[number].started_us or 0)
        return request.plan.steps[number].timeout_s - elapsed_us / SECOND_US

    def _check_stop(self, request: Request) -> None:
        """Raise `RunStoppedError` after a Stop, or `ClaimLostError` after a takeover."""
        if self._reload(request).stop_by:
            raise RunStoppedError

    def _reload(self, request: Request) -> Request:
        try:
            current = self.requests.get(request.id) or request
        except UserError:  # nobody can stop a run during a database outage
            return request
        self._require_claim(current, request)
        return current

    def _read(self, request: Request, read: Callable[[], T]) -> T:
        """Read from nodes for a report, unless a Stop interrupts that."""
        if request.is_background or not request.steps:
            return read()
        stop = ReportStop(
            request, partial(self._reload, request), self.step_monitor, partial(self._is_awaited, request)
        )
        return read_unless_stopped(read, stop.check)

    def _is_awaited(self, request: Request) -> bool:
        """Return whether another change may be waiting for the cluster."""
        return bool(self.requests.find({State.APPROVED}, cluster=request.cluster, limit=1))

    def _boot_id(self, request: Request, number: int) -> str:
        """Read the boot ID. An earlier step may have restarted sshd or pmxcfs, so later steps retry for a while."""

        def attempt() -> str | NodeUnreachableError:
            try:
                read = partial(self.step_monitor.boot_id, request, number)
                return read_unless_stopped(read, partial(self._check_stop, request))
            except NodeUnreachableError as error:
                self._check_stop(request)
                return error

        limit_s = self.step_monitor.pace.reconnect_s if number else 0
        for result in _poll(attempt, limit_s, self.step_monitor.sleep, self.step_monitor.now_us):
            if isinstance(result, str):
                return result
            failure = result
        raise failure

    def _record_start(self, request: Request, number: int, before: Any) -> Request:
        """Record the start before sending the step, or abort if the run was stopped or the step cannot start."""
        step = request.plan.steps[number]
        try:
            boot_id = "" if step.wait or step.on_bmc else self._boot_id(request, number)
        except RunStoppedError:
            boot_id = ""  # the edit below sees the Stop
        except UserError as reason:
            why, unsent = _never_started(request, number, reason), request.steps[number]
            if _is_unreachable(reason) and rollout_outcomes.may_postpone(request, unsent):
                return self._postpone(request, unsent, why)
            return self._abort_before_step(request, number, before, why)

        def edit(current: Request, at_us: int) -> RequestUpdate | None:
            self._require_claim(current, request)
            if current.stop_by:
                return (
                    None
                    if number
                    else RequestUpdate(moved=Transition(Trigger.ABORT, outcomes.stopped_message(current, number)))
                )
            return RequestUpdate(step=StepRun(number, Progress.STARTED, request.fence, boot_id, started_us=at_us))

        started = self.requests.change(request.id, edit)
        if started.state is State.RUNNING and started.stop_by:
            return self._abort_before_step(started, number, before, outcomes.stopped_message(started, number))
        return started

    def _abort_before_step(self, request: Request, number: int, before: Any, why: Text) -> Request:
        """Abort the run and report the state that earlier steps left. Tasks that they started are still followed."""
        if find_tasks(request):
            return self._release_cluster(request)

        def abort(report: Report | None) -> Request:
            aborted = outcomes.with_failure_report(Transition(Trigger.ABORT, why), report)
            return self._record_end(request, aborted, report)

        return self._end_with_failure_report(request, number, before, abort) if number else abort(None)

    def _record_end(self, request: Request, transition: Transition, report: Report | None) -> Request:
        def edit(current: Request, _at_us: int) -> RequestUpdate:
            self._require_claim(current, request)
            return RequestUpdate(moved=transition, messages=self.render_result(current, report) if report else ())

        return self.requests.change(request.id, edit)

    def _record_output(self, request: Request, number: int, output: str) -> Request:
        def edit(current: Request, _at_us: int) -> RequestUpdate:
            self._require_claim(current, request)
            return RequestUpdate(heard=(number, output))

        try:
            return self.requests.change(request.id, edit)
        except UserError:
            return request  # database outage; the output is stored when the step ends

    def _end_with_failure_report(
        self, request: Request, number: int, before: Any, end: Callable[[Report | None], Request]
    ) -> Request:
        """Build the report before `end` stores the failure, so that a worker taking over here also reports it.

        A Stop may reverse the order, because an urgent change may be waiting for the cluster.
        """
        query = partial(self._query_failure_report, request, number, before)
        limit_s = self.workflow.reporter.settle_s(request.plan)
        try:
            report = poll_until_stable(
                lambda: self._read(request, query), limit_s, self.sleep, self.step_monitor.now_us
            )
        except RunStoppedError:
            ended = end(None)
            self._report_after_stop(ended, query)
            return ended
        return end(report and self._check_buttons(request, report))

    def _check_buttons(self, request: Request, report: Report) -> Report:
        """Drop the buttons that would be refused. The cluster is still locked, so that has a time limit."""
        if not _has_buttons(report):
            return report
        try:
            return self._read(request, partial(self._drop_refused_buttons, request, report))
        except RunStoppedError:
            return report

    def _drop_refused_buttons(self, request: Request, report: Report) -> Report:
        check = partial(self.workflow.without_refused_buttons, report, request.cluster, FOR_LATER)
        return refine_or_keep(check, report)

    def _query_failure_report(self, request: Request, number: int, before: Any) -> Report | None:
        try:
            return self.workflow.reporter.failure_report(_plan_for_report(request, self.requests), before, number)
        except UserError as reason:
            return Report(Severity.UNKNOWN, LEFT_UNSEEN.format(why=reason.text))

    def _record_result(
        self, request: Request, ended: StepRun, report: Report | None, end: Transition | None = None
    ) -> Request:
        """Store a step's result, waiting out a database outage because only this process knows it."""

        def edit(current: Request, at_us: int) -> RequestUpdate | None:
            self._require_claim(current, request)
            if current.steps[ended.number].progress is Progress.DONE:  # stored by an attempt that seemed to fail
                return None
            messages = self.render_result(current, report) if report else ()
            moved = end or outcomes.transition_for_step(current, ended)
            moved = moved and outcomes.with_failure_report(moved, report)
            return RequestUpdate(step=ended.ended_at(at_us), moved=moved, messages=messages)

        return self.step_monitor.retry_write(lambda: self.requests.change(request.id, edit))

    def _finish(self, request: Request, before: Any) -> Request:
        limit_s = self.workflow.reporter.settle_s(request.plan)
        query = partial(self._report, request, before)
        try:
            report = poll_until_good(lambda: self._read(request, query), limit_s, self.sleep, self.step_monitor.now_us)
        except RunStoppedError:
            why = outcomes.stopped_message(self.requests.get(request.id) or request, len(request.steps))
            ended = self._record_end(request, Transition(Trigger.ABORT, why), None)
            self._report_after_stop(ended, query)
            return ended
        report = self._check_buttons(request, report)
        return self.step_monitor.retry_write(
            partial(self._record_end, request, outcomes.transition_for_report(report), report)
        )

    def _report(self, request: Request, before: Any) -> Report:
        try:
            return self.workflow.reporter.final_report(_plan_for_report(request, self.requests), before)
        except UserError as reason:
            return Report(Severity.UNKNOWN, NOT_SEEN.format(why=reason.text))

    def _transition(self, request: Request, moved: Transition) -> Request:
        def edit(current: Request, _at_us: int) -> RequestUpdate | None:
            return RequestUpdate(moved=moved) if _progress_key(current) == _progress_key(request) else None

        return self.requests.change(request.id, edit)

    def _require_claim(self, current: Request, claimed: Request) -> None:
        if current.state is not State.RUNNING or not _holds_claim(current, claimed):
            raise ClaimLostError


def recheck_pending(
    requests: RequestRepository,
    workflow: CommandProcessor,
    cluster: str,
    sleep: Callable[[float], object],
    *,
    on_stale: Callable[[Request], None] = lambda _request: None,
    after: Claims | None = None,
) -> None:
    """Supersede the cluster's pending requests that a run with the claims `after` has made stale.

    Call this outside any lock, since nodes may be slow. A request that cannot be checked now is skipped, because
    it is checked again before it runs. `sleep` is used to detect shutdown.
    """
    with suppress(ShutdownRequestedError):
        for request in requests.find({State.PENDING}, cluster=cluster, limit=MAX_RECHECKED):
            sleep(0)
            # A rollout's scope allows for drift, and is checked node by node.
            if not request.is_rollout and conflicts(after, request.plan.claims):
                _try_recheck(requests, workflow, request, on_stale)


def _try_recheck(
    repository: RequestRepository, processor: CommandProcessor, request: Request, on_stale: Callable[[Request], None]
) -> None:
    try:
        if superseded := _recheck(repository, processor, request):
            on_stale(superseded)
    except UserError as reason:
        log.info("cannot recheck a queued request", request_id=request.id, reason=str(reason))
    except Exception:
        log.exception("cannot recheck a queued request", request_id=request.id)


def _recheck(repository: RequestRepository, processor: CommandProcessor, request: Request) -> Request | None:
    if is_behind_run(repository, request):
        return None
    stale = find_failed_save(repository, request)
    if stale is None:
        stale = stale_reason(request.plan, processor.replanner.replan(request.plan, request.requirements).plan)
    if stale is None or is_behind_run(repository, request):
        return None
    why = with_disk_warning(stale, repository, request)
    return repository.change(request.id, lambda current, _at_us: _supersede_update(current, why))


def _supersede_update(current: Request, why: Text) -> RequestUpdate | None:
    return RequestUpdate(moved=Transition(Trigger.SUPERSEDE, why)) if current.state is State.PENDING else None


def poll_until_good(
    look: Callable[[], Report], limit_s: float, sleep: Callable[[float], object], now_us: Clock = lambda: 0
) -> Report:
    """Return the first good or final report, or the last one within `limit_s`. A cluster takes a moment to settle."""
    for report in _poll(look, limit_s, sleep, now_us):
        if report.level is Severity.GOOD or report.is_final:
            break
    return report


def poll_until_stable(
    look: Callable[[], Report | None], limit_s: float, sleep: Callable[[float], object], now_us: Clock = lambda: 0
) -> Report | None:
    """Return the first report that is final or seen twice in a row, or the last within `limit_s`, if there is any.

    systemd keeps retrying after a step fails, so a daemon that did not start may be running a second later.
    """
    last: Report | None = None
    for report in _poll(look, limit_s, sleep, now_us):
        if report == last:
            break
        last = report
        if report and report.is_final:
            break
    return report


def _poll(query: Callable[[], T], limit_s: float, sleep: Callable[[float], object], now_us: Clock) -> Iterator[T]:
    """Yield a report now and after each pause. The first poll that starts after the deadline is the last."""
    deadline_us = now_us() + limit_s * SECOND_US
    yield query()
    for _ in range(int(limit_s / SETTLE_POLL_S)):
        sleep(SETTLE_POLL_S)
        is_last = now_us() >= deadline_us
        yield query()
        if is_last:
            return


def _has_buttons(report: Report) -> bool:
    return bool(report.commands) or any(finding.command for finding in report.findings)


def _plan_for_report(request: Request, requests: RequestRepository) -> Plan:
    plan = with_snapshot_logs(request.plan, [run.said for run in request.steps])
    plan = with_later_emergencies(plan, request, requests)
    step = request.current_step
    if step is None or step.progress not in NEVER_RAN:
        return plan
    marks = {NEVER_RAN_KEY: True, UNSENT_KEY: step.progress is Progress.TODO}
    return replace(plan, preconditions={**plan.preconditions, **marks})


def _choose_end(stale: Text) -> Callable[[Request, Text], Transition]:
    """Return how a request ends before its first step. A child whose plan is only outdated makes way for a new one."""
    is_outdated = stale.code == OUTDATED_CODE
    return rollout_outcomes.transition_for_postponement if is_outdated else outcomes.transition_for_unstarted


def _progress_key(request: Request) -> tuple[object, ...]:
    """Return a key for a run's progress and claim, so that a slow worker cannot end what another has started."""
    return (request.state, request.fence, *(step.progress for step in request.steps))


def _holds_claim(current: Request, claimed: Request) -> bool:
    """Return whether this worker still holds the claim, and the plan is the one checked against the ledger."""
    return (current.fence, current.plan_text) == (claimed.fence, claimed.plan_text)


def _is_unreachable(reason: UserError) -> bool:
    return isinstance(reason, NodeUnreachableError) and not isinstance(reason, UnreadableStatusError)


def _held_up_at(request: Request, ended: StepRun) -> Text:
    step = request.plan.steps[ended.number]
    text = _WAITED_IN_VAIN if step.wait else _NOT_MET if ended.progress is Progress.REFUSED else _NOT_RECEIVED
    return text.format(node=step.on, title=step.title)


def _never_started(request: Request, number: int, reason: UserError) -> Text:
    text = NEVER_STARTED if _is_unreachable(reason) else CANNOT_START
    return text.format(node=request.plan.steps[number].on, why=reason.text)


def _may_start(request: Request, at_us: int, lead_us: int) -> bool:
    """Check the cooldown, and the allowed hours by the bot's time and the host's. Break-glass ignores the hours."""
    windows = request.requirements.start_hours if request.parent_id else request.requirements.hours
    within = request.is_break_glass or all(
        is_within(hours, at_us) and is_within(hours, at_us - lead_us) for hours in windows
    )
    return within and at_us >= (request.not_before_us or 0)


RECHECKING = Text("Verifying the plan before it runs. {notice}")
NOT_YET = Text("Waiting for the scheduled time")
NEVER_STARTED = Text("{node} does not respond, so this step was never started: {why}")
CANNOT_START = Text("This step on {node} was never started: {why}")
_WAITED_IN_VAIN = Text("This wait did not succeed: {title}")
_NOT_MET = Text("A precondition of this step did not hold on {node}: {title}")
_NOT_RECEIVED = Text("This step did not reach {node}: {title}")
_FENCE_OUTDATED = Text("The run was interrupted, and cannot confirm that {node} is still off: {why}")
LEFT_UNSEEN = Text("Cannot check the resulting state: {why}")
NOT_SEEN = Text("All steps succeeded, but the cluster could not be checked afterwards: {why}")
