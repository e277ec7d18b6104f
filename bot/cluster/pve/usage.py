"""The state of every guest and storage, as each node's pvestatd publishes it in /etc/pve/.rrd.

The fields follow pve-manager 9.2.11, PVE/Service/pvestatd.pm. Proxmox VE 8 uses other keys with the same leading fields.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from sys import float_info
from typing import ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.cluster.parsing.section_config import MAX_FILE_BYTES, split_head_output
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

# QEMU's run states in which a VM is stopped by a fault (qapi/run-state.json). pvestatd publishes the QMP status.
FAILED_STATES = frozenset({"io-error", "internal-error", "guest-panicked", "watchdog"})
# Those from which `qm resume` continues. A VM is `suspended` if its own system has put it to sleep.
RESUMABLE_STATES = frozenset({"paused", "io-error", "suspended"})
# Those in which a VM waits without a fault: for a resume, for its boot, or for a migration or snapshot to end.
_PAUSED_STATES = frozenset(
    {"paused", "suspended", "prelaunch", "inmigrate", "finish-migrate", "postmigrate", "save-vm", "restore-vm"}
)
STALE_S = 60  # pvestatd publishes every 10 s
_ROUNDS_S = 30
FILES = ("/etc/pve/.vmlist", "/etc/pve/.rrd")
_ANY, _TIME = r"[^:\n]*", r"(\d{1,15})"
_NUMBER = re.compile(r"\d{1,20}(\.\d+)?(e\+\d\d)?")
_FRACTION = re.compile(r"\d{1,9}(\.\d+)?(e-\d\d)?")
_NODE = re.compile(rf"^(?:pve2-node|pve-node-[\d.]+)/([^:\n]+):{_ANY}:{_ANY}:{_TIME}:", re.MULTILINE)
_STORAGE = re.compile(
    rf"^(?:pve2-storage|pve-storage-[\d.]+)/([^/\n]+)/([^:\n]+):{_TIME}:({_ANY}):({_ANY})", re.MULTILINE
)
_GUEST = re.compile(
    rf"^(?:pve2\.3-vm|pve-vm-[\d.]+)/(\d{{1,10}}):({_ANY}):({_ANY}):({_ANY}):(\d*):{_TIME}(.*)", re.MULTILINE
)


@dataclass(frozen=True)
class GuestStatus:
    """One guest. `kind` is "qemu" or "lxc", and `state` is "" if none was published.

    Attributes:
        at_s: When its node published it, by that node's clock.
        memory: The maximum, in bytes.
        cpu: The share of its CPUs that it uses, from 0 to about 1; None if none was published.
        cpu_limit: `cpus` without rounding, since a container's limit can be a fraction.
        disk_size: The bytes of a running container's root file system. Otherwise, those of the boot disk.
        disk_used: The bytes in use there; 0 for a VM or a stopped container.
    """

    node: str
    kind: str
    state: str = ""
    is_template: bool = False
    name: str = field(default="", compare=False)
    at_s: int = field(default=0, compare=False)
    uptime_s: int = field(default=0, compare=False)
    cpus: int = field(default=0, compare=False)
    memory: int = field(default=0, compare=False)
    memory_used: int = field(default=0, compare=False)
    cpu: float | None = field(default=None, compare=False, kw_only=True)
    cpu_limit: float = field(default=0, compare=False, kw_only=True)
    disk_size: int = field(default=0, compare=False, kw_only=True)
    disk_used: int = field(default=0, compare=False, kw_only=True)

    @property
    def has_failed(self) -> bool:
        return self.state in FAILED_STATES

    @property
    def is_paused(self) -> bool:
        return self.state in _PAUSED_STATES


@dataclass(frozen=True)
class StorageUsage:
    """One storage on one node, in bytes. `total` is 0 where the type has no size, as with iSCSI."""

    at_s: int
    total: int
    used: int

    @property
    def percent(self) -> float:
        return 100 * self.used / self.total if self.total else 0.0


@dataclass(frozen=True)
class ClusterUsage:
    """One member's copy. An entry stays for 5 minutes after its last update (pve-cluster 9.1.6, status.c).

    Attributes:
        updated_s: When each node last published, by its own clock.
        storages: By node and storage ID. Only active storages are published.
        offsets_s: Each node's clock minus the bot's, where known.
    """

    # Unlike cat, `head -v` labels each file.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(MAX_FILE_BYTES), *FILES)
    MASKS: ClassVar[Masks] = NO_SECRETS

    updated_s: Mapping[str, int] = field(default_factory=dict)
    guests: Mapping[int, GuestStatus] = field(default_factory=dict)
    storages: Mapping[tuple[str, str], StorageUsage] = field(default_factory=dict)
    asked_at_s: int = 0
    offsets_s: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult, max_bytes: int = MAX_FILE_BYTES) -> Self:
        vmlist, rrd = split_head_output(output, FILES, max_bytes).values()
        # After an upgrade, the old and the new key exist side by side. The newest entry wins.
        storages = {
            (node, id_): StorageUsage(int(at_s), _to_int(total), _to_int(used))
            for node, id_, at_s, total, used in sorted(_STORAGE.findall(rrd), key=lambda row: int(row[2]))
        }
        return cls(parse_node_times(rrd), parse_guests(vmlist, rrd), storages, output.sent_at_us // 1_000_000)

    def is_current(self, node: str) -> bool:
        """Return whether the node's pvestatd is publishing, so that its entries can be trusted."""
        now_s = self.asked_at_s + self.offsets_s.get(node, 0)
        return node in self.updated_s and now_s - self.updated_s[node] <= STALE_S

    def current_state(self, vmid: int) -> str:
        """Return the guest's state, or "" if it is unknown. An entry outlives its node, and the guest's stay there."""
        guest = self.guests.get(vmid)
        if guest is None or not self.is_current(guest.node) or self.updated_s[guest.node] - guest.at_s > STALE_S:
            return ""
        return guest.state

    def active_storages(self, node: str) -> dict[str, StorageUsage] | None:
        """Return the storages in the node's latest round, which share one timestamp; None if that is unknown."""
        storages = {id_: usage for (name, id_), usage in self.storages.items() if name == node}
        if not storages or not self.is_current(node):
            return None
        latest_s = max(usage.at_s for usage in storages.values())
        # The node's entry opens a round and the storages close it, so this is a slow round or the first after a pause.
        if self.updated_s[node] - latest_s > STALE_S:
            return None
        return {id_: usage for id_, usage in storages.items() if latest_s - usage.at_s <= _ROUNDS_S}


