"""A follow-up fact that is read several times from the same node, such as once for each guest."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from bot.core.action import NOT_QUERIED, PerNode, RemoteCommand

KEY_MARK = "#"
"""In `FollowupReads`, `states#100` requests the field `states` under the key `100`."""
_AT_ONCE = 6  # a node runs the reads of a round in parallel, and each may load Proxmox VE's Perl modules


@dataclass(frozen=True)
class _KeyedAnswers(PerNode[Any]):
    by_key: Mapping[str, PerNode[Any]]


def split_rounds(calls: Sequence[tuple[str, RemoteCommand]]) -> list[list[tuple[str, RemoteCommand]]]:
    """Put off the keys beyond `_AT_ONCE` for a field and node. The calls of one path stay together."""
    counts: Counter[tuple[str, str]] = Counter()
    round_of: dict[str, int] = {}
    rounds: dict[int, list[tuple[str, RemoteCommand]]] = {0: []}
    for path, call in calls:
        source = (path.partition(KEY_MARK)[0], call.node)
        number = round_of.setdefault(path, counts[source] // _AT_ONCE)
        counts[source] += 1
        rounds.setdefault(number, []).append((path, call))
    return list(rounds.values())


def with_answers(field_value: PerNode[Any], key: str, answers: PerNode[Any]) -> PerNode[Any]:
    earlier = field_value.by_key if isinstance(field_value, _KeyedAnswers) else {}
    return _KeyedAnswers({}, {}, {**earlier, key: answers})


def answers_for(field_value: PerNode[Any], key: str) -> PerNode[Any]:
    return field_value.by_key.get(key, NOT_QUERIED) if isinstance(field_value, _KeyedAnswers) else NOT_QUERIED
