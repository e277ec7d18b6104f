"""Helpers that filter and summarize per-node results."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import replace

from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.silence import is_silence

_WORST_FIRST = (Severity.BAD, Severity.WARNING, Severity.NOTE)


def exclude_nodes[T](each: PerNode[T], *nodes: NodeName) -> PerNode[T]:
    return _filter_nodes(each, lambda node: node not in nodes)


def select_nodes[T](each: PerNode[T], nodes: Collection[NodeName]) -> PerNode[T]:
    return _filter_nodes(each, lambda node: node in nodes)


def _filter_nodes[T](each: PerNode[T], keep: Callable[[NodeName], bool]) -> PerNode[T]:
    answers = {node: answer for node, answer in each.by_node.items() if keep(node)}
    errors = {node: reason for node, reason in each.errors.items() if keep(node)}
    return replace(each, by_node=answers, errors=errors)


def no_answer_finding(node: NodeName, why: Text) -> Finding:
    return Finding(Severity.WARNING, NO_ANSWER.format(node=node, why=why), subject=Subject((node,)))


def absent_hosts[T](read: PerNode[T], members: Collection[NodeName]) -> set[NodeName]:
    """Return the silent hosts outside the cluster, such as a removed node. There are none if `members` is empty."""
    return {node for node, why in read.errors.items() if members and node not in members and is_silence(why)}


def worst_severity(levels: Iterable[Severity], *, answered: bool = True) -> Severity:
    """Return the worst of `levels`: GOOD if there is none, UNKNOWN if no node answered."""
    if not answered:
        return Severity.UNKNOWN
    severities = set(levels)
    return next((level for level in _WORST_FIRST if level in severities), Severity.GOOD)


NO_ANSWER = for_delegates(
    Text(
        "{node}: no response. {why}",
        code="node.no-answer",
        traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.NODE_SILENT | FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
