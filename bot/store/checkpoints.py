"""Checkpoints of the ledger: what is signed was read again first, and a proof for one row takes only the rows around it."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, fields
from hashlib import sha256
from typing import Any

from sqlalchemy import Connection, Engine, Select, insert, select
from sqlalchemy import Row as SqlRow
from sqlalchemy.exc import OperationalError

from bot.action import Json
from bot.checkpoint import Checkpoint, Keyring, Receipt, Signed, Signer
from bot.event import GENESIS, Event, Kind
from bot.merkle import Frontier, Paths, leaf
from bot.message import Letter
from bot.store.clock import Clock
from bot.store.engine import reading, writing
from bot.store.ledger import Row, append, problem_of, row_of, rows_
from bot.store.not_recorded import no_text
from bot.store.outbox import letter_row
from bot.store.tables import CHAIN, audit_checkpoint, audit_event, audit_head, outbox
from bot.text import Refused, Text

Announce = Callable[[Signed], Sequence[Letter]]
"""The messages by which people are told of a checkpoint."""


class Broken(Refused):
    """The ledger is not as it was written, so nothing is signed. *problem*: the first row, and what is wrong with it."""

    def __init__(self, problem: str) -> None:
        super().__init__(BROKEN.fill(problem=problem))
        self.problem = problem


@dataclass(frozen=True)
class _Tail:
    """How far the ledger was read, and what was seen there."""

    frontier: Frontier = field(default_factory=Frontier)
    hash: str = GENESIS
    at_us: int = 0

    def checked(self, rows: Iterable[Row]) -> _Tail:
        """Raise `Broken` at the first row that is not the next one, as it was written."""
        leaves: list[bytes] = []
        hash_, at_us = self.hash, self.at_us
        for row in rows:
            if problem := problem_of(row, self.frontier.size + len(leaves) + 1, hash_, at_us):
                raise Broken(f"{problem} at {row.seq}")
            hash_, at_us = row.hash, row.at_us
            leaves.append(leaf_of(row.hash))
        return _Tail(self.frontier.extended(leaves), hash_, at_us)


@dataclass(frozen=True)
class SqlCheckpoints:
    """*now_us*: this process's clock; PostgreSQL has its own. Time goes on from the last checkpoint where that is ahead."""

    engine: Engine
    now_us: Callable[[], int]
    _clock: Clock = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "_clock", Clock(self.now_us))

    def last(self) -> Signed | None:
        with reading(self.engine) as connection:
            found = _last(connection)
        return signed_of(found) if found else None

    def since(self, number: int, limit: int = 100) -> list[Signed]:
        """Those after that *number*, in order."""
        query = select(audit_checkpoint).where(audit_checkpoint.c.number > number)
        with reading(self.engine) as connection:
            found = connection.execute(query.order_by(audit_checkpoint.c.number).limit(limit)).all()
        return [signed_of(row) for row in found]

    def numbered(self, number: int) -> Signed:
        """Raise `LookupError` if there is none."""
        return self.since(number - 1, 1)[0]

    def sign(
        self, signer: Signer, announce: Announce = lambda _signed: (), every_us: int = 0, after: int = 0
    ) -> Signed | None:
        """A checkpoint of all there is now, and its *announce*ment, in one transaction. None: the last one is younger
        than *every_us*. *after*: its number is greater than that too. Raise `Broken` if the last one is not signed by a key
        of *signer*, or what came since is not as it was written.
        """
        with reading(self.engine) as connection, _legible():
            last = _vouched(connection, signer.keyring)
            if self._is_young(connection, last, every_us):
                return None
            tail = _read_on(connection, _tail(connection, last))
        with writing(self.engine) as connection, _legible():
            connection.execute(select(audit_head).where(audit_head.c.chain == CHAIN).with_for_update()).one()
            last = _vouched(connection, signer.keyring)
            if self._is_young(connection, last, every_us):
                return None  # another bot was faster
            self._require_key(connection, last, signer)
            signed = self._signed(connection, signer, _read_on(connection, tail), after)
            if letters := announce(signed):
                connection.execute(insert(outbox), [letter_row(letter) for letter in letters])
            return signed

    def receipt(self, seq: int) -> Receipt | None:
        """That row *seq* is in the first checkpoint that has it; None: in none yet, or it is in the database no more."""
        column = audit_checkpoint.c
        with reading(self.engine) as connection:
            query = select(audit_checkpoint).where(column.size >= seq).order_by(column.number).limit(1)
            found = connection.execute(query).one_or_none()
            if found is None:
                return None
            earlier = select(audit_checkpoint).where(column.size < seq, column.number < found.number)
            before = connection.execute(earlier.order_by(column.number.desc()).limit(1)).one_or_none()
            frontier = frontier_of(before) if before else Frontier()
            its = connection.execute(rows_().where(audit_event.c.seq == seq)).one_or_none()
            if its is None:  # it is in an archive
                return None
            leaves = leaves_between(connection, frontier.size, found.size)
            path = Paths.of(frontier, leaves, found.size, [seq - 1]).path(seq - 1)
        row = row_of(its)
        body = sha256(row.body.encode()).hexdigest()
        return Receipt(seq, row.prev_hash, body, tuple(one.hex() for one in path), signed_of(found))

    def _is_young(self, connection: Connection, last: SqlRow[Any] | None, every_us: int) -> bool:
        return bool(last and every_us and self._clock.read(connection, last.at_us) < last.at_us + every_us)

    def _require_key(self, connection: Connection, last: SqlRow[Any] | None, signer: Signer) -> None:
        """That checkpoints are signed by another key from here on is itself in the ledger, before the first of them."""
        if last is not None and last.key_id == signer.key_id:
            return
        detail: dict[str, Json] = {"key_id": signer.key_id, "public": signer.public.hex()}
        detail["before"] = last.key_id if last else None
        append(connection, Event(Kind.AUDIT_KEY_CHANGED, "bot", detail=detail), self._clock.read(connection))

    def _signed(self, connection: Connection, signer: Signer, tail: _Tail, after: int) -> Signed:
        last = _last(connection)
        checkpoint = Checkpoint(
            deployment=_deployment(connection),
            number=max(last.number if last else 0, after) + 1,
            size=tail.frontier.size,
            root=tail.frontier.root.hex(),
            head_hash=tail.hash,
            at_us=self._clock.read(connection, last.at_us if last else 0),
            key_id=signer.key_id,
        )
        signed = signer.sign(checkpoint)
        frontier = json.dumps([one.hex() for one in tail.frontier.hashes])
        connection.execute(
            insert(audit_checkpoint).values(**asdict(checkpoint), signature=signed.signature, frontier=frontier)
        )
        return signed


