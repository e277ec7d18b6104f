"""What a plan stores of its delegation. It is a precondition, so it is hashed, and other plans do not have the key."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from bot.core.action import Json
from bot.core.delegation import DELEGATION_KEY, Delegation
from bot.core.plan import Plan


@dataclass(frozen=True)
class DelegatedGuest:
    """A guest of the request, with only the pool and the tags that a delegation names."""

    vmid: int
    pool: str
    tags: tuple[str, ...]


@dataclass(frozen=True)
class DelegationRecord:
    """The group for which the requester acts, and the guests as they were when the request was made."""

    group: str
    guests: tuple[DelegatedGuest, ...]

    @property
    def vmids(self) -> frozenset[int]:
        return frozenset(guest.vmid for guest in self.guests)

    def to_json(self) -> Json:
        guests: list[Json] = [{"vmid": guest.vmid, "pool": guest.pool, "tags": [*guest.tags]} for guest in self.guests]
        return {"group": self.group, "guests": guests}


def record_of(plan: Plan) -> DelegationRecord | None:
    """Return None for a request that was not made under a delegation."""
    stored: Any = plan.preconditions.get(DELEGATION_KEY)
    if stored is None:
        return None
    guests = tuple(DelegatedGuest(guest["vmid"], guest["pool"], tuple(guest["tags"])) for guest in stored["guests"])
    return DelegationRecord(stored["group"], guests)


@dataclass(frozen=True)
class Terms:
    """What the config gives to one request.

    Attributes:
        team: The groups that share the delegation of all its guests. Their members see it and may approve it.
        may_confirm_alone: Whether `confirm_alone` lists its subcommand for all its guests.
    """

    team: frozenset[str]
    may_confirm_alone: bool


def select_delegations(delegations: Iterable[Delegation], group: str, action: str, cluster: str) -> list[Delegation]:
    """Return those that give the group this subcommand, such as "guest reboot", on the cluster."""
    of_group = (delegation for delegation in delegations if group in delegation.groups)
    return [delegation for delegation in of_group if action in delegation.actions and delegation.applies_to(cluster)]


def find_terms(record: DelegationRecord, action: str, cluster: str, delegations: Sequence[Delegation]) -> Terms | None:
    """Return None unless the delegations cover every guest."""
    selected = select_delegations(delegations, record.group, action, cluster)
    teams = []
    may_confirm_alone = True
    for guest in record.guests:
        covering = [delegation for delegation in selected if delegation.covers(guest.pool, guest.tags)]
        if not covering:
            return None
        teams.append(frozenset[str]().union(*(delegation.groups for delegation in covering)))
        if not any(action in delegation.confirm_alone for delegation in covering):
            may_confirm_alone = False
    return Terms(frozenset.intersection(*teams), may_confirm_alone)


def terms_of(plan: Plan, delegations: Sequence[Delegation]) -> Terms | None:
    """Return what these delegations give to the plan. None if it has no record, or they no longer cover it."""
    record = record_of(plan)
    if record is None:
        return None
    return find_terms(record, f"{plan.action} {plan.subcommand}", plan.cluster, delegations)
