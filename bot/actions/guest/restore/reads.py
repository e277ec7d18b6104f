"""The follow-up reads of `guest restore`."""

from functools import partial

from bot.actions.guest.reads import GuestProcess, GuestState
from bot.actions.guest.restore.choice import choose_point, restore_of
from bot.actions.guest.restore.facts import Args, Facts, Mode, PlannedRestore
from bot.cluster.backups import facts as backups
from bot.cluster.backups.points import point_reads
from bot.cluster.health import changes
from bot.cluster.host.hardware import Interfaces
from bot.cluster.placement import facts as placement
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.vmid_traces import VmidTraces
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.shared_volumes import SharedVolumes
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.core.action import FollowupReads, followups_in
from bot.core.names import NodeName
from bot.core.reads import StagedReads


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    if facts.approved:
        return _result_reads(PlannedRestore.from_stored(facts.approved), facts)
    nodes = facts.backups.readers
    if not nodes:
        return {}
    views, first = facts.ha_facts.views, nodes[0]
    host_reads = {
        "configs": {first: GuestConfigs.argv(first)},
        "space": {first: StorageSpace.ARGV},
        "interfaces": {first: Interfaces.ARGV},
    }
    points = point_reads(
        args.guest, facts.backups, lambda found: [choose_point(args, facts, found)], partial(_vmid_reads, args)
    )
    reads = {
        **(placement.followup_facts(views, live=False) or followups_in(placement.FIELD, host_reads)),
        **followups_in("health", changes.followup_facts(facts.health)),
        "resources": {first: Resources.ARGV},
        "traces": {first: VmidTraces.ARGV},
        "pools": {first: PoolMembers.ARGV},
        "local_volumes": dict.fromkeys(nodes, LocalVolumes.ARGV),
    }
    return StagedReads({**reads, **points}, points.then)


def _vmid_reads(args: Args, facts: Facts) -> FollowupReads:
    """Ask whether a returning guest still runs somewhere, or for a copy which VMIDs have backups."""
    restore = restore_of(args, facts)
    if restore.found_point is None:
        return {}
    storages: dict[NodeName, list[str]] = {}
    for id_, node in list_shared_storages(facts).items():
        if node:
            storages.setdefault(node, []).append(id_)
    reads = {"shared_volumes": {node: SharedVolumes.argv(ids) for node, ids in storages.items()}}
    if restore.mode is Mode.COPY:
        return {**reads, **backups.followup_facts(facts.backups)}
    processes = dict.fromkeys(facts.quorum.by_node, GuestProcess.argv(restore.vmid))
    return {**reads, "processes": processes, "power_states": restore.views.bmc_reads()}


def list_shared_storages(facts: Facts) -> dict[str, NodeName | None]:
    """Return each shared storage for guests, with a node on which it is active. Elsewhere, a listing could hang."""
    rooms = facts.model.resources.rooms
    listers = {}
    for id_, storage in facts.model.storages.by_id.items():
        if storage.is_shared and storage.can_hold_guests and not storage.is_disabled:
            active = (node for node in facts.backups.readers if (node, id_) in rooms and rooms[node, id_].is_there)
            listers[id_] = next(active, None)
    return listers


def _result_reads(planned: PlannedRestore, facts: Facts) -> FollowupReads:
    node = planned.node
    if node not in facts.index.by_node:
        return {}
    storage = facts.model.storages.by_id.get(planned.storage)
    reads = {
        **followups_in(placement.FIELD, {"configs": {node: GuestConfigs.argv(node)}}),
        "pools": {node: PoolMembers.ARGV},
        "task_history": {node: TaskHistory.ARGV},
    }
    if storage and storage.is_shared:
        reads["shared_volumes"] = {node: SharedVolumes.argv([planned.storage])}
    else:
        reads["local_volumes"] = {node: LocalVolumes.ARGV}
    if planned.vmid in facts.index.by_node[node].by_id:
        reads["states"] = {node: GuestState.argv(GuestEntry(planned.vmid, planned.kind, node))}
    return reads
