"""Follow the temporary HA states in the record of open measures."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.ha.config import IGNORED, HaResources
from bot.cluster.measures import OpenMeasures, TemporaryHaState
from bot.cluster.operations.measures.observation import Baseline, Observation, WantedRead
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.storage.replication import Replication
from bot.cluster.pve.usage import ClusterUsage
from bot.core.names import NodeName


def wanted_ha_reads(measures: OpenMeasures, seen: Observation) -> Iterator[WantedRead]:
    for entry in measures.ha_states:
        reader = _choose_reader(entry, measures, seen)
        if reader and not entry.is_step_running:
            yield from ((HaResources, reader), (GuestIndex, reader), (ClusterUsage, reader), (Replication, reader))


def with_ha_states(measures: OpenMeasures, baseline: Baseline, seen: Observation) -> tuple[OpenMeasures, Baseline]:
    if config := seen.current_copy(HaResources, measures):
        resources = config.by_sid.items()
        unmanaged = {sid: resource.state for sid, resource in resources if resource.state in {IGNORED, "disabled"}}
        baseline = replace(baseline, unmanaged=unmanaged)
    entries = (entry if entry.is_step_running else _follow(entry, measures, seen) for entry in measures.ha_states)
    return replace(measures, ha_states=tuple(filter(None, entries))), baseline


def _choose_reader(entry: TemporaryHaState, measures: OpenMeasures, seen: Observation) -> NodeName | None:
    own_host = entry.node if seen.views.is_unjoined(entry.node) else None
    return next(seen.current_readers(measures), own_host)


def _follow(entry: TemporaryHaState, measures: OpenMeasures, seen: Observation) -> TemporaryHaState | None:
    entry = replace(entry, status="")
    reader = _choose_reader(entry, measures, seen)
    if reader is None or reader not in seen.read(HaResources).by_node:
        return entry
    resource = seen.read(HaResources).by_node[reader].by_sid.get(entry.sid)
    if resource is None or resource.state not in entry.states:
        if not entry.held_by:
            return None
        # A lost step may still set its state, unless that has come and gone.
        return replace(entry, state="", states=()) if entry.state else entry
    entry = replace(entry, state=resource.state)
    if not entry.held_by:  # from now on, only a person changes it
        entry = replace(entry, states=(resource.state,))

    index = seen.read(GuestIndex).by_node.get(reader)
    if index is None:
        return entry
    guest = index.by_id.get(entry.guest)
    if guest is None:  # the state matters again if the guest is restored from a backup
        return replace(entry, state="")
    if _may_be_half_rolled_back(entry, guest, seen.read(Replication).by_node.get(reader)):
        entry = replace(entry, is_half_rolled_back=True)
    usage = seen.usage(reader)
    status = usage.current_state(guest.id) if usage else ""
    return replace(entry, node=NodeName(guest.node), name=guest.name, lock=guest.lock, status=status)


def _may_be_half_rolled_back(entry: TemporaryHaState, guest: GuestEntry, replication: Replication | None) -> bool:
    """HA removes the lock when it recovers a guest (pve-ha-manager 5.2.0, Manager.pm: fence_recovery_cleanup).

    A replicated guest then has the disks of its last sync, which the rollback did not touch.
    """
    is_replicated = replication is not None and any(job.guest == guest.id for job in replication.jobs)
    may_have_lost_lock = guest.node != entry.node and not is_replicated
    return bool(entry.snapshot) and (guest.lock == "rollback" or may_have_lost_lock)
