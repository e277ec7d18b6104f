"""All checkpoints of a database, read in batches: after some years there are hundreds of thousands."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import islice
from typing import Any

from sqlalchemy import Connection, Row, select

from bot.ledger.checkpoint import SignedCheckpoint
from bot.store.db.tables import audit_checkpoint
from bot.store.ledger.checkpoints import decode_checkpoint

_BATCH_SIZE = 500
_MAX_NUMBER = 2**63 - 1
_number = audit_checkpoint.c.number


@dataclass(frozen=True)
class StoredCheckpoints:
    """The checkpoints by number. Each iteration reads them again, in the connection's snapshot."""

    connection: Connection

    def __iter__(self) -> Iterator[SignedCheckpoint]:
        return map(decode_checkpoint, self.rows())

    def rows(self) -> Iterator[Row[Any]]:
        first_batch = select(audit_checkpoint).order_by(_number).limit(_BATCH_SIZE)
        query = first_batch
        while batch := self.connection.execute(query).all():
            yield from batch
            query = first_batch.where(_number > batch[-1].number)

    def find_different(self, anchors: Iterable[SignedCheckpoint]) -> Iterator[SignedCheckpoint]:
        """Yield the anchors that are not exact copies of a stored checkpoint."""
        remaining = iter(anchors)
        while batch := list(islice(remaining, _BATCH_SIZE)):
            numbers = [anchor.checkpoint.number for anchor in batch if abs(anchor.checkpoint.number) <= _MAX_NUMBER]
            rows = self.connection.execute(select(audit_checkpoint).where(_number.in_(numbers)))
            stored = {row.number: decode_checkpoint(row) for row in rows}
            yield from (anchor for anchor in batch if stored.get(anchor.checkpoint.number) != anchor)
