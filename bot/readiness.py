"""Looks whether each part of the bot does its work: whether a command that arrived now would be recorded and answered."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from threading import Lock

from bot.store import SqlInbox, behind_us, head_problem
from bot.store.stalls import write_stall
from bot.text import Refused, Text
from bot.units import SECOND_US
from bot.web.health import Health

LOOKS_EVERY_S = 1.0  # however often somebody asks
CLOCK_OFF_US = SECOND_US  # of a clock behind the ledger: less is what hosts differ by
Why = Callable[[], str | Text | None]
"""Why a part does not do its work, or None. May raise `Refused` with that."""


@dataclass
class Readiness:
    """*others*: the parts beside the database, by their names. *machine_us*: a clock that may jump."""

    inbox: SqlInbox
    machine_us: Callable[[], int]
    others: Mapping[str, Why] = field(default_factory=dict)
    monotonic: Callable[[], float] = time.monotonic
    _lock: Lock = field(default_factory=Lock)
    _looked_at: float = float("-inf")
    _health: Health = field(default_factory=lambda: Health({}))

    def __call__(self) -> Health:
        """It may take its time."""
        with self._lock:
            if self.monotonic() - self._looked_at >= LOOKS_EVERY_S:
                self._health = Health(self._amiss())
                self._looked_at = self.monotonic()
            return self._health

    def _amiss(self) -> dict[str, str]:
        """A database that does not answer is not asked for more."""
        database = _asked(self.inbox.try_out)
        own: Mapping[str, Why] = {"ledger": self._ledger, "clock": self._clock}
        found = {"database": database} if database else {part: _asked(why) for part, why in own.items()}
        found |= {part: _asked(why) for part, why in self.others.items()}
        return {part: why for part, why in found.items() if why}

    def _ledger(self) -> Text | None:
        return head_problem(self.inbox.engine) or write_stall(self.inbox.engine)

    def _clock(self) -> Text | None:
        late_us = behind_us(self.inbox.engine, self.machine_us)
        return CLOCK_BEHIND.fill(seconds=late_us // SECOND_US) if late_us >= CLOCK_OFF_US else None


def _asked(why: Why) -> str | None:
    try:
        said = why()
    except Refused as refused:
        return str(refused)
    return said.to("en") if isinstance(said, Text) else said


CLOCK_BEHIND = Text(
    code="check.clock-behind",
    en="The machine's clock is {seconds} s behind the last event of the ledger",
    fr="L'horloge de la machine retarde de {seconds} s sur le dernier événement du registre",
)
