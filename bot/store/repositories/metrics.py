"""What monitoring asks the database, at each look: only what an index answers."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from sqlalchemy import Engine, Select, func, select
from sqlalchemy.pool import QueuePool

from bot.approvals.request import State
from bot.core.events import EventType, canonical
from bot.store.db.engine import MAX_CONNECTIONS, read_tx
from bot.store.db.tables import CHAIN, audit_checkpoint, audit_event, audit_head, outbox, request

# As `audit verify` writes it; what is asked for in chat is recorded before it is answered.
VERIFIED_MARKER = canonical({"detail": {"problem": None, "what": "verify"}})[1:-1]


@dataclass
class StoreMetrics:
    """Each raises `NotRecorded` where the database does not say."""

    engine: Engine
    _verified_us: int = field(default=0, init=False)
    _read_until: int = field(default=0, init=False)

    def requests(self, state: State) -> int:
        """How many are in that state."""
        return self._scalar(select(func.count()).where(request.c.state == state))

    def outbox_backlog(self) -> int:
        """How many messages Slack has not taken yet."""
        return self._scalar(select(func.count()).where(outbox.c.done_us.is_(None)))

    def checkpoint_us(self) -> int:
        """When the ledger was last signed; 0 for never."""
        return self._scalar(select(func.max(audit_checkpoint.c.at_us)))

    def verified_us(self) -> int:
        """When the whole ledger was last read again at the shell, and was as it was written; 0 for never.

        What was looked through once is not looked through again.
        """
        column = audit_event.c
        until = self._scalar(select(audit_head.c.seq).where(audit_head.c.chain == CHAIN))
        new = (column.chain == CHAIN) & (column.seq > self._read_until) & (column.seq <= until)
        whole = (column.kind == EventType.AUDIT_READ) & column.body.contains(VERIFIED_MARKER)
        self._verified_us = self._scalar(select(func.max(column.at_us)).where(new, whole)) or self._verified_us
        self._read_until = until
        return self._verified_us

    def connections(self) -> tuple[int, int]:
        """To the database: how many are in use, and how many more there may be."""
        pool = self.engine.pool
        used = pool.checkedout() if isinstance(pool, QueuePool) else 0
        return used, MAX_CONNECTIONS - used

    def _scalar(self, query: Select[Any]) -> int:
        with read_tx(self.engine) as connection:
            return int(connection.execute(query).scalar_one() or 0)
