"""The other configured clusters that keep backups in the same namespace of Proxmox Backup Server.

A backup there has only a guest's type and VMID, so it may be of either cluster's guest. Nothing here names another
cluster or describes its guests, since the reader may have no access to it.
"""

from dataclasses import dataclass

from bot.cluster.pve.storage.storages import BackupNamespace, Storage, Storages
from bot.core.i18n import Text

type GuestKey = tuple[int, str]
"""A VMID and a guest type."""


@dataclass(frozen=True)
class NamespaceUse:
    """One cluster's namespaces, and the guests that it may back up there. `guests` is None if they are unknown."""

    namespaces: frozenset[BackupNamespace] = frozenset()
    guests: frozenset[GuestKey] | None = None

    def may_include(self, namespace: BackupNamespace) -> bool:
        return any(namespace.may_equal(used) for used in self.namespaces)


@dataclass(frozen=True)
class SharedNamespace:
    """The clusters that share one storage's namespace. Unless `is_certain`, an outdated reader has masked its name."""

    uses: tuple[NamespaceUse, ...]
    is_certain: bool

    def is_ambiguous(self, guest: GuestKey) -> bool:
        return any(use.guests is None or guest in use.guests for use in self.uses)


@dataclass(frozen=True)
class BackupNeighbors:
    """A facts field with the other configured clusters that share a namespace. The collector asks them."""

    uses: tuple[NamespaceUse, ...] = ()

    def sharing(self, storage: Storage) -> SharedNamespace | None:
        namespace = storage.backup_namespace
        if namespace is None:
            return None
        uses = tuple(use for use in self.uses if use.may_include(namespace))
        if not uses:
            return None
        return SharedNamespace(uses, not namespace.is_masked and any(namespace in use.namespaces for use in uses))


def list_namespaces(storages: Storages) -> frozenset[BackupNamespace]:
    """Include those of disabled storages, whose backups remain."""
    return frozenset(filter(None, (storage.backup_namespace for storage in storages.by_id.values())))


SEPARATE = Text(
    "Give each cluster its own namespace: create one on Proxmox Backup Server, add it as a new storage, and change "
    "the backup jobs. Until then, one cluster's retention can delete the other's backups"
)
