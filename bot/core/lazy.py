"""A mapping whose values are computed when they are first used."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TypeVar

_K = TypeVar("_K")
_V = TypeVar("_V")


class LazyValues(Mapping[_K, _V]):
    def __init__(self, sources: Mapping[_K, Callable[[], _V]]) -> None:
        self._sources, self._values = sources, dict[_K, _V]()

    def __getitem__(self, key: _K) -> _V:
        if key not in self._values:
            self._values[key] = self._sources[key]()
        return self._values[key]

    def __iter__(self) -> Iterator[_K]:
        return iter(self._sources)

    def __len__(self) -> int:
        return len(self._sources)
