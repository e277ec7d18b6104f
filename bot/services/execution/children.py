"""The checks that a child of a rollout must pass between its creation and its first step."""

from collections.abc import Iterable, Iterator, Sequence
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
        if why := self._give_way():
            return why
        is_current = is_fresh and not self.requests.ran_since(self.child.cluster, self.child.created_us)
        if is_current or self.now_us >= (self.child.execute_by_us or 0):  # the claim expires it
            return None
        stale = self._stale_reason()
        return self._give_way() or stale

    def after_claim(self) -> Text | None:
        """Look for a request that ran in between. Only now can no further one start."""
        if why := self._overtaken_since(first_start_us(self.earlier) or self.now_us + 1):
            return why
        for other in self.requests.ran_since(self.child.cluster, self.now_us + 1):
            if may_change_node_plans(other.plan):
                return _RAN_SINCE_CHECK.format(id=other.id)
        return None

    def _give_way(self) -> Text | None:
        """Let any other request that is due go first. A claimed child can do so only by ending."""
        cluster, own_id = self.child.cluster, self.child.id
        if self.child.state is State.APPROVED:
            if competing_request(self.requests, cluster, own_id):
                raise ClusterBusyError(cluster)
        elif other := _due_emergency(self.requests, cluster, own_id):
            return GAVE_WAY.format(id=other)
        begun_us = first_start_us(self.earlier)
        return None if begun_us is None else self._overtaken_since(begun_us)

    def _overtaken_since(self, since_us: int) -> Text | None:
        other = _first_emergency(self.requests.ran_since(self.child.cluster, since_us))
        return GAVE_WAY.format(id=other) if other else None

    def _stale_reason(self) -> Text | None:
        """Compare the plan with one that keeps its placement. Only a new plan tells whether to wait or to halt."""
        child, parent, scope = self.child, self.parent, self.parent.plan.scope
        current = self.planner.replan(child.plan, parent.requirements).plan
        why = stale_reason(child.plan, current) or _joined(plan_violations(scope, current) if scope else ())
        if why is None and self.now_us - child.created_us <= _FRESH_US:
            return None
        verdict = self.planner.plan_child(parent.plan, parent.id, child.node_position, parent.requirements)
        if isinstance(verdict, Wait):
            raise UserError(verdict.why)
        return verdict.why if isinstance(verdict, Halt) else why and why.with_code(OUTDATED_CODE)


def competing_request(requests: RequestRepository, cluster: str, own_id: str = "") -> str:
    """Return the ID of another request that holds the cluster or is ready to run on it, or an empty string."""
    return next(_due_ids(requests, cluster, own_id), "")


def foreground_request(requests: RequestRepository, cluster: str) -> str:
    """Like `competing_request`, but without the runs that only follow a backup."""
    in_background = {entry.id for entry in requests.line() if entry.is_background}
    return next((id_ for id_ in _due_ids(requests, cluster, "") if id_ not in in_background), "")


def intervening_request(requests: RequestRepository, cluster: str, since_us: int, own_id: str) -> str:
    """Return the ID of another request that is due on the cluster or has run there since `since_us`, if it halts."""
    # In this order, so that a run that ends between the two queries is not missed.
    return _due_emergency(requests, cluster, own_id) or _first_emergency(requests.ran_since(cluster, since_us))


def outdating_request(requests: RequestRepository, cluster: str, since_us: int) -> str:
    """Return the ID of a request that is due or has run since `since_us`, and may outdate the facts read then."""
    due = [*filter(None, map(requests.get, _due_ids(requests, cluster, "")))]
    others = (*due, *requests.ran_since(cluster, since_us))
    return next((other.id for other in others if may_change_node_plans(other.plan)), "")


def _due_ids(requests: RequestRepository, cluster: str, own_id: str) -> Iterator[str]:
    now_us = requests.clock_us()
    others = (entry for entry in requests.line() if entry.cluster == cluster and entry.id != own_id)
    return (entry.id for entry in others if entry.state in BUSY or (entry.not_before_us or 0) <= now_us)


def _due_emergency(requests: RequestRepository, cluster: str, own_id: str) -> str:
    return _first_emergency(filter(None, map(requests.get, _due_ids(requests, cluster, own_id))))


def _first_emergency(others: Iterable[Request]) -> str:
    return next((other.id for other in others if halts_rollout(other)), "")


def scope_error(parent: Request, plan: Plan, earlier: Sequence[Request], at_us: int) -> Text | None:
    """Return why the parent does not authorize this child's plan now, or None. The parent must be locked."""
    if parent.plan.scope is None or not parent.accepts_children:
        return ROLLOUT_ENDED.format(id=parent.id)
    return _joined(scope_violations(parent.plan.scope, plan, child_outcomes(earlier), at_us))


def _joined(violations: Sequence[Text]) -> Text | None:
    return join_texts(violations, ". ") if violations else None


_RAN_SINCE_CHECK = Text("Request {id} ran after the plan was checked", code=OUTDATED_CODE)
