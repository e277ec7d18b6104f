"""The `return NODE` buttons of reports about a node that awaits its return."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.cluster.changes.ha_overwrites import warn_of_failback
from bot.cluster.changes.way_back import can_return, next_to_return
from bot.cluster.ha.arrivals import is_deferred
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.measures import DisabledJob
from bot.cluster.overwrites import SAVE_FIRST
from bot.cluster.pve.storage.replication import Replication, ReplicationJob
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def leads_to_return(node: NodeName, views: ClusterViews) -> bool:
    """Return whether the node awaits its return, and is a quorate member or can be booted."""
    if views.possible_majority:
        return False
    if node in views.ring:
        return views.ring[node].quorate and _has_work(node, views)
    return can_return(node, views)


def _has_work(node: NodeName, views: ClusterViews) -> bool:
    """Return whether a job can resume or a guest can migrate. Both need the guest, on a member."""
    if any(host in views.ring for host in _find_hosts(node, views).values()):
        return True
    return any(views.ring.keys() >= set(job.ends) for job in _find_other_jobs(node, views))


def _find_other_jobs(node: NodeName, views: ClusterViews) -> list[DisabledJob]:
    """Return the jobs that wait for the node although their guests are back, or never left."""
    hosts = _find_hosts(node, views)
    jobs = [job for job in views.measures.disabled_jobs if job.protects == node]
    return [job for job in jobs if job.has_guest and job.guest not in hosts]


def _find_hosts(node: NodeName, views: ClusterViews) -> dict[int, NodeName]:
    """Return the present node of each guest that was recovered from this one."""
    hosts = {entry.guest: entry.target for entry in views.measures.recovered_from(node)}
    return hosts | {disk.guest: disk.home for disk in views.measures.disks_on(node)}


def explain_stalled(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    """Warn of what `return` cannot finish, with the step that can."""
    hosts = _find_hosts(node, views)
    for host in sorted(set(hosts.values()).difference(views.ring)):
        guests = ", ".join(str(vmid) for vmid in sorted(hosts) if hosts[vmid] == host)
        yield Finding(Severity.WARNING, _HOST_ABSENT.format(host=host, guests=guests), command=f"impact {host}")
    for job in _find_other_jobs(node, views):
        if absent := [end for end in job.ends if end != node and end not in views.ring]:
            yield Finding(Severity.WARNING, _END_ABSENT.format(job=job.id, node=absent[0]), command="status")
    if jobs := [job.id for job in views.measures.disabled_jobs if job.protects == node and not job.has_guest]:
        yield Finding(Severity.WARNING, _NO_GUEST.format(jobs=", ".join(jobs)), _RESTORE_OR_DELETE.format(job=jobs[0]))


def find_predecessor(node: NodeName, views: ClusterViews) -> NodeName | None:
    """Return the node that comes back before this one. Under a forced quorum, they boot one at a time."""
    first = next_to_return(views) if views.forced and node not in views.ring else None
    return None if first == node else first


def offer_return(
    node: NodeName, views: ClusterViews, ha: HaScheduler | None, replication: Replication | None = None
) -> Iterator[Finding]:
    """Yield a note with a button for each form of `return` that has something to do. The harmless one comes first."""
    if not leads_to_return(node, views):
        return
    text = (_FINISH if node in views.ring else _BOOT).format(node=node)
    note = Finding(Severity.NOTE, text, subject=Subject((node,)))
    if ha and (obstacles := explain_unkept(node, views, ha, replication)):
        yield from obstacles
    elif only_overwrite_remains(node, views, ha):
        yield replace(note, fix=SAVE_FIRST, command="replication")
    else:
        promise = KEEPS_DISKS.format(node=node) if views.measures.disks_on(node) else None
        yield replace(note, fix=promise, command=f"return {node}")
    yield from offer_overwrite(node, views)


def offer_overwrite(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    """Yield the note with the button that gives up the node's newer disks. Put a harmless button before it."""
    vmids = tuple(disk.guest for disk in views.measures.disks_on(node) if disk.home in views.ring)
    if vmids and leads_to_return(node, views):
        text = OVERWRITES.format(node=node)
        yield Finding(Severity.NOTE, text, command=overwrite_command(node), subject=Subject((node,), vmids))


def overwrite_command(node: str) -> str:
    return f"return {node} --accept replication"


