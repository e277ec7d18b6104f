"""The nodes' recent and failed tasks, which several checks share."""

from dataclasses import replace

from bot.cluster.health.declaration import members
from bot.cluster.health.facts import Facts
from bot.cluster.host.repositories import Repositories
from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import PerNode
from bot.core.names import NodeName
from bot.core.units import SECOND_US


def recent_tasks(facts: Facts) -> dict[NodeName, TaskHistory]:
    return by_node_clocks(facts, facts.read(RecentTasks))


def by_node_clocks[T: TaskHistory](facts: Facts, tasks: PerNode[T]) -> dict[NodeName, TaskHistory]:
    """Return the tasks of the nodes in the main partition, with `asked_at_s` by each node's own clock."""
    return {
        node: replace(history, asked_at_s=facts.node_time_s(node, history.asked_at_s * SECOND_US))
        for node, history in tasks.by_node.items()
        if node in facts.readers
    }


def without_tasks(facts: Facts) -> set[NodeName]:
    return members(facts) - (facts.read(RecentTasks).by_node.keys() & facts.readers)


def tasks_of(facts: Facts) -> FailureFacts:
    return FailureFacts(
        facts.read(TaskHistory),
        facts.read(TaskLogs),
        facts.read(MigrationTargets),
        facts.read(VzdumpJobs),
        facts.read(Repositories),
    )
