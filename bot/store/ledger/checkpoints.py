"""Signed ledger checkpoints and inclusion receipts. Rows are verified before they are signed."""

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, fields
from hashlib import sha256
from typing import Any

from sqlalchemy import Connection, Engine, Select, insert, select
from sqlalchemy import Row as SqlRow
from sqlalchemy.exc import OperationalError

from bot.approvals.messages import OutboundMessage
from bot.core.action import Json
from bot.core.events import GENESIS, Event, EventType
from bot.ledger.checkpoint import Checkpoint, Keyring, Receipt, SignedCheckpoint, Signer
from bot.ledger.merkle import AuditPaths, Frontier, leaf
from bot.ledger.trust import LedgerIntegrityError
from bot.store.db.clock import LAST_RESET_SEQ, DatabaseClock
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.errors import describe_decode_error
from bot.store.db.outbox import encode_message
from bot.store.db.tables import CHAIN, audit_checkpoint, audit_event, audit_head, outbox
from bot.store.ledger.chain import LedgerRow, append_event, check_row, decode_row, select_rows

Announcer = Callable[[SignedCheckpoint], Sequence[OutboundMessage]]
"""A function that builds the messages announcing a checkpoint."""


@dataclass(frozen=True)
class _VerifiedPrefix:
    """The state of the ledger at the last verified row."""

    frontier: Frontier = field(default_factory=Frontier)
    hash: str = GENESIS
    at_us: int = 0

    def extend(self, rows: Iterable[LedgerRow]) -> _VerifiedPrefix:
        """Verify and add the rows. Raise `LedgerIntegrityError` at the first bad one."""
        leaves: list[bytes] = []
        hash_, at_us = self.hash, self.at_us
        for row in rows:
            if problem := check_row(row, self.frontier.size + len(leaves) + 1, hash_, at_us):
                raise LedgerIntegrityError(f"{problem} at {row.seq}")
            hash_, at_us = row.hash, row.at_us
            leaves.append(merkle_leaf(row.hash))
        return _VerifiedPrefix(self.frontier.extended(leaves), hash_, at_us)


