"""Whether a node has the memory and storage for the guests that it receives. Sizes are in bytes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from bot.cluster.placement import transfer
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.guest_needs import Disk
from bot.core.names import NodeName


@dataclass(frozen=True)
class Shortage:
    """A storage that has less free than the disks of `guests` need."""

    storage: str
    needed: int
    free: int
    guests: tuple[Guest, ...]


@dataclass(frozen=True)
class Intake:
    """The guests that `node` receives. One that is on `node` now is taken to leave first and come back."""

    model: ClusterModel
    node: NodeName
    guests: tuple[Guest, ...] = ()

    def plus(self, guests: Iterable[Guest]) -> Intake:
        return Intake(self.model, self.node, (*self.guests, *guests))

    @property
    def free_memory(self) -> int:
        """The memory that is free before they arrive, less what running requests bring; 0 if the node reports none."""
        room = self.model.resources.nodes.get(self.node)
        return max(0, room.memory - room.used - self.model.arriving_memory(self.node)) if room else 0

    @property
    def expected_memory(self) -> int:
        return sum(guest.expected_memory for guest in self._starting)

    @property
    def memory_limits(self) -> int:
        return sum(guest.memory for guest in self._starting)

    @property
    def _starting(self) -> Iterator[Guest]:
        return (guest for guest in self.guests if guest.runs and guest.node != self.node)

    def shortages(self, *, worst_case: bool) -> tuple[Shortage, ...]:
        """Return the storages that fill up for certain or, with `worst_case`, if thin disks are full of data."""
        arriving: dict[str, list[tuple[Guest, Disk]]] = {}
        for guest in self.guests:
            for disk in self._growing_disks(guest, worst_case=worst_case):
                arriving.setdefault(disk.storage, []).append((guest, disk))
        shortages = (
            self._shortage(storage, disks, worst_case=worst_case) for storage, disks in sorted(arriving.items())
        )
        return tuple(shortage for shortage in shortages if shortage)

    def _growing_disks(self, guest: Guest, *, worst_case: bool) -> Iterator[Disk]:
        model = self.model
        if guest.node == self.node:  # any other disk comes back as large as it left
            return (disk for disk in model.local_disks(guest) if transfer.inflates(model, guest, disk))
        copied = transfer.copied_disks(model, guest, self.node)
        return (disk for disk in copied if worst_case or not transfer.is_thin(model, guest, disk))

    def _shortage(self, storage: str, disks: list[tuple[Guest, Disk]], *, worst_case: bool) -> Shortage | None:
        room = self.model.resources.rooms.get((self.node, storage))
        if room is None or not room.is_there:
            return None
        # How much each thin disk holds is unknown: at most its size, and at least what the others cannot account for.
        leaving = sum(disk.size for guest, disk in disks if guest.node == self.node)
        others = self._allocated(storage) - leaving if leaving and worst_case else 0
        free = room.free + max(0, min(leaving, room.used - others))
        needed = sum(disk.size for _, disk in disks)
        guests = {guest.id: guest for guest, _ in disks}
        return Shortage(storage, needed, free, tuple(guests.values())) if needed > free else None

    def _allocated(self, storage: str) -> int:
        residents = filter(None, (self.model.guest(resident.id) for resident in self.model.residents(self.node)))
        return sum(disk.size for guest in residents for disk in guest.conditions.disks if disk.storage == storage)
