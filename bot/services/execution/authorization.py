"""Check that the requester, the approvers and the policy still allow an approved request to start."""

from dataclasses import replace

from bot.approvals.decisions import has_enough_approvers
from bot.approvals.request import Request, Verdict
from bot.approvals.requirements import can_view
from bot.approvals.staleness import describe_policy_change
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.identity import User, check_membership
from bot.services.approval_service import LookupFactory, PolicySource, UserDirectory, UserLookup, requester_error


def approval_error(
    request: Request, rules: PolicySource, users: UserDirectory, look_up: LookupFactory | None, glass_group: str = ""
) -> Text | None:
    """Return why the approvals are no longer valid. Raise `UserError` if a Slack lookup fails."""
    current = rules.current_requirements(request.plan)
    if current is None or current != request.requirements:
        return describe_policy_change(current)
    request = replace(request, requirements=current)  # with today's readers

    accounts = [vote.account for vote in request.votes_for(Verdict.APPROVE)]
    look_up_user: UserLookup = users.look_up_user
    if look_up:
        needed_group = glass_group if request.is_break_glass else ""
        look_up_user = look_up(request, [request.requester, *accounts], needed_group)

    requester = look_up_user(request.requester)
    error = requester_error(request, requester, rules)
    if error:
        return error

    voters = [look_up_user(account) for account in accounts]
    if request.is_break_glass:
        # Check the Slack voter, since the request may come from the shell.
        return _break_glass_error(request, voters[-1], glass_group)
    return _quota_error(request, voters)


def _break_glass_error(request: Request, voter: User, glass_group: str) -> Text | None:
    def may_break_glass(user: User) -> bool:
        return user.is_member and glass_group in user.groups and can_view(user, request.requirements)

    if check_membership(may_break_glass, voter):
        return None
    return NO_LONGER.format(name=voter.name)


def _quota_error(request: Request, voters: list[User]) -> Text | None:
    if has_enough_approvers(request, voters):
        return None

    unauthorized = []
    for voter in voters:
        if not (voter.is_member and can_view(voter, request.requirements)):
            unauthorized.append(voter.name)
    if unauthorized:
        return NO_LONGER.format(name=", ".join(unauthorized))

    names = [vote.name for vote in request.votes_for(Verdict.APPROVE)]
    return NOT_ENOUGH.format(names=", ".join(names))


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
