"""The checks that a child of a rollout must pass between its creation and its first step."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from bot.approvals.repository import ROLLOUT_ENDED, RequestRepository
from bot.approvals.request import BUSY, Request
from bot.approvals.rollout_outcomes import child_outcomes
from bot.cluster.operations.rollout.soak import BASELINE_KEY
from bot.commands.planner import STEPS_CHANGED, stale_reason
from bot.commands.processor import CommandProcessor
from bot.commands.verdicts import Halt, Ready, Wait
from bot.core.i18n import Text, UserError, join_texts
from bot.core.plan import Plan, hash_plan
from bot.core.scope_check import scope_violations
from bot.core.units import SECOND_US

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


def competing_request(requests: RequestRepository, cluster: str, own_id: str = "") -> str:
    """Return the ID of another request that holds the cluster or is ready to run on it, or an empty string."""
    now_us = requests.clock_us()
    others = (entry for entry in requests.line() if entry.cluster == cluster and entry.id != own_id)
    return next((entry.id for entry in others if entry.state in BUSY or (entry.not_before_us or 0) <= now_us), "")


def stale_child_reason(workflow: CommandProcessor, child: Request, parent: Request) -> Text | None:
    """Plan the child again and return why it must not run, if so. Raise `UserError` while it has to wait."""
    match workflow.plan_child(parent.plan, parent.id, child.position, parent.requirements):
        case Wait(why):
            raise UserError(why)
        case Halt(why):
            return why
        case Ready(plan):
            baseline = {BASELINE_KEY: child.plan.preconditions.get(BASELINE_KEY)}  # for the soak; no step depends on it
            return stale_reason(child.plan, replace(plan, preconditions={**plan.preconditions, **baseline}))
    return STEPS_CHANGED


def scope_error(parent: Request, plan: Plan, earlier: Sequence[Request], at_us: int) -> Text | None:
    """Return why the parent does not authorize this child's plan now, or None. The parent must be locked."""
    if parent.plan.scope is None or not parent.accepts_children:
        return ROLLOUT_ENDED.format(id=parent.id)
    violations = scope_violations(parent.plan.scope, plan, child_outcomes(earlier), at_us)
    return join_texts(violations, "; ") if violations else None
