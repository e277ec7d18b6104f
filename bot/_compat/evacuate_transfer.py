"""The placement model's disk calculations under their released signatures."""

from __future__ import annotations

from bot.cluster.ha.config import HaRule
from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.placement import transfer
from bot.cluster.pve.guest_needs import Disk
from bot.core.names import NodeName

UNKNOWN_SIZE_H = transfer.UNKNOWN_SIZE_H


def copied_disks(evac: Evacuation, guest: Guest, target: NodeName) -> tuple[Disk, ...]:
    return transfer.copied_disks(evac.model, guest, target)


def has_replica(evac: Evacuation, guest: Guest, target: NodeName) -> bool:
    return transfer.has_replica(evac.model, guest, target)


def is_thin(evac: Evacuation, guest: Guest, disk: Disk) -> bool:
    return transfer.is_thin(evac.model, guest, disk)


def unsized_disks(evac: Evacuation, guest: Guest) -> tuple[Disk, ...]:
    return transfer.unsized_disks(evac.model, guest)


def duration_s(evac: Evacuation, guest: Guest) -> int:
    return transfer.duration_s(evac.model, guest)


def local_disks(evac: Evacuation, guest: Guest) -> tuple[Disk, ...]:
    return evac.model.local_disks(guest)


def rules_of(evac: Evacuation, guest: Guest) -> tuple[HaRule, ...]:
    rule = evac.model.ha.node_rule(guest.sid) if guest.is_ha else None
    return (rule,) if rule else ()
