"""Read the cluster after a run, and end the run with a report on what it has done or left."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from bot.approvals import outcomes
from bot.approvals.repository import RequestRepository
from bot.approvals.request import NEVER_RAN, Progress, Request, State, Transition, Trigger
from bot.cluster.changes.approved_guests import LIST_KEY, RUN_STOPPED_KEY, STEP_OUTPUT_KEY, split_preconditions
from bot.commands.processor import CommandProcessor
from bot.core.action import Json, Report, Severity
from bot.core.claims import ClaimType
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan
from bot.core.run_result import NEVER_RAN_KEY, UNREPEATABLE_KEY, UNSENT_KEY
from bot.core.step_intents import TimedForce
from bot.core.times.clock_times import date_finding, with_clock_times
from bot.services.execution.later_emergencies import with_later_emergencies
from bot.services.execution.polling import Sleep, poll_until_good, poll_until_stable
from bot.services.execution.report_stop import ReportStop
from bot.services.execution.run_store import RunStore
from bot.services.execution.step_monitor import StepMonitor
from bot.services.execution.stopping import RunStoppedError, finish_or_detach, read_unless_stopped, refine_or_keep
from bot.services.execution.task_results import with_task_results


@dataclass(frozen=True)
class Finisher:
    """Ends runs with their report. `before` is the facts from just before the first step, or None if not read."""

    requests: RequestRepository
    store: RunStore
    processor: CommandProcessor
    step_monitor: StepMonitor
    sleep: Sleep

    def finish(self, request: Request, before: Any) -> Request:
        """End a run whose steps have all succeeded. The run itself succeeds only if the cluster shows the result."""
        limit_s = self.processor.reporter.settle_s(request.plan)
        query = partial(self._query_final_report, request, before)
        try:
            report = poll_until_good(lambda: self._read(request, query), limit_s, self.sleep, self.step_monitor.now_us)
        except RunStoppedError:
            stopped = self.requests.get(request.id) or request
            reason = outcomes.stopped_message(stopped, len(request.steps))
            ended = self.store.record_end(request, Transition(Trigger.ABORT, reason), None)
            self._report_after_stop(ended, query)
            return ended
        report = self._prepare(request, report)
        transition = outcomes.transition_for_report(report)
        return self.step_monitor.retry_write(lambda: self.store.record_end(request, transition, report))

    def end_with_failure_report(
        self, request: Request, number: int, before: Any, end: Callable[[Report | None], Request]
    ) -> Request:
        """Build the report before `end` stores the failure, so that a worker taking over here also reports it."""
        query = partial(self._query_failure_report, request, number, before)
        limit_s = self.processor.reporter.settle_s(request.plan)
        try:
            report = poll_until_stable(
                lambda: self._read(request, query), limit_s, self.sleep, self.step_monitor.now_us
            )
        except RunStoppedError:
            # An urgent change may be waiting for the cluster, so a Stop reverses the order.
            ended = end(None)
            self._report_after_stop(ended, query)
            return ended
        if report:
            report = self._prepare(request, report)
        return end(report)

    def query_task_report(self, request: Request) -> Report:
        """Report on a run in the background whose Proxmox tasks have ended."""
        try:
            plan = with_later_emergencies(with_task_results(request), request, self.requests)
            return self.processor.reporter.final_report(plan, None)
        except UserError as error:
            return Report(Severity.UNKNOWN, _LEFT_UNSEEN.format(why=error.text))

    def finish_tasks(self, request: Request, report: Report) -> None:
        """End a run in the background with the report of `query_task_report`."""
        have_succeeded = all(run.progress is Progress.DONE for run in request.steps)
        if report.level is Severity.UNKNOWN and have_succeeded:
            report = outcomes.report_finished_tasks(report)
        report = self._prepare(request, report)
        transition = outcomes.transition_for_tasks(request, report)
        self.store.record_end(request, transition, replace(report, headline=transition.why or report.headline))

    def after_run(self, ended: Request, work: Callable[[], object]) -> None:
        """Do work that may read a dead node. On PostgreSQL, the cluster's next job waits until this one returns."""
        node_may_be_silent = ended.plan.has_waits or ended.stop_by or ended.state is State.INDETERMINATE
        if node_may_be_silent:
            finish_or_detach(work, partial(self._is_awaited, ended))
        else:
            work()

    def _report_after_stop(self, ended: Request, query: Callable[[], Report | None]) -> None:
        def post() -> None:
            report = query()
            if report is None:
                return
            checked = self._drop_refused_buttons(ended, _without_ages(report, self.processor.now_us()))
            self.step_monitor.retry_write(lambda: self.store.post(ended, checked))

        self.after_run(ended, post)

    def _query_final_report(self, request: Request, before: Any) -> Report:
        try:
            return self.processor.reporter.final_report(self._plan_for_report(request), before)
        except UserError as error:
            return Report(Severity.UNKNOWN, _NOT_SEEN.format(why=error.text))

    def _query_failure_report(self, request: Request, number: int, before: Any) -> Report | None:
        try:
            return self.processor.reporter.failure_report(self._plan_for_report(request), before, number)
        except UserError as error:
            return Report(Severity.UNKNOWN, _LEFT_UNSEEN.format(why=error.text))

    def _plan_for_report(self, request: Request) -> Plan:
        """Add what has happened during the run to the preconditions, because an action sees only the plan."""
        plan = _with_step_outputs(request)
        plan = with_later_emergencies(plan, request, self.requests)
        step = request.current_step
        if step is None or step.progress not in NEVER_RAN:
            return plan
        marks = {NEVER_RAN_KEY: True, UNSENT_KEY: step.progress is Progress.TODO}
        return replace(plan, preconditions={**plan.preconditions, **marks})

    def _prepare(self, request: Request, report: Report) -> Report:
        """Drop the ages, and the buttons that would be refused. The cluster is still locked, so that has a time limit."""
        report = _without_ages(report, self.processor.now_us())
        if not _has_buttons(report) and not _offers_repeat(request, report):
            return report
        try:
            return self._read(request, partial(self._drop_refused_buttons, request, report))
        except RunStoppedError:
            return report

    def _drop_refused_buttons(self, request: Request, report: Report) -> Report:
        return refine_or_keep(partial(self._try_buttons, request, report), report)

    def _try_buttons(self, request: Request, report: Report) -> Report:
        """Try the report's buttons and, on the same reads, the card's Request again."""
        if not _offers_repeat(request, report):
            return self.processor.without_refused_result_buttons(report, request.cluster, request.id)
        again = request.plan.line
        trial = replace(report, commands=(*report.commands, again))
        checked = self.processor.without_refused_result_buttons(trial, request.cluster, request.id)
        if again in checked.commands:
            return replace(checked, commands=checked.commands[:-1])
        return replace(checked, data={**checked.data, UNREPEATABLE_KEY: True})

    def _read[T](self, request: Request, read: Callable[[], T]) -> T:
        """Read from nodes for a report. Raise `RunStoppedError` if a Stop interrupts that."""
        if request.is_background or not request.steps:
            return read()
        reload = partial(self.store.reload, request)
        stop = ReportStop(request, reload, self.step_monitor, partial(self._is_awaited, request))
        return read_unless_stopped(read, stop.check)

    def _is_awaited(self, request: Request) -> bool:
        """Return whether another change may be waiting for the cluster."""
        return bool(self.requests.find({State.APPROVED}, cluster=request.cluster, limit=1))


