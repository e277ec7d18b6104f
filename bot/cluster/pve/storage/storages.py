"""The storages of the cluster, and on which nodes each may be used: `/etc/pve/storage.cfg`."""

import re
from collections.abc import Mapping
from dataclasses import astuple, dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COMMENT_LINE, STORAGE_KEYS, values_except
from bot.cluster.parsing.section_config import ConfigSection, parse_config_output
from bot.core.action import CommandResult
from bot.core.masks import Masks
from bot.core.names import NodeName
from bot.core.output.redact import MASK

# Shared without the option (pve-storage, Storage/Plugin.pm: @SHARED_STORAGE; glusterfs in older versions).
# NVMe over Fabrics, new with pve-manager 9.2.38, has no such option (NVMeOFPlugin.pm).
_SHARED_TYPES = frozenset(
    {"cephfs", "cifs", "drbd", "glusterfs", "iscsi", "iscsidirect", "nfs", "nvmeof", "pbs", "rbd", "zfs"}
)
# Every other content type may be a guest's: images and rootdir, and since pve-storage 9.1.17 vm-vol, vm-state and ct-vol.
_FILE_CONTENT = frozenset({"backup", "import", "iso", "none", "snippets", "vztmpl"})
_DEFAULT_CONTENT = {"cephfs": "backup", "esxi": "import", "pbs": "backup"}  # each plugin's plugindata


@dataclass(frozen=True)
class BackupNamespace:
    """A namespace of Proxmox Backup Server, in which a guest's type and VMID alone name its backups."""

    server: str
    port: str
    datastore: str
    name: str

    def may_equal(self, other: BackupNamespace) -> bool:
        """Return whether no known part differs. The reader of 0.11.0 masks all but the server."""
        for ours, theirs in zip(astuple(self), astuple(other), strict=True):
            is_unknown = MASK in {ours, theirs} and "" not in {ours, theirs}  # an unset option is never masked
            if ours != theirs and not is_unknown:
                return False
        return True

    @property
    def is_masked(self) -> bool:
        return MASK in astuple(self)


@dataclass(frozen=True)
class Storage:
    """One storage definition.

    Attributes:
        nodes: The nodes that may use it; empty for all.
        has_snapshot_chains: Whether snapshots are separate volumes (`snapshot-as-volume-chain`).
        bwlimit: The migration limit in bytes per second; 0 for none.
        options: All settings, as in the file.
    """

    type: str
    nodes: tuple[NodeName, ...] = ()
    is_sparse: bool = False
    has_snapshot_chains: bool = False
    bwlimit: int = 0
    is_shared: bool = False
    is_disabled: bool = False
    options: Mapping[str, str] = field(default_factory=dict, compare=False)

    @property
    def pool_name(self) -> str:
        """The ZFS pool or thin pool behind the storage, or ""."""
        if self.type == "lvmthin":
            return f"{self.options.get('vgname')}/{self.options.get('thinpool')}"
        return self.options.get("pool", "").partition("/")[0] if self.type == "zfspool" else ""

    @property
    def backup_namespace(self) -> BackupNamespace | None:
        """Where a storage of Proxmox Backup Server keeps its backups."""
        if self.type != "pbs":
            return None
        server = self.options.get("server", "").lower().strip("[]").removesuffix(".")
        port = self.options.get("port", "8007")
        return BackupNamespace(server, port, self.options.get("datastore", ""), self.options.get("namespace", ""))

    @property
    def can_hold_guests(self) -> bool:
        """Whether guests can have volumes there. A content type that the bot does not know counts as such."""
        return not _FILE_CONTENT.issuperset(self._content_types)

    def takes_disks_of(self, kind: str, node: NodeName) -> bool:
        """Return whether the node may create volumes there for a guest of this type. An iSCSI storage only lists LUNs."""
        is_enabled = not self.is_disabled and node in (self.nodes or (node,))
        content = {"rootdir", "ct-vol"} if kind == "lxc" else {"images", "vm-vol"}
        return is_enabled and not content.isdisjoint(self._content_types) and self.type not in {"iscsi", "iscsidirect"}

    @property
    def excludes_vm_state(self) -> bool:
        """Whether it takes a VM's disks, but not its RAM (qemu-server 9.2.26, QemuConfig.pm: storage_excludes_vmstate)."""
        return "vm-vol" in self._content_types and self._content_types.isdisjoint({"images", "vm-state"})

    @property
    def _content_types(self) -> set[str]:
        content = self.options.get("content") or _DEFAULT_CONTENT.get(self.type, "images")
        return set(re.findall(r"[^\s,;]+", content))


@dataclass(frozen=True)
class Storages:
    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/storage.cfg")
    CLUSTER_WIDE: ClassVar[bool] = True
    MASKS: ClassVar[Masks] = Masks(hidden=(COMMENT_LINE, values_except(STORAGE_KEYS)))
    RECORDED: ClassVar[filters.Filter] = filters.sections(filters.whole(STORAGE_KEYS))

    by_id: Mapping[str, Storage] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls({entry.id: _parse_storage(entry) for entry in parse_config_output(output)})

    def remaining_nodes(self, node: str) -> dict[str, tuple[NodeName, ...]]:
        """Return the other nodes of each storage whose node list includes `node`."""
        return {
            id_: tuple(name for name in storage.nodes if name != node)
            for id_, storage in self.by_id.items()
            if node in storage.nodes
        }


def _parse_storage(entry: ConfigSection) -> Storage:
    bwlimit = migration_limit(entry.keys.get("bwlimit", ""))
    return Storage(
        entry.type,
        entry.nodes(),
        entry.get_bool("sparse"),
        entry.get_bool("snapshot-as-volume-chain"),
        bwlimit,
        is_shared=entry.type in _SHARED_TYPES or entry.get_bool("shared"),
        is_disabled=entry.get_bool("disable"),
        options=entry.keys,
    )


def migration_limit(bwlimit: str) -> int:
    """Convert `bwlimit` (KiB/s by operation) to bytes per second (pve-storage, Storage.pm: get_bandwidth_limit)."""
    limits = dict(re.findall(r"(migration|default)=(\d{1,15}(?:\.\d+)?)", bwlimit))
    return int(float(limits.get("migration") or limits.get("default") or 0) * 1024)
