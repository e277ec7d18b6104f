"""The released warning about failed migrations, which placement now gives."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from bot.cluster.placement.failed_targets import check_earlier_moves
from bot.cluster.pve.task_history import TaskHistory
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import Finding, PerNode


def earlier_failures(histories: PerNode[TaskHistory], vmids: Collection[int]) -> Iterator[Finding]:
    any_node = frozenset({*histories.by_node, *histories.errors})
    return check_earlier_moves(FailureFacts(histories), {}, dict.fromkeys(vmids, any_node))
