"""Report a synchronization of pmxcfs that began and never ended."""

from collections.abc import Iterator

from bot.cluster.corosync.pmxcfs_log import UnfinishedSync
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.file_repairs import restore_corosync
from bot.cluster.health.nodes.service_repairs import Repair, protect_newer_disks, restart_pmxcfs
from bot.cluster.quorum.views import PMXCFS_HANGS, pmxcfs_outages
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import SECOND_US

# It normally takes under a second. After this long, every watchdog that was armed has also expired.
_STUCK_S = 75


def check_sync(facts: Facts) -> Iterator[Finding]:
    syncs = waiting_nodes(facts, _STUCK_S)
    best = facts.views.best
    if not syncs or best is None:
        return
    waiting = tuple(syncs)
    gone_ids = {node_id for sync in syncs.values() for node_id in sync.member_ids} - best.member_ids
    if gone_ids:
        awaited = facts.views.names_of(gone_ids)
        text = _WAITS_FOR_GONE.format(gone=", ".join(awaited or [f"ID {node_id}" for node_id in sorted(gone_ids)]))
        # corosync drops stale entries of a process group whenever a membership forms (exec/cpg.c, cpg_sync_activate).
        repair = restore_corosync(facts, awaited[0]) if awaited else None
        # No replication job can be disabled while /etc/pve is blocked.
        if repair is None or not repair.command or protect_newer_disks(facts, awaited[0]):
            repair = Repair(_NEW_MEMBERSHIP.format(node=waiting[-1]))
    else:
        awaited = [node for node in _hung_members(facts) if node not in waiting_nodes(facts)][:1]
        text = _WAITS_FOR_HUNG.format(hung=awaited[0]) if awaited else SYNC_STUCK
        repair = restart_pmxcfs(facts, awaited[0]) if awaited else None
        repair = repair or Repair(_CHECK_LINKS, "links status")
    text = text.format(nodes=", ".join(waiting))
    yield repair.apply(Finding(Severity.BAD, text, subject=Subject((*waiting, *awaited))))


def waiting_nodes(facts: Facts, min_age_s: int = 0) -> dict[NodeName, UnfinishedSync]:
    """Return the members whose pmxcfs has been synchronizing for at least that long."""
    syncs = {}
    for node, log in sorted(facts.pmxcfs.by_node.items()):
        members = facts.members.by_node.get(node)
        sync = log.unfinished_sync
        if sync is None or node not in facts.views.ring or (members and not members.mounted):
            continue
        if facts.node_time_s(node, log.asked_at_us) - sync.began_us // SECOND_US >= min_age_s:
            syncs[node] = sync
    return syncs


def _hung_members(facts: Facts) -> list[NodeName]:
    outages = sorted(pmxcfs_outages(facts.views).items())
    return [node for node, outage in outages if outage.code == PMXCFS_HANGS.code and node in facts.views.ring]


SYNC_STUCK = Text(
    "/etc/pve is blocked on {nodes}: pmxcfs began to synchronize and has not finished",
    code="pmxcfs.sync-stuck",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_CONFIGURATION,
)
_WAITS_FOR_GONE = Text(
    "/etc/pve is blocked on {nodes}: pmxcfs waits for {gone}, which has left but is still in corosync's process group"
).with_code(SYNC_STUCK.code)
_WAITS_FOR_HUNG = Text("/etc/pve is blocked on {nodes}: pmxcfs waits for {hung}, where it hangs").with_code(
    SYNC_STUCK.code
)
_NEW_MEMBERSHIP = Text(
    "Restarting pve-cluster will not help, but a new corosync membership drops the stale entry. You cannot disarm HA "
    "now, and an armed watchdog would already have expired. On {node} only: systemctl restart corosync"
)
_CHECK_LINKS = Text("Look for lost packets or a wrong MTU between the members: {suggestion}").suggest("links status")
