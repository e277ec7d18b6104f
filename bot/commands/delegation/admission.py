"""Decide whether a user's delegations cover the guests of a command, before the action says anything about them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from bot.approvals.delegation_record import DelegatedGuest, DelegationRecord, find_terms, select_delegations
from bot.commands.syntax.parser import Command
from bot.core.delegation import Delegation, Grant, find_grant
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList, GuestSelector, NamedGuest, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.identity import User


class KnownGuest(NamedGuest, Protocol):
    """A guest as the cluster lists it. `pool` is "" if it has none."""

    @property
    def pool(self) -> str: ...
    @property
    def tags(self) -> tuple[str, ...]: ...
    @property
    def label(self) -> str: ...


@dataclass(frozen=True)
class Admission:
    """A request that a delegation covers.

    Attributes:
        guests: Those of the record, as they were read.
        is_optional: Whether the policy lets the user make the request without the delegation too.
        has_namesake: Whether a name that the user typed is also that of a guest which is not delegated to them.
    """

    record: DelegationRecord
    guests: tuple[KnownGuest, ...]
    is_optional: bool
    has_namesake: bool

    def pin_guests(self, command: Command) -> Command:
        """Replace names that are unique only for this user: the action looks among all guests, and would list both."""
        if self.is_optional or not self.has_namesake:
            return command
        vmids = GuestList(",".join(str(guest.id) for guest in self.guests))
        return replace(command, args=replace(command.args, guest=vmids))


def admit_guests(
    user: User,
    command: Command,
    cluster: str,
    known: Sequence[KnownGuest],
    delegations: Sequence[Delegation],
    *,
    is_optional: bool,
    sees_all_guests: bool,
) -> Admission:
    """Find a group of the user's that may request the command for all its guests. Prefer one that confirms alone.

    Raises:
        UserError: There is none. A guest that the user may not see is refused like one that does not exist.
    """
    action = f"{command.action.name} {command.subcommand.name}"
    selectors = GuestList(command.args.guest).selectors
    grant = find_grant(user, cluster, delegations)
    if sees_all_guests:
        _require_delegated(selectors, known, grant)
    guests = _select_guests(selectors, known, grant, action)
    has_namesake = _has_namesake(selectors, guests, known)

    admissions = []
    for group in sorted(user.groups):
        selected = select_delegations(delegations, group, action, cluster)
        recorded = tuple(_record_guest(guest, selected) for guest in guests)
        record = DelegationRecord(group, recorded)
        terms = find_terms(record, action, cluster, delegations)
        if terms is None:
            continue
        admission = Admission(record, guests, is_optional, has_namesake)
        if terms.may_confirm_alone:
            return admission
        admissions.append(admission)
    if not admissions:
        raise UserError(_SEVERAL_TEAMS)
    return admissions[0]


def _require_delegated(selectors: Sequence[GuestSelector], known: Sequence[KnownGuest], grant: Grant) -> None:
    """Tell a user who can list every guest that one is not theirs. Their own guest wins over a namesake."""
    own_names = {guest.name.lower() for guest in known if grant.covers(guest.pool, guest.tags)}
    for selector in selectors:
        if selector.id is None and selector.lower() in own_names:
            continue
        guest = resolve_guest(selector, known)
        if not grant.covers(guest.pool, guest.tags):
            raise UserError(_NOT_DELEGATED.format(guest=guest.label))


def _select_guests(
    selectors: Sequence[GuestSelector], known: Sequence[KnownGuest], grant: Grant, action: str
) -> tuple[KnownGuest, ...]:
    """Look only among the user's guests, so that no refusal can name another one."""
    visible = [guest for guest in known if grant.covers(guest.pool, guest.tags)]
    guests: list[KnownGuest] = []
    for selector in selectors:
        guest = resolve_guest(selector, visible)
        if guest not in guests:
            guests.append(guest)

    for guest in guests:
        if action not in grant.actions_for(guest.pool, guest.tags):
            raise UserError(_NOT_FOR_GUEST.format(action=action, guest=guest.label))
    return tuple(guests)


def _has_namesake(
    selectors: Sequence[GuestSelector], selected: Sequence[KnownGuest], known: Sequence[KnownGuest]
) -> bool:
    typed_names = {selector.lower() for selector in selectors if selector.id is None}
    other_names = {guest.name.lower() for guest in known if guest not in selected}
    return not typed_names.isdisjoint(other_names)


def _record_guest(guest: KnownGuest, delegations: Sequence[Delegation]) -> DelegatedGuest:
    """Leave out what no delegation names, so that a change to it does not supersede the request."""
    pool = ""
    tags: set[str] = set()
    for delegation in delegations:
        if delegation.has_pool(guest.pool):
            pool = guest.pool
        tags.update(tag.lower() for tag in guest.tags if delegation.has_tag(tag))
    return DelegatedGuest(guest.id, pool, tuple(sorted(tags)))


_NOT_DELEGATED = Text("{guest} is not delegated to you. Ask an operator.", code="delegation.not-delegated")
_NOT_FOR_GUEST = Text(
    "Your delegation does not include “{action}” for {guest}. Ask an operator.",
    code="delegation.not-for-guest",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SEVERAL_TEAMS = Text(
    "These guests are delegated to different groups. Make one request for each group's guests.",
    code="delegation.several-groups",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
