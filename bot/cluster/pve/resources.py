"""Capacity and usage of guests, nodes and storages, from /cluster/resources."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.json_output import read_json
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.core.action import CommandResult, ParseError, PerNode
from bot.core.i18n import UserError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName
from bot.core.script_files import load_script

QEMU, LXC = "qemu", "lxc"
_FROM_FILES = perl_read("cluster-resources", load_script(__name__, "resources.pl"))


@dataclass(frozen=True)
class Resource:
    """A guest or template.

    Attributes:
        kind: "qemu" or "lxc".
        status: For example "running", "stopped" or "paused"; "unknown" if its node reports nothing.
        memory: The configured maximum, in bytes.
        cpus: The number of assigned CPUs.
        used: The memory that it occupies, in bytes; 0 if unknown.
    """

    id: int
    kind: str
    node: NodeName
    name: str
    status: str
    memory: int
    cpus: float = 0
    lock: str = ""
    used: int = field(default=0, kw_only=True, compare=False)

    @property
    def is_running(self) -> bool:
        """Whether the guest occupies memory, which includes being paused."""
        return self.status not in {"stopped", "unknown"}


@dataclass(frozen=True)
class Capacity:
    """A node's total and used memory in bytes, and its CPU count."""

    memory: int
    used: int
    cpus: float


@dataclass(frozen=True)
class StorageUsage:
    """A storage's size and usage on one node, in bytes. `is_there` means that it is available."""

    size: int
    used: int
    is_there: bool = True
    is_shared: bool = False

    @property
    def free(self) -> int:
        return self.size - self.used


@dataclass(frozen=True)
class Resources:
    """The guests, the online nodes, and in `rooms` the storage usage by node and storage ID."""

    ARGV: ClassVar[tuple[str, ...]] = _FROM_FILES
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.document(
        filters.whole("disk lock maxcpu maxdisk maxmem mem memhost name node shared status storage type vmid")
    )

    guests: Mapping[int, Resource] = field(default_factory=dict)
    nodes: Mapping[NodeName, Capacity] = field(default_factory=dict)
    rooms: Mapping[tuple[NodeName, str], StorageUsage] = field(default_factory=dict)

    @property
    def running_vmids(self) -> set[int]:
        return {guest.id for guest in self.guests.values() if guest.is_running}

    @property
    def statuses(self) -> dict[int, str]:
        return {guest.id: guest.status for guest in self.guests.values()}

    @cached_property
    def unknown_guests(self) -> tuple[Resource, ...]:
        return tuple(guest for guest in self.guests.values() if guest.status == "unknown")

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        rows = read_json(output.complete_stdout())
        try:
            return cls(_parse_guests(rows), _parse_nodes(rows), _parse_storages(rows))
        except (KeyError, TypeError, AttributeError, ValueError, OverflowError, UserError) as error:
            raise ParseError(f"line 1: not a list of resources: {error}") from error

    def with_processes(self, processes: PerNode[GuestProcesses]) -> Self:
        """Return the list with the guests that have started or stopped since pvestatd's last round, up to 10 s ago.

        A locked guest keeps its status: a backup or a restore also starts a process for a stopped VM.
        """
        changed = {}
        for node, running in processes.by_node.items():
            for guest in self.on(node):
                if guest.lock:
                    continue
                if guest.status == "stopped" and guest.id in running.kinds:
                    changed[guest.id] = replace(guest, status="running")
                elif guest.is_running and guest.id not in running.kinds:
                    changed[guest.id] = replace(guest, status="stopped", used=0)
        return replace(self, guests={**self.guests, **changed}) if changed else self

    def on(self, node: str) -> tuple[Resource, ...]:
        """Return the guests on `node`, ordered by ID."""
        return self._by_node.get(node, ())

    @cached_property
    def _by_node(self) -> Mapping[str, tuple[Resource, ...]]:
        by_node: dict[str, list[Resource]] = {}
        for _, guest in sorted(self.guests.items()):
            by_node.setdefault(guest.node, []).append(guest)
        return {node: tuple(guests) for node, guests in by_node.items()}

    def allocated_memory(self, node: str, *, stopped_too: bool = False) -> int:
        """Return the configured memory of the node's running guests, or of all, in bytes."""
        return self._allocated_memory.get((node, stopped_too), 0)

    @cached_property
    def _allocated_memory(self) -> Mapping[tuple[str, bool], int]:
        return {
            (node, stopped_too): sum(guest.memory for guest in guests if guest.is_running or stopped_too)
            for node, guests in self._by_node.items()
            for stopped_too in (False, True)
        }


def _parse_guests(rows: Sequence[Mapping[str, Any]]) -> dict[int, Resource]:
    guests = (_parse_guest(row) for row in rows if row["type"] in {QEMU, LXC})
    return {guest.id: guest for guest in guests}


def _parse_guest(row: Mapping[str, Any]) -> Resource:
    return Resource(
        id=int(row["vmid"]),
        kind=str(row["type"]),
        node=NodeName(row["node"]),
        name=str(row.get("name", "")),
        status=str(row.get("status", "unknown")),
        memory=int(row.get("maxmem", 0)),
        cpus=float(row.get("maxcpu", 0)),
        # With a balloon driver, `mem` is the guest's own figure. Proxmox VE 9 adds the host's (qemu-server, vmstatus).
        used=max(int(row.get("mem") or 0), int(row.get("memhost") or 0)),
        lock=str(row.get("lock", "")),
    )


def _parse_nodes(rows: Sequence[Mapping[str, Any]]) -> dict[NodeName, Capacity]:
    online = (row for row in rows if row["type"] == "node" and row.get("status") == "online")
    return {
        NodeName(row["node"]): Capacity(int(row["maxmem"]), int(row.get("mem", 0)), float(row.get("maxcpu", 0)))
        for row in online
        if "maxmem" in row  # missing until a new node's pvestatd has reported
    }


def _parse_storages(rows: Sequence[Mapping[str, Any]]) -> dict[tuple[NodeName, str], StorageUsage]:
    storages = (row for row in rows if row["type"] == "storage")
    return {(NodeName(row["node"]), str(row["storage"])): _parse_storage(row) for row in storages}


def _parse_storage(row: Mapping[str, Any]) -> StorageUsage:
    is_there = row.get("status") == "available"
    return StorageUsage(int(row.get("maxdisk", 0)), int(row.get("disk", 0)), is_there, bool(int(row.get("shared", 0))))
