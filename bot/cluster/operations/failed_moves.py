"""Explain why moved guests do not run where they should, and how to get them running. Every move reports with this."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from bot.cluster.ha.checks import check_service_errors
from bot.cluster.ha.facts import service_id
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.power_failures import describe_failure
from bot.cluster.pve.task_history import TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.task_names import short_name
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, FollowupReads, PerNode
from bot.core.evidence_links import guest_report, link_evidence
from bot.core.i18n import Text
from bot.core.names import NodeName

_STARTS = frozenset({"qmstart", "vzstart"})
_MIGRATIONS = frozenset({"qmigrate", "vzmigrate"})
_RECENT_S = 3600


def task_reads(views: ClusterViews) -> FollowupReads:
    """Request every member's tasks, because HA may have tried a guest on any of them."""
    return {"task_history": dict.fromkeys(views.ring, TaskHistory.ARGV)}


def explain(model: ClusterModel, histories: PerNode[TaskHistory], vmids: Collection[int]) -> Iterator[Finding]:
    """Quote the task that failed for each guest, and say how to start those that are down. All of them should run."""
    for vmid in sorted(set(vmids) & model.resources.guests.keys()):
        guest = model.resources.guests[vmid]
        is_ha = service_id(guest) in model.ha.status.services
        failure = failed_start(histories, vmid)
        if failure is None and is_ha:  # any other migration prints its error in the step's output
            failure = _recent_failure(histories, vmid, _MIGRATIONS)
        if failure is None:
            continue
        if guest.status == "stopped" and not (is_ha or guest.lock):
            failure = link_evidence(replace(failure, fix=_FIX_AND_START.format(vmid=vmid)), guest_report(vmid))
        yield failure
    for error in check_service_errors(model.ha.status):
        if not set(error.subject.guests).isdisjoint(vmids):
            yield error


def failed_start(histories: PerNode[TaskHistory], vmid: int) -> Finding | None:
    """Quote the guest's recent failed start, even if HA has since started it on another node."""
    return _recent_failure(histories, vmid, _STARTS)


def _recent_failure(histories: PerNode[TaskHistory], vmid: int, types: Collection[str]) -> Finding | None:
    """Quote the newest failure that no later attempt on the same node has made good."""
    failures: dict[NodeName, TaskEntry] = {}
    for node, history in histories.by_node.items():
        attempts = (task for task in history.tasks if task.type in types and task.id == str(vmid))
        last = next((task for task in attempts if not task.is_running), None)
        if last and last.has_failed and history.asked_at_s - (last.ended_s or 0) <= _RECENT_S:
            failures[node] = last
    if not failures:
        return None
    node = max(failures, key=lambda name: failures[name].started_s)
    quote = describe_failure(node, failures[node], histories.by_node[node], TaskLogs())
    return replace(quote, fix=_SEE_LOG.format(task=short_name(failures[node])))


_SEE_LOG = Text("For the errors in its log: {suggestion}").suggest("tasks log {task}")
_FIX_AND_START = Text("Fix that error, then run {suggestion}").suggest("guest start {vmid}")
