"""Explain why moved guests do not run where they should, and how to get them running. Every move reports with this."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from bot.cluster.ha.checks import advise_for_running, check_service_errors
from bot.cluster.ha.facts import service_id
from bot.cluster.health.ha.migrations import FAILURES_IN_RUN, find_loops, keeps_guest_down
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.operations import disk_copies
from bot.cluster.placement import facts as placement
from bot.cluster.placement.damaged_disks import MIGRATIONS, STARTS, find_failures
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.power_failures import describe_failure
from bot.cluster.pve.resources import LXC, Resource
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.names import short_name
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode, Report, Severity, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.reads import LaterReads
from bot.core.units import HOUR_S
from bot.core.wording.evidence_links import guest_report, link_evidence

_RECENT_S = HOUR_S
_MAX_LOGS = 40  # per node


def followup_reads(views: ClusterViews) -> FollowupReads:
    """Request every member's tasks and guest configurations, because HA may have tried a guest on any of them."""
    configs = {node: GuestConfigs.argv(node) for node in views.ring}
    histories = dict.fromkeys(views.ring, TaskHistory.ARGV)  # one read answers both fields
    for_model = {"configs": configs, "tasks_after_run": histories, "logs_after_run": LaterReads(_log_reads)}
    return {"task_history": histories, **followups_in(placement.FIELD, for_model)}


def _log_reads(facts: placement.PlacementFacts) -> dict[NodeName, tuple[str, ...]]:
    """Request the log of each guest's last failed start and migration, if it is recent."""
    reads = {}
    for node, history in facts.tasks_after_run.by_node.items():
        last: dict[tuple[str, str], TaskEntry] = {}
        for task in history.tasks:
            if task.has_failed and task.type in {*STARTS, *MIGRATIONS} and _is_recent(task, history):
                last.setdefault((task.type, task.id), task)
        if last:
            reads[node] = TaskLogs.argv([*last.values()][:_MAX_LOGS])
    return reads


def _is_recent(task: TaskEntry, history: TaskHistory) -> bool:
    return history.asked_at_s - (task.ended_s or 0) <= _RECENT_S


def explain(model: ClusterModel, histories: PerNode[TaskHistory], vmids: Collection[int]) -> Iterator[Finding]:
    """Quote the task that failed for each guest, and say how to start those that are down. All of them should run."""
    loops = _find_loops(model, histories)
    logs = model.facts.logs_after_run
    for vmid in sorted(set(vmids) & model.resources.guests.keys()):
        guest = model.resources.guests[vmid]
        is_ha = service_id(guest) in model.ha.status.services
        damage = [*_check_arrival(model, histories, guest)]
        yield from damage
        yield from _warn_of_leftovers(model, histories, guest)
        failure = _recent_failure(histories, logs, vmid, STARTS)
        if is_ha and vmid in loops:
            yield loops[vmid]  # each attempt may also have left a failed start on its target
        elif failure is None and is_ha:  # any other migration prints its error in the step's output
            failure = _recent_failure(histories, logs, vmid, MIGRATIONS)
        if failure is None:
            continue
        if guest.status == "stopped" and not (is_ha or guest.lock or damage):
            failure = link_evidence(replace(failure, fix=_FIX_AND_START.format(vmid=vmid)), guest_report(vmid))
        yield failure
    for error in check_service_errors(model.ha.status):
        if not set(error.subject.guests).isdisjoint(vmids):
            yield without_unsafe_advice(model, histories, advise_for_running(error, model.resources.running_vmids))


def _find_loops(model: ClusterModel, histories: PerNode[TaskHistory]) -> dict[int, Finding]:
    """Return the migrations that HA retries, by VMID."""
    statuses = model.resources.statuses
    logs = model.facts.logs_after_run
    loops = find_loops(histories.by_node, model.ha.config, model.ha.status, statuses, logs, FAILURES_IN_RUN)
    return {loop.subject.guests[0]: loop for loop in loops}


def lead_with_outage(result: Report) -> Report:
    """Make any result a Problem if `explain` has found a guest that HA keeps down."""
    if not any(map(keeps_guest_down, result.findings)):
        return result
    return lead_with_cause(replace(result, level=Severity.BAD))


def without_unsafe_advice(model: ClusterModel, histories: PerNode[TaskHistory], error: Finding) -> Finding:
    """Replace the advice to clear an HA error if the guest may be damaged: a start would write to its disks."""
    if any(check_damage(model, histories, error.subject.guests)):
        return replace(error, fix=_KEEP_STOPPED, command="")
    return error


