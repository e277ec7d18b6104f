"""A follow-up fact that one round reads several times from the same node, such as once for each guest."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from bot.core.action import NOT_QUERIED, PerNode

KEY_MARK = "#"
"""In `FollowupReads`, `states#100` requests the field `states` under the key `100`."""


@dataclass(frozen=True)
class _KeyedAnswers(PerNode[Any]):
    by_key: Mapping[str, PerNode[Any]]


def with_answers(field_value: PerNode[Any], key: str, answers: PerNode[Any]) -> PerNode[Any]:
    earlier = field_value.by_key if isinstance(field_value, _KeyedAnswers) else {}
    return _KeyedAnswers({}, {}, {**earlier, key: answers})


def answers_for(field_value: PerNode[Any], key: str) -> PerNode[Any]:
    return field_value.by_key.get(key, NOT_QUERIED) if isinstance(field_value, _KeyedAnswers) else NOT_QUERIED
