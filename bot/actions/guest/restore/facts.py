"""Arguments and facts for `guest restore`, and what an approved plan says of its restore."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property
from typing import Any, ClassVar, Self

from bot.actions.guest import facts as guest_facts
from bot.cluster.backups.facts import BackupFacts
from bot.cluster.backups.points import BackupSelector
from bot.cluster.pve.args import StorageId
from bot.cluster.pve.guests.vmid_traces import VmidTraces
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.shared_volumes import SharedVolumes
from bot.core.action import NOT_QUERIED, Json, PerNode
from bot.core.bmc import BmcState
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.overrides import AcceptedRisks
from bot.core.supplied_facts import ClaimedVmids

RESTORING_LOCK = "create"


class Vmid(int):
    """A valid VMID (pve-common, JSONSchema.pm: pve-vmid). Raises `UserError` otherwise."""

    SHOWN: ClassVar = "VMID"

    def __new__(cls, word: str) -> Self:
        word = str(word)
        if not (word.isascii() and word.isdecimal() and len(word) <= 9 and int(word) >= 100):
            raise UserError(_INVALID_VMID.format(word=truncate(word)))
        return super().__new__(cls, word)


@dataclass(frozen=True)
class Args(guest_facts.Args):
    backup: BackupSelector | None = None
    as_: Vmid | None = field(default=None, kw_only=True)
    node: NodeName | None = field(default=None, kw_only=True)
    storage: StorageId | None = field(default=None, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


class Mode(StrEnum):
    COPY = "copy"  # isolated, under another VMID
    RETURN = "return"  # of a guest that is gone, under its own VMID and with its network


@dataclass(frozen=True, kw_only=True)
class PlannedRestore:
    """The choices of a plan, which its recheck keeps and its report relies on.

    Attributes:
        vmid: The VMID that is created. `source` is the backup's.
        old_volumes: The volumes that had `vmid` on the target storage before, or None if it was not listed.
        is_small: Whether the pool had room for this and several more restores of its size.
    """

    mode: Mode
    source: int
    vmid: int
    kind: str
    node: NodeName
    storage: str
    backup: str
    old_volumes: tuple[str, ...] | None
    is_small: bool

    def to_stored(self) -> dict[str, Json]:
        return {
            "vmid": self.vmid,
            "guest_type": self.kind,
            "guest_node": self.node,
            "restore_mode": str(self.mode),
            "restore_source": self.source,
            "restore_storage": self.storage,
            "restore_backup": self.backup,
            "old_volumes": None if self.old_volumes is None else [*self.old_volumes],
            "is_small_restore": self.is_small,
        }

    @classmethod
    def from_stored(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            mode=Mode(stored["restore_mode"]),
            source=stored["restore_source"],
            vmid=stored["vmid"],
            kind=stored["guest_type"],
            node=NodeName(stored["guest_node"]),
            storage=stored["restore_storage"],
            backup=stored["restore_backup"],
            old_volumes=None if stored["old_volumes"] is None else tuple(stored["old_volumes"]),
            is_small=stored["is_small_restore"],
        )


@dataclass(frozen=True, kw_only=True)
class Facts(guest_facts.Facts):
    UNREAD_IN_RESULTS = ("health", "backups")

    backups: BackupFacts
    claimed: ClaimedVmids
    traces: PerNode[VmidTraces] = NOT_QUERIED
    local_volumes: PerNode[LocalVolumes] = NOT_QUERIED
    shared_volumes: PerNode[SharedVolumes] = NOT_QUERIED
    power_states: PerNode[BmcState] = NOT_QUERIED

    @property
    def rechecked_restore(self) -> PlannedRestore | None:
        return PlannedRestore.from_stored(self.placement.rechecked) if self.placement.rechecked else None

    @cached_property
    def restores(self) -> dict[Args, Any]:
        """The restores built from these facts, by their arguments. Each stage of planning asks for the same one."""
        return {}

    @cached_property
    def volumes_by_vmid(self) -> dict[int, list[tuple[str, str]]]:
        """Each listed volume's node, or "" on a shared storage, and its volume ID."""
        volumes: dict[int, list[tuple[str, str]]] = {}
        for node, local in self.local_volumes.by_node.items():
            for vmid, volume in local.list_owners():
                volumes.setdefault(vmid, []).append((node, volume))
        for shared in self.shared_volumes.by_node.values():
            for vmid, of_guest in shared.by_id.items():
                volumes.setdefault(vmid, []).extend(("", volume) for volume in of_guest)
        return volumes

    def find_volumes(self, vmid: int, node: NodeName, storage: str) -> tuple[str, ...] | None:
        """Return the VMID's volumes on a storage as the node sees it, or None if that was not listed."""
        is_listed = storage in self.local_volumes.by_node.get(node, LocalVolumes()).by_storage
        if not (is_listed or any(storage in shared.storages for shared in self.shared_volumes.by_node.values())):
            return None
        listed = self.volumes_by_vmid.get(vmid, ())
        return tuple(sorted(id_ for place, id_ in listed if place in {"", node} and id_.startswith(f"{storage}:")))


_INVALID_VMID = Text("“{word}” is not a VMID. Use a number from 100 to 999999999")