def parse_node_times(rrd: str) -> dict[str, int]:
    """Return the newest timestamp of each node."""
    return dict(sorted((node, int(at_s)) for node, at_s in _NODE.findall(rrd)))


def parse_guests(vmlist: str, rrd: str) -> dict[int, GuestStatus]:
    """Return every listed guest with its newest status."""
    published = {int(row[0]): row[1:] for row in sorted(_GUEST.findall(rrd), key=lambda row: int(row[5]))}
    try:
        listed = read_json(vmlist, ".vmlist")
        # Without guests, the file has only its version.
        entries = listed["ids"] if listed.keys() - {"version"} else {}
        return {
            int(id_): _parse_guest(str(guest["node"]), str(guest.get("type", "")), published.get(int(id_)))
            for id_, guest in entries.items()
        }
    except (KeyError, TypeError, AttributeError, ValueError) as error:
        raise ParseError(f".vmlist is not a list of guests: {error}") from error


def _parse_guest(node: str, kind: str, row: tuple[str, ...] | None) -> GuestStatus:
    if row is None:
        return GuestStatus(node, kind)
    uptime, name, state, template, at_s, rest = row
    _, cpus, cpu, memory, used, disk_size, disk_used, *_ = (rest + "::::::").split(":", 7)
    figures = map(_to_int, (at_s, uptime, cpus, memory, used))
    return GuestStatus(
        node,
        kind,
        state,
        template == "1",
        name,
        *figures,
        cpu=_to_float(cpu),
        cpu_limit=_to_float(cpus) or 0,
        disk_size=_to_int(disk_size),
        disk_used=_to_int(disk_used),
    )


def _to_float(word: str) -> float | None:
    return float(word) if _FRACTION.fullmatch(word) else None


def _to_int(word: str) -> int:
    """Convert a value, which is "U" if undefined. Perl prints very large numbers with an exponent."""
    if len(word) <= float_info.dig and word.isdecimal():
        return int(word)
    return int(float(word)) if _NUMBER.fullmatch(word) else 0
