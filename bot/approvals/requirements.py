"""MERGED

What a request must have before it may run: people, words and times. Frozen into the request when it is made. Pure.

What a demand asks of people, in words. Pure.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace

from bot.core.events import canonical
from bot.core.free_text import require_short
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import User
from bot.core.redact import redact
from bot.core.time_windows import windows_open_between
from bot.core.units import SECOND_US

ANYONE = "*"  # any full member but the requester
REQUESTER = "@requester"  # the requester, who confirms
MEMBER = "@member"  # any full member, also the requester


@dataclass(frozen=True)
class ApproverQuota:
    """*count* distinct people of *group*: a name of `[groups]`, ANYONE, REQUESTER or MEMBER."""

    group: str
    count: int = 1


@dataclass(frozen=True)
class ApprovalRequirements:
    """Times are seconds. *ticket*: a pattern that the ticket must match, "" for none. *hours*: when it may be
    approved and run, as `Mon-Fri 08:00-18:00 Europe/Paris`, "" for always; each of several must allow it.
    *seen_by*: who may see the request is in one group of each of these; nobody else decides anything about it.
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

    def with_quotas(self, slots: tuple[ApproverQuota, ...]) -> ApprovalRequirements:
        return replace(self, slots=slots)

    @property
    def groups(self) -> frozenset[str]:
        """The configured groups that determine who may see or approve the request."""
        return frozenset(slot.group for slot in self.slots).union(*self.seen_by) - {ANYONE, REQUESTER, MEMBER}

    @property
    def text(self) -> str:
        document = json.loads(json.dumps(asdict(self)))
        if not self.seen_by:  # as it was written before there was such a thing: the ledger has these bytes
            del document["seen_by"]
        return canonical(document)


def parse_requirements(text: str) -> ApprovalRequirements:
    """The demand of a stored text."""
    document = json.loads(text)
    made = {"slots": tuple(ApproverQuota(**slot) for slot in document["slots"])}
    made |= {name: tuple(document[name]) for name in ("tickets", "hours")}
    seen_by = tuple(tuple(groups) for groups in document.get("seen_by", ()))
    return ApprovalRequirements(**{**document, **made, "seen_by": seen_by})


def can_run_in_window(demand: ApprovalRequirements, approved_us: int) -> bool:
    """Whether the hours leave it a moment in which to run, if it is approved then."""
    from_us = approved_us + demand.cooldown_s * SECOND_US
    return windows_open_between(demand.hours, from_us, from_us + demand.execute_within_s * SECOND_US)


def can_view(who: User, demand: ApprovalRequirements) -> bool:
    """Whether the policy lets this person, as they are now, see the request."""
    return not any(who.groups.isdisjoint(groups) for groups in demand.seen_by)


def can_approve(who: User, demand: ApprovalRequirements, requester: str) -> bool:
    """Whether this person, as they are now, may approve a request of the person *requester*."""
    return can_view(who, demand) and any(matches_quota(who, slot, requester) for slot in demand.slots)


def missing_approvals(
    demand: ApprovalRequirements, people: Iterable[User], requester: str
) -> tuple[ApproverQuota, ...]:
    """The places, one at a time, that stay empty when *people*, as they are now, take as many as possible."""
    return unfilled_quotas(demand.slots, (who for who in people if can_view(who, demand)), requester)


def matches_quota(who: User, slot: ApproverQuota, requester: str) -> bool:
    """Whether this person, as they are now, may fill *slot* of a request of the person *requester*."""
    if not who.is_member:
        return False
    if slot.group == REQUESTER:
        return who.person == requester
    return slot.group == MEMBER or (who.person != requester and (slot.group == ANYONE or slot.group in who.groups))


def unfilled_quotas(
    slots: Sequence[ApproverQuota], people: Iterable[User], requester: str
) -> tuple[ApproverQuota, ...]:
    """The seats, one at a time, that stay empty when as many as possible are taken, each person taking one.

    Several accounts of one person are one: whatever any of them may fill, the person may.
    """
    seats = [ApproverQuota(slot.group) for slot in slots for _ in range(slot.count)]
    suits: dict[str, set[int]] = {}
    for who in people:
        suits.setdefault(who.person, set()).update(
            number for number, seat in enumerate(seats) if matches_quota(who, seat, requester)
        )
    taken: dict[int, str] = {}
    for person in sorted(suits):
        _assign_seat(person, suits, taken, set())
    return tuple(seat for number, seat in enumerate(seats) if number not in taken)


