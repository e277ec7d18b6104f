"""Work out from the ledger who held each account when.

Many events name only their account. They belong to the person whom the log last named for it: in one of the account's
own events or, for a login, in a recorded config.
"""

import json
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field, replace
from heapq import merge
from itertools import zip_longest
from typing import Any, NamedTuple

from sqlalchemy import ColumnElement, Connection, and_, bindparam, exists, false, func, or_, select

from bot.approvals.repository import BOT
from bot.config.logins import resolve_login
from bot.core.action import Json
from bot.core.events import EventType
from bot.ledger.holders import Holders, Tenure, is_login, login_account, recorded_name
from bot.store.db.tables import audit_archive, audit_event, request, request_vote

_NAME_KEY = '"name":"'
_CANDIDATES = 10  # events to try, because "name" can also be a nested key
_e = audit_event.c
# Built once, because building a statement costs about as much as running it.
_NAMED = select(_e.body).where(_e.actor == bindparam("account"), _e.body.contains(_NAME_KEY)).limit(_CANDIDATES)
_FIRST_NAMED = _NAMED.order_by(_e.at_us, _e.seq)
_LAST_NAMED = _NAMED.order_by(_e.at_us.desc(), _e.seq.desc())
# The addition keeps SQLite from scanning the primary key, and so the whole log.
_UNREAD = (
    select(_e.seq, _e.at_us, _e.kind, _e.body)
    .where(_e.at_us >= bindparam("at_us"), _e.seq + 0 > bindparam("seq"), _e.seq + 0 <= bindparam("last_seq"))
    .order_by(_e.at_us, _e.seq)
)
_UNREAD_OWN = _UNREAD.where(_e.actor == bindparam("account"))
_UNREAD_CONFIGS = _UNREAD.where(_e.kind == EventType.CONFIG_CHANGED.value)
_LAST_SEQ = select(func.max(_e.seq)).where(_e.chain == 1)


class _Mark(NamedTuple):
    since_us: int
    name: str


@dataclass
class _Reading:
    """An account's changes of name, as far as the event `seq`.

    Attributes:
        received_us: The time of the account's last event if that began a command, which is named only by its end.
    """

    account: str
    marks: tuple[_Mark, ...] = ()
    seq: int = 0
    at_us: int = 0
    received_us: int | None = None

    def read(self, seq: int, at_us: int, kind: str, body: str) -> None:
        if not isinstance(at_us, int):  # altered
            return
        self.seq = seq
        self.at_us = at_us
        if kind == EventType.CONFIG_CHANGED:
            self._read_config(parse_detail(body))
            return
        if isinstance(body, str) and _NAME_KEY in body:
            self._read_name(parse_detail(body))
        self.received_us = at_us if kind == EventType.COMMAND_RECEIVED else None

    def _read_config(self, detail: dict[str, Json]) -> None:
        if not self.marks and not detail.get("is_first"):
            self.mark(0, "")  # the config before this one is unknown
        self.mark(self.at_us, _find_linked_person(detail.get("now"), self.account))

    def _read_name(self, detail: dict[str, Json]) -> None:
        name = recorded_name(self.account, detail)
        if not name:
            return
        if detail.get("parent_id") and self.marks and self.marks[-1].name != name:
            # A rollout creates its children in the name of its requester, who may have left the login since.
            holder = self.marks[-1].name
            self.mark(self.at_us, name)
            self.mark(self.at_us + 1, holder)
        else:
            self.mark(self.received_us or self.at_us, name)

    def mark(self, since_us: int, name: str) -> None:
        if not self.marks:
            self.marks = (_Mark(0, name),)
        elif self.marks[-1].name != name:
            self.marks += (_Mark(max(since_us, self.marks[-1].since_us + 1), name),)

    @property
    def tenures(self) -> tuple[Tenure, ...]:
        ends = (mark.since_us for mark in self.marks[1:])
        return tuple(Tenure(self.account, mark.since_us, end, mark.name) for mark, end in zip_longest(self.marks, ends))