def _without_ages(report: Report, now_us: int) -> Report:
    """Replace "2 min ago" with a clock time: a result is read long after it was written."""
    findings = tuple(date_finding(finding, now_us) for finding in report.findings)
    return replace(report, headline=with_clock_times(report.headline, now_us), findings=findings)


def _offers_repeat(request: Request, report: Report) -> bool:
    """Return whether this is the unfinished change of one guest. Other changes resume when they are repeated."""
    is_one_guest = request.plan.action == "guest" and LIST_KEY not in request.plan.preconditions
    return is_one_guest and report.level in {Severity.WARNING, Severity.BAD} and not report.is_final


def _has_buttons(report: Report) -> bool:
    return bool(report.commands) or any(finding.command for finding in report.findings)


def _with_step_outputs(request: Request) -> Plan:
    """Hand a report what only the steps' output tells: whether a guest was frozen and thawed, or was forced off.

    Each guest has one step. Checks of the pools may follow.
    """
    plan = request.plan
    is_timed_force = any(isinstance(step.intent, TimedForce) for step in plan.steps)
    is_thaw = plan.claims is not None and plan.claims.type is ClaimType.THAW
    if plan.action != "guest" or not (plan.subcommand == "snapshot" or is_timed_force or is_thaw):
        return plan
    outputs: list[dict[str, Json]] = [
        {STEP_OUTPUT_KEY: run.output, RUN_STOPPED_KEY: bool(request.stop_by)} for run in request.steps
    ]
    if LIST_KEY not in plan.preconditions:
        return replace(plan, preconditions={**plan.preconditions, **outputs[0]})
    listed = split_preconditions(plan.preconditions)
    guests: list[Json] = [{**guest, **output} for guest, output in zip(listed, outputs, strict=False)]
    return replace(plan, preconditions={**plan.preconditions, LIST_KEY: guests})


_LEFT_UNSEEN = Text("Cannot check the resulting state: {why}")
_NOT_SEEN = Text("All steps succeeded, but the cluster could not be checked afterwards: {why}")
