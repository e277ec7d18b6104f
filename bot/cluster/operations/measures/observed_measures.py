"""Bring the record of open measures up to date with what the nodes show. A failed read never ends an entry."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.ha.log import FenceLog, Recovery
from bot.cluster.ha.status import Lrms
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.cluster.measures import (
    NO_MEASURES,
    DisabledJob,
    DiskCheck,
    Fence,
    ForcedQuorum,
    HardwareFault,
    MissedChange,
    NewerDisk,
    OpenMeasures,
    Origin,
    PowerOff,
    RecoveredGuest,
)
from bot.cluster.operations.measures.departures import Departures, wanted_departure_reads
from bot.cluster.operations.measures.observation import CLOCK_MARGIN_S, Baseline, Observation, WantedRead
from bot.cluster.operations.measures.observed_abandoned import wanted_abandoned_reads, with_abandoned_guests
from bot.cluster.operations.measures.observed_disks import (
    has_synced,
    is_erased,
    wanted_disk_reads,
    with_unrecorded_disks,
)
from bot.cluster.operations.measures.observed_goals import wanted_goal_reads, with_guest_goals
from bot.cluster.operations.measures.observed_ha_states import wanted_ha_reads, with_ha_states
from bot.cluster.operations.measures.observed_left_disks import may_be_given_up, wanted_left_disk_reads
from bot.cluster.operations.measures.observed_outdated import wanted_outdated_reads, with_outdated_disks
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import Replication, ReplicationStates
from bot.cluster.pve.usage import ClusterUsage
from bot.cluster.quorum.forced import configured_votes
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.core.bmc import BmcState
from bot.core.names import NodeName, truncate
from bot.core.units import DAY_S, HOUR_S, SECOND_US

_SHUTDOWN_S = HOUR_S  # a node may go on responding for this long after it was told to power off
_LAST_WRITE_MARGIN_S = 180
_RECENT_EVENT_S = DAY_S
_MAX_MESSAGES = 3


def find_missing_reads(measures: OpenMeasures, baseline: Baseline, seen: Observation) -> list[WantedRead]:
    """Return the further reads that could open, complete or end an entry. A healthy cluster needs none."""
    wanted = _reads_for_entries(measures, seen) if measures != NO_MEASURES else []
    wanted.extend(wanted_departure_reads(measures, baseline, seen))
    wanted.extend(wanted_disk_reads(measures, baseline, seen))
    wanted.extend(wanted_ha_reads(measures, seen))
    wanted.extend(wanted_goal_reads(measures, seen))
    wanted.extend(wanted_left_disk_reads(measures, seen))
    wanted.extend(wanted_outdated_reads(measures, seen))
    wanted.extend(wanted_abandoned_reads(measures, seen))
    missing = []
    for fact, node in dict.fromkeys(wanted):
        if node not in seen.read(fact).by_node and node not in seen.read(fact).errors:
            missing.append((fact, node))
    return missing


def _reads_for_entries(measures: OpenMeasures, seen: Observation) -> list[WantedRead]:
    wanted: list[WantedRead] = []
    one_per_partition = {frozenset(seen.in_sync_with(reader)): reader for reader in reversed(seen.readers)}
    for reader in one_per_partition.values():
        if measures.missed or measures.fences or measures.power_offs:
            wanted.append((Lrms, reader))
        if measures.newer_disks or measures.disabled_jobs:
            wanted.append((Replication, reader))
        if measures.newer_disks or measures.recovered or any(job.protects for job in measures.disabled_jobs):
            wanted.append((ClusterUsage, reader))
    if measures.newer_disks:
        wanted += [(ReplicationStates, reader) for reader in seen.readers]
    undated = {disk.home for disk in measures.newer_disks if disk.synced_s is None}
    wanted += [(ReplicaSnapshots, reader) for reader in seen.readers if reader in undated]
    return wanted


def apply_observation(measures: OpenMeasures, baseline: Baseline, seen: Observation) -> tuple[OpenMeasures, Baseline]:
    views = seen.views
    if views.file:
        earlier = measures.newer_disks
        measures = _with_ha_recoveries(measures, seen)
        if departures := Departures.find(measures, baseline, seen):
            measures, baseline = departures.apply()
        seen = _without_older_usage(seen, [disk for disk in measures.newer_disks if disk not in earlier])
        measures = _with_unseen_recoveries(measures, seen)
        missed = (_inform(change, seen) for change in measures.missed)
        measures = replace(measures, missed=tuple(filter(None, missed)))
        measures = _with_forced_quorums(measures, seen, views.file)
        measures = _with_reverted_recoveries(measures, seen)
        measures, baseline = with_unrecorded_disks(measures, baseline, seen)
        measures = _with_overwritten_disks(measures, seen)
        guests = (_follow_guest(entry, measures, seen) for entry in measures.recovered)
        measures = replace(measures, recovered=tuple(filter(None, guests)))
        measures = with_outdated_disks(measures, seen)
        disks = (_follow_disk(disk, measures, seen) for disk in measures.newer_disks)
        measures = replace(measures, newer_disks=tuple(_with_period(disk, seen) for disk in disks if disk))
        measures = with_abandoned_guests(measures, seen)
        measures = _with_guarding_jobs(measures, seen)
        measures = replace(measures, disabled_jobs=tuple(_follow_jobs(measures, seen)))
    elif _is_dissolved(views):
        measures = replace(
            measures, forced=(), missed=(), newer_disks=(), recovered=(), disabled_jobs=(), overwritten=(), abandoned=()
        )
        baseline = Baseline()
    measures = with_guest_goals(measures, seen)
    measures, baseline = with_ha_states(measures, baseline, seen)
    return with_power_states(_follow_damage(measures, seen), seen), baseline


def _is_dissolved(views: ClusterViews) -> bool:
    return bool(views.standalone) and len(views.members.by_node) > 1 and not views.members.errors


def _follow_damage(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    """Once all nodes share /etc/pve, none is outdated, no quorum is forced, and ZFS shows the newer disks."""
    damage = measures.damage
    if damage is None:
        return measures
    views = seen.views
    if views.file:
        is_complete = any(seen.in_sync_with(reader).issuperset(views.ids.values()) for reader in seen.readers)
    else:
        is_complete = bool(views.standalone) and not views.members.errors
    if not (damage.is_settled or is_complete):
        return measures
    is_recent = seen.at_us < damage.at_us + _RECENT_EVENT_S * SECOND_US
    return measures.with_damage(replace(damage, is_settled=True) if is_recent else None)


def _with_ha_recoveries(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    for recovery, view in _find_ha_recoveries(seen):
        if any(_is_record_of(change, recovery, seen) for change in measures.missed):
            continue
        disk = NewerDisk(Origin(recovery.at_us), recovery.vmid, NodeName(recovery.source), NodeName(recovery.target))
        measures = measures.with_recovery(disk, tuple(sorted(view.member_ids)))
    return measures


def _without_older_usage(seen: Observation, new_disks: list[NewerDisk]) -> Observation:
    """Drop each list of guests that was read just before these recoveries. It would end their entries at once."""
    usages = seen.read(ClusterUsage)
    current = dict(usages.by_node)
    for reader, usage in usages.by_node.items():
        if any(disk.guest in usage.guests and usage.guests[disk.guest].node == disk.node for disk in new_disks):
            del current[reader]
    if len(current) == len(usages.by_node):
        return seen
    return replace(seen, reads={**seen.reads, ClusterUsage: replace(usages, by_node=current)})


def _is_record_of(change: MissedChange, recovery: Recovery, seen: Observation) -> bool:
    """Tell the recovery from an earlier one of the same guest, whose entry stays open while any node is away."""
    if change.source != recovery.source or recovery.vmid not in change.guests:
        return False
    source = NodeName(recovery.source)
    has_rejoined = seen.views.ids[source] in change.informed_ids or seen.has_written_since(source, change.origin.at_us)
    return not has_rejoined or recovery.at_us <= change.origin.at_us


def _find_ha_recoveries(seen: Observation) -> Iterator[tuple[Recovery, QuorumView]]:
    """Yield what HA has recovered from the missing nodes since their last sign of life."""
    views = seen.views
    for master, log in seen.read(FenceLog).by_node.items():
        view = views.by_node.get(master)
        if view is None or not log.recoveries:
            continue
        members = [node for node in seen.readers if views.ids[node] in view.member_ids]
        times = next(filter(None, map(seen.status_times, members)), {})
        for recovery in log.recoveries:
            source = NodeName(recovery.source)
            is_missing = source in times and views.ids[source] not in view.member_ids
            if is_missing and recovery.at_us > times[source] * SECOND_US:
                yield recovery, view


def _with_unseen_recoveries(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    """Add what HA recovered from a node that has rejoined since, if that is recent or a disabled job has kept disks.

    During a split, the bot advises disabling the jobs at the console of the side that it cannot see.
    """
    logged = [recovery for log in seen.read(FenceLog).by_node.values() for recovery in log.recoveries]
    if not logged:
        return measures
    metrics = seen.current_copy(NodeMetrics, measures)  # `status` and the watch read all of this anyway
    usage = metrics.usage if metrics else None
    config = seen.current_copy(Replication, measures)
    if usage is None or config is None:
        return measures
    known = {disk.guest for disk in measures.newer_disks} | {entry.guest for entry in measures.recovered}
    disks = {}
    for recovery in sorted(logged, key=lambda recovery: recovery.at_us):
        guest = usage.guests.get(recovery.vmid)
        if (
            guest
            and guest.node == recovery.target
            and recovery.vmid not in known
            and recovery.source in seen.views.ring
        ):
            origin = Origin(recovery.at_us)
            disks[recovery.vmid] = NewerDisk(origin, recovery.vmid, NodeName(recovery.source), NodeName(guest.node))

    kept = {vmid: disk for vmid, disk in disks.items() if _is_kept(disk, config, seen)}
    since_us = max(measures.last_recovery_us, seen.at_us - _RECENT_EVENT_S * SECOND_US)
    for disk in disks.values():
        if disk.origin.at_us > since_us or any(other.node == disk.node for other in kept.values()):
            measures = replace(measures.with_recovery(disk, ()), missed=measures.missed)
    disabled = {job.id: job for job in measures.disabled_jobs}
    for job in config.jobs:
        if job.guest in kept and not job.is_enabled:
            disabled[job.id] = DisabledJob(kept[job.guest].origin, job.id, kept[job.guest].node)
    return replace(measures, disabled_jobs=tuple(disabled.values()))


def _is_kept(disk: NewerDisk, config: Replication, seen: Observation) -> bool:
    jobs = [job for job in config.jobs if job.guest == disk.guest and job.target_from(disk.home) == disk.node]
    is_disabled = bool(jobs) and not any(job.is_enabled for job in jobs)
    return is_disabled and disk.home in seen.read(ReplicationStates).by_node and not has_synced(disk, seen)


def _inform(change: MissedChange, seen: Observation) -> MissedChange | None:
    """Add the nodes that have shared /etc/pve with an informed one. Return None once no node differs from the rest."""
    ids = seen.views.ids
    times = {reader: seen.status_times(reader) for reader in seen.readers}
    if change.clock_lead_s is None and any(times.values()):
        latest_s = max(max(by_node.values(), default=0) for by_node in times.values())
        change = replace(change, clock_lead_s=max(latest_s - seen.at_us // SECOND_US, 0))
    after_s = change.origin.at_us // SECOND_US + (change.clock_lead_s or 0) + CLOCK_MARGIN_S

    informed = set(change.informed_ids)
    for reader in seen.readers:
        # The reader does not count as a writer: `status` may have given it the copy of another node.
        writers = {ids[node] for node, at_s in times[reader].items() if at_s > after_s}
        for peers in (writers, seen.in_sync_with(reader)):
            if peers & informed:
                informed |= peers
    if informed.issuperset(ids.values()) or informed.isdisjoint(ids.values()):
        return None
    return replace(change, informed_ids=tuple(sorted(informed)))


def _with_forced_quorums(measures: OpenMeasures, seen: Observation, conf: CorosyncConf) -> OpenMeasures:
    views = seen.views
    missed = list(measures.missed)
    # Each node that rejoins raises the expected votes, so a forced quorum is over once all have.
    earlier = [forced for forced in measures.forced if any(change.origin == forced.origin for change in missed)]
    current = []
    for view in {view.member_ids: view for view in views.lowered}.values():
        if 2 * view.needed > configured_votes(conf) or view.member_ids.issuperset(views.ids.values()):
            continue
        member_ids = tuple(sorted(view.member_ids))
        origin = next((forced.origin for forced in earlier if view.member_ids.intersection(forced.member_ids)), None)
        if origin is None:
            origin = Origin(seen.at_us)
            missed.append(MissedChange(origin, member_ids))
        current.append(ForcedQuorum(origin, member_ids, view.needed))

    for forced in earlier:
        if all(forced.origin != other.origin for other in current):
            members = [node for node, id_ in views.ids.items() if id_ in forced.member_ids]
            member_ids = tuple(views.ids[node] for node in members if not _has_left(forced, node, measures, seen))
            current.append(replace(forced, member_ids=member_ids))
    return replace(measures, forced=tuple(forced for forced in current if forced.member_ids), missed=tuple(missed))


def _has_left(forced: ForcedQuorum, node: NodeName, measures: OpenMeasures, seen: Observation) -> bool:
    """Return whether the node has lost the lowered votes, which corosync keeps only in memory."""
    views = seen.views
    for view in views.by_node.values():
        if views.ids[node] in view.member_ids:
            return view.needed > forced.needed
    if node in views.quorum.by_node:  # its corosync is stopped
        return True
    verdict = views.verdict(node)
    if verdict.is_off and verdict.bmc:
        return seen.at_us - verdict.bmc.age_s * SECOND_US >= forced.origin.at_us
    # `recover` needs a proof or a statement that the node is off.
    recoveries = (change.origin for change in measures.missed if change.source == node)
    return any(origin.request and origin.at_us > forced.origin.at_us for origin in recoveries)


def _with_reverted_recoveries(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    """Follow a guest that outdated nodes, quorate by themselves, have back on its old disks. The others are now newer."""
    if not measures.newer_disks or any(seen.current_readers(measures)):
        return measures
    for reader, usage in seen.read(ClusterUsage).by_node.items():
        if reader not in seen.readers or not seen.is_quorate(reader) or not seen.status_times(reader):
            continue
        for disk in measures.newer_disks:
            if disk.guest in usage.guests and usage.guests[disk.guest].node == disk.node != disk.home:
                others = tuple(change for change in measures.missed if disk.guest not in change.guests)
                reverted = NewerDisk(Origin(seen.at_us), disk.guest, node=disk.home, home=disk.node)
                member_ids = tuple(sorted(seen.in_sync_with(reader)))
                measures = replace(measures, missed=others).with_recovery(reverted, member_ids)
    return measures


def _with_overwritten_disks(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    """Remember for a day each newer disk that a sync has overwritten, unless approvers had accepted that."""
    since_us = seen.at_us - _RECENT_EVENT_S * SECOND_US
    overwritten = {(disk.guest, disk.node): disk for disk in measures.overwritten if disk.origin.at_us > since_us}
    usage = seen.current_copy(ClusterUsage, measures)
    for disk in measures.newer_disks:
        guest = usage.guests.get(disk.guest) if usage else None
        current = replace(disk, home=NodeName(guest.node), name=guest.name or disk.name) if guest else disk
        # A migration back syncs first, and then reverses the job and its state.
        job_ends = replace(current, node=disk.home) if current.home == disk.node else current
        if not disk.is_given_up and has_synced(job_ends, seen):
            overwritten[disk.guest, disk.node] = replace(current, origin=Origin(seen.at_us))
    return replace(measures, overwritten=tuple(overwritten.values()))


def _follow_disk(disk: NewerDisk, measures: OpenMeasures, seen: Observation) -> NewerDisk | None:
    """Follow the guest and its jobs. Return None once the disk is overwritten, erased, in use again or no job's target.

    `with_outdated_disks` has followed a guest on outdated disks, whose entries need no job.
    """
    if disk.node not in seen.views.ids:
        return None
    usage = seen.current_copy(ClusterUsage, measures)
    if usage and not disk.outdated:
        guest = usage.guests.get(disk.guest)
        if guest is None or guest.node == disk.node:
            return None
        disk = replace(disk, home=NodeName(guest.node), name=guest.name or disk.name)

    if has_synced(disk, seen) or is_erased(disk, seen):
        return None

    config = seen.current_copy(Replication, measures)
    disabled = set()
    if config is None and not disk.jobs:  # an older copy has the jobs too, but not what the bot has disabled since
        config = seen.read(Replication).any
        disabled = {job.id for job in measures.disabled_jobs}
    if config is None:
        return disk
    jobs = [job for job in config.jobs if job.guest == disk.guest and job.target_from(disk.home) == disk.node]
    due_jobs = tuple(job.id for job in jobs if job.will_run and job.id not in disabled)
    return replace(disk, jobs=tuple(job.id for job in jobs), due_jobs=due_jobs) if jobs or disk.outdated else None


def _with_period(disk: NewerDisk, seen: Observation) -> NewerDisk:
    """Keep the bounds of the writes that the replica lacks. The node's return and later syncs erase their traces."""
    recovered_s = disk.origin.at_us // SECOND_US
    if not disk.last_seen_s:
        written_s = max((seen.status_times(reader).get(disk.node, 0) for reader in seen.readers), default=0)
        if written_s <= recovered_s:
            disk = replace(disk, last_seen_s=written_s)

    listing = seen.read(ReplicaSnapshots).by_node.get(disk.home)
    if disk.synced_s is None and listing is not None:
        # Later snapshots are from the guest's new node.
        failed_s = min(recovered_s, (disk.last_seen_s or recovered_s) + CLOCK_MARGIN_S)
        times = []
        for snapshots in listing.by_dataset.values():
            own_times = (snapshot.at_s for snapshot in snapshots if snapshot.guest == disk.guest)
            times.append(max((at_s for at_s in own_times if at_s <= failed_s), default=0))
        disk = replace(disk, synced_s=min(filter(None, times), default=0))
    return disk