def was_moved_back(histories: PerNode[TaskHistory], guest: Resource) -> bool:
    """Return whether a container has just failed to start on another node. It starts only after its move."""
    return guest.kind == LXC and bool(_recent_failures(histories, guest.id, STARTS).keys() - {guest.node})


def may_be_damaged(model: ClusterModel, histories: PerNode[TaskHistory], vmid: int) -> bool:
    """Return whether `explain` warns about the guest's disks. No result may then advise a start."""
    return any(check_damage(model, histories, (vmid,)))


def check_damage(model: ClusterModel, histories: PerNode[TaskHistory], vmids: Collection[int]) -> Iterator[Finding]:
    for vmid in sorted(set(vmids) & model.resources.guests.keys()):
        yield from _check_arrival(model, histories, model.resources.guests[vmid])


def check_ha_damage(model: ClusterModel, histories: PerNode[TaskHistory], sid: str) -> list[Finding]:
    """Warn about the resource, and those that affinity rules may have moved because of it."""
    guests = filter(None, map(model.guest_of, {sid, *model.ha.connected(sid)}))
    return [*check_damage(model, histories, [guest.id for guest in guests])]


def _last_migration(histories: PerNode[TaskHistory], vmid: int) -> TaskEntry | None:
    """Return the guest's newest migration, if it ended recently."""
    recent = []
    for history in histories.by_node.values():
        migrations = (task for task in history.tasks if task.type in MIGRATIONS and task.vmid == vmid)
        recent += [task for task in migrations if history.asked_at_s - (task.ended_s or 0) <= _RECENT_S]
    return max(recent, key=lambda task: task.started_s, default=None)


def _check_arrival(model: ClusterModel, histories: PerNode[TaskHistory], guest: Resource) -> Iterator[Finding]:
    migration = _last_migration(histories, guest.id)
    was_offline = guest.kind == LXC or not guest.is_running
    if not migration or not was_offline:
        return
    if migration.node == guest.node and migration.has_failed:  # it never left
        return
    damage = [*disk_copies.warn_of_damage(model, guest.id, guest.node)]
    yield from damage
    failed_on = _recent_failures(histories, guest.id, STARTS)
    earlier_nodes = sorted(failed_on.keys() - {guest.node})
    if not damage and not guest.is_running and guest.node in failed_on and earlier_nodes:
        yield from disk_copies.warn_of_relocated_copy(model, guest.id, earlier_nodes[0], guest.node)


def _warn_of_leftovers(model: ClusterModel, histories: PerNode[TaskHistory], guest: Resource) -> Iterator[Finding]:
    """Warn that the source could not delete its copies, if the target may have died."""
    migration = _last_migration(histories, guest.id)
    known = model.guest(guest.id)
    has_failed = migration and migration.has_failed and migration.node == guest.node
    offline = sorted({node for node, _ in model.resources.rooms} - model.resources.nodes.keys())
    if has_failed and offline and known and model.local_disks(known):
        yield Finding(Severity.WARNING, _MAY_KEEP_COPIES.format(vmid=str(guest.id)), _SEE_DIAGNOSE)


def failed_start(histories: PerNode[TaskHistory], vmid: int) -> Finding | None:
    """Return the guest's recent failed start without its log, even if HA has since started it on another node."""
    return _recent_failure(histories, NOT_QUERIED, vmid, STARTS)


def _recent_failures(histories: PerNode[TaskHistory], vmid: int, types: Collection[str]) -> dict[NodeName, TaskEntry]:
    failures = find_failures(histories.by_node, vmid, types).items()
    return {node: task for node, task in failures if _is_recent(task, histories.by_node[node])}


def _recent_failure(
    histories: PerNode[TaskHistory], logs: PerNode[TaskLogs], vmid: int, types: Collection[str]
) -> Finding | None:
    """Quote the newest of `_recent_failures`."""
    failures = _recent_failures(histories, vmid, types)
    if not failures:
        return None
    node = max(failures, key=lambda name: failures[name].started_s)
    quote = describe_failure(node, failures[node], histories.by_node[node], logs.by_node.get(node, TaskLogs()))
    return replace(quote, fix=_SEE_LOG.format(task=short_name(failures[node])))


_MAY_KEEP_COPIES = Text(
    "A target that went down during the migration of guest {vmid} keeps the partial copies as unused volumes",
    code="guest.copies-may-remain",
    traits=FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_KEEP_STOPPED = Text("Do not start the guest until its disks are verified or restored")
_SEE_DIAGNOSE = Text("Once that node is back, {suggestion} names them").suggest("diagnose")
_SEE_LOG = Text("For the errors in its log: {suggestion}").suggest("tasks log {task}")
_FIX_AND_START = Text("Fix that error, then run {suggestion}").suggest("guest start {vmid}")
