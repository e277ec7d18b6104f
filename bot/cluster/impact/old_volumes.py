"""Old volumes that HA takes for a guest's disks.

A configuration names a local disk only by storage and volume. HA moves the configuration and starts the guest on whatever
the new node has under that name: the leftover of a failed migration, a deleted replication job or an earlier guest.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.replica_notes import OVERDUE_AFTER_S
from bot.cluster.packages.summaries import abbreviate
from bot.cluster.placement.guest import Guest
from bot.cluster.pve.guest_needs import Disk
from bot.cluster.pve.replicas import dataset_of
from bot.cluster.pve.tasks import Tasks
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class OldVolumes:
    """The `volumes` of a guest that `node` has, but not as a current replica, or in `unknown` why they were not checked."""

    node: NodeName
    volumes: tuple[str, ...] = ()
    unknown: Text | None = None


def forecast_old_volumes(facts: ImpactFacts, guest: Guest, candidates: Iterable[NodeName]) -> tuple[OldVolumes, ...]:
    """Return the candidates on which HA could start the guest from an old volume."""
    disks, replicas = _local_disks(facts, guest), facts.replicas.get(guest.id, {})
    found = []
    for node in candidates if disks else ():
        replica = replicas.get(node)
        if replica and replica.unknown:
            found.append(OldVolumes(node, unknown=replica.unknown))
            continue
        others = [disk for disk in disks if replica is None or disk.volume in replica.missing]
        times = _creation_times(facts, node, others)
        if isinstance(times, Text):
            found.append(OldVolumes(node, unknown=times))
        elif times and len(times) == len(others):  # otherwise the start fails
            found.append(OldVolumes(node, tuple(times)))
    return tuple(found)


@dataclass(frozen=True)
class HaMove:
    """A guest that HA took from the node `lost` at `moved_s`. `last_seen_s` is that node's last sign of life."""

    facts: ImpactFacts
    guest: Guest
    lost: NodeName
    moved_s: int
    last_seen_s: int

    def old_volumes(self) -> OldVolumes | None:
        """Return the disks that the guest's present node had before the move, other than as a current replica."""
        facts, node = self.facts, NodeName(self.guest.node)
        if self._replaced_s >= self.moved_s:
            return None
        others = [disk for disk in _local_disks(facts, self.guest) if not self._synced_s(node, disk)]
        times = _creation_times(facts, node, others)
        if isinstance(times, Text):
            return OldVolumes(node, unknown=times)
        old = [disk for disk in others if times.get(disk.volume, self.moved_s) < self.moved_s]
        why = facts.snapshots.errors.get(node)
        if why and any(dataset_of(disk, facts.model.storages, node) for disk in old):
            return OldVolumes(node, unknown=why)
        return OldVolumes(node, tuple(disk.volume for disk in old)) if old else None

    def replica_nodes(self) -> tuple[NodeName, ...]:
        """Return the other nodes with a current replica of every local disk, newest first."""
        disks, others = _local_disks(self.facts, self.guest), (n for n in self.facts.online if n != self.guest.node)
        synced = {node: min((self._synced_s(node, disk) for disk in disks), default=0) for node in others}
        return tuple(sorted(filter(synced.__getitem__, synced), key=lambda node: -synced[node]))

    @property
    def _replaced_s(self) -> int:
        return (self.facts.tasks.any or Tasks()).replaced_s.get(self.guest.id, 0)

    def _synced_s(self, node: NodeName, disk: Disk) -> int:
        """Return the time of the disk's replica on `node`, or 0 unless its job was on schedule until the failure.

        The job may have been reversed or deleted since, so the snapshots decide.
        """
        model, listing = self.facts.model, self.facts.snapshots.by_node.get(node)
        snapshots = listing.by_dataset.get(dataset_of(disk, model.storages, node), ()) if listing else ()
        newest_s = max((one.at_s for one in snapshots if one.guest == self.guest.id), default=0)
        job = model.replication.find(self.guest.id, node) or model.replication.find(self.guest.id, self.lost)
        interval_s = job.max_interval_s if job else 0
        due_s = 0 if interval_s is None else self.last_seen_s - interval_s - OVERDUE_AFTER_S
        return newest_s if newest_s >= max(due_s, self.guest.needs.created_s, self._replaced_s) else 0


def _local_disks(facts: ImpactFacts, guest: Guest) -> list[Disk]:
    """Leave out what a start does not need, and the cloud-init image, which it recreates."""
    return [disk for disk in facts.model.local_disks(guest) if disk.is_attached and not disk.is_cloudinit]


