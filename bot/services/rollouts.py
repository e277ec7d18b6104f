"""Activate approved rollouts and advance them, one node at a time.

Progress is read from the stored children on every pass, so any replica can continue after a restart. Nodes and Slack
are queried outside any lock, and a conclusion is stored only if the rollout has not changed meanwhile.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import structlog

from bot.approvals import rollout_outcomes
from bot.approvals.integrity import integrity_error
from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import BOT, ClusterBusyError, NewChild, RequestRepository, RequestUpdate, request_event
from bot.approvals.request import Request, State, Transition, Trigger
from bot.approvals.rollout_halts import concerns_failed_guest
from bot.approvals.staleness import describe_policy_change
from bot.commands.verdicts import Halt, Ready, Skip, Wait
from bot.core.events import EventType, text_detail
from bot.core.i18n import Text, UserError, join_texts
from bot.core.plan import Plan
from bot.core.rollout import PLANNER_VERSION, Scope, soak_ends_us
from bot.core.scope_check import PLANNER_CHANGED
from bot.core.times.windows import is_within
from bot.core.units import HOUR_US, MINUTE_US, SECOND_US
from bot.services.approval_service import LookupFactory, UserDirectory
from bot.services.clock_lead import MAX_LEAD_US, describe_lead
from bot.services.execution.authorization import approval_error
from bot.services.execution.children import (
    RETRY_US,
    FreshPlans,
    competing_request,
    foreground_request,
    intervening_request,
    outdating_request,
    scope_error,
)
from bot.services.execution.protocols import RolloutCalendar, Workflow
from bot.services.periodic import ItemFailures

log = structlog.get_logger()
INTERVAL_S = 1.0
MAX_THREADS = 4  # planning is partly CPU-bound, and must leave time to answer Slack
RECHECK_AHEAD_US = HOUR_US
_RECHECK_PATIENCE_US = 5 * MINUTE_US  # before the requester is told that the recheck got no answer
_SOAK_PATIENCE_US = 15 * MINUTE_US  # for the last node's soak check, once the window has ended
_MAX_BACKOFF_US = 15 * MINUTE_US  # for a guard that keeps refusing what planning accepts
_MAX_OPEN = 1_000

RecheckRenderer = Callable[[Request, Sequence[Text]], tuple[OutboundMessage, ...]]
"""Render the reminder before the start, given the reasons why the rollout would fail or is held."""


@dataclass(frozen=True)
class _Rollout:
    """An active rollout as one pass sees it.

    Attributes:
        children: One for each node reached.
        postponed: The children that were postponed since the last of these, newest first.
    """

    parent: Request
    scope: Scope
    children: Sequence[Request]
    now_us: int
    postponed: Sequence[Request] = ()

    @property
    def until_us(self) -> int:
        return self.scope.until_us

    @property
    def is_complete(self) -> bool:
        """Whether only the last soak is left."""
        return len(self.children) == len(self.scope.nodes) and self.children[-1].state is State.SUCCEEDED

    @property
    def soak_ends_us(self) -> int:
        return soak_ends_us(self.scope, rollout_outcomes.child_outcomes(self.children))

    @property
    def backoff_ends_us(self) -> int:
        if not self.postponed:
            return 0
        ended_us = self.postponed[0].ended_us or 0
        if ended_us > self.now_us:
            return 0  # the bot's time was reset since
        backoff_us = RETRY_US << (len(self.postponed) - 1)  # doubles each time
        return ended_us + min(backoff_us, _MAX_BACKOFF_US)

    @property
    def postponed_for(self) -> Text | None:
        return self.postponed[0].why if self.postponed else None

    @property
    def last_children(self) -> list[Request]:
        """The last node's child, and the newest postponed one after it. The next child relies on how they ended."""
        return [*self.children[-1:], *self.postponed[:1]]

    def has_child(self, state: State) -> bool:
        return any(child.state is state for child in self.children)


