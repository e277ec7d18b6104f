"""What a request needs before it may run: approvers, a reason, a ticket and time limits."""

import json
import re
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from bot.core.events import canonical
from bot.core.finding_traits import FindingTrait
from bot.core.free_text import require_short
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import MembershipStatus, User
from bot.core.output.redact import redact
from bot.core.times.windows import windows_open_between
from bot.core.units import SECOND_US

ANYONE = "*"  # any full member but the requester
REQUESTER = "@requester"  # the requester, who confirms
MEMBER = "@member"  # any full member, also the requester


TICKET_MAX = 64  # bounds the run time of user-supplied patterns


@dataclass(frozen=True)
class ApproverQuota:
    """A number of distinct approvers from a group: a `[groups]` name, `ANYONE`, `REQUESTER` or `MEMBER`.

    Attributes:
        alternatives: Further groups whose members count too. Only a delegated request has any.
    """

    group: str
    count: int = 1
    alternatives: tuple[str, ...] = ()

    @property
    def groups(self) -> tuple[str, ...]:
        return (self.group, *self.alternatives)


@dataclass(frozen=True)
class ApprovalRequirements:
    """The conditions that the policy sets for a request, stored with it when it is created.

    Attributes:
        slots: The approver quotas.
        typed: Whether approvers must type a confirmation word.
        tickets: Patterns that the ticket must match.
        hours: Time windows, such as `Mon-Fri 08:00-18:00 Europe/Paris`, that must all be open to approve and run.
        seen_by: Sets of groups. Only someone in a group of each set may see or act on the request.
        scheduled_hours: For a rollout with a start time, the windows that replace `hours` for starting a node.
        max_wait_s: How long it may wait behind other changes; 0 if `execute_within_s` applies even then. It is not
            compared, so that the requests of releases without it stay valid, with the deadline that they showed.
        readers: The groups that have access to the request's cluster, or `ANYONE`. It is neither compared nor stored,
            so only the requirements of the current policy have it.
    """

    slots: tuple[ApproverQuota, ...]
    needs_reason: bool = False
    typed: bool = False
    tickets: tuple[str, ...] = ()
    hours: tuple[str, ...] = ()
    approve_within_s: int = 4 * 3600
    execute_within_s: int = 900
    cooldown_s: int = 0
    escalate_to: str | None = None
    seen_by: tuple[tuple[str, ...], ...] = ()
    scheduled_hours: tuple[str, ...] = ()
    max_wait_s: int = field(default=0, compare=False, kw_only=True)
    readers: tuple[str, ...] = field(default=(ANYONE,), compare=False, kw_only=True)

    @property
    def start_hours(self) -> tuple[str, ...]:
        """The windows that must all be open for a run to start."""
        return self.scheduled_hours or self.hours

    @property
    def needs_only_requester(self) -> bool:
        return all(slot.group == REQUESTER for slot in self.slots)

    def with_quotas(self, slots: tuple[ApproverQuota, ...]) -> ApprovalRequirements:
        return replace(self, slots=slots)

    @property
    def groups(self) -> frozenset[str]:
        """The configured groups that determine who may see or approve the request."""
        approvers = (slot.groups for slot in self.slots)
        return frozenset(self.readers).union(*approvers, *self.seen_by) - {ANYONE, REQUESTER, MEMBER}

    @property
    def text(self) -> str:
        document = json.loads(json.dumps(asdict(self)))
        del document["readers"]
        for key in ("seen_by", "scheduled_hours", "max_wait_s"):  # omitted when empty, as in older ledger entries
            if not document[key]:
                del document[key]
        for slot in document["slots"]:
            if not slot["alternatives"]:
                del slot["alternatives"]
        return canonical(document)


@dataclass(frozen=True)
class ReadOnlyRequirements(ApprovalRequirements):
    """The current requirements in a read-only setup. They equal those of no stored request, so none can start.

    Their values still decide who may see, reconcile or review an earlier request.
    """


@dataclass(frozen=True)
class UnsecuredRequirements(ApprovalRequirements):
    """The current requirements while the audit key or a rule for requesters is missing. They equal no stored ones."""


@dataclass(frozen=True)
class RedeclaredRequirements(ApprovalRequirements):
    """The current requirements of a request whose command was edited in the config. They equal no stored ones."""


def parse_requirements(text: str) -> ApprovalRequirements:
    """Decode the stored form, `ApprovalRequirements.text`."""
    document = json.loads(text)
    decoded = {"slots": tuple(map(_parse_quota, document["slots"]))}
    decoded |= {name: tuple(document.get(name, ())) for name in ("tickets", "hours", "scheduled_hours")}
    seen_by = tuple(tuple(groups) for groups in document.get("seen_by", ()))
    return ApprovalRequirements(**{**document, **decoded, "seen_by": seen_by})


def _parse_quota(stored: dict[str, Any]) -> ApproverQuota:
    quota = ApproverQuota(**stored)
    return replace(quota, alternatives=tuple(quota.alternatives))


def can_run_in_window(requirements: ApprovalRequirements, approved_us: int) -> bool:
    """Return whether a request approved at `approved_us` could run within its time windows."""
    from_us = approved_us + requirements.cooldown_s * SECOND_US
    return windows_open_between(requirements.hours, from_us, from_us + requirements.execute_within_s * SECOND_US)


def is_reader(who: User, readers: Collection[str]) -> bool:
    """Return whether one of these groups admits the user. A shell user needs none, as they hold the bot's keys."""
    is_in_shell = who.standing in {MembershipStatus.OPERATOR, MembershipStatus.UNMAPPED}
    return is_in_shell or ANYONE in readers or not who.groups.isdisjoint(readers)