@dataclass(frozen=True)
class SqlCheckpoints:
    """The checkpoint repository.

    `now_us` is the clock on SQLite; PostgreSQL uses its own. A checkpoint is never dated before the last one.
    """

    engine: Engine
    now_us: Callable[[], int]
    _clock: DatabaseClock = field(init=False, repr=False, compare=False)
    _signed_us: list[int] = field(default_factory=list, init=False, repr=False, compare=False)  # by this process

    def __post_init__(self) -> None:
        object.__setattr__(self, "_clock", DatabaseClock(self.now_us))

    def last(self) -> SignedCheckpoint | None:
        with read_tx(self.engine) as connection:
            row = _latest_row(connection)
        return decode_checkpoint(row) if row else None

    def since(self, number: int, limit: int = 100) -> list[SignedCheckpoint]:
        """Return the checkpoints after `number`, in order."""
        query = select(audit_checkpoint).where(audit_checkpoint.c.number > number)
        with read_tx(self.engine) as connection:
            rows = connection.execute(query.order_by(audit_checkpoint.c.number).limit(limit)).all()
        return [decode_checkpoint(row) for row in rows]

    def by_number(self, number: int) -> SignedCheckpoint:
        """Return the first checkpoint from `number` on. Raise `LookupError` if there is none."""
        return self.since(number - 1, 1)[0]

    def sign(
        self, signer: Signer, announce: Announcer = lambda _signed: (), every_us: int = 0, after: int = 0
    ) -> SignedCheckpoint | None:
        """Sign the whole ledger and queue the announcement in one transaction.

        Return None if the last checkpoint is younger than `every_us`. The new number is also greater than `after`.

        Raises:
            LedgerIntegrityError: The signer does not trust the last checkpoint, or a later row was altered.
        """
        with read_tx(self.engine) as connection, _translate_decode_errors():
            last = _verify_latest(connection, signer.keyring)
            if self._is_recent(connection, last, every_us):
                return None
            prefix = _verify_new_rows(connection, _signed_prefix(connection, last))
        with write_tx(self.engine) as connection, _translate_decode_errors():
            connection.execute(select(audit_head).where(audit_head.c.chain == CHAIN).with_for_update()).one()
            last = _verify_latest(connection, signer.keyring)
            if self._is_recent(connection, last, every_us):
                return None  # another bot was faster
            self._record_key_change(connection, last, signer)
            signed = self._insert_checkpoint(connection, signer, _verify_new_rows(connection, prefix), after)
            if messages := announce(signed):
                connection.execute(insert(outbox), [encode_message(message) for message in messages])
            return signed

    def receipt(self, seq: int) -> Receipt | None:
        """Prove that event `seq` is in the first checkpoint covering it. Return None if it is unsigned or pruned."""
        column = audit_checkpoint.c
        with read_tx(self.engine) as connection:
            # Sizes have no index and never decrease. Receipts are for recent events, so search from the newest.
            earlier = select(audit_checkpoint).where(column.size < seq).order_by(column.number.desc())
            before = connection.execute(earlier.limit(1)).one_or_none()
            later = select(audit_checkpoint).where(column.number > (before.number if before else 0))
            covering = connection.execute(later.order_by(column.number).limit(1)).one_or_none()
            if covering is None:
                return None
            frontier = decode_frontier(before) if before else Frontier()
            event_row = connection.execute(select_rows().where(audit_event.c.seq == seq)).one_or_none()
            if event_row is None:  # it is in an archive
                return None
            leaves = leaves_between(connection, frontier.size, covering.size)
            path = AuditPaths.of(frontier, leaves, covering.size, [seq - 1]).path(seq - 1)
        row = decode_row(event_row)
        body = sha256(row.body.encode()).hexdigest()
        return Receipt(seq, row.prev_hash, body, tuple(item.hex() for item in path), decode_checkpoint(covering))

    def _is_recent(self, connection: Connection, last: SqlRow[Any] | None, every_us: int) -> bool:
        if not (last and every_us):
            return False
        now_us = self._now_us(connection, last)
        # A checkpoint's time is in the future after a reset of the clock, and then does not tell its age.
        if last.at_us > now_us:
            return any(now_us < at_us + every_us for at_us in self._signed_us)
        return bool(now_us < last.at_us + every_us)

    def _now_us(self, connection: Connection, last: SqlRow[Any] | None) -> int:
        """Continue from the last checkpoint's time, unless that would keep a lead that an operator has ended."""
        keeps_lead = last is not None and not connection.execute(select(LAST_RESET_SEQ)).scalar_one()
        return self._clock.read(connection, last.at_us if last and keeps_lead else 0)

    def _record_key_change(self, connection: Connection, last: SqlRow[Any] | None, signer: Signer) -> None:
        """Record a new signing key in the ledger before its first checkpoint."""
        if last is not None and last.key_id == signer.key_id:
            return
        detail: dict[str, Json] = {"key_id": signer.key_id, "public": signer.public.hex()}
        detail["before"] = last.key_id if last else None
        append_event(connection, Event(EventType.AUDIT_KEY_CHANGED, "bot", detail=detail), self._clock.read(connection))

    def _insert_checkpoint(
        self, connection: Connection, signer: Signer, prefix: _VerifiedPrefix, after: int
    ) -> SignedCheckpoint:
        last = _latest_row(connection)
        now_us = self._now_us(connection, last)
        checkpoint = Checkpoint(
            deployment=_deployment_id(connection),
            number=max(last.number if last else 0, after) + 1,
            size=prefix.frontier.size,
            root=prefix.frontier.root.hex(),
            head_hash=prefix.hash,
            at_us=max(now_us, prefix.at_us, last.at_us if last else 0),
            key_id=signer.key_id,
        )
        signed = signer.sign(checkpoint)
        frontier = json.dumps([item.hex() for item in prefix.frontier.hashes])
        connection.execute(
            insert(audit_checkpoint).values(**asdict(checkpoint), signature=signed.signature, frontier=frontier)
        )
        self._signed_us[:] = [now_us]
        return signed