def _assign_seat(person: str, suits: Mapping[str, set[int]], taken: dict[int, str], tried: set[int]) -> bool:
    """Find *person* a seat, asking those who sit to move (an augmenting path of a bipartite matching)."""
    for number in sorted(suits[person] - tried):
        tried.add(number)
        if number not in taken or _assign_seat(taken[number], suits, taken, tried):
            taken[number] = person
            return True
    return False


TICKET_MAX = 64  # the pattern is somebody's; on a long text it might take for ever


def require_reason_and_ticket(demand: ApprovalRequirements, reason: str, ticket: str) -> None:
    """Raise `Refused` unless the requester said why, not at any length, and named a ticket, as the policy wants it."""
    require_short(reason, ticket)
    _require_no_secret(reason, ticket)
    if demand.needs_reason and not reason.strip():
        raise UserError(REASON_REQUIRED)
    for pattern in demand.tickets:
        if len(ticket) > TICKET_MAX or not re.fullmatch(pattern, ticket.strip()):
            raise UserError(TICKET_REQUIRED.format(pattern=pattern))


def _require_no_secret(*own: str) -> None:
    """Raise `Refused` for what would stay in a plan for ever: approved as it is, it cannot have its secrets taken out."""
    if any(redact(one) != one for one in own):
        raise UserError(CONTAINS_SECRET)


def describe_approvers(demand: ApprovalRequirements) -> Text:
    """Who may approve, in words."""
    seats: Counter[str] = Counter()
    for slot in demand.slots:
        seats[slot.group] += slot.count
    texts = [_describe_quota(SPECIAL_GROUP_LABELS.get(name, verbatim(name)), count) for name, count in seats.items()]
    needed = _join_with_and(texts)
    is_kept = demand.seen_by and seats.keys() != {REQUESTER}
    return RESTRICTED_TO.format(needed=needed, groups=describe_viewers(demand)) if is_kept else needed


def describe_viewers(demand: ApprovalRequirements) -> Text:
    """The groups to which the policy keeps the request; there is one."""
    return _join_with_and([verbatim(" / ".join(groups)) for groups in demand.seen_by])


def _join_with_and(texts: Sequence[Text]) -> Text:
    joined = texts[0]
    for text in texts[1:]:
        joined = AND.format(one=joined, other=text)
    return joined


def _describe_quota(group: Text, count: int) -> Text:
    return group if count == 1 else COUNT_OF_GROUP.format(count=count, group=group)


SPECIAL_GROUP_LABELS: Mapping[str, Text] = {
    ANYONE: Text(en="any full member but the requester", fr="tout membre à part entière sauf le demandeur"),
    REQUESTER: Text(en="the requester", fr="le demandeur"),
    MEMBER: Text(en="any full member", fr="tout membre à part entière"),
}
COUNT_OF_GROUP = Text(en="{count} of: {group}", fr="{count} parmi : {group}")
RESTRICTED_TO = Text(en="{needed} (only members of: {groups})", fr="{needed} (seulement des membres de : {groups})")
AND = Text(en="{one} and {other}", fr="{one} et {other}")
CONTAINS_SECRET = Text(
    en="There is a password, a token or a key in your words, and they would stay in the ledger for ever: say it without",
    fr="Vos mots contiennent un mot de passe, un jeton ou une clé, et resteraient pour toujours dans le registre : dites-le sans",
)
REASON_REQUIRED = Text(
    en='The policy wants a reason: add --reason "…"', fr='La politique veut une raison : ajoutez --reason "…"'
)
TICKET_REQUIRED = Text(
    en="The policy wants a ticket of the form {pattern}: add --ticket …",
    fr="La politique veut un ticket de la forme {pattern} : ajoutez --ticket …",
)
