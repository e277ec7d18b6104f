"""Legal holds, which protect a request or event, and everything after it, from pruning and erasure."""

import json
from collections.abc import Callable

from sqlalchemy import Connection, Engine, func, select

from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.store.db.engine import write_tx
from bot.store.db.tables import CHAIN, audit_event, request
from bot.store.ledger.chain import append_event


def active_holds(connection: Connection) -> dict[str, int]:
    """Map each held request id or event number to its first event still in the database."""
    return {what: _first_event(connection, what) or first for what, first in _replay_holds(connection).items()}


def place_hold(engine: Engine, what: str, why: str, actor: str, now_us: Callable[[], int]) -> None:
    """Hold the request or event `what`. Raise `UserError` if it is unknown or already held."""
    with write_tx(engine) as connection:
        if what in _replay_holds(connection):
            raise UserError(HELD_ALREADY.format(what=what))
        if not _first_event(connection, what):
            raise UserError(TARGET_NOT_FOUND.format(what=what))
        detail = {"what": what, "why": why}
        append_event(connection, Event(EventType.AUDIT_HELD, actor, outcome="held", detail=detail), now_us())


def release_hold(engine: Engine, what: str, why: str, actor: str, now_us: Callable[[], int]) -> None:
    """Release the request or event `what`. Raise `UserError` if it is not held."""
    with write_tx(engine) as connection:
        if what not in _replay_holds(connection):
            raise UserError(NOT_HELD.format(what=what))
        detail = {"what": what, "why": why}
        append_event(connection, Event(EventType.AUDIT_RELEASED, actor, outcome="released", detail=detail), now_us())


def _replay_holds(connection: Connection) -> dict[str, int]:
    """Map each active hold to the number of the event that placed it."""
    kinds = (EventType.AUDIT_HELD, EventType.AUDIT_RELEASED)
    query = select(audit_event.c.kind, audit_event.c.seq, audit_event.c.body).where(audit_event.c.kind.in_(kinds))
    holds: dict[str, int] = {}
    for kind, seq, body in connection.execute(query.order_by(audit_event.c.seq)):
        what = str(json.loads(body)["detail"]["what"])
        if kind == EventType.AUDIT_HELD:
            holds[what] = seq
        else:
            holds.pop(what, None)
    return holds


def _first_event(connection: Connection, what: str) -> int:
    """Return an event's number or a request's first event, or 0. A child begins with the rollout that approved it."""
    column = audit_event.c
    parent_id = select(request.c.parent_id).where(request.c.id == what).scalar_subquery()
    if what.isdecimal():
        condition = (column.chain == CHAIN) & (column.seq == int(what))
    else:  # `+ 0` keeps SQLite from walking the log by its primary key
        condition = (column.chain + 0 == CHAIN) & column.request_id.in_([what, parent_id])
    query = select(func.min(column.seq)).where(condition)
    return int(connection.execute(query).scalar_one() or 0)


TARGET_NOT_FOUND = Text("{what} matches no event or request in the database")
HELD = Text(
    "{what} is on hold, along with all later events. To release it: pve-cluster-bot audit release --config F {what}"
)
HELD_ALREADY = Text("{what} is already on hold")
NOT_HELD = Text("{what} is not on hold")
