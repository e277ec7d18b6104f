"""MERGED

An answer of all nodes without some of them: how the rest of a cluster sees it.

What is said of a node that gave no answer.

Of several levels the one that counts for the whole.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import TypeVar

from bot.core.action import Finding, PerNode, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName

T = TypeVar("T")


def exclude_nodes(each: PerNode[T], *nodes: NodeName) -> PerNode[T]:
    return _filter_nodes(each, lambda node: node not in nodes)


def select_nodes(each: PerNode[T], nodes: Collection[NodeName]) -> PerNode[T]:
    return _filter_nodes(each, lambda node: node in nodes)


def _filter_nodes(each: PerNode[T], is_meant: Callable[[NodeName], bool]) -> PerNode[T]:
    heard = {node: answer for node, answer in each.by_node.items() if is_meant(node)}
    return PerNode(heard, {node: why for node, why in each.silent.items() if is_meant(node)})


def no_answer_finding(node: NodeName, why: Text) -> Finding:
    return Finding(Severity.WARNING, NO_ANSWER.format(node=node, why=why))


NO_ANSWER = Text(code="node.no-answer", en="{node}: no answer. {why}", fr="{node} : pas de réponse. {why}")


_WORST_FIRST = (Severity.BAD, Severity.WARNING, Severity.NOTE)


def worst_severity(levels: Iterable[Severity], *, answered: bool = True) -> Severity:
    """Good if there is none; unknown if nobody answered, for then nothing was seen to be good or bad."""
    if not answered:
        return Severity.UNKNOWN
    found = set(levels)
    return next((level for level in _WORST_FIRST if level in found), Severity.GOOD)
