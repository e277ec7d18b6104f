"""The checks that a child of a rollout must pass between its creation and its first step."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from bot.approvals.repository import ROLLOUT_ENDED, ClusterBusyError, RequestRepository
from bot.approvals.request import BUSY, Request, State
from bot.approvals.rollout_halts import halts_rollout, may_change_node_plans
from bot.approvals.rollout_outcomes import GAVE_WAY, child_outcomes, first_start_us
from bot.approvals.staleness import stale_reason
from bot.commands.verdicts import Halt, Wait
from bot.core.i18n import Text, UserError, join_texts
from bot.core.plan import Plan, hash_plan
from bot.core.scope_check import plan_violations, scope_violations
from bot.core.units import SECOND_US
from bot.services.execution.protocols import PlanSource

RETRY_US = 30 * SECOND_US  # between attempts while a rollout waits
OUTDATED_CODE = "rollout.plan-outdated"  # of the reason why a child must make way for a new plan within the scope
_FRESH_US = 30 * SECOND_US


@dataclass(frozen=True)
class FreshPlans:
    """The children that this process has just planned.

    Planning them again would double the time between nodes, and halt a rollout over any guest that appeared in those
    seconds. A plan known only from the database is always compared with a new one.
    """

    _planned_us: dict[str, int] = field(default_factory=dict)  # by plan hash

    def add(self, plan: Plan, at_us: int) -> None:
        for key, planned_us in list(self._planned_us.items()):
            if at_us - planned_us > _FRESH_US:
                self._planned_us.pop(key, None)
        self._planned_us[hash_plan(plan.text)] = at_us

    def take(self, child: Request, at_us: int) -> bool:
        """Return whether the child's plan is fresh. That is true only once, since the child waits between attempts."""
        planned_us = self._planned_us.pop(child.plan_hash, None)
        return planned_us is not None and at_us - planned_us <= _FRESH_US


@dataclass(frozen=True)
class ChildCheck:
    """One attempt to start a child. Each check returns why the child must end instead, or None.

    Attributes:
        earlier: The child's predecessors, without postponed ones. They have ended, so they need no lock.
        now_us: When the attempt began.
    """

    requests: RequestRepository
    planner: PlanSource
    child: Request
    parent: Request
    earlier: Sequence[Request]
    now_us: int

    def before_claim(self, *, is_fresh: bool) -> Text | None:
        """Raise `UserError` if the child has to wait, or `ClusterBusyError` while another request goes first."""
        gave_way = self._give_way()
        if gave_way:
            return gave_way
        if is_fresh and not self.requests.ran_since(self.child.cluster, self.child.created_us):
            return None
        if self.now_us >= (self.child.execute_by_us or 0):
            return None  # the claim expires it

        stale = self._stale_reason()
        return self._give_way() or stale  # another request may have become due during the reads

    def after_claim(self) -> Text | None:
        """Look for a request that ran in between. Only now can no further one start."""
        after_check_us = self.now_us + 1
        begun_us = first_start_us(self.earlier) or after_check_us
        overtaken = self._overtaken_since(begun_us)
        if overtaken:
            return overtaken
        for other in self.requests.ran_since(self.child.cluster, after_check_us):
            if may_change_node_plans(other.plan):
                return _RAN_SINCE_CHECK.format(id=other.id)
        return None

    def _give_way(self) -> Text | None:
        """Let any other request that is due go first. A claimed child can do so only by ending."""
        child = self.child
        if child.state is State.APPROVED:
            if competing_request(self.requests, child.cluster, child.id):
                raise ClusterBusyError(child.cluster)
        elif other_id := _due_emergency(self.requests, child.cluster, child.id):
            return GAVE_WAY.format(id=other_id)

        begun_us = first_start_us(self.earlier)
        if begun_us is None:
            return None
        return self._overtaken_since(begun_us)

    def _overtaken_since(self, since_us: int) -> Text | None:
        other_id = _past_emergency(self.requests, self.child.cluster, since_us)
        return GAVE_WAY.format(id=other_id) if other_id else None

    def _stale_reason(self) -> Text | None:
        """Compare the plan with one that keeps its placement. Only a new plan tells whether to wait or to halt."""
        child = self.child
        parent = self.parent
        current = self.planner.replan(child.plan, parent.requirements).plan
        stale = stale_reason(child.plan, current)
        if stale is None and parent.plan.scope:
            stale = _joined(plan_violations(parent.plan.scope, current))
        is_recent = self.now_us - child.created_us <= _FRESH_US
        if stale is None and is_recent:
            return None

        verdict = self.planner.plan_child(parent.plan, parent.id, child.node_position, parent.requirements)
        if isinstance(verdict, Wait):
            raise UserError(verdict.why)
        if isinstance(verdict, Halt):
            return verdict.why
        return stale.with_code(OUTDATED_CODE) if stale else None


