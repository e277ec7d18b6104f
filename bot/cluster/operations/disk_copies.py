"""The checks before and after the steps that copy local disks to another node, by a migration or through HA."""

import shlex
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass

from bot.cluster.ha.live_status import READ_HA
from bot.cluster.operations.evacuate.scripts import SERVICE_STATE
from bot.cluster.placement import space, transfer
from bot.cluster.placement.damaged_disks import is_full, list_thin_storages
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import format_guests
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.storage.space import ON_NODES
from bot.cluster.room import Verdict, Write
from bot.core import overrides
from bot.core.action import NOT_YET, Finding, Severity, Step, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.script_files import load_script

CHECK_NAME = "pools-are-intact"
_TIMEOUT_S = 120
_CHECK = load_script(__name__, "pools_are_intact.sh", NOT_YET=NOT_YET, MEASURE=shlex.join(ON_NODES))
AT_REST_NAME = "ha-at-rest"
_HA_TIMEOUT_S = 900
_AT_REST = load_script(__name__, "ha_at_rest.sh", NOT_YET=NOT_YET, READ_HA=READ_HA, SERVICE_STATE=SERVICE_STATE)


@dataclass(frozen=True)
class DiskCopies:
    """The disks that one step copies.

    Attributes:
        find_disks: Returns the disks that a guest's migration to a node copies.
        accepted: The nodes and storages that have no room, which the requester has overridden.
    """

    model: ClusterModel
    arrivals: space.Arrivals
    find_disks: Callable[[ClusterModel, Guest, NodeName], Sequence[Disk]] = transfer.copied_disks
    accepted: frozenset[tuple[NodeName, str]] = frozenset()

    def _writes(self) -> Iterator[tuple[Guest, Write]]:
        for target, guests in self.arrivals.items():
            for guest in guests:
                disks = self.find_disks(self.model, guest, target)
                yield from ((guest, write) for write in space.copy_writes(self.model, guest, target, disks))

    def guard_lines(self) -> tuple[str, ...]:
        """Measure just before the copy: the guests have written since the plan, and earlier copies take space."""
        writes = (write for _, write in self._writes() if (write.node, write.storage) not in self.accepted)
        return self.model.pools.require_room(writes)

    def check_steps(self, on: NodeName) -> tuple[Step, ...]:
        """End the run if a pool has filled up all the same, on whichever node each guest is by then."""
        guests = {}
        words = set()
        for guest, write in self._writes():
            storage = self.model.storages.by_id.get(write.storage)
            if storage and storage.type != "lvm":  # thick LVM may be allocated in full
                is_unsafe = write.storage in transfer.unsafe_storages(self.model, guest)
                words.add(f"{guest.id}:{write.storage}:{'unsafe' if is_unsafe else 'safe'}")
                guests[guest.id] = guest
        if not guests:
            return ()
        title = _IS_INTACT.format(guests=format_guests(guests[vmid] for vmid in sorted(guests)))
        return (Step(on, title, ("sh", "-c", _CHECK, CHECK_NAME, *sorted(words)), timeout_s=_TIMEOUT_S, wait=True),)

    def check_steps_after_ha(self, on: NodeName, changed_sids: Collection[str]) -> tuple[Step, ...]:
        """Wait for the moves that HA makes by itself once it has seen a change to these resources, then check."""
        checks = self.check_steps(on)
        if not checks:
            return ()
        by_id = {guest.id: guest for guest, _ in self._writes()}
        guests = [by_id[vmid] for vmid in sorted(by_id)]
        sids = sorted({*changed_sids, *(guest.sid for guest in guests)})
        limit_s = _HA_TIMEOUT_S + sum(transfer.duration_s(self.model, guest) for guest in guests)
        title = _HA_MOVES.format(guests=format_guests(guests))
        return Step(on, title, ("sh", "-c", _AT_REST, AT_REST_NAME, *sids), timeout_s=limit_s, wait=True), *checks


def plan_copies(model: ClusterModel, arrivals: space.Arrivals, accept: overrides.AcceptedRisks | None) -> DiskCopies:
    """Return the copies of a step whose guests are all that their targets receive."""
    return DiskCopies(model, arrivals, accepted=find_accepted(model, arrivals, accept))


def find_accepted(
    model: ClusterModel, arrivals: space.Arrivals, accept: overrides.AcceptedRisks | None
) -> frozenset[tuple[NodeName, str]]:
    """Return the storages that `--accept space` covers: those that the card says may fill up, and no others."""
    if not overrides.accepts(accept, overrides.SPACE):
        return frozenset()
    accepted: set[tuple[NodeName, str]] = set()
    for node, guests in arrivals.items():
        for room in space.judge_arrivals(model, node, guests, worst_case=True):
            if room.verdict is Verdict.NO_ROOM:
                accepted.update((node, storage) for storage in room.storages)
    return frozenset(accepted)


def warn_of_damage(model: ClusterModel, vmid: int, node: NodeName) -> Iterator[Finding]:
    """Warn of each full pool that may hold the disks of a guest that has just been copied offline to `node`."""
    guest = model.guest(vmid)
    used = {disk.storage for disk in guest.conditions.disks} if guest else set()
    for id_ in list_thin_storages(model.pools, used or None):
        if is_full(model.pools, node, id_):
            text = _MAY_BE_DAMAGED.format(vmid=str(vmid), storage=id_, node=node)
            yield Finding(Severity.BAD, text, _RESTORE.format(vmid=vmid), subject=Subject((node,), (vmid,), id_))


def warn_of_relocated_copy(model: ClusterModel, vmid: int, first: NodeName, node: NodeName) -> Iterator[Finding]:
    """Warn of a guest that started on neither of two nodes. Leaving `first` has freed a pool that was full there."""
    guest = model.guest(vmid)
    if guest and transfer.unsafe_storages(model, guest):
        text = _STARTS_NOWHERE.format(vmid=str(vmid), first=first, node=node).with_code(_MAY_BE_DAMAGED.code)
        yield Finding(Severity.BAD, text, _FIND_CAUSE.format(vmid=vmid), subject=Subject((node,), (vmid,)))


_HA_MOVES = Text("Wait for HA to finish any move of {guests}")
_IS_INTACT = Text("Check that the disks of {guests} did not fill a storage")
_MAY_BE_DAMAGED = Text(
    "The disks of guest {vmid} may be damaged: {storage} on {node} is full, which an offline migration does not notice. "
    "Proxmox VE has deleted the originals",
    code="guest.copied-to-full-pool",
    traits=FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_RESTORE = Text(
    "Free space in the pool. Then restore a backup, unless you can verify the guest's data: {suggestion}"
).suggest("backups {vmid}")
_STARTS_NOWHERE = Text(
    "The disks of guest {vmid} may be damaged: it did not start on {first} or on {node} after they were copied. "
    "An offline migration does not notice a full thin pool, and Proxmox VE has deleted the originals"
)
_FIND_CAUSE = Text("Unless the log of its start shows another cause, restore a backup: {suggestion}").suggest(
    "backups {vmid}"
)