@dataclass(frozen=True)
class HolderIndex:
    """Finds the holders of accounts. It reads each event once, which is safe because events never change."""

    _readings: dict[str, _Reading] = field(default_factory=dict)

    def load(self, connection: Connection, accounts: Iterable[str]) -> Holders:
        return {account: self._load_tenures(connection, account) for account in sorted({*accounts} - {BOT})}

    def _load_tenures(self, connection: Connection, account: str) -> tuple[Tenure, ...]:
        if account not in self._readings and not is_login(account):
            # Most events are those of Slack users, few of whom are ever renamed.
            name = _find_name(connection, _LAST_NAMED, account)
            if name == _find_name(connection, _FIRST_NAMED, account):
                return (Tenure(account, name=name),) if name else ()
        known = self._readings.get(account)
        reading = replace(known) if known else _read_pruned(connection, account)  # a copy: threads share the index
        unread = {"account": account, "at_us": reading.at_us, "seq": reading.seq}
        unread["last_seq"] = connection.scalar(_LAST_SEQ) or 0
        configs = connection.execute(_UNREAD_CONFIGS, unread).all() if is_login(account) else []
        with connection.execute(_UNREAD_OWN, unread, execution_options={"yield_per": 1000}) as events:
            for event in merge(configs, events, key=lambda row: row.seq):
                reading.read(*event)
        self._readings[account] = reading
        return reading.tenures


def _find_name(connection: Connection, query: Any, account: str) -> str:
    bodies = connection.scalars(query, {"account": account}).all()
    return next(filter(None, (recorded_name(account, parse_detail(body)) for body in bodies)), "")


def _read_pruned(connection: Connection, account: str) -> _Reading:
    """Begin with the requests and votes whose events were pruned. `history` still lists them."""
    reading = _Reading(account)
    if not connection.scalar(select(exists().select_from(audit_archive))):
        return reading
    first_us = select(func.min(_e.at_us)).scalar_subquery()
    requests = select(request.c.created_us, request.c.name).where(
        is_stored_account(request.c.requester, request.c.created_us, [account]), request.c.created_us < first_us
    )
    votes = select(request_vote.c.at_us, request_vote.c.name).where(
        is_stored_account(request_vote.c.account, request_vote.c.at_us, [account]), request_vote.c.at_us < first_us
    )
    for at_us, name in sorted(connection.execute(requests.union_all(votes))):
        reading.mark(at_us, name)
    return reading


def _find_linked_person(config: Json, account: str) -> str:
    """Read a flat config. As in `ShellDirectory`, the login itself takes precedence over its `uid:NUMBER`."""
    people: dict[str, str] = {}
    for key, value in config.items() if isinstance(config, dict) else ():
        if key.startswith("people.") and key.endswith(".logins"):
            logins = str(value).removeprefix("[").removesuffix("]").split(", ")
            people |= dict.fromkeys(filter(None, logins), key.removeprefix("people.").removesuffix(".logins"))
    resolved = {resolve_login(login): person for login, person in people.items()}
    return {login_account(login): person for login, person in (resolved | people).items()}.get(account, "")


def actor_conditions(
    actor: ColumnElement[str], at_us: ColumnElement[int], selectors: Collection[str]
) -> tuple[ColumnElement[bool], ...]:
    """Return one condition on events for each selector."""
    tenures = map(Tenure.parse, sorted(selectors))
    return tuple(and_(actor == tenure.account, *_during(at_us, tenure)) for tenure in tenures)


def is_actor(actor: ColumnElement[str], at_us: ColumnElement[int], selectors: Collection[str]) -> ColumnElement[bool]:
    return or_(false(), *actor_conditions(actor, at_us, selectors))


def is_stored_account(
    column: ColumnElement[str], at_us: ColumnElement[int], selectors: Collection[str]
) -> ColumnElement[bool]:
    """Match the account of a request or vote, a JSON object that starts with its team and user."""
    conditions = []
    for tenure in map(Tenure.parse, sorted(selectors)):
        team, _, user = tenure.account.partition("/")
        start = json.dumps({"team": team, "user": user}).removesuffix("}")
        conditions.append(and_(func.substr(column, 1, len(start)) == start, *_during(at_us, tenure)))
    return or_(false(), *conditions)


def _during(at_us: ColumnElement[int], tenure: Tenure) -> Iterator[ColumnElement[bool]]:
    if tenure.since_us:
        yield at_us >= tenure.since_us
    if tenure.until_us is not None:
        yield at_us < tenure.until_us


def parse_detail(body: str) -> dict[str, Json]:
    """Return an event's detail, or an empty dict if the body is malformed."""
    try:
        parsed = json.loads(body)
    except ValueError, TypeError, RecursionError:
        return {}
    detail = parsed.get("detail") if isinstance(parsed, dict) else None
    return detail if isinstance(detail, dict) else {}
