"""What the answer "cannot tell" needs. It releases a request's claims, so its step must no longer be running."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from bot.approvals.request import Request
from bot.approvals.requirements import ANYONE, MEMBER, REQUESTER, ApproverQuota
from bot.core.i18n import Text

SECOND_PERSON = (ApproverQuota(ANYONE),)


@dataclass(frozen=True)
class StepCheck:
    """What the bot has just found out about a step with an unknown outcome.

    Attributes:
        evidence: Without a `question` or `is_refused`, the proof that the step is over.
        question: What approvers have to answer in place of a proof.
        is_refused: Whether no statement can outweigh the evidence, which then ends with the way forward.
    """

    evidence: Text
    question: Text | None = None
    is_refused: bool = False


@dataclass(frozen=True)
class AnswerForm:
    """What one user has to enter to answer "cannot tell"."""

    request: Request
    check: StepCheck
    is_approver: bool
    offers_break_glass: bool

    @property
    def has_inputs(self) -> bool:
        return self.check.question is not None or self.offers_break_glass


def with_approvers(request: Request, quotas: Sequence[ApproverQuota]) -> Request:
    """Require these approvers as well as the request's own. One person can count for both, but never the requester."""
    counts: Counter[str] = Counter()
    total = 1
    for required in (request.requirements.slots, quotas):
        total = max(total, sum(quota.count for quota in required))
        for quota in required:
            if quota.group not in {ANYONE, MEMBER, REQUESTER}:
                counts[quota.group] = max(counts[quota.group], quota.count)
    if total > counts.total():
        counts[ANYONE] = total - counts.total()
    merged = tuple(ApproverQuota(group, count) for group, count in counts.items())
    return replace(request, requirements=request.requirements.with_quotas(merged))


def describe_guest_lock(request: Request) -> Text | None:
    """Say which changes wait for the answer. Return None if the request holds the cluster lock."""
    claims = request.plan.claims
    if claims is None or not claims.is_shared:
        return None
    guests = sorted(claims.guests, key=lambda key: (len(key), key))
    text = _NEIGHBORS_WAIT if claims.memory_nodes or claims.resources else _GUESTS_WAIT
    return text.format(n=len(guests), guests=", ".join(guests))


UNCHECKED = StepCheck(
    Text("The bot cannot read the status of the step"), Text("How do you know that the step is no longer running?")
)
_GUESTS_WAIT = Text(
    "Changes to {n:guest|guests} {guests} and cluster maintenance wait until this request is resolved. "
    "Other guests are not locked"
)
_NEIGHBORS_WAIT = Text(
    "Changes to {n:guest|guests} {guests} and cluster maintenance wait until this request is resolved. "
    "Other guests wait only if they need the same resources, such as a node's memory"
)