def _creation_times(facts: ImpactFacts, node: NodeName, disks: Sequence[Disk]) -> Mapping[str, int] | Text:
    """Return when `node` got each of the disks that it has, or why that is unknown."""
    listing, found = facts.volumes.by_node.get(node), {}
    for disk in disks:
        storage = facts.model.storage_of(disk)
        if storage.is_disabled or (storage.nodes and node not in storage.nodes):
            continue
        if listing is None or disk.storage not in listing.by_storage:
            return facts.volumes.errors.get(node) or _NOT_LISTED.format(storage=disk.storage, node=node)
        if (created_s := listing.created_s(disk.volume)) is not None:
            found[disk.volume] = created_s
    return found


def warn_of_old_volumes(lost: NodeName, forecasts: Sequence[tuple[Guest, Sequence[OldVolumes]]]) -> Iterator[Finding]:
    """Describe the results of `forecast_old_volumes`."""
    found = [(guest, one) for guest, own in forecasts for one in own]
    if known := [(guest, one) for guest, one in found if one.volumes]:
        text = _MAY_USE.format(guests=_name(known, lambda one: f"{one.node}: {', '.join(one.volumes)}"))
        yield Finding(Severity.WARNING, text, _PREVENT, subject=_subject(lost, known))
    yield from _warn_of_unchecked(_FORECAST_UNCHECKED, lost, found)


def report_old_volumes(
    facts: ImpactFacts, lost: NodeName, results: Mapping[int, OldVolumes | None]
) -> Iterator[Finding]:
    """Describe the results of `HaMove.old_volumes`, given by VMID."""
    moved = [(guest, one) for vmid, one in results.items() if one and (guest := facts.model.guest(vmid))]
    if known := [(guest, one) for guest, one in moved if one.volumes]:
        named = _name(known, lambda one: f"{one.node}: {', '.join(one.volumes)}")
        running = [guest.id for guest, _ in known if guest.runs]
        fix = (_STOP_AND_CHECK.format(id=str(running[0])) if running else _CHECK_FIRST).format(node=lost)
        yield Finding(Severity.BAD, _USES.format(guests=named, node=lost), fix, subject=_subject(lost, known))
    yield from _warn_of_unchecked(_MOVE_UNCHECKED, lost, moved)


def _warn_of_unchecked(text: Text, lost: NodeName, found: Sequence[tuple[Guest, OldVolumes]]) -> Iterator[Finding]:
    if unchecked := [(guest, one) for guest, one in found if one.unknown]:
        text = text.format(guests=_name(unchecked, lambda one: one.node), why=unchecked[0][1].unknown)
        yield Finding(Severity.UNKNOWN, text, subject=_subject(lost, unchecked))


def _name(found: Sequence[tuple[Guest, OldVolumes]], detail: Callable[[OldVolumes], str]) -> str:
    return abbreviate([f"{guest.label} ({detail(one)})" for guest, one in found], 10)


def _subject(lost: NodeName, found: Sequence[tuple[Guest, OldVolumes]]) -> Subject:
    return Subject((lost,), tuple(dict.fromkeys(guest.id for guest, _ in found)))


_NOT_LISTED = Text("storage {storage} could not be listed on {node}")
_MAY_USE = Text(
    "HA may start these guests on old volumes, which have the names of their disks but are no replicas: {guests}",
    code="impact.old-volume-risk",
)
_PREVENT = Text(
    "Keep the guests off those nodes with a strict HA rule or restricted group, or remove the old volumes once you know "
    "that nobody needs their data"
)
_FORECAST_UNCHECKED = Text(
    "Not checked: whether HA would start these guests on old volumes with the names of their disks: {guests}. {why}",
    code="impact.old-volume-risk-unknown",
)
_USES = Text(
    "HA moved these guests onto old volumes, which are no current replicas of their disks on {node}. Their data may be "
    "outdated or belong to an earlier guest: {guests}",
    code="impact.old-volume",
)
_CHECK_FIRST = Text("Check their data before they start, and keep the disks of {node}")
_STOP_AND_CHECK = Text(
    "Check their data, and keep the disks of {node}. To stop a guest: /pve-cluster guest shutdown {id}"
)
_MOVE_UNCHECKED = Text(
    "HA moved these guests. Not checked: whether their local disks there are current or old volumes of the same name: "
    "{guests}. {why}",
    code="impact.old-volume-unknown",
)