def leaf_of(hash_: str) -> bytes:
    """The leaf of a row: its link, which binds its text and its place."""
    return leaf(bytes.fromhex(hash_))


def frontier_of(row: SqlRow[Any]) -> Frontier:
    """Raise `ValueError` or `TypeError` if it is none of a tree of that size."""
    return Frontier.read(row.size, row.frontier)


def signed_of(row: SqlRow[Any]) -> Signed:
    return Signed(Checkpoint(**{one.name: getattr(row, one.name) for one in fields(Checkpoint)}), row.signature)


@contextmanager
def _legible() -> Iterator[None]:
    """Raise `Broken` where what should be text is none."""
    try:
        yield
    except OperationalError as error:
        if problem := no_text(error):
            raise Broken(f"something is no text ({problem})") from None
        raise


def _deployment(connection: Connection) -> str:
    if last := _last(connection):  # the first row may lie in an archive
        return str(last.deployment)
    first = select(audit_event.c.body).where(audit_event.c.chain == CHAIN, audit_event.c.seq == 1)
    deployment: str = json.loads(connection.execute(first).scalar_one())["detail"]["deployment"]
    return deployment


def _last(connection: Connection) -> SqlRow[Any] | None:
    query: Select[Any] = select(audit_checkpoint).order_by(audit_checkpoint.c.number.desc()).limit(1)
    return connection.execute(query).one_or_none()


def _vouched(connection: Connection, keyring: Keyring) -> SqlRow[Any] | None:
    """The last checkpoint. Raise `Broken` if its signature does not count: anybody who writes to the database can add one."""
    last = _last(connection)
    if last and (problem := keyring.problem(signed_of(last))):
        raise Broken(f"checkpoint {last.number}: {problem}")
    return last


def _tail(connection: Connection, last: SqlRow[Any] | None) -> _Tail:
    """Where the *last* checkpoint ends. Raise `Broken` if that is not as it was written."""
    if last is None:
        return _Tail()
    row = connection.execute(rows_().where(audit_event.c.seq == last.size)).one_or_none()
    try:
        frontier = frontier_of(last)
    except (ValueError, TypeError):
        frontier = Frontier()
    if frontier.root.hex() != last.root or row is None or row.hash != last.head_hash:
        raise Broken(f"checkpoint {last.number} is not of these rows")
    return _Tail(frontier, last.head_hash, row.at_us)


def _read_on(connection: Connection, tail: _Tail) -> _Tail:
    query = rows_().where(audit_event.c.seq > tail.frontier.size).order_by(audit_event.c.seq)
    with connection.execute(query, execution_options={"yield_per": 1000}) as rows:
        return tail.checked(row_of(row) for row in rows)


def leaves_between(connection: Connection, after: int, until: int) -> Iterator[bytes]:
    """Of the rows after number *after*, up to *until*; however many there are, few are kept at a time."""
    numbers = (audit_event.c.seq > after) & (audit_event.c.seq <= until) & (audit_event.c.chain == CHAIN)
    query = select(audit_event.c.hash).where(numbers).order_by(audit_event.c.seq)
    with connection.execute(query, execution_options={"yield_per": 1000}) as rows:
        yield from (leaf_of(one) for one in rows.scalars())


BROKEN = Text(
    code="audit.log-altered",
    en="The ledger is not as it was written ({problem}), so no checkpoint is signed: pve-cluster-bot audit verify --config F",
    fr="Le registre n'est pas tel qu'il fut écrit ({problem}), donc aucun point de contrôle n'est signé : "
    "pve-cluster-bot audit verify --config F",
)
