"""Quote why a guest's last start failed. Its status is often only an exit code, so the task's log is read as well."""

from collections.abc import Iterable, Iterator, Mapping

from bot.cluster.ha.checks import IN_ERROR
from bot.cluster.ha.status import ERROR
from bot.cluster.health.evidence import with_sentence
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.should_run import list_candidates
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.tasks.history import TaskEntry, TaskLogs
from bot.core.action import Finding, PerNode
from bot.core.i18n import Text
from bot.core.names import NodeName

_MAX_LOGS = 40  # per node


def log_reads(
    facts: Facts, exits: PerNode[GuestExits], kernel_logs: PerNode[KernelLog]
) -> Mapping[NodeName, tuple[str, ...]]:
    """Request the logs that a finding will quote. A guest that may stay off causes no read."""
    if not any(evidence.failed_starts for evidence in exits.by_node.values()):
        return {}
    starts = [*_find_starts_in_error(facts, exits).values()]
    for guest in list_candidates(facts, exits, kernel_logs):
        if guest.failed_start and guest.should_run and not guest.dismissal:
            starts.append((guest.node, guest.failed_start))
    wanted: dict[NodeName, list[TaskEntry]] = {}
    for node, task in starts:
        if not _has_log(facts.read(TaskLogs), node, task):
            wanted.setdefault(node, []).append(task)
    return {node: TaskLogs.argv(tasks[:_MAX_LOGS]) for node, tasks in wanted.items()}


def quote_start(facts: Facts, node: NodeName, task: TaskEntry) -> str:
    logs = facts.start_logs if _has_log(facts.start_logs, node, task) else facts.read(TaskLogs)
    return logs.by_node.get(node, TaskLogs()).explain(task)


def explain_ha_errors(facts: Facts, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Add the failed start to each error state of HA, which records no reason."""
    starts = _find_starts_in_error(facts, facts.read(GuestExits))
    for finding in findings:
        vmid = next(iter(finding.subject.guests), 0)
        if finding.code == IN_ERROR.code and vmid in starts:
            yield with_sentence(finding, _LAST_START.format(error=quote_start(facts, *starts[vmid])))
        else:
            yield finding


def _has_log(logs: PerNode[TaskLogs], node: NodeName, task: TaskEntry) -> bool:
    return node in logs.by_node and task.upid in logs.by_node[node].by_upid


def _find_starts_in_error(facts: Facts, exits: PerNode[GuestExits]) -> dict[int, tuple[NodeName, TaskEntry]]:
    """Return them by VMID. HA gives up on the node on which it has tried last."""
    starts = {}
    for node, evidence in exits.by_node.items():
        for vmid, task in evidence.failed_starts.items():
            sid = f"{'vm' if task.type == 'qmstart' else 'ct'}:{vmid}"
            if facts.scheduler.status.services.get(sid) == (node, ERROR):
                starts[vmid] = node, task
    return starts


_LAST_START = Text("Its last start failed: “{error}”")
