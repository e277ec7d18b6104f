"""How to go on with a guest that the dead node left locked."""

from __future__ import annotations

from bot.cluster.health.guests.locks import advise_unlock
from bot.cluster.placement.guest import Guest
from bot.cluster.work import Work
from bot.core.claims import guest_key
from bot.core.i18n import Text, join_texts


def advise_on_lock(guest: Guest, lock: str, work: Work) -> Text:
    """Give the repair for a guest that has moved. The request that set the lock holds the guest until it ends."""
    holders = [run.request for run, claims in work.guest_runs if guest_key(guest.id) in claims.guests]
    advice = [_SETTLE_FIRST.format(id=id_) for id_ in holders]
    advice += [_LOCKED.format(lock=lock), advise_unlock(guest.kind, guest.id, guest.node, lock)]
    return join_texts(advice, ". ")


_LOCKED = Text("The guest is locked ({lock})")
_SETTLE_FIRST = Text("Request {id} still holds the guest. Settle it first: {suggestion}").suggest("requests {id}")
