"""Decide from its effects whether a delegated plan is the team's own affair, or needs an operator."""

from bot.approvals.delegation_record import record_of
from bot.approvals.own_guests import can_team_read
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.plan import Plan


def stays_within_team(plan: Plan) -> bool:
    """Return whether the plan is delegated, and only its team bears the consequences."""
    record = record_of(plan)
    return record is not None and plan.effects.stays_within(record.vmids)


def may_team_approve(plan: Plan) -> bool:
    """Nobody approves a plan that they cannot read in full."""
    return stays_within_team(plan) and can_team_read(plan)


def describe_new_reach(approved: Plan, now: Plan) -> Text | None:
    """Return why a plan that needed no operator must not run, if it would now affect others."""
    if stays_within_team(approved) and not stays_within_team(now):
        return _REACHES_FURTHER
    return None


_REACHES_FURTHER = Text(
    "The change may now affect other guests or requests, so it needs an operator's approval. Submit the request again",
    code="delegation.reaches-further",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
