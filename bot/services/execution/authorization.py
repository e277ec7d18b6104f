"""Check that the requester, the approvers and the policy still allow an approved request to start."""

from dataclasses import replace

from bot.approvals.decisions import has_enough_approvers
from bot.approvals.request import Request, Verdict
from bot.approvals.requirements import can_view
from bot.approvals.staleness import describe_policy_change
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.identity import check_membership
from bot.services.approval_service import LookupFactory, PolicySource, UserDirectory, requester_error


def approval_error(
    request: Request, rules: PolicySource, users: UserDirectory, look_up: LookupFactory | None, glass_group: str = ""
) -> Text | None:
    """Return why the approvals are no longer valid. Raise `UserError` if a Slack lookup fails."""
    current = rules.current_requirements(request.plan)
    if current is None or current != request.requirements:
        return describe_policy_change(current)
    request = replace(request, requirements=current)  # with today's readers
    votes = request.votes_for(Verdict.APPROVE)
    accounts = [request.requester, *(vote.account for vote in votes)]
    needed_group = glass_group if request.is_break_glass else ""
    look_up_user = look_up(request, accounts, needed_group) if look_up else users.look_up_user
    requester = look_up_user(request.requester)
    if why := requester_error(request, requester, rules):
        return why
    voters = [look_up_user(vote.account) for vote in votes]
    if request.is_break_glass:  # Check the Slack voter, since the request may come from the shell.
        may = lambda who: who.is_member and glass_group in who.groups and can_view(who, request.requirements)  # noqa: E731 - one use
        return None if check_membership(may, voters[-1]) else NO_LONGER.format(name=voters[-1].name)
    if has_enough_approvers(request, voters):
        return None
    gone = [who.name for who in voters if not (who.is_member and can_view(who, request.requirements))]
    if gone:
        return NO_LONGER.format(name=", ".join(gone))
    return NOT_ENOUGH.format(names=", ".join(vote.name for vote in votes))


NO_LONGER = Text(
    "Approver {name} is no longer authorized. Submit a new request.",
    code="request.approver-invalid",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NOT_ENOUGH = Text(
    "The approvals ({names}) no longer satisfy the policy. Submit a new request.",
    code="request.approvals-invalid",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
