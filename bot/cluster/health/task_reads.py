"""The nodes' recent tasks, which the checks of locks, stuck tasks and HA migrations share."""

from __future__ import annotations

from dataclasses import replace

from bot.cluster.health.declaration import members
from bot.cluster.health.facts import Facts
from bot.cluster.pve.task_activity import RecentTasks
from bot.cluster.pve.task_history import TaskHistory
from bot.core.names import NodeName
from bot.core.units import SECOND_US


def recent_tasks(facts: Facts, kind: type[TaskHistory] = RecentTasks) -> dict[NodeName, TaskHistory]:
    """Return the tasks of the nodes in the main partition, with `asked_at_s` by each node's own clock."""
    return {
        node: replace(history, asked_at_s=facts.node_time_s(node, history.asked_at_s * SECOND_US))
        for node, history in facts.read(kind).by_node.items()
        if node in facts.readers
    }


def without_tasks(facts: Facts) -> set[NodeName]:
    return members(facts) - (facts.read(RecentTasks).by_node.keys() & facts.readers)
