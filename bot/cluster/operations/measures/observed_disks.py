"""Compare the record's newer disks with ZFS: find those of a recovery that it lacks, and those that are gone."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain

from bot.cluster.ha.status import Lrms
from bot.cluster.measures import NewerDisk, OpenMeasures, Origin, RecoveredGuest
from bot.cluster.operations.measures.observation import Baseline, Observation, WantedRead
from bot.cluster.placement.newer_disks import DiskEvidence
from bot.cluster.pve.pools import ZfsPools
from bot.cluster.pve.storage.datasets import ZfsDatasets
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import JobState, Replication, ReplicationJob, ReplicationStates
from bot.core.names import NodeName
from bot.core.units import SECOND_US


@dataclass(frozen=True)
class _Suspect:
    """A job that has not synced from `home`, its guest's node, and cannot: it is disabled, or its target is absent.

    Attributes:
        is_recorded: Whether the record has a recovery of the guest, so that only a later one is news.
    """

    job: ReplicationJob
    home: NodeName
    target: NodeName
    is_target_readable: bool
    is_recorded: bool = False

    @property
    def ends(self) -> tuple[NodeName, ...]:
        return (self.home, self.target) if self.is_target_readable else (self.home,)

    @property
    def key(self) -> str:
        return " ".join((self.job.id, *self.ends))


def _find_suspects(measures: OpenMeasures, seen: Observation) -> list[_Suspect] | None:
    """Return None if the jobs, their state or the guests were not read."""
    readers = list(seen.current_readers(measures))
    states = seen.read(ReplicationStates).by_node
    if not readers:  # without quorum, a node's /etc/pve speaks only for its own guests
        readers = list(seen.informed_readers(measures))[:1]
    config = next(filter(None, map(seen.read(Replication).by_node.get, readers)), None)
    if config is None or not states:
        return None
    idle_jobs = [job for job in config.jobs if not job.will_run or {job.target, job.source} - {"", *seen.readers}]
    if not idle_jobs:
        return []
    guest_nodes = next(filter(None, map(seen.guest_nodes, readers)), None)
    if guest_nodes is None:
        return None
    homes = {node for node in readers if node in states}
    suspects = []
    for job in idle_jobs:
        if guest_nodes.get(job.guest) not in homes:
            continue
        home = NodeName(guest_nodes[job.guest])
        if not job.has_synced_from(home, states[home]) and (suspect := _as_suspect(job, home, measures, seen)):
            suspects.append(suspect)
    return suspects


def _as_suspect(job: ReplicationJob, home: NodeName, measures: OpenMeasures, seen: Observation) -> _Suspect | None:
    target = NodeName(job.target_from(home) or home)
    if target == home or target not in seen.views.ids:
        return None
    if target in seen.readers:
        is_recorded = any((disk.guest, disk.node) == (job.guest, target) for disk in measures.newer_disks)
        return None if job.will_run or is_recorded else _Suspect(job, home, target, is_target_readable=True)
    # A recovery leaves all of a guest's jobs without a state, not only the one to its former node.
    recorded_us = _last_recovery_us(job.guest, measures)
    if recorded_us and not _may_have_had_guest_since(target, recorded_us, measures, seen):
        return None
    return _Suspect(job, home, target, is_target_readable=False, is_recorded=bool(recorded_us))


def _last_recovery_us(vmid: int, measures: OpenMeasures) -> int:
    times_us = [disk.origin.at_us for disk in measures.newer_disks if disk.guest == vmid]
    times_us += [entry.origin.at_us for entry in measures.recovered if entry.guest == vmid]
    return max(times_us, default=0)


def _may_have_had_guest_since(node: NodeName, at_us: int, measures: OpenMeasures, seen: Observation) -> bool:
    # A recovery that was finished by hand stays in a record that was rebuilt, restored or not updated meanwhile.
    return measures.missed_by({seen.views.ids[node]}) is None or seen.has_written_since(node, at_us)


def wanted_disk_reads(measures: OpenMeasures, baseline: Baseline, seen: Observation) -> Iterator[WantedRead]:
    for suspect in _find_suspects(measures, seen) or ():
        if suspect.is_recorded:
            yield from ((ReplicaSnapshots, suspect.home), (Lrms, suspect.home))
        elif suspect.key not in baseline.cleared_jobs:
            for node in suspect.ends:
                yield from ((fact, node) for fact in (ReplicaSnapshots, ZfsDatasets, ZfsPools))
    for disk in measures.newer_disks:
        if disk.node in seen.readers and disk.home in seen.readers:
            yield from ((ZfsDatasets, disk.node), (ZfsDatasets, disk.home), (ZfsPools, disk.node))


def with_unrecorded_disks(
    measures: OpenMeasures, baseline: Baseline, seen: Observation
) -> tuple[OpenMeasures, Baseline]:
    """Add the newer disks of a recovery that the bot did not see, or that a restored database has forgotten."""
    suspects = _find_suspects(measures, seen)
    if suspects is None:
        return measures, baseline
    evidence = DiskEvidence(
        seen.read(Replication), seen.read(ReplicationStates), seen.read(ReplicaSnapshots), seen.read(ZfsDatasets)
    )
    cleared = []
    for suspect in suspects:
        if suspect.is_recorded:
            measures = _with_later_recovery(measures, suspect, evidence, seen)
        elif suspect.key in baseline.cleared_jobs:
            cleared.append(suspect.key)
        elif suspect.home not in evidence.snapshots.by_node:
            continue
        elif _shows_recovery(suspect, evidence):
            measures = _with_disk(measures, suspect, seen)
        elif all(_lists_pools(node, suspect.job.guest, suspect.home, seen) for node in suspect.ends):
            cleared.append(suspect.key)
    return measures, replace(baseline, cleared_jobs=tuple(cleared))


def _shows_recovery(suspect: _Suspect, evidence: DiskEvidence) -> bool:
    job = suspect.job
    if suspect.target in evidence.snapshots.by_node and suspect.target in evidence.datasets.by_node:
        return evidence.shows_newer_disks(job, suspect.home, suspect.target)
    return _last_received_s(suspect, evidence) > 0


def _last_received_s(suspect: _Suspect, evidence: DiskEvidence) -> int:
    """Return the time of the last snapshot that the job made on another node, or 0.

    That of a first sync from `home` is named after its start.
    """
    job = suspect.job
    state = evidence.states.by_node[suspect.home].by_job.get((job.guest, suspect.target), JobState())
    snapshots = chain.from_iterable(evidence.snapshots.by_node[suspect.home].by_dataset.values())
    times_s = {snapshot.at_s for snapshot in snapshots if f"{snapshot.guest}-{snapshot.job}" == job.id}
    return max(times_s - {state.last_try_s}, default=0)


def _with_later_recovery(
    measures: OpenMeasures, suspect: _Suspect, evidence: DiskEvidence, seen: Observation
) -> OpenMeasures:
    """Add a recovery if the guest was replicated to its present node after the one in the record."""
    member_ids = seen.partition_of(suspect.home)
    if suspect.home not in evidence.snapshots.by_node or seen.views.ids[suspect.target] in member_ids:
        return measures
    if _last_received_s(suspect, evidence) <= seen.node_time_after(_last_recovery_us(suspect.job.guest, measures)):
        return measures
    disk = NewerDisk(Origin(seen.at_us), suspect.job.guest, suspect.target, suspect.home)
    others = tuple(entry for entry in measures.recovered if entry.guest != disk.guest)
    return replace(measures, recovered=others).with_recovery(disk, tuple(sorted(member_ids)))


def _with_disk(measures: OpenMeasures, suspect: _Suspect, seen: Observation) -> OpenMeasures:
    disk = NewerDisk(Origin(seen.at_us), suspect.job.guest, suspect.target, suspect.home)
    recovered = measures.recovered
    # After a known recovery, this is only a replica with a later sync, and no node for the guest to go back to.
    known = {entry.guest for entry in recovered} | {other.guest for other in measures.newer_disks}
    if disk.guest not in known:
        recovered += (RecoveredGuest(disk.origin, disk.guest, disk.node, disk.home),)
    missed = measures.missed
    member_ids = seen.partition_of(disk.home)
    if seen.views.ids[disk.node] not in member_ids:
        missed = measures.with_recovery(disk, tuple(sorted(member_ids))).missed
    return replace(measures, missed=missed, newer_disks=(*measures.newer_disks, disk), recovered=recovered)


def has_synced(disk: NewerDisk, seen: Observation) -> bool:
    states = seen.read(ReplicationStates).by_node.get(disk.home, ReplicationStates())
    state = states.by_job.get((disk.guest, disk.node))
    return state is not None and state.last_sync_s * SECOND_US > disk.origin.at_us


def is_erased(disk: NewerDisk, seen: Observation) -> bool:
    """Return whether the node has the guest's pools but none of its disks, as after a reinstallation."""
    if not _pools_of(disk.guest, disk.home, seen) or _pools_of(disk.guest, disk.node, seen):
        return False
    return _lists_pools(disk.node, disk.guest, disk.home, seen)


def _lists_pools(node: NodeName, vmid: int, home: NodeName, seen: Observation) -> bool:
    """`zfs list` omits a pool that is suspended or not imported, and still exits with 0."""
    pools = seen.read(ZfsPools).by_node.get(node)
    if pools is None or node not in seen.read(ZfsDatasets).by_node or node in seen.read(ReplicaSnapshots).errors:
        return False
    return all(pools.states.get(pool) in {"ONLINE", "DEGRADED"} for pool in _pools_of(vmid, home, seen))


def _pools_of(vmid: int, node: NodeName, seen: Observation) -> set[str]:
    volume = re.compile(rf"/(vm|base|subvol|basevol)-{vmid}-")  # pve-storage 9.1.7, ZFSPoolPlugin.pm: parse_volname
    datasets = seen.read(ZfsDatasets).by_node.get(node, ZfsDatasets()).written
    return {dataset.partition("/")[0] for dataset in datasets if volume.search(dataset)}