def can_view(who: User, requirements: ApprovalRequirements) -> bool:
    """Return whether the user may see a request with these requirements."""
    is_excluded = any(who.groups.isdisjoint(groups) for groups in requirements.seen_by)
    return is_reader(who, requirements.readers) and not is_excluded


def can_approve(who: User, requirements: ApprovalRequirements, requester: str) -> bool:
    """Return whether the user may approve a request made by the person `requester`."""
    return can_view(who, requirements) and any(matches_quota(who, slot, requester) for slot in requirements.slots)


def missing_approvals(
    requirements: ApprovalRequirements, people: Iterable[User], requester: str
) -> tuple[ApproverQuota, ...]:
    """Return one quota per approval still missing, counting only people who may see the request."""
    return unfilled_quotas(requirements.slots, (user for user in people if can_view(user, requirements)), requester)


def matches_quota(who: User, slot: ApproverQuota, requester: str) -> bool:
    """Return whether the user counts towards this quota on a request made by the person `requester`."""
    if not who.is_member:
        return False
    if slot.group == REQUESTER:
        return who.person == requester
    if slot.group == MEMBER:
        return True
    if who.person == requester:
        return False
    return slot.group == ANYONE or not who.groups.isdisjoint(slot.groups)


def unfilled_quotas(
    slots: Sequence[ApproverQuota], people: Iterable[User], requester: str
) -> tuple[ApproverQuota, ...]:
    """Assign each person to at most one seat, fill as many as possible, and return the empty seats.

    A person with several accounts counts once, and may take any seat that one of the accounts qualifies for.
    """
    seats = [replace(slot, count=1) for slot in slots for _ in range(slot.count)]
    eligible_seats: dict[str, set[int]] = {}
    for user in people:
        eligible_seats.setdefault(user.person, set()).update(
            number for number, seat in enumerate(seats) if matches_quota(user, seat, requester)
        )
    taken: dict[int, str] = {}
    for person in sorted(eligible_seats):
        _assign_seat(person, eligible_seats, taken, set())
    return tuple(seat for number, seat in enumerate(seats) if number not in taken)


def _assign_seat(person: str, eligible_seats: Mapping[str, set[int]], taken: dict[int, str], tried: set[int]) -> bool:
    """Find the person a seat, moving others if needed (an augmenting path in a bipartite matching)."""
    for number in sorted(eligible_seats[person] - tried):
        tried.add(number)
        if number not in taken or _assign_seat(taken[number], eligible_seats, taken, tried):
            taken[number] = person
            return True
    return False


def require_reason_and_ticket(requirements: ApprovalRequirements, reason: str, ticket: str) -> None:
    """Raise `UserError` unless the reason and ticket satisfy the policy, are short enough and hold no secret."""
    require_short(reason, ticket)
    _require_no_secret(reason, ticket)
    if requirements.needs_reason and not reason.strip():
        raise UserError(REASON_REQUIRED)
    for pattern in requirements.tickets:
        if len(ticket) > TICKET_MAX or not re.fullmatch(pattern, ticket.strip()):
            raise UserError(TICKET_REQUIRED.format(pattern=pattern))


def _require_no_secret(*texts: str) -> None:
    """Reject text that contains a secret: a plan is approved byte for byte and cannot be redacted later."""
    if any(redact(text) != text for text in texts):
        raise UserError(CONTAINS_SECRET)


def describe_approvers(requirements: ApprovalRequirements) -> Text:
    """Describe who must approve."""
    seats: Counter[str] = Counter()
    for slot in requirements.slots:
        seats[" / ".join(slot.groups)] += slot.count
    texts = [_describe_quota(SPECIAL_GROUP_LABELS.get(name, verbatim(name)), count) for name, count in seats.items()]
    needed = _join_with_and(texts)
    is_restricted = requirements.seen_by and seats.keys() != {REQUESTER}
    return RESTRICTED_TO.format(needed=needed, groups=describe_viewers(requirements)) if is_restricted else needed


def describe_viewers(requirements: ApprovalRequirements) -> Text:
    """Describe the groups that may see the request. `seen_by` must not be empty."""
    return _join_with_and([verbatim(" / ".join(groups)) for groups in requirements.seen_by])


def _join_with_and(texts: Sequence[Text]) -> Text:
    joined = texts[0]
    for text in texts[1:]:
        joined = AND.format(one=joined, other=text)
    return joined


def _describe_quota(group: Text, count: int) -> Text:
    return group if count == 1 else COUNT_OF_GROUP.format(count=count, group=group)


SPECIAL_GROUP_LABELS: Mapping[str, Text] = {
    ANYONE: Text("any full member but the requester"),
    REQUESTER: Text("the requester"),
    MEMBER: Text("any full member"),
}
COUNT_OF_GROUP = Text("{count} of: {group}")
RESTRICTED_TO = Text("{needed} (only members of: {groups})")
AND = Text("{one} and {other}")
CONTAINS_SECRET = Text(
    "Your input appears to contain a password, token or key, which would stay in the audit log permanently. "
    "Remove it and try again.",
    code="request.contains-secret",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
REASON_REQUIRED = Text(
    'The policy requires a reason: add --reason "…"',
    code="policy.reason-required",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
TICKET_REQUIRED = Text(
    "The policy requires a ticket matching {pattern}: add --ticket …",
    code="policy.ticket-required",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NO_ACCESS = Text(
    "You have no access to this cluster. Access comes from a policy rule or from its private channel, never from a "
    "public channel. Ask an operator for access.",
    code="policy.private",
)