@dataclass(frozen=True)
class RolloutService:
    """The driver of rollouts. It creates children, and leaves their execution to the runner.

    Attributes:
        fresh: The plans made here, shared with this process's runner.
        dispatch: Wakes the dispatcher.
        failures: The rollouts whose last attempt failed. Waiting for a node or for Slack is not a failure.
    """

    requests: RequestRepository
    workflow: Workflow
    users: UserDirectory
    new_id: Callable[[], str]
    render_recheck: RecheckRenderer
    look_up: LookupFactory | None = None
    fresh: FreshPlans = field(default_factory=FreshPlans)
    dispatch: Callable[[], object] = lambda: None
    calendar: RolloutCalendar = field(kw_only=True)
    failures: ItemFailures = field(default_factory=ItemFailures, init=False)
    # Only to save queries: by parent ID, the time of the next attempt, and the children at a version of the parent.
    _retry_us: dict[str, int] = field(default_factory=dict, init=False)
    _children: dict[str, tuple[int, list[Request]]] = field(default_factory=dict, init=False)
    # By parent ID, the clock's lead while the last node ran. If a restart loses it, the soak is longer by the lead.
    _leads_us: dict[str, int] = field(default_factory=dict, init=False)

    def advance_all(self) -> None:
        """Take the next step of every rollout, without sleeping."""
        for job in self.jobs_by_cluster().values():
            job()

    def jobs_by_cluster(self) -> dict[str, Callable[[], None]]:
        """Return the parts of `advance_all`, which may run in parallel."""
        approved = self.requests.find((State.APPROVED, State.ACTIVE), limit=_MAX_OPEN)
        parents = [request for request in approved if request.is_rollout]
        open_ids = {parent.id for parent in parents}
        for cache in (self._retry_us, self._children, self._leads_us):
            for id_ in cache.keys() - open_ids:
                cache.pop(id_, None)
                self.failures.clear(id_)
        by_cluster: dict[str, list[Request]] = {}
        for parent in sorted(parents, key=_approval_order):
            by_cluster.setdefault(parent.cluster, []).append(parent)
        return {cluster: partial(self._advance_each, rollouts) for cluster, rollouts in by_cluster.items()}

    def _advance_each(self, parents: Sequence[Request]) -> None:
        for parent in parents:
            try:
                retry_us = self._retry_us.get(parent.id)
                is_resting = retry_us is not None and self.requests.clock_us() < retry_us
                current = self._activate(parent) if parent.state is State.APPROVED else parent
                verdict = self._advance(current)
            except UserError as reason:
                log.info("rollout is waiting", request_id=parent.id, reason=str(reason))
                self._fail(parent, reason.text)
            except Exception:
                log.exception("cannot advance the rollout", request_id=parent.id)
                self._fail(parent)
            else:
                if verdict == Wait(INTERNAL_ERROR):
                    self._fail(parent)
                elif not is_resting:  # a pass during the rest skips the work that failed
                    self.failures.clear(parent.id)

    def _fail(self, parent: Request, why: Text | None = None) -> None:
        self.failures.record(parent.id, why, retry_s=RETRY_US / SECOND_US)
        self._rest(parent)

    def _activate(self, parent: Request) -> Request:
        """Activate a rollout, unless a conflicting one was approved while it was pending."""
        earlier = []
        for other in self.calendar.find_schedule(self.requests, parent.cluster):
            is_earlier = other.state is State.ACTIVE or _approval_order(other) < _approval_order(parent)
            if is_earlier and other.id != parent.id:
                earlier.append(other)
        if conflict := self.calendar.find_conflict(self.requests, parent, earlier):
            return self._change(parent, RequestUpdate(moved=rollout_outcomes.transition_for_rival(*conflict)))
        for other in earlier:
            if self.calendar.replaces(parent, other):  # it is held, or the two would conflict
                ending = rollout_outcomes.transition_for_rival(parent, _REPLACED.format(id=parent.id))
                self._change(other, RequestUpdate(moved=ending))
        return self._change(parent, RequestUpdate(moved=Transition(Trigger.ACTIVATE)))

    def _advance(self, parent: Request) -> Transition | Ready | Skip | Wait | None:
        """Take the rollout's next step, and return it."""
        if parent.state is not State.ACTIVE or parent.plan.scope is None:
            return None
        if self._has_running_child(parent):
            self._leads_us[parent.id] = self.requests.clock_lead_us()
            return None
        stored = self._load_children(parent)
        children = rollout_outcomes.node_runs(stored)
        rollout = _Rollout(parent, parent.plan.scope, children, self.requests.clock_us(), _list_postponed(stored))
        if rollout.has_child(State.RUNNING):  # claimed a moment ago
            return None

        step = self._stored_outcome(rollout) or self._next_step(rollout)
        match step:
            case Transition() as ending:
                result = rollout_outcomes.summarize_nodes(children)
                self._change(parent, RequestUpdate(moved=replace(ending, result=result)))
            case Wait(why):
                self._rest(parent)
                self._record_wait(parent, why)
            case Ready(plan) | Skip(plan):
                self._add_child(rollout, plan)
        return step

    def _has_running_child(self, parent: Request) -> bool:
        running = self.requests.find((State.RUNNING,), cluster=parent.cluster)
        return any(request.parent_id == parent.id for request in running)

    def _load_children(self, parent: Request) -> list[Request]:
        version, children = self._children.get(parent.id, (None, []))
        if version != parent.version:  # every change of a child raises it
            children = self.requests.children(parent.id)
            self._children[parent.id] = (parent.version, children)
        return children

    def _stored_outcome(self, rollout: _Rollout) -> Transition | None:
        """Return an end that follows from the database and the configuration alone."""
        parent = rollout.parent
        ending = rollout_outcomes.transition_for_children(parent, rollout.children)
        if ending:
            return ending
        if rollout.is_complete:
            return None

        current = self.workflow.current_requirements(parent.plan)
        if current != parent.requirements:
            return rollout_outcomes.transition_for_lapsed_approval(rollout.children, describe_policy_change(current))
        if rollout.scope.planner_version != PLANNER_VERSION:
            return rollout_outcomes.transition_for_lapsed_approval(rollout.children, PLANNER_CHANGED)
        return self._find_intervention(rollout)

    def _find_intervention(self, rollout: _Rollout) -> Transition | None:
        """Halt a rollout that has begun, if a change that is not routine is due or has run since."""
        begun_us = rollout_outcomes.first_start_us(rollout.children)
        if begun_us is None:
            return None
        other_id = intervening_request(self.requests, rollout.parent.cluster, begun_us, rollout.children[-1].id)
        if not other_id:
            return None
        other = self.requests.get(other_id)
        if other and concerns_failed_guest(other):
            return Transition(Trigger.FAIL, _GUEST_FAILED.format(id=other_id))
        return Transition(Trigger.FAIL, rollout_outcomes.GAVE_WAY.format(id=other_id))

    def _next_step(self, rollout: _Rollout) -> Transition | Ready | Skip | Wait | None:
        if not rollout.children:
            halted_id = self.requests.find_holding_rollout(rollout.parent)
            if halted_id:
                return self._hold(rollout, halted_id)
        return self._follow_window(rollout)

    def _follow_window(self, rollout: _Rollout) -> Transition | Ready | Skip | Wait | None:
        parent = rollout.parent
        now_us = rollout.now_us
        if rollout.has_child(State.APPROVED) or self._is_soaking(rollout):
            return None
        if now_us < (parent.not_before_us or 0):
            if not self._note_lead(parent):
                self._recheck_if_due(rollout)
            return None
        if now_us >= rollout.until_us and not rollout.is_complete:
            return self._close_window(rollout)
        if now_us < rollout.backoff_ends_us and rollout.postponed_for:
            self._record_wait(parent, rollout.postponed_for)
            return None
        if now_us < self._retry_us.get(parent.id, 0):
            return None
        return self._finish(rollout) if rollout.is_complete else self._prepare_child(rollout)

    def _close_window(self, rollout: _Rollout) -> Transition | Wait | None:
        # A rest that began within the window does not delay its end.
        retry_us = self._retry_us.get(rollout.parent.id, 0)
        if retry_us > max(rollout.now_us, rollout.until_us + RETRY_US):
            return None
        return self._wait_for_true_end(rollout) or self._expire(rollout)

    def _hold(self, rollout: _Rollout, halted_id: str) -> Transition | None:
        """Tell the requester at once, and again when the window opens, which changes the command for the release."""
        parent = rollout.parent
        held = self.calendar.describe_hold(halted_id)
        if rollout.now_us >= rollout.until_us:
            return rollout_outcomes.transition_for_window(rollout.scope.nodes[0].node, held)
        why = join_texts((held, self.calendar.describe_release(parent, rollout.now_us)), ". ")
        self._record_wait(parent, why, announce=[held])
        return None

    def _is_soaking(self, rollout: _Rollout) -> bool:
        """Return whether the last node is in its soak. A lead that the bot's time gained since does not count."""
        if not rollout.soak_ends_us:
            return False
        gained_us = self.requests.clock_lead_us() - self._leads_us.get(rollout.parent.id, 0)
        if gained_us <= SECOND_US:
            gained_us = 0
        return rollout.now_us - gained_us < rollout.soak_ends_us

    def _wait_for_true_end(self, rollout: _Rollout) -> Wait | None:
        """Keep a rollout whose window has ended only by the bot's time, or only by its host's clock too."""
        lead_us = self.requests.clock_lead_us()
        if lead_us > MAX_LEAD_US and rollout.now_us - lead_us < rollout.until_us:
            return Wait(describe_lead(lead_us))
        ask_nodes = partial(self.workflow.replanner.is_window_open_on_nodes, rollout.parent.plan)
        is_open = _or_wait(rollout.parent, ask_nodes)
        return Wait(_HOST_AHEAD) if is_open is True else None

    def _expire(self, rollout: _Rollout) -> Transition:
        """End the rollout with its window, unless the last node failed its soak, which matters more."""
        verdict = self._check_soak(rollout)
        if isinstance(verdict, Halt):
            return rollout_outcomes.transition_for_soak(rollout.children[-1], verdict.why)
        node = rollout.scope.nodes[len(rollout.children)].node
        if verdict:
            why = rollout_outcomes.WINDOW_ENDED_WAITING.format(node=node, why=verdict.why)
            return rollout_outcomes.transition_for_soak(rollout.children[-1], why, Trigger.EXPIRE)
        return rollout_outcomes.transition_for_window(node, rollout.parent.why or rollout.postponed_for)

    def _finish(self, rollout: _Rollout) -> Transition | Wait:
        other_id = foreground_request(self.requests, rollout.parent.cluster)
        verdict = Wait(BEHIND.format(id=other_id)) if other_id else self._check_soak(rollout)
        last_child = rollout.children[-1]
        if verdict is None:
            return self._find_hidden_failure(rollout) or Transition(Trigger.SUCCEED, FINISHED)
        if isinstance(verdict, Halt):
            return rollout_outcomes.transition_for_soak(last_child, verdict.why)

        is_overdue = rollout.now_us >= max(rollout.until_us, rollout.soak_ends_us + _SOAK_PATIENCE_US)
        if not is_overdue or self._wait_for_true_end(rollout):
            return verdict
        why = SOAK_UNCONFIRMED.format(why=verdict.why)
        if last_child.steps:
            return rollout_outcomes.transition_for_soak(last_child, why)
        return Transition(Trigger.FAIL, why)

    def _find_hidden_failure(self, rollout: _Rollout) -> Transition | None:
        """Halt if the last soak may have passed only because somebody started or moved a failed guest."""
        begun_us = rollout_outcomes.first_start_us(rollout.children)
        if begun_us is None:
            return None
        for other in self.requests.ran_since(rollout.parent.cluster, begun_us):
            if concerns_failed_guest(other):
                return Transition(Trigger.FAIL, _GUEST_FAILED.format(id=other.id))
        return None

    def _prepare_child(self, rollout: _Rollout) -> Transition | Ready | Skip | Wait:
        parent = rollout.parent
        hours = parent.requirements.start_hours
        if not all(is_within(window, rollout.now_us) for window in hours):
            return Wait(OUTSIDE_HOURS.format(hours=" · ".join(hours)))
        other_id = self.requests.find_rollout_ahead(parent) or competing_request(self.requests, parent.cluster)
        if other_id:
            return Wait(BEHIND.format(id=other_id))
        match self._check_approval(rollout):
            case Halt(why):
                return rollout_outcomes.transition_for_lapsed_approval(rollout.children, why)
            case Wait() as waiting:
                return waiting
        return self._check_and_plan(rollout)

    def _check_and_plan(self, rollout: _Rollout) -> Transition | Ready | Skip | Wait:
        """Check the last node's soak, then plan the next node."""
        soak_problem = self._check_soak(rollout)
        verdict = soak_problem or self._plan_next_node(rollout)
        # Another change may have caused what those reads saw.
        other_id = outdating_request(self.requests, rollout.parent.cluster, rollout.now_us)
        if other_id:
            return Wait(BEHIND.format(id=other_id))
        if not isinstance(verdict, Halt):
            return verdict
        if soak_problem:
            return rollout_outcomes.transition_for_soak(rollout.children[-1], verdict.why)
        return Transition(Trigger.FAIL, verdict.why)

    def _plan_next_node(self, rollout: _Rollout) -> Ready | Skip | Wait | Halt:
        parent = rollout.parent
        position = len(rollout.children)
        plan = partial(self.workflow.replanner.plan_child, parent.plan, parent.id, position, parent.requirements)
        return _or_wait(parent, plan)

    def _check_approval(self, rollout: _Rollout) -> Halt | Wait | None:
        parent = rollout.parent

        def check() -> Halt | None:
            error = self._find_tampering(rollout) or approval_error(parent, self.workflow, self.users, self.look_up)
            return Halt(error) if error else None

        return _or_wait(parent, check)

    def _find_tampering(self, rollout: _Rollout) -> Text | None:
        parent_events = self.requests.events(rollout.parent.id)
        error = integrity_error(rollout.parent, parent_events)
        if error:
            return error
        for child in rollout.last_children:
            error = integrity_error(child, self.requests.events(child.id), parent_events)
            if error:
                return error
        return None

    def _check_soak(self, rollout: _Rollout) -> Halt | Wait | None:
        """Check the node that ran last. If a skip follows it, it has passed already."""
        if not (rollout.children and rollout.children[-1].steps):
            return None
        child = rollout.children[-1]
        boot_id = child.steps[-1].boot_id  # the last step runs on the node, after any reboot
        return _or_wait(rollout.parent, partial(self.workflow.replanner.check_soak, child.plan, boot_id))

    def _add_child(self, rollout: _Rollout, plan: Plan) -> None:
        errors: list[Text] = []

        def build(parent: Request, children: Sequence[Request], at_us: int) -> NewChild | None:
            seen_count = max((child.position + 1 for child in rollout.last_children), default=0)
            if len(children) != seen_count:
                return None  # another replica was first
            if at_us >= rollout.until_us:
                return None
            error = scope_error(parent, plan, rollout.children, at_us)
            if error:
                errors.append(error)
                return None
            self.fresh.add(plan, at_us)
            return NewChild(self.new_id(), plan, rollout.until_us)

        parent = self._record_wait(rollout.parent, None)
        try:
            child = self.requests.add_child(parent.id, build)
        except ClusterBusyError:  # another request or rollout came first; the next pass sees it
            return
        if child:
            self._leads_us[parent.id] = self.requests.clock_lead_us()
            self.dispatch()
        elif errors:
            self._change(parent, RequestUpdate(moved=Transition(Trigger.FAIL, errors[0])))

    def _recheck_if_due(self, rollout: _Rollout) -> None:
        """Check a scheduled rollout once before its start, unless it was planned within that last hour."""
        parent = rollout.parent
        due_us = (parent.not_before_us or 0) - RECHECK_AHEAD_US
        is_due = parent.created_us < due_us <= rollout.now_us
        is_resting = rollout.now_us < self._retry_us.get(parent.id, 0)
        if not is_due or is_resting:
            return
        host_us = rollout.now_us - self.requests.clock_lead_us()
        if host_us < due_us - MAX_LEAD_US:
            return
        self._rest(parent)
        if self.requests.find_rollout_ahead(parent):  # its drained node would raise a false alarm
            return
        if any(event.kind == EventType.REQUEST_RECHECKED for event in self.requests.events(parent.id)):
            return
        recheck = partial(self.workflow.replanner.recheck_rollout, parent.plan, parent.requirements)
        verdict = self._check_approval(rollout) or _or_wait(parent, recheck)
        if isinstance(verdict, Wait) and rollout.now_us < due_us + _RECHECK_PATIENCE_US:
            return
        self._record_recheck(parent, verdict)

    def _record_recheck(self, parent: Request, verdict: Halt | Wait | None) -> None:
        outcome = "ok"
        problem = None
        if verdict:
            outcome = "would_fail" if isinstance(verdict, Halt) else "unknown"
            problem = verdict.why
        event = request_event(parent, EventType.REQUEST_RECHECKED, BOT, outcome, **text_detail("seen", problem))
        messages = self.render_recheck(parent, [problem] if problem else [])
        self._change(parent, RequestUpdate(events=(event,), messages=messages))

    def _note_lead(self, parent: Request) -> bool:
        """Show a lead of the bot's time on a scheduled rollout's card. Return whether that changed the rollout."""
        lead_us = self.requests.clock_lead_us()
        why = describe_lead(lead_us) if lead_us > MAX_LEAD_US else None
        return self._record_wait(parent, why) is not parent

    def _record_wait(self, parent: Request, why: Text | None, announce: Sequence[Text] = ()) -> Request:
        """Store what the rollout waits for, unless its card says that already."""
        if _render(why) == _render(parent.why):
            return parent
        outcome = "waiting" if why else "continuing"
        event = request_event(parent, EventType.REQUEST_WAITING, BOT, outcome, **text_detail("why", why))
        messages = self.render_recheck(parent, announce) if announce else ()
        return self._change(parent, RequestUpdate(fields={"why": why}, events=(event,), messages=messages))

    def _rest(self, parent: Request) -> None:
        now_us = self.requests.clock_us()
        start_us = parent.not_before_us or 0
        retry_us = now_us + RETRY_US
        if now_us < start_us:
            retry_us = min(retry_us, start_us)
        self._retry_us[parent.id] = retry_us

    def _change(self, seen: Request, update: RequestUpdate) -> Request:
        """Apply the update unless the rollout or one of its children has changed since it was read."""

        def edit(current: Request, _at_us: int) -> RequestUpdate | None:
            return update if current.version == seen.version else None

        return self.requests.change(seen.id, edit)


