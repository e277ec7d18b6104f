"""Observe which recovered guests HA has moved without their local disks. `ha.left_disks` describes them."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.cluster.ha.status import ERROR, Ha
from bot.cluster.measures import OpenMeasures, RecoveredGuest
from bot.cluster.operations.measures.observation import Observation, WantedRead
from bot.cluster.pve.guests.volumes import CURRENT, GuestVolumes, VolumeKind, VolumeState
from bot.cluster.pve.storage.storages import Storages


def wanted_left_disk_reads(measures: OpenMeasures, seen: Observation) -> Iterator[WantedRead]:
    reader = next(seen.current_readers(measures), None)
    if reader is None or not measures.recovered:
        return
    if seen.current_copy(Ha, measures) is None:
        yield Ha, reader
    elif find_given_up(measures, seen) and seen.current_copy(Storages, measures) is None:
        yield Storages, reader


def find_given_up(measures: OpenMeasures, seen: Observation) -> list[RecoveredGuest]:
    """Return the recovered guests that are in HA's error state, or were released from it without their disks.

    Their nodes have to be asked for their volumes.
    """
    ha = seen.current_copy(Ha, measures) or Ha()
    failed = {sid.rpartition(":")[2] for sid, (_, state) in ha.services.items() if state == ERROR}
    return [entry for entry in measures.recovered if str(entry.guest) in failed or _is_released(entry, ha)]


def _is_released(entry: RecoveredGuest, ha: Ha) -> bool:
    return entry.lacks_disks and not {f"vm:{entry.guest}", f"ct:{entry.guest}"}.intersection(ha.services)


def may_be_given_up(entry: RecoveredGuest, measures: OpenMeasures, seen: Observation) -> bool:
    return seen.current_copy(Ha, measures) is None or entry in find_given_up(measures, seen)


def with_left_disks(measures: OpenMeasures, seen: Observation, volumes: Mapping[int, GuestVolumes]) -> OpenMeasures:
    """Update the entries. `volumes` has those of the guests from `find_given_up` that could be read."""
    ha = seen.current_copy(Ha, measures)
    if ha is None:
        return measures
    given_up = find_given_up(measures, seen)
    storages = seen.current_copy(Storages, measures)
    entries = []
    for entry in measures.recovered:
        lacks_disks = entry.lacks_disks and entry in given_up
        if storages and entry.guest in volumes:
            lacks_disks = _lacks_local_disk(volumes[entry.guest], storages)
        entries.append(replace(entry, lacks_disks=lacks_disks, is_released=lacks_disks and _is_released(entry, ha)))
    return replace(measures, recovered=tuple(entries))


def _lacks_local_disk(volumes: GuestVolumes, storages: Storages) -> bool:
    """Ignore a disk that is missing from a shared storage, which is missing on every node."""
    for fault in volumes.find(CURRENT, VolumeKind.DISK, VolumeState.MISSING, VolumeState.NO_STORAGE):
        storage = storages.by_id.get(fault.storage)
        if storage and not storage.is_shared and not storage.is_disabled:
            return True
    return False
