"""Adapt what the policy requires to a delegated request: the team stands in for the operators, and for nobody else."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from bot.approvals.requirements import ANYONE, REQUESTER, ApprovalRequirements, ApproverQuota


def show_to_team(requirements: ApprovalRequirements, team: Collection[str]) -> ApprovalRequirements:
    """Let the team see the request, also on a cluster to which it has no other access."""
    return replace(
        requirements,
        seen_by=tuple(tuple(sorted({*groups, *team})) for groups in requirements.seen_by),
        readers=tuple(sorted({*requirements.readers, *team})),
    )


def delegate_quotas(
    quotas: Sequence[ApproverQuota], team: Collection[str], operators: Collection[str], *, is_alone: bool
) -> tuple[ApproverQuota, ...]:
    """Open the operators' quota to the team, or waive it if the requester confirms alone. Keep every other quota.

    `operators` are the groups that the policy lets request the change.
    """
    of_operators = [quota for quota in quotas if quota.group in operators]
    if len(of_operators) > 1:  # the policy asks for several teams, which one delegation cannot replace
        of_operators = []

    delegated = []
    for quota in quotas:
        is_unnamed = quota.group in {ANYONE, REQUESTER}
        if not is_unnamed and quota not in of_operators:
            delegated.append(quota)
        elif not is_alone:
            approvers = sorted(operators) if is_unnamed else [quota.group]
            first, *others = dict.fromkeys([*approvers, *sorted(team)])
            delegated.append(ApproverQuota(first, quota.count, tuple(others)))
    return tuple(delegated) or (ApproverQuota(REQUESTER),)
