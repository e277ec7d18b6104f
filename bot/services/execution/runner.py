"""MERGED

After a run its cluster is another one: what waits for approval there is looked at again, and superseded if overtaken.

Only outside of any lock: looking may take as long as a node lets it.

What a run did comes to rest a moment after it: looked at until it is good, or until two looks say the same.

Carries out one approved request: looks again, claims it, runs its steps, each at most once, and tells what is seen.

Whoever picks up a run that another left behind reads on the node what became of it; nothing is repeated, ever.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

import structlog

from bot.approvals import outcomes
from bot.approvals.decisions import has_enough_approvers
from bot.approvals.integrity import integrity_error
from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import ClusterBusyError, CorruptRequestError, RequestRepository, RequestUpdate
from bot.approvals.request import Progress, Request, State, StepRun, Transition, Trigger, Verdict
from bot.approvals.requirements import can_view
from bot.approvals.timers import NOT_RUN
from bot.commands.planner import POLICY_CHANGED, stale_reason
from bot.commands.processor import CommandProcessor
from bot.core import progress
from bot.core.action import NodeUnreachableError, Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.identity import check_membership
from bot.core.time_windows import is_within
from bot.core.units import SECOND_US
from bot.services.approval_service import LookupFactory, UserDirectory, requester_error
from bot.services.execution.step_monitor import StepMonitor
from bot.services.periodic import ShutdownRequestedError

log = structlog.get_logger()
MAX_RECHECKED = 10_000


def recheck_pending(
    docket: RequestRepository, workflow: CommandProcessor, cluster: str, sleep: Callable[[float], object]
) -> None:
    """Raise nothing: what cannot be seen now, or not before the bot ends, is looked at before it runs. *sleep*: a runner's."""
    with suppress(ShutdownRequestedError):
        for request in docket.find({State.PENDING}, cluster=cluster, limit=MAX_RECHECKED):
            sleep(0)
            _try_recheck(docket, workflow, request)


def _try_recheck(docket: RequestRepository, workflow: CommandProcessor, request: Request) -> None:
    try:
        _recheck(docket, workflow, request)
    except UserError as reason:
        log.info("a waiting request could not be looked at", request=request.id, why=str(reason))
    except Exception:
        log.exception("a waiting request could not be looked at", request=request.id)


def _recheck(docket: RequestRepository, workflow: CommandProcessor, request: Request) -> None:
    again = workflow.replan(request.plan, request.demand)
    if why := stale_reason(request.plan, again.plan):
        docket.change(request.id, lambda now, _at_us: _supersede_update(now, why))


def _supersede_update(now: Request, why: Text) -> RequestUpdate | None:
    return RequestUpdate(moved=Transition(Trigger.SUPERSEDE, why)) if now.state is State.PENDING else None


R = TypeVar("R", Report, Report | None)
Clock = Callable[[], int]
SETTLE_POLL_S = 2.0


def poll_until_good(
    look: Callable[[], Report], limit_s: float, sleep: Callable[[float], object], now_us: Clock = lambda: 0
) -> Report:
    """The first good report, else the last within *limit_s*."""
    for report in _poll(look, limit_s, sleep, now_us):
        if report.level is Severity.GOOD:
            break
    return report


def poll_until_stable(
    look: Callable[[], Report | None], limit_s: float, sleep: Callable[[float], object], now_us: Clock = lambda: 0
) -> Report | None:
    """The first report that is also the next one, else the last within *limit_s*; None where the action tells none.

    What a step gave up, systemd goes on trying: a daemon that did not start may run a second later, or not.
    """
    last: Report | None = None
    for report in _poll(look, limit_s, sleep, now_us):
        if report == last:
            break
        last = report
    return report


def _poll(look: Callable[[], R], limit_s: float, sleep: Callable[[float], object], now_us: Clock) -> Iterator[R]:
    """One at once, and one after each pause. The first look that starts after the deadline is the last."""
    deadline_us = now_us() + limit_s * SECOND_US
    yield look()
    for _ in range(int(limit_s / SETTLE_POLL_S)):
        sleep(SETTLE_POLL_S)
        is_last = now_us() >= deadline_us
        yield look()
        if is_last:
            return