def _follow_guest(entry: RecoveredGuest, measures: OpenMeasures, seen: Observation) -> RecoveredGuest | None:
    """Return None once somebody has moved or deleted the guest, or removed its former node."""
    if entry.source not in seen.views.ids:
        return None
    usage = seen.current_copy(ClusterUsage, measures)
    if usage is None:
        return entry
    guest = usage.guests.get(entry.guest)
    if guest is None or guest.node == entry.source:
        return None
    if guest.node != entry.target:
        if not may_be_given_up(entry, measures, seen):
            return None
        # After a failed start, HA tries other nodes.
        entry = replace(entry, target=NodeName(guest.node), disk_check=DiskCheck.PENDING)
    may_be_another_guest = entry.name and guest.name and guest.name != entry.name  # VMIDs are reused
    return None if may_be_another_guest else replace(entry, name=guest.name or entry.name)


def _with_guarding_jobs(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    """Add each disabled job that keeps newer disks, whoever disabled it. A further recovery can change whose they are."""
    disabled = {job.id: job for job in measures.disabled_jobs}
    for disk in measures.newer_disks:
        for job_id in disk.jobs:
            job = disabled.get(job_id) or DisabledJob(Origin(seen.at_us), job_id)
            if job_id not in disk.due_jobs:
                disabled[job_id] = replace(job, protects=disk.node)
    return replace(measures, disabled_jobs=tuple(disabled.values()))


def _follow_jobs(measures: OpenMeasures, seen: Observation) -> Iterator[DisabledJob]:
    if not measures.disabled_jobs:
        return
    usage = seen.current_copy(ClusterUsage, measures)
    config = seen.current_copy(Replication, measures)
    for disabled in measures.disabled_jobs:
        job = next((job for job in config.jobs if job.id == disabled.id), None) if config else None
        if config is not None and (job is None or job.is_enabled):
            continue
        if usage is None:
            yield disabled
        elif job and disabled.guest in usage.guests:
            host = NodeName(usage.guests[disabled.guest].node)
            yield replace(disabled, has_guest=True, ends=(host, NodeName(job.target_from(host))))
        else:
            yield replace(disabled, has_guest=disabled.guest in usage.guests)


def with_power_states(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    faults = [fault for fault in measures.faults if _is_still_down(fault, seen)]
    for node, state in seen.read(BmcState).by_node.items():
        messages = _fault_messages(state)
        reported = HardwareFault(Origin(seen.at_us), node, messages)
        if messages and all(fault.node != node for fault in faults) and _is_still_down(reported, seen):
            faults.append(reported)
    for power_off in measures.power_offs:
        if _has_come_back(power_off, seen):
            measures = measures.without_power_off(power_off.node)
    fences = tuple(fence for fence in measures.fences if _is_still_down(fence, seen))
    return replace(measures, fences=fences, faults=tuple(faults))


def _has_come_back(power_off: PowerOff, seen: Observation) -> bool:
    boot = seen.read(PreviousBoot).by_node.get(power_off.node)
    if boot and seen.at_us - boot.uptime_s * SECOND_US > power_off.origin.at_us:
        return True
    down_us = power_off.down_us or power_off.origin.at_us + _SHUTDOWN_S * SECOND_US
    if seen.views.verdict(power_off.node).has_output:
        return seen.at_us >= down_us
    for times in map(seen.status_times, seen.readers):
        if power_off.node in times:
            clock_lead_s = max(max(times.values()) - seen.at_us // SECOND_US, 0)
            if times[power_off.node] - clock_lead_s > down_us // SECOND_US + _LAST_WRITE_MARGIN_S:
                return True
    return False


def _is_still_down(entry: Fence | HardwareFault, seen: Observation) -> bool:
    views = seen.views
    is_removed = views.file and views.best and views.best.quorate and entry.node not in views.ids
    return not is_removed and not _has_run(entry.node, entry.origin, seen)


def _has_run(node: NodeName, since: Origin, seen: Observation) -> bool:
    after_s = since.at_us // SECOND_US + CLOCK_MARGIN_S
    has_written = any(seen.status_times(reader).get(node, 0) > after_s for reader in seen.readers)
    return has_written or seen.views.verdict(node).has_output


def _fault_messages(state: BmcState) -> tuple[str, ...]:
    recent = [event for event in state.events or () if event.age_s is not None and event.age_s <= _RECENT_EVENT_S]
    messages = [*(state.faults or ()), *(event.message for event in recent)]
    return tuple(truncate(message, 120) for message in messages[:_MAX_MESSAGES])
