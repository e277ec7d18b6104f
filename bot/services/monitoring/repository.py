"""How each cluster was last seen, and what the watch remembers of it. A port: the database keeps it."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import Protocol

from bot.core.events import Event
from bot.services.monitoring.incidents import MonitorState
from bot.services.monitoring.snapshot import HealthSnapshot


@dataclass(frozen=True)
class MonitorLease:
    """Somebody's turn to look at *cluster*; until *until_us* it is nobody else's."""

    cluster: str
    until_us: int
    memory: MonitorState


class SnapshotRepository(Protocol):
    """What all bots on one database share of their looks, so that each cluster is looked at by one."""

    def last(self) -> dict[str, HealthSnapshot]:
        """Of every cluster that was ever looked at."""

    def take(self, cluster: str, every_us: int) -> MonitorLease | None:
        """None: somebody looks now, or did so less than *every_us* ago."""

    def keep(self, turn: MonitorLease, sight: HealthSnapshot | None = None, events: Collection[Event] = ()) -> bool:
        """What was seen, and the turn's memory, with what the ledger says of it; False if it is another's turn by now."""

    def give_back(self, turn: MonitorLease) -> None:
        """Nothing came of it: anybody may look now."""
