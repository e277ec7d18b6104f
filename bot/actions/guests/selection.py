"""Select the guests that were asked for."""

from collections.abc import Sequence

from bot.actions.guests.facts import GuestsArgs, ListedGuest
from bot.core.guest_selector import resolve_guest
from bot.core.i18n import UserError


def select_guests(args: GuestsArgs, guests: Sequence[ListedGuest]) -> list[ListedGuest]:
    """Apply the filters, which also settle an ambiguous name."""
    tag, pool = (args.tag or "").casefold(), (args.pool or "").casefold()
    kept = [
        guest
        for guest in guests
        if args.node in {None, guest.node}
        and (not tag or tag in map(str.casefold, guest.tags))
        and (not pool or pool == guest.pool.casefold())
        and (args.state is None or args.state.admits(guest))
    ]
    if args.guest is None:
        return kept
    try:
        named = resolve_guest(args.guest, kept)
    except UserError:
        if len(kept) == len(guests) or any(guest.name.lower() == args.guest.lower() for guest in kept):
            raise
        resolve_guest(args.guest, guests)  # raises unless only the filters exclude it
        return []
    return [guest for guest in kept if guest.id == named.id]  # standalone hosts can share a VMID