ResultRenderer = Callable[[Request, Report], tuple[OutboundMessage, ...]]
"""The messages that bring the report of a run."""


class ClaimLostError(Exception):
    """Another worker has this request now: it is theirs to tell."""


@dataclass(frozen=True)
class Runner:
    """*owner*: this worker, for the record. *sleep* waits that many seconds. *glass_group*: who may break the glass,
    "" for nobody.
    """

    docket: RequestRepository
    workflow: CommandProcessor
    people: UserDirectory
    tell: ResultRenderer
    follower: StepMonitor
    sleep: Callable[[float], object]
    owner: str
    glass_group: str = ""
    look_up: LookupFactory | None = None

    def run(self, id_: str) -> bool:
        """Bring it to an end if it can be now; False: it must wait, for its turn or for somebody who does not answer."""
        try:
            request = self.docket.get(id_)
        except CorruptRequestError:
            return False  # nobody can say what it would run; its log has been told
        if request is None or request.state not in {State.APPROVED, State.RUNNING}:
            return True
        try:
            return self._run(request)
        except (ClusterBusyError, UserError) as reason:
            log.info("a request waits", request=id_, why=str(reason))
            return False
        except ClaimLostError:
            return True

    def _run(self, request: Request) -> bool:
        if moved := self._precheck(request):
            self._transition(request, moved)
            return True
        before = None
        if request.is_unstarted:
            with progress.reporting_to(progress.throttled(partial(self._notify, request), self.follower.now_us)):
                again = self.workflow.replan(request.plan, request.demand)
            if overtaken_by := stale_reason(request.plan, again.plan):
                self._transition(request, outcomes.transition_for_unstarted(request, overtaken_by))
                return True
            before = again.facts
        claimed = self._claim(request)
        if claimed.state is State.RUNNING:
            self._run_steps(claimed, before)
            recheck_pending(self.docket, self.workflow, request.cluster, self.sleep)
        return True

    def _notify(self, request: Request, notice: Text) -> None:
        """Post the progress of the pre-run check in the request's thread."""
        report = Report(Severity.NOTE, RECHECKING.format(notice=notice))

        def edit(now: Request, _at_us: int) -> RequestUpdate | None:
            return (
                RequestUpdate(letters=self.tell(now, report)) if _progress_key(now) == _progress_key(request) else None
            )

        self.docket.change(request.id, edit)

    def _precheck(self, request: Request) -> Transition | None:
        """What ends it before its cluster is looked at. Raise `Refused` if Slack does not say."""
        if tampered := integrity_error(request, self.docket.story(request.id)):
            return Transition(Trigger.SUPERSEDE if request.state is State.APPROVED else Trigger.LOSE, tampered)
        if request.state is State.RUNNING and not self.follower.can_execute(request):
            return outcomes.transition_for_removed_cluster(request)
        if ended := outcomes.transition_for_orphan(request, self.docket.clock_us()):
            return ended  # before anybody is asked: who never answers must not keep its cluster locked
        overtaken_by = self._approval_error(request) if request.is_unstarted else None
        return outcomes.transition_for_unstarted(request, overtaken_by) if overtaken_by else None

    def _approval_error(self, request: Request) -> Text | None:
        """Why its approvals no longer stand. Raise `Refused` if Slack does not say."""
        if self.workflow.demand_now(request.plan) != request.demand:
            return POLICY_CHANGED
        votes = request.votes_for(Verdict.APPROVE)
        accounts = [request.requester, *(vote.account for vote in votes)]
        glass_group = self.glass_group if request.by_glass else ""
        who_now = self.look_up(request, accounts, glass_group) if self.look_up else self.people.who_now
        asker = who_now(request.requester)
        if why := requester_error(request, asker, self.workflow):
            return why
        voters = [who_now(vote.account) for vote in votes]
        if request.by_glass:  # asked for at the shell, perhaps; broken in Slack
            may = lambda who: who.is_member and self.glass_group in who.groups and can_view(who, request.demand)  # noqa: E731 - one use
            return None if check_membership(may, voters[-1]) else NO_LONGER.format(name=voters[-1].name)
        if has_enough_approvers(request, voters):
            return None
        gone = [who.name for who in voters if not (who.is_member and can_view(who, request.demand))]
        if gone:
            return NO_LONGER.format(name=", ".join(gone))
        return NOT_ENOUGH.format(names=", ".join(vote.name for vote in votes))

    def _claim(self, request: Request) -> Request:
        """Raise `Busy` if its cluster is taken, `Refused` if its time has not come."""

        def edit(now: Request, at_us: int) -> RequestUpdate | None:
            if now.state not in {State.APPROVED, State.RUNNING} or not _holds_claim(now, request):
                return None
            if now.is_unstarted and at_us >= (now.execute_by_us or 0):
                return RequestUpdate(moved=outcomes.transition_for_unstarted(now, NOT_RUN, Trigger.EXPIRE))
            if now.is_unstarted and not _may_start(now, at_us):
                raise UserError(NOT_YET)
            return RequestUpdate(moved=Transition(Trigger.CLAIM, fields={"fence": now.fence + 1, "owner": self.owner}))

        claimed = self.docket.change(request.id, edit)
        if claimed.state is State.RUNNING and (claimed.owner != self.owner or claimed.fence != request.fence + 1):
            raise ClaimLostError
        return claimed

    def _run_steps(self, request: Request, before: Any) -> None:
        for number in range(len(request.plan.steps)):
            if request.steps[number].progress is not Progress.DONE:
                request = self._run_step(request, number, before)
            if request.state is not State.RUNNING:
                return
        self._finish(request, before)

    def _run_step(self, request: Request, number: int, before: Any) -> Request:
        """A step that was started before, by whomever, is followed; it is never started again."""
        if request.steps[number].progress is Progress.TODO:
            request = self._record_start(request, number, before)
            if request.state is not State.RUNNING:
                return request
            objected = self.follower.start(request, number)
            request = self._record_output(request, number, objected) if objected else request
        ended = self.follower.follow(request, number, partial(self._record_output, request, number))
        return self._record_result(request, ended, self._failure_report(request, ended, before))

    def _record_start(self, request: Request, number: int, before: Any) -> Request:
        """The row "about to run", before the first remote byte; or the end, if it was stopped or cannot be started."""
        try:
            boot_id = self.follower.boot_id(request, number)
        except UserError as reason:
            return self._abort_before_step(request, number, before, _never_started(request, number, reason))

        def edit(now: Request, at_us: int) -> RequestUpdate | None:
            self._require_claim(now, request)
            if now.stop_by:
                return (
                    None
                    if number
                    else RequestUpdate(moved=Transition(Trigger.ABORT, outcomes.stopped_message(now, number)))
                )
            return RequestUpdate(step=StepRun(number, Progress.STARTED, request.fence, boot_id, started_us=at_us))

        begun = self.docket.change(request.id, edit)
        if begun.state is State.RUNNING and begun.stop_by:
            return self._abort_before_step(begun, number, before, outcomes.stopped_message(begun, number))
        return begun

    def _abort_before_step(self, request: Request, number: int, before: Any, why: Text) -> Request:
        """The step of that number was never begun; those before it may have left something."""
        left = self._stable_failure_report(request, number, before) if number else None

        def edit(now: Request, _at_us: int) -> RequestUpdate:
            self._require_claim(now, request)
            return RequestUpdate(moved=Transition(Trigger.ABORT, why), letters=self.tell(now, left) if left else ())

        return self.docket.change(request.id, edit)

    def _record_output(self, request: Request, number: int, said: str) -> Request:
        def edit(now: Request, _at_us: int) -> RequestUpdate:
            self._require_claim(now, request)
            return RequestUpdate(heard=(number, said))

        try:
            return self.docket.change(request.id, edit)
        except UserError:
            return request  # a database that is away; the end of the step will be written

    def _failure_report(self, request: Request, ended: StepRun, before: Any) -> Report | None:
        """Looked at before the end is written, so that whoever takes over from here tells it as well."""
        if outcomes.transition_for_step(request, ended) is None:
            return None
        return self._stable_failure_report(request, ended.number, before)

    def _stable_failure_report(self, request: Request, number: int, before: Any) -> Report | None:
        limit_s = self.workflow.settle_s(request.plan)
        return poll_until_stable(
            lambda: self._query_failure_report(request, number, before), limit_s, self.sleep, self.follower.now_us
        )

    def _query_failure_report(self, request: Request, number: int, before: Any) -> Report | None:
        try:
            return self.workflow.failure_report(request.plan, before, number)
        except UserError as reason:
            return Report(Severity.UNKNOWN, LEFT_UNSEEN.format(why=reason.text))

    def _record_result(self, request: Request, ended: StepRun, left: Report | None) -> Request:
        """Only this process knows what became of it: a database that is away for a while is waited for."""

        def edit(now: Request, at_us: int) -> RequestUpdate:
            self._require_claim(now, request)
            letters = self.tell(now, left) if left else ()
            return RequestUpdate(
                step=ended.ended_at(at_us), moved=outcomes.transition_for_step(now, ended), letters=letters
            )

        return self.follower.retry_write(lambda: self.docket.change(request.id, edit))

    def _finish(self, request: Request, before: Any) -> None:
        limit_s = self.workflow.settle_s(request.plan)
        report = poll_until_good(lambda: self._report(request, before), limit_s, self.sleep, self.follower.now_us)
        moved = outcomes.transition_for_report(report)

        def edit(now: Request, _at_us: int) -> RequestUpdate:
            self._require_claim(now, request)
            return RequestUpdate(moved=moved, letters=self.tell(now, report))

        self.follower.retry_write(lambda: self.docket.change(request.id, edit))

    def _report(self, request: Request, before: Any) -> Report:
        try:
            return self.workflow.final_report(request.plan, before)
        except UserError as reason:
            return Report(Severity.UNKNOWN, NOT_SEEN.format(why=reason.text))

    def _transition(self, request: Request, moved: Transition) -> Request:
        def edit(now: Request, _at_us: int) -> RequestUpdate | None:
            return RequestUpdate(moved=moved) if _progress_key(now) == _progress_key(request) else None

        return self.docket.change(request.id, edit)

    def _require_claim(self, now: Request, mine: Request) -> None:
        if now.state is not State.RUNNING or not _holds_claim(now, mine):
            raise ClaimLostError