def merkle_leaf(hash_: str) -> bytes:
    """Return the leaf for a row's chain hash, which commits to both its content and its position."""
    return leaf(bytes.fromhex(hash_))


def decode_frontier(row: SqlRow[Any]) -> Frontier:
    """Parse a checkpoint's frontier. Raise `ValueError` or `TypeError` if it does not fit the size."""
    return Frontier.from_json(row.size, row.frontier)


def decode_checkpoint(row: SqlRow[Any]) -> SignedCheckpoint:
    return SignedCheckpoint(
        Checkpoint(**{item.name: getattr(row, item.name) for item in fields(Checkpoint)}), row.signature
    )


@contextmanager
def _translate_decode_errors() -> Iterator[None]:
    """Raise `LedgerIntegrityError` if a text column holds invalid UTF-8."""
    try:
        yield
    except OperationalError as error:
        if problem := describe_decode_error(error):
            raise LedgerIntegrityError(f"invalid text encoding ({problem})") from None
        raise


def _deployment_id(connection: Connection) -> str:
    if last := _latest_row(connection):  # the first event may be archived
        return str(last.deployment)
    first = select(audit_event.c.body).where(audit_event.c.chain == CHAIN, audit_event.c.seq == 1)
    deployment: str = json.loads(connection.execute(first).scalar_one())["detail"]["deployment"]
    return deployment


def _latest_row(connection: Connection) -> SqlRow[Any] | None:
    query: Select[Any] = select(audit_checkpoint).order_by(audit_checkpoint.c.number.desc()).limit(1)
    return connection.execute(query).one_or_none()


def _verify_latest(connection: Connection, keyring: Keyring) -> SqlRow[Any] | None:
    """Return the last checkpoint after checking its signature, since anyone with write access can add one."""
    last = _latest_row(connection)
    if last and (problem := keyring.checkpoint_error(decode_checkpoint(last))):
        raise LedgerIntegrityError(f"checkpoint {last.number}: {problem}")
    return last


def _signed_prefix(connection: Connection, last: SqlRow[Any] | None) -> _VerifiedPrefix:
    """Return the state at the last checkpoint. Raise `LedgerIntegrityError` if the rows do not match it."""
    if last is None:
        return _VerifiedPrefix()
    row = connection.execute(select_rows().where(audit_event.c.seq == last.size)).one_or_none()
    try:
        frontier = decode_frontier(last)
    except ValueError, TypeError:
        frontier = Frontier()
    if frontier.root.hex() != last.root or row is None or row.hash != last.head_hash:
        raise LedgerIntegrityError(f"checkpoint {last.number} does not match these rows")
    return _VerifiedPrefix(frontier, last.head_hash, row.at_us)


def _verify_new_rows(connection: Connection, prefix: _VerifiedPrefix) -> _VerifiedPrefix:
    query = select_rows().where(audit_event.c.seq > prefix.frontier.size).order_by(audit_event.c.seq)
    with connection.execute(query, execution_options={"yield_per": 1000}) as rows:
        return prefix.extend(decode_row(row) for row in rows)


def leaves_between(connection: Connection, after: int, until: int) -> Iterator[bytes]:
    """Stream the Merkle leaves of the events with `after < seq <= until`."""
    numbers = (audit_event.c.seq > after) & (audit_event.c.seq <= until) & (audit_event.c.chain == CHAIN)
    query = select(audit_event.c.hash).where(numbers).order_by(audit_event.c.seq)
    with connection.execute(query, execution_options={"yield_per": 1000}) as rows:
        yield from (merkle_leaf(item) for item in rows.scalars())