def only_overwrite_remains(node: NodeName, views: ClusterViews, ha: HaScheduler | None) -> bool:
    """Return whether the node is back, and a `return` that keeps its newer disks has nothing left to do."""
    measures = views.measures
    disks = measures.disks_on(node)
    if not disks or node not in views.ring:
        return False
    held = {job for disk in measures.newer_disks for job in disk.jobs}
    resumable = [job for job in measures.disabled_jobs if job.protects == node and job.has_guest and job.id not in held]
    can_resume = any(views.ring.keys() >= set(job.ends) for job in resumable)
    return not (can_resume or any(disk.due_jobs for disk in disks) or guests_without_newer_disks(node, views, ha))


def check_return_buttons(
    findings: Iterable[Finding], views: ClusterViews, ha: HaScheduler, replication: Replication | None
) -> Iterator[Finding]:
    """Lead to the boot check instead of a `return` that is refused, because HA would overwrite newer disks."""
    nodes_by_command = {f"return {node}": node for node in views.missing()}
    for finding in findings:
        node = nodes_by_command.get(finding.command)
        if node and explain_unkept(node, views, ha, replication):
            yield replace(finding, fix=_CHECK_FIRST.format(node=node), command=f"power status {node}")
        else:
            yield finding


def explain_unkept(
    node: NodeName, views: ClusterViews, ha: HaScheduler, replication: Replication | None = None
) -> list[Finding]:
    """Return the warnings about HA for which a plain `return` is refused, each with the command that ends it."""
    is_quorate = views.best is not None and views.best.quorate
    if not is_quorate or is_deferred(ha, node):
        return []
    pending = _find_pending_jobs(node, ha, replication) if replication and not views.online(node) else []
    return warn_of_failback(node, views, pending, ha)


def _find_pending_jobs(node: NodeName, ha: HaScheduler, replication: Replication) -> list[ReplicationJob]:
    """Return the jobs of the guests that HA has yet to recover from the node. The record still lacks their disks."""
    sids = {sid for sid, (host, _) in ha.status.services.items() if host == node}
    return [job for job in replication.jobs if sids & {f"vm:{job.guest}", f"ct:{job.guest}"}]


def guests_without_newer_disks(node: NodeName, views: ClusterViews, ha: HaScheduler | None) -> list[int]:
    """Return the recovered guests that can go back to the node without overwriting anything, also through HA."""
    with_disks = {disk.guest for disk in views.measures.disks_on(node)}
    if ha and with_disks:
        sids = [f"{kind}:{vmid}" for vmid in with_disks for kind in ("vm", "ct")]
        with_disks = {int(sid.partition(":")[2]) for sid in ha.colocated(*sids)}
    reachable = {entry.guest for entry in views.measures.recovered_from(node) if entry.target in views.ring}
    return sorted(reachable - with_disks)


KEEPS_DISKS = Text("`return {node}` keeps the last writes on {node}, which the recovered guests lack")
OVERWRITES = Text(
    "Once the last writes on {node} are saved or not needed, overwrite them to resume replication and move the guests "
    "back",
    code="remedy.return-overwrite",
    traits=FindingTrait.WAY_OUT,
)
_CHECK_FIRST = Text("HA could overwrite the newer disks on {node}. For what to do first: {suggestion}").suggest(
    "power status {node}"
)
_BOOT = Text(
    "{node} is off. Once it is repaired, it can be returned to service",
    code="remedy.return",
    traits=FindingTrait.WAY_OUT,
)
_FINISH = Text("The recovery from {node} is not finished").with_code(_BOOT.code)
_HOST_ABSENT = Text(
    "These recovered guests are on {host}, which is no longer a responding member: {guests}", code="return.host-absent"
)
_END_ABSENT = Text("Job {job} cannot resume until {node} is back", code="return.job-end-absent")
_NO_GUEST = Text("The guests of these disabled jobs no longer exist: {jobs}", code="return.job-without-guest")
_RESTORE_OR_DELETE = Text(
    "Restore each missing guest with `guest restore ID`, or delete its job on a node, which keeps the disks: "
    "`pvesr delete {job} --force`"
)
CHECK_LOCKS = Text("A locked guest cannot move back. To find and clear stale locks: {suggestion}").suggest("diagnose")
