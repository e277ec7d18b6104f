"""Read Proxmox's task lists for `history`, on the clusters where the user may run `tasks`."""

from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

from bot.cluster.task_records.attribution import POWER_OPERATIONS, TaskOrigin, TaskRecord, attribute_tasks
from bot.cluster.task_records.facts import OPERATIONS, TaskFacts, TaskScope, examined_since_s, history_reads
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.processor import CommandProcessor
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.powered_off import PoweredOff
from bot.commands.syntax import parser
from bot.core.i18n import Text
from bot.core.identity import User
from bot.core.units import SECOND_US
from bot.ledger.history import CHANGE, POWER, REBOOT, HistoryQuery
from bot.ledger.query import ReadAccess


class TaskRow(NamedTuple):
    cluster: str
    record: TaskRecord


@dataclass(frozen=True)
class TaskPage:
    """Rows, newest first.

    Attributes:
        facts: What was read, by cluster.
        own_count: The number of the bot's tasks in the page's period, which are left out.
        older_s: The time before which there is more; None at the end.
    """

    rows: Sequence[TaskRow]
    facts: Mapping[str, TaskFacts]
    own_count: int
    older_s: int | None


def readable_clusters(processor: CommandProcessor, action: str, who: User, reach: ReadAccess) -> list[Cluster]:
    """Return the clusters whose whole history the user may read, and where they may run the read `action`."""
    if action not in processor.actions:
        return []
    command = parser.parse(action, processor.actions)
    clusters = []
    for name, cluster in processor.clusters.items():
        is_open = (reach.is_all or name in reach.clusters) and name not in reach.but
        if is_open and policy.is_authorized(who, command, name, processor.rules):
            clusters.append(cluster)
    return clusters


def with_namesake_node(query: HistoryQuery, nodes: Collection[str]) -> HistoryQuery:
    """Select the node that a cluster is named after, as that of a standalone host is. `nodes` are the cluster's."""
    audit = query.audit
    if audit.node or query.guest or audit.cluster.lower() not in map(str.lower, nodes):
        return query
    return replace(query, audit=replace(audit, node=audit.cluster))


def task_clusters(processor: CommandProcessor, query: HistoryQuery, who: User) -> list[Cluster]:
    """Return the clusters to read. A VMID selects none in particular, because its guest may have been destroyed."""
    node = query.audit.node.lower()
    if not (node or query.guest):
        return []
    clusters = []
    for cluster in readable_clusters(processor, "tasks", who, query.audit.reach):
        has_node = not node or node in map(str.lower, cluster.nodes.names)
        if has_node and query.audit.cluster in {"", cluster.name}:
            clusters.append(cluster)
    return clusters


def why_no_tasks(query: HistoryQuery) -> Text | None:
    """Explain a filter that no task can match."""
    if query.audit.actors:
        return _OTHER_USERS
    if query.has_role:
        return _NO_ROLES
    if query.audit.request:
        return _FILTERED.format(filter="request:")
    return None if _operations(query) else _FILTERED.format(filter=f"what:{query.what}")


def _operations(query: HistoryQuery) -> frozenset[str]:
    if query.what in {"", CHANGE}:
        return frozenset(OPERATIONS.values())
    if query.what == "guest":
        return frozenset(OPERATIONS.values()) - {"shell"}
    # The reboot of a node is no task.
    return POWER_OPERATIONS if query.guest and query.what in {REBOOT, POWER} else frozenset()


def read_tasks(clusters: Sequence[Cluster], query: HistoryQuery, limit: int) -> TaskPage:
    """Read at least one cluster. A page exceeds `limit` rather than end within a second."""
    scope = _scope(query)
    with ThreadPoolExecutor(len(clusters), "history-tasks") as pool:
        facts = dict(pool.map(partial(_gather, scope), clusters))
    rows = []
    for name, cluster_facts in facts.items():
        rows += [TaskRow(name, record) for record in attribute_tasks(scope, cluster_facts) if _matches(record, query)]
    rows.sort(key=_started_s)
    others = [row for row in reversed(rows) if row.record.origin is not TaskOrigin.BOT]
    since_s = max(examined_since_s(scope, cluster_facts) for cluster_facts in facts.values())
    if len(others) > limit and _started_s(others[-1]) < _started_s(others[limit - 1]):
        since_s = max(since_s, _started_s(others[limit - 1]))
    shown = [row for row in others if _started_s(row) >= since_s]
    own_count = sum(_started_s(row) >= since_s for row in rows) - len(shown)
    return TaskPage(shown, facts, own_count, int(since_s) if since_s > scope.since_s else None)


def _started_s(row: TaskRow) -> int:
    return row.record.task.started_s


def _scope(query: HistoryQuery) -> TaskScope:
    audit = query.audit
    return TaskScope(
        vmid=int(query.guest) if query.guest else None,
        node=audit.node.lower(),
        since_s=(audit.since_us or 0) // SECOND_US,
        until_s=float("inf") if audit.until_us is None else audit.until_us / SECOND_US,
    )


def _gather(scope: TaskScope, cluster: Cluster) -> tuple[str, TaskFacts]:
    collector = FactCollector(cluster.nodes, bmcs=cluster.bmcs)
    facts = collector.gather(TaskFacts, partial(history_reads, scope))
    errors = dict(facts.history.errors)
    for node, verdict in PoweredOff.read(collector, collector.verdicts(facts)).verdicts.items():
        errors[node] = verdict.describe(with_time=False)
    return cluster.name, replace(facts, history=replace(facts.history, errors=errors))


def _matches(record: TaskRecord, query: HistoryQuery) -> bool:
    audit = query.audit
    if audit.outcomes and record.outcome not in audit.outcomes:
        return False
    task = record.task
    words = (task.user, task.type, task.id, record.operation, record.node, record.target, record.last_task.status)
    return (
        record.operation in _operations(query) and audit.text.casefold() in " ".join((*words, record.unit)).casefold()
    )


NO_TASKS = Text("To see Proxmox's tasks, name a VMID or a node of a cluster on which you may run `tasks`")
SHELL_HINT = Text(
    "For what was done in Proxmox VE itself, run `pve-cluster-bot history` with --tasks", code="history.tasks-flag"
)
_OTHER_USERS = Text(
    "who: and --mine leave out Proxmox's tasks. To find a Proxmox user, use a filter such as text:alice@pve",
    code="history.tasks-other-users",
)
_NO_ROLES = Text(
    "requester: and approver: leave out Proxmox's tasks, which have no request", code="history.tasks-no-roles"
)
_FILTERED = Text("To see Proxmox's tasks too, remove the filter {filter}", code="history.tasks-filtered")