def competing_request(requests: RequestRepository, cluster: str, child_id: str = "") -> str:
    """Return the ID of another request that holds the cluster or is ready to run on it, or an empty string."""
    due_ids = _due_ids(requests, cluster, child_id)
    return due_ids[0] if due_ids else ""


def foreground_request(requests: RequestRepository, cluster: str) -> str:
    """Like `competing_request`, but without the runs that only follow a backup."""
    background_ids = {entry.id for entry in requests.line() if entry.is_background}
    for id_ in _due_ids(requests, cluster, ""):
        if id_ not in background_ids:
            return id_
    return ""


def intervening_request(requests: RequestRepository, cluster: str, since_us: int, child_id: str) -> str:
    """Return the ID of another request that is due on the cluster or has run there since `since_us`, if it halts."""
    # In this order, so that a run that ends between the two queries is not missed.
    return _due_emergency(requests, cluster, child_id) or _past_emergency(requests, cluster, since_us)


def outdating_request(requests: RequestRepository, cluster: str, since_us: int) -> str:
    """Return the ID of a request that is due or has run since `since_us`, and may outdate the facts read then."""
    due = [requests.get(id_) for id_ in _due_ids(requests, cluster, "")]
    ended = requests.ran_since(cluster, since_us)
    for other in (*due, *ended):
        if other and may_change_node_plans(other.plan):
            return other.id
    return ""


def _due_ids(requests: RequestRepository, cluster: str, child_id: str) -> list[str]:
    """Return the cluster's requests, except the child, that hold it or are ready to run."""
    now_us = requests.clock_us()
    ids = []
    for entry in requests.line():
        is_due = entry.state in BUSY or (entry.not_before_us or 0) <= now_us
        if is_due and entry.cluster == cluster and entry.id != child_id:
            ids.append(entry.id)
    return ids


def _due_emergency(requests: RequestRepository, cluster: str, child_id: str) -> str:
    for id_ in _due_ids(requests, cluster, child_id):
        other = requests.get(id_)
        if other and halts_rollout(other):
            return other.id
    return ""


def _past_emergency(requests: RequestRepository, cluster: str, since_us: int) -> str:
    for other in requests.ran_since(cluster, since_us):
        if halts_rollout(other):
            return other.id
    return ""


def scope_error(parent: Request, plan: Plan, earlier: Sequence[Request], at_us: int) -> Text | None:
    """Return why the parent does not authorize this child's plan now, or None. The parent must be locked."""
    if parent.plan.scope is None or not parent.accepts_children:
        return ROLLOUT_ENDED.format(id=parent.id)
    violations = scope_violations(parent.plan.scope, plan, child_outcomes(earlier), at_us)
    return _joined(violations)


def _joined(violations: Sequence[Text]) -> Text | None:
    return join_texts(violations, ". ") if violations else None


_RAN_SINCE_CHECK = Text("Request {id} ran after the plan was checked", code=OUTDATED_CODE)