def _progress_key(request: Request) -> tuple[object, ...]:
    """How far it is, and whose: who is slow must not end what another has begun meanwhile."""
    return (request.state, request.fence, *(step.progress for step in request.steps))


def _holds_claim(now: Request, mine: Request) -> bool:
    """Whether it is still this worker's, and the plan that was compared with the ledger."""
    return (now.fence, now.plan_text) == (mine.fence, mine.plan_text)


def _never_started(request: Request, number: int, reason: UserError) -> Text:
    text = NEVER_STARTED if isinstance(reason, NodeUnreachableError) else CANNOT_START
    return text.format(node=request.plan.steps[number].on, why=reason.text)


def _may_start(request: Request, at_us: int) -> bool:
    """Who broke the glass waits for no hours."""
    within = request.by_glass or all(is_within(hours, at_us) for hours in request.demand.hours)
    return within and at_us >= (request.not_before_us or 0)


NO_LONGER = Text(
    en="{name}, who approved it, may no longer do so; ask again",
    fr="{name}, qui l'a approuvée, n'en a plus le droit ; redemandez",
)
NOT_ENOUGH = Text(
    en="Those who approved it ({names}) are no longer enough; ask again",
    fr="Ceux qui l'ont approuvée ({names}) ne suffisent plus ; redemandez",
)
RECHECKING = Text(en="Verifying the plan before it runs. {notice}", fr="Contrôle du plan avant son exécution. {notice}")
NOT_YET = Text(en="Its time has not come", fr="Son heure n'est pas venue")
NEVER_STARTED = Text(
    en="{node} does not answer, so this step was never started: {why}",
    fr="{node} ne répond pas, donc cette étape n'a pas été lancée : {why}",
)
CANNOT_START = Text(
    en="This step on {node} was never started: {why}", fr="Cette étape sur {node} n'a pas été lancée : {why}"
)
LEFT_UNSEEN = Text(
    en="What is left could not be seen: {why}",
    fr="Ce qui reste n'a pas pu être vu : {why}",
)
NOT_SEEN = Text(
    en="All steps ended well, but the cluster could not be seen afterwards: {why}",
    fr="Toutes les étapes se sont bien terminées, mais le cluster n'a pas pu être revu ensuite : {why}",
)
