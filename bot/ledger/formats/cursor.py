"""How far a feed has come."""

from __future__ import annotations

from dataclasses import dataclass

from bot.core.events import GENESIS
from bot.ledger.formats.record import Record


@dataclass(frozen=True)
class FeedCursor:
    """In the ledger: the last event sent, and the last that the receiver surely kept; each with its hash."""

    seq: int = 0
    hash: str = GENESIS
    kept_seq: int = 0
    kept_hash: str = GENESIS

    def advance(self, record: Record, *, is_kept: bool) -> FeedCursor:
        """After *record* was sent. Without a word for it, a receiver that took more has kept what came before."""
        kept = (record.seq, record.hash) if is_kept else (self.seq, self.hash)
        return FeedCursor(record.seq, record.hash, *kept)

    @property
    def rewound(self) -> FeedCursor:
        """From where a receiver that broke off is sent the rest."""
        return FeedCursor(self.kept_seq, self.kept_hash, self.kept_seq, self.kept_hash)
