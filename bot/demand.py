"""What a request must have before it may run: people, words and times. Frozen into the request when it is made. Pure."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace

from bot.event import canonical
from bot.hours import are_open
from bot.people import Who
from bot.units import SECOND_US

ANYONE = "*"  # any full member but the requester
REQUESTER = "@requester"  # the requester, who confirms
MEMBER = "@member"  # any full member, also the requester


@dataclass(frozen=True)
class Slot:
    """*count* distinct people of *group*: a name of `[groups]`, ANYONE, REQUESTER or MEMBER."""

    group: str
    count: int = 1


@dataclass(frozen=True)
class Demand:
    """Times are seconds. *ticket*: a pattern that the ticket must match, "" for none. *hours*: when it may be
    approved and run, as `Mon-Fri 08:00-18:00 Europe/Paris`, "" for always; each of several must allow it.
    *seen_by*: who may see the request is in one group of each of these; nobody else decides anything about it.
    """

    slots: tuple[Slot, ...]
    needs_reason: bool = False
    typed: bool = False
    tickets: tuple[str, ...] = ()
    hours: tuple[str, ...] = ()
    approve_within_s: int = 4 * 3600
    execute_within_s: int = 900
    cooldown_s: int = 0
    escalate_to: str | None = None
    seen_by: tuple[tuple[str, ...], ...] = ()

    def only(self, slots: tuple[Slot, ...]) -> Demand:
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


def read(text: str) -> Demand:
    """The demand of a stored text."""
    document = json.loads(text)
    made = {"slots": tuple(Slot(**slot) for slot in document["slots"])}
    made |= {name: tuple(document[name]) for name in ("tickets", "hours")}
    seen_by = tuple(tuple(groups) for groups in document.get("seen_by", ()))
    return Demand(**{**document, **made, "seen_by": seen_by})


def runs_in_time(demand: Demand, approved_us: int) -> bool:
    """Whether the hours leave it a moment in which to run, if it is approved then."""
    from_us = approved_us + demand.cooldown_s * SECOND_US
    return are_open(demand.hours, from_us, from_us + demand.execute_within_s * SECOND_US)


def sees(who: Who, demand: Demand) -> bool:
    """Whether the policy lets this person, as they are now, see the request."""
    return not any(who.groups.isdisjoint(groups) for groups in demand.seen_by)


def has_place(who: Who, demand: Demand, requester: str) -> bool:
    """Whether this person, as they are now, may approve a request of the person *requester*."""
    return sees(who, demand) and any(fills(who, slot, requester) for slot in demand.slots)


def missing(demand: Demand, people: Iterable[Who], requester: str) -> tuple[Slot, ...]:
    """The places, one at a time, that stay empty when *people*, as they are now, take as many as possible."""
    return unfilled(demand.slots, (who for who in people if sees(who, demand)), requester)


def fills(who: Who, slot: Slot, requester: str) -> bool:
    """Whether this person, as they are now, may fill *slot* of a request of the person *requester*."""
    if not who.is_member:
        return False
    if slot.group == REQUESTER:
        return who.person == requester
    return slot.group == MEMBER or (who.person != requester and (slot.group == ANYONE or slot.group in who.groups))


def unfilled(slots: Sequence[Slot], people: Iterable[Who], requester: str) -> tuple[Slot, ...]:
    """The seats, one at a time, that stay empty when as many as possible are taken, each person taking one.

    Several accounts of one person are one: whatever any of them may fill, the person may.
    """
    seats = [Slot(slot.group) for slot in slots for _ in range(slot.count)]
    suits: dict[str, set[int]] = {}
    for who in people:
        suits.setdefault(who.person, set()).update(
            number for number, seat in enumerate(seats) if fills(who, seat, requester)
        )
    taken: dict[int, str] = {}
    for person in sorted(suits):
        _seat(person, suits, taken, set())
    return tuple(seat for number, seat in enumerate(seats) if number not in taken)


def _seat(person: str, suits: Mapping[str, set[int]], taken: dict[int, str], tried: set[int]) -> bool:
    """Find *person* a seat, asking those who sit to move (an augmenting path of a bipartite matching)."""
    for number in sorted(suits[person] - tried):
        tried.add(number)
        if number not in taken or _seat(taken[number], suits, taken, tried):
            taken[number] = person
            return True
    return False
