"""Find the person and the command of events that do not hold them, also outside an export's filter."""

from __future__ import annotations

from functools import lru_cache

from sqlalchemy import Connection, Engine, select

from bot.core.events import EventType
from bot.ledger.formats import Record
from bot.ledger.formats.recorded_command import detail_text, plan_command, recorded_command
from bot.ledger.query import ReadAccess
from bot.store.db.engine import read_tx
from bot.store.db.tables import audit_event, request
from bot.store.ledger.chain import decode_row, select_rows
from bot.store.ledger.history import load_participants

_CANDIDATES = 10  # events to try, because "name" can also be a nested key


class Attribution:
    """The lookups of one export, whose events come in order."""

    def __init__(self, engine: Engine, access: ReadAccess) -> None:
        self._engine = engine
        self._access = access
        self._names = {"bot": ""}
        self._request_command = lru_cache(maxsize=1024)(self._load_request_command)

    def name(self, record: Record) -> str:
        actor = record.get_str("actor")
        if actor != "bot" and (name := detail_text(record, "name")):
            self._names[actor] = name
        if actor not in self._names:
            with read_tx(self._engine) as connection:
                self._names[actor] = _nearest_name(connection, record) or _fallback_name(connection, actor)
        return self._names[actor]

    def command(self, record: Record) -> str:
        if command := recorded_command(record):
            return command
        request_id = record.get_str("request_id")
        return self._request_command(request_id) if request_id and self._may_see_request(record) else ""

    def _may_see_request(self, record: Record) -> bool:
        """Anyone can cause a refused vote and read it as their own event, which must not reveal the request."""
        if record.get_str("kind") != EventType.VOTE_REFUSED:
            return True
        cluster = record.get_str("cluster")  # empty if the request was unreadable, and then it may be a hidden one
        return bool(cluster) and (self._access.is_all or cluster in self._access.clusters)

    def _load_request_command(self, request_id: str) -> str:
        """Read the request table, which pruning keeps."""
        with read_tx(self._engine) as connection:
            plan_text = connection.execute(select(request.c.plan_text).where(request.c.id == request_id)).scalar()
        return plan_command(plan_text or "")


def _nearest_name(connection: Connection, record: Record) -> str:
    """Return the actor's last recorded name before the event, or else the first one after it."""
    event = audit_event.c
    named = select_rows().where(event.actor == record.get_str("actor"), event.body.contains('"name":"'))
    seq = event.seq + 0  # or SQLite scans the primary key, and so the whole log, instead of the actor's index
    before = named.where(seq < record.seq).order_by(event.at_us.desc(), event.seq.desc())
    after = named.where(seq > record.seq).order_by(event.at_us, event.seq)
    for query in (before, after):
        for row in map(decode_row, connection.execute(query.limit(_CANDIDATES)).all()):
            if name := detail_text(Record(row.seq, row.body, row.prev_hash, row.hash), "name"):
                return name
    return ""


def _fallback_name(connection: Connection, actor: str) -> str:
    """Return the name on a request or vote whose events were pruned, or else a shell user's login."""
    for participant in load_participants(connection):
        if participant.account == actor:
            return participant.name
    team, _, login = actor.partition("/")
    return login if team == "os" else ""
