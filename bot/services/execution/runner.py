"""Execute an approved request: check it again, claim it, have its steps run, and follow up.

The approval may be hours old, and several workers may try the same request. So nothing is sent before the approvers
and the facts have been checked again, and one worker's claim has been stored. From there, `steps` runs each step at
most once, a `RunFinisher` observes the result, and `run_store` writes both.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import structlog

from bot.approvals import outcomes, rollout_outcomes
from bot.approvals.integrity import RequestEvent, integrity_error
from bot.approvals.repository import ClusterBusyError, CorruptRequestError, RequestRepository, RequestUpdate
from bot.approvals.request import Request, State, Transition, Trigger
from bot.approvals.staleness import stale_reason
from bot.approvals.timers import transition_for_missed_start
from bot.core import progress
from bot.core.action import Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.times.windows import is_within
from bot.services.approval_service import LookupFactory, UserDirectory
from bot.services.execution.authorization import approval_error
from bot.services.execution.children import OUTDATED_CODE, RETRY_US, ChildCheck, FreshPlans, scope_error
from bot.services.execution.memory_wait import require_memory
from bot.services.execution.polling import Sleep
from bot.services.execution.protocols import RunSupport, Workflow
from bot.services.execution.run_store import ClaimLostError, ResultRenderer, RunStore, holds_claim
from bot.services.execution.silent_node import PowerWatch
from bot.services.execution.step_monitor import StepMonitor
from bot.services.execution.steps import StepRunner
from bot.services.execution.task_follower import TaskFollower
from bot.services.execution.turns import require_turn, stop_overruled, supersede_passed
from bot.services.waits.failed_attempts import recording_failure

log = structlog.get_logger()
_CLAIMABLE = frozenset({State.APPROVED, State.RUNNING})  # a running request is claimed again if its worker has died

SupportFactory = Callable[[RunStore, Sleep], RunSupport]


@dataclass(frozen=True)
class _Recheck:
    """What a worker has found just before its claim.

    Attributes:
        stale: Why the plan no longer fits the cluster, or None.
        facts: The facts that were read, which the report compares with those after the run.
        child: The checks of a rollout's child, which go on after the claim.
    """

    stale: Text | None = None
    facts: Any = None
    child: ChildCheck | None = None


@dataclass(frozen=True)
class Runner:
    """The executor of approved requests.

    Attributes:
        owner: This worker's ID, recorded with each claim.
        glass_group: The group allowed to use break-glass, or "" for none.
        fresh: The plans of rollout children that this process has just made.
    """

    requests: RequestRepository
    workflow: Workflow
    users: UserDirectory
    render_result: ResultRenderer
    step_monitor: StepMonitor
    sleep: Sleep
    owner: str
    glass_group: str = ""
    look_up: LookupFactory | None = None
    fresh: FreshPlans = field(default_factory=FreshPlans)
    build_support: SupportFactory = field(kw_only=True)
    _resting_us: dict[str, int] = field(default_factory=dict, init=False)  # children that wait, perhaps for hours
    _stopping_us: dict[str, int] = field(default_factory=dict, init=False)  # see `TaskFollower`
    _power_watches: dict[str, dict[int, PowerWatch]] = field(default_factory=dict, init=False)

    @property
    def _store(self) -> RunStore:
        return RunStore(self.requests, self.step_monitor, self.render_result)

    @property
    def _support(self) -> RunSupport:
        return self.build_support(self._store, self.sleep)

    def run(self, id_: str) -> bool:
        """Run a request to its end, or until it releases its cluster. Dispatchers then call again, as for an orphan.

        Return False if it must wait for its turn, for an unavailable service or for its Proxmox tasks.
        """
        try:
            return self.run_in_turn(id_)
        except ClusterBusyError as error:
            log.info("request is waiting", request_id=id_, reason=str(error))
            return False

    def run_in_turn(self, id_: str) -> bool:
        """Like `run`, but raise `ClusterBusyError` if another request has to go first."""
        try:
            request = self.requests.get(id_)
        except CorruptRequestError:
            return False  # the repository has logged it
        if request is None or request.state not in _CLAIMABLE:
            return True
        if request.is_rollout:
            return True  # only its children run

        try:
            # A lost claim is no failed attempt: the worker that has taken over reports the result.
            with recording_failure(self.requests, request), suppress(ClaimLostError):
                return self._run(request)
        except UserError as error:
            log.info("request is waiting", request_id=id_, reason=str(error))
            return False
        return True

    def _run(self, request: Request) -> bool:
        if self._is_resting(request):
            return False
        self._resting_us.pop(request.id, None)

        early_end = self._find_early_end(request)
        if early_end:
            self._end_unclaimed(request, early_end)
            return True
        if request.is_background:
            return self._follow_tasks(request)
        self._claim_and_run(request)
        return True

    def _is_resting(self, request: Request) -> bool:
        if request.id not in self._resting_us:
            return False
        return self.requests.clock_us() < self._resting_us[request.id]

    def _find_early_end(self, request: Request) -> Transition | None:
        """Return a transition that ends the request without asking any node. Raise `UserError` if Slack fails."""
        tampering = self._find_tampering(request)
        if tampering:
            # An altered run cannot be trusted to say which of its steps were sent.
            trigger = Trigger.SUPERSEDE if request.state is State.APPROVED else Trigger.LOSE
            return Transition(trigger, tampering)

        if request.state is State.RUNNING and not self.step_monitor.can_execute(request):
            return outcomes.transition_for_removed_cluster(request)

        # This precedes the lookup of the approvers, so that an outage of Slack cannot keep the cluster locked.
        orphan_end = outcomes.transition_for_orphan(request, self.requests.clock_us())
        if orphan_end:
            return orphan_end

        if not request.is_unstarted:
            return None  # a run that has begun is finished, whatever has become of its approvers
        approved = request.parent or request
        invalid = approval_error(approved, self.workflow, self.users, self.look_up, self.glass_group)
        if invalid:
            return outcomes.transition_for_unstarted(request, invalid)
        return None

    def _find_tampering(self, request: Request) -> Text | None:
        """Return how the stored request differs from its events in the audit log, if it does."""
        parent_events: Sequence[RequestEvent] = ()
        if request.parent_id:
            parent_events = self.requests.events(request.parent_id)
        return integrity_error(request, self.requests.events(request.id), parent_events)

    def _claim_and_run(self, request: Request) -> None:
        # The claim is refused if a conflicting run begins or ends after this event, which outdates the recheck.
        checked_seq = self.requests.head_seq()
        require_turn(self.requests, request)

        recheck = self._recheck(request)
        if recheck.stale:
            # The recheck may have seen the passing locks of a run that overtook it.
            require_turn(self.requests, request)
            reason = self._support.explain_stale(request, recheck.stale)
            self._end_unclaimed(request, _transition_for_stale(request, recheck.stale, reason))
            return

        # Only now is it certain enough that an emergency will run, to stop other runs for it.
        if request.state is State.APPROVED and self._may_overrule(request):
            refusal = stop_overruled(self.requests, request)
            if refusal:
                self._end_unclaimed(request, outcomes.transition_for_unstarted(request, refusal))
                return

        if recheck.child:
            claimed = self._claim(request, recheck.child.earlier, None)  # `after_claim` looks for other runs instead
        else:
            claimed = self._claim(request, (), checked_seq)
        if claimed.state is not State.RUNNING:
            return
        supersede_passed(self.requests, claimed)

        if recheck.child:
            stale = recheck.child.after_claim()
            if stale:
                self._store.record_end(claimed, _transition_for_stale(claimed, stale, stale), None)
                return

        ended = self._build_step_runner(recheck.facts).run_all(claimed)
        self._support.follow_up(request, ended)

    def _build_step_runner(self, before: Any) -> StepRunner:
        return StepRunner(self.requests, self._store, self._support, self.step_monitor, before)

    def _recheck(self, request: Request) -> _Recheck:
        """Compare the plan with the cluster as it is now. Raise `UserError` if the request has to try again later."""
        if not request.is_unstarted:
            return _Recheck()  # its own steps have changed the cluster; each further one has its guard
        if request.parent:
            return self._recheck_child(request, request.parent)

        failed_save = self._support.find_failed_save(request)
        if failed_save:
            return _Recheck(failed_save)

        notify = progress.throttled(partial(self._post_progress, request), self.step_monitor.now_us)
        with progress.reporting_to(notify):
            replanned = self.workflow.replanner.replan(request.plan, request.requirements)
        stale = stale_reason(request.plan, replanned.plan)
        if stale is None and request.state is State.APPROVED:
            require_memory(replanned.plan)
        return _Recheck(stale, replanned.facts)

    def _recheck_child(self, request: Request, parent: Request) -> _Recheck:
        siblings = self.requests.children(request.parent_id)
        earlier = rollout_outcomes.node_runs(siblings[: request.position])
        check = ChildCheck(self.requests, self.workflow.replanner, request, parent, earlier, self.requests.clock_us())
        try:
            stale = check.before_claim(is_fresh=self.fresh.take(request, check.now_us))
        except UserError:
            if request.state is State.APPROVED:  # a claimed child holds the cluster, so it does not rest
                self._resting_us[request.id] = check.now_us + RETRY_US
            raise
        return _Recheck(stale, child=check)

    def _post_progress(self, request: Request, notice: Text) -> None:
        self._store.post(request, Report(Severity.NOTE, _RECHECKING.format(notice=notice)))

    def _may_overrule(self, request: Request) -> bool:
        """Return whether the request is urgent, and its claim would be neither too early nor too late."""
        claims = request.plan.claims
        if claims is None or not claims.is_urgent:
            return False
        now_us = self.requests.clock_us()
        if _is_overdue(request, now_us):
            return False
        return _may_start(request, now_us, self.requests.clock_lead_us())

    def _claim(self, request: Request, earlier: Sequence[Request], checked_seq: int | None) -> Request:
        """Claim the request, or end it if its time has passed.

        Args:
            request: The request as it was rechecked.
            earlier: For a rollout's child, the runs of the earlier nodes.
            checked_seq: The newest audit event before the recheck.

        Raises:
            ClusterBusyError: It conflicts with another run.
            ClaimLostError: Another worker was faster.
            UserError: It is too early.
        """
        # The edit runs under the request's lock, so whatever needs another query is read first.
        lead_us = self.requests.clock_lead_us()
        delay = None
        if _is_overdue(request, self.requests.clock_us()):
            delay = self._support.explain_missed_start(request)

        def edit(current: Request, at_us: int) -> RequestUpdate | None:
            if current.state not in _CLAIMABLE or not holds_claim(current, request):
                return None
            if current.is_unstarted:
                if _is_overdue(current, at_us):
                    return RequestUpdate(moved=transition_for_missed_start(current, delay))
                if not _may_start(current, at_us, lead_us):
                    raise UserError(_NOT_YET)
                if current.parent:
                    violation = scope_error(current.parent, current.plan, earlier, at_us)
                    if violation:
                        return RequestUpdate(moved=outcomes.transition_for_unstarted(current, violation))
            claim = Transition(Trigger.CLAIM, fields={"fence": current.fence + 1, "owner": self.owner})
            return RequestUpdate(moved=claim, checked_seq=checked_seq)

        stored = self.requests.change(request.id, edit)
        is_own_claim = stored.owner == self.owner and stored.fence == request.fence + 1
        if stored.state is State.RUNNING and not is_own_claim:
            raise ClaimLostError
        return stored

    def _follow_tasks(self, request: Request) -> bool:
        """Look at the run's tasks once, so that no worker is occupied for hours. Return whether the run has ended."""
        follower = TaskFollower(self.requests, self.step_monitor, self._support, self._stopping_us, self._power_watches)
        request = follower.poll(request)
        if request.state is not State.RUNNING:
            return True
        if not follower.have_ended(request):
            return False

        report = self._support.finisher.query_task_report(request)
        if report.level is Severity.UNKNOWN and follower.may_check_again(request):
            return False
        self._support.finisher.finish_tasks(request, report)
        return True

    def _end_unclaimed(self, request: Request, transition: Transition) -> None:
        ended = self._store.end_unclaimed(request, transition)
        self._support.warn_of_disks(ended)


def _transition_for_stale(request: Request, stale: Text, reason: Text) -> Transition:
    """End a request before its first step. A child whose plan is only outdated makes way for a new one."""
    if stale.code == OUTDATED_CODE:
        return rollout_outcomes.transition_for_postponement(request, reason)
    return outcomes.transition_for_unstarted(request, reason)


def _is_overdue(request: Request, at_us: int) -> bool:
    return at_us >= (request.execute_by_us or 0)


def _may_start(request: Request, at_us: int, lead_us: int) -> bool:
    """Return whether the cooldown has passed, and the policy's hours allow a start."""
    if at_us < (request.not_before_us or 0):
        return False
    if request.is_break_glass:
        return True

    windows = request.requirements.start_hours if request.parent_id else request.requirements.hours
    # The bot's time can be ahead of the host's. Either may be the true one, so both have to be within the hours.
    host_us = at_us - lead_us
    return all(is_within(hours, at_us) and is_within(hours, host_us) for hours in windows)


_RECHECKING = Text("Verifying the plan before it runs. {notice}")
_NOT_YET = Text("Waiting for the scheduled time")
