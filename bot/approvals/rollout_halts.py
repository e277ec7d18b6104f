"""Decide whether another change halts a rollout."""

from bot.approvals.request import Request, State
from bot.approvals.routine import is_routine
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.plan import Plan

# Under any policy, these are no sign of an incident, and change nothing that was approved.
_WITHOUT_EFFECT = frozenset({("updates", "refresh"), ("pmxcfs", "backup"), ("guest", "backup")})
_PLACING = frozenset({("guest", "start"), ("guest", "migrate")})


def may_change_node_plans(plan: Plan) -> bool:
    return (plan.action, plan.subcommand) not in _WITHOUT_EFFECT


def places_guests(plan: Plan) -> bool:
    return (plan.action, plan.subcommand) in _PLACING


def halts_rollout(request: Request) -> bool:
    """Return whether the request halts a rollout that has begun. After any other, the scope check decides."""
    if not may_change_node_plans(request.plan):
        return False
    return not is_routine(request.plan) or concerns_failed_guest(request)


def concerns_failed_guest(request: Request) -> bool:
    """Return whether its card named a guest that failed during a rollout, or it failed to start or move one itself."""
    plan = request.plan
    if _names_failed_guest(plan):
        return True
    return request.state is State.FAILED and is_routine(plan) and places_guests(plan)


def describe_new_halt(approved: Plan, now: Plan) -> Text | None:
    """Return why a routine plan must not run, if it would now halt a rollout and its card did not say so."""
    if _names_failed_guest(now) and not _names_failed_guest(approved):
        return _NOW_HALTS
    return None


def _names_failed_guest(plan: Plan) -> bool:
    return any(finding.code in {GUEST_FAILED.code, GUEST_UNCHECKED.code} for finding in plan.findings)


GUEST_FAILED = Text(
    "This change halts rollout {id}: {guest} has failed since that rollout began, perhaps because of it",
    code="rollout.guest-failed",
    traits=FindingTrait.ENDS_OTHER_RUN,
)
GUEST_UNCHECKED = Text(
    "This change halts rollout {id}: the bot cannot check whether {guest} has failed since that rollout began",
    code="rollout.guest-not-checked",
    traits=FindingTrait.ENDS_OTHER_RUN | FindingTrait.NOT_CHECKED,
)
_NOW_HALTS = Text(
    "This change would now halt a rollout, during which its guest may have failed. Submit the request again",
    code="rollout.now-halted-by-change",
)