def _list_postponed(children: Sequence[Request]) -> list[Request]:
    """Return the postponed children that follow the last node's, newest first."""
    postponed = []
    for child in reversed(children):
        if not child.is_postponed:
            break
        postponed.append(child)
    return postponed


def _approval_order(parent: Request) -> tuple[int, str]:
    return parent.approved_us or 0, parent.id


def _render(text: Text | None) -> str | None:
    return text.render("en") if text else None


def _or_wait[T](parent: Request, query: Callable[[], T]) -> T | Wait:
    """Run a query of Slack or the nodes. If it fails, the rollout waits, and so ends with its window at the latest."""
    try:
        return query()
    except UserError as reason:
        return Wait(reason.text)
    except Exception:
        log.exception("cannot check the rollout", request_id=parent.id)
        return Wait(INTERNAL_ERROR)


_REPLACED = Text("Replaced by rollout {id}")
_GUEST_FAILED = Text("Request {id} concerns a guest that may have failed because of this rollout. Find the cause first")
BEHIND = Text("Request {id} runs first on this cluster")
OUTSIDE_HOURS = Text("The policy allows a node to start only during: {hours}")
SOAK_UNCONFIRMED = Text("The last node could not be confirmed healthy after its soak. {why}")
_HOST_AHEAD = Text(
    "The window has ended by the clock of the bot's host, but not by the nodes' clocks. Correct the one that is wrong",
    code="rollout.host-ahead",
)
FINISHED = Text("All nodes are done")
INTERNAL_ERROR = Text("A check failed with an internal error. See the bot's log.")
