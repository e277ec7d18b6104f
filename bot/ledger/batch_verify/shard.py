"""The part of a ledger that one process reads, straight from the database's driver."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from importlib import import_module
from typing import Any

from bot.ledger.batch_verify import VerifiedBatch, verify_batch


@dataclass(frozen=True)
class Shard:
    """*driver*: the name of its module, which *connects* so. *first* is said to the database before all else.

    *query*: for all rows; *spans*: the first number of each, and the one after its last; *kinds*: of the rows to keep.
    """

    driver: str
    connects: tuple[Sequence[Any], Mapping[str, Any]]
    first: str
    query: str
    spans: Sequence[tuple[int, int]]
    kinds: Collection[str]

    def read(self) -> Iterator[VerifiedBatch | None]:
        """One for each span."""
        places, names = self.connects
        cursor = import_module(self.driver).connect(*places, **names).cursor()
        cursor.execute(self.first)
        for start, end in self.spans:
            cursor.execute(f"{self.query} AND seq >= {start:d} AND seq < {end:d} ORDER BY seq")
            yield verify_batch(cursor.fetchall(), start, self.kinds)
