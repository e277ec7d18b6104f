"""Decide whether a user's delegations cover the guests of a command, before the action says anything about them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from bot.approvals.delegation_record import DelegatedGuest, DelegationRecord, find_terms, select_delegations
from bot.commands.delegation.guests import PooledGuest
from bot.commands.syntax.parser import Command
from bot.core.delegation import Delegation, find_grant
from bot.core.guest_selector import GuestList, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.identity import User


@dataclass(frozen=True)
class Admission:
    """A request that a delegation covers.

    Attributes:
        guests: Those of the record, as they were read.
        is_optional: Whether the policy lets the user make the request without the delegation too.
        has_namesake: Whether a name that the user typed is also that of a guest which is not delegated to them.
    """

    record: DelegationRecord
    guests: tuple[PooledGuest, ...]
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
    known: Sequence[PooledGuest],
    delegations: Sequence[Delegation],
    *,
    is_optional: bool,
) -> Admission:
    """Find a group of the user's that may request the command for all its guests. Prefer one that confirms alone.

    Raises:
        UserError: There is none. A guest that the user may not see is refused like one that does not exist.
    """
    action = f"{command.action.name} {command.subcommand.name}"
    grant = find_grant(user, cluster, delegations)
    visible = [guest for guest in known if grant.covers(guest.pool, guest.tags)]
    selectors = GuestList(command.args.guest).selectors
    guests = tuple(dict.fromkeys(resolve_guest(selector, visible) for selector in selectors))
    for guest in guests:
        if action not in grant.actions_for(guest.pool, guest.tags):
            raise UserError(_NOT_FOR_GUEST.format(action=action, guest=guest.label))

    names = {selector.lower() for selector in selectors if selector.id is None}
    has_namesake = any(guest.name.lower() in names for guest in known if guest not in guests)
    admissions = []
    for group in sorted(user.groups):
        selected = select_delegations(delegations, group, action, cluster)
        record = DelegationRecord(group, tuple(_record_guest(guest, selected) for guest in guests))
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


def _record_guest(guest: PooledGuest, delegations: Sequence[Delegation]) -> DelegatedGuest:
    """Leave out what no delegation names, so that a change to it does not supersede the request."""
    is_by_pool = any(delegation.has_pool(guest.pool) for delegation in delegations)
    tags = {tag.lower() for tag in guest.tags if any(delegation.has_tag(tag) for delegation in delegations)}
    return DelegatedGuest(guest.id, guest.pool if is_by_pool else "", tuple(sorted(tags)))


_NOT_FOR_GUEST = Text(
    "Your delegation does not include “{action}” for {guest}. Ask an operator.", code="delegation.not-for-guest"
)
_SEVERAL_TEAMS = Text(
    "These guests are delegated to different groups. Make one request for each group's guests.",
    code="delegation.several-groups",
)
