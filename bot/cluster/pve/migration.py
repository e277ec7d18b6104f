"""Migration preconditions of a node's guests, from the API and their configuration files."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, Protocol, Self

from bot.cluster.parsing.json_output import read_json
from bot.cluster.pve.resources import LXC, QEMU, Resources
from bot.core.action import READ_TIMEOUT_S, CommandResult, ParseError, PerNode, RemoteCommand
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName

CONCURRENCY = 8
BATCH_SIZE = 2 * CONCURRENCY
PER_GUEST_S = 5  # a pvesh start costs about 1.4 s of CPU, and the node may have less than one core to spare
_END_OF_IDS = 10**9
_KEYS = "^(\\[|lock:|rootfs:|mp[0-9]+:|dev[0-9]+:)"  # nothing else: a guest's file may hold passwords
# Each pvesh call takes about a second, so several run in parallel, each writing to its own file.
SCRIPT = f"""\
set -eu
node=$1
cd "/etc/pve/nodes/$node"
all=$(mktemp -d)
trap 'rm -rf "$all"' EXIT
one() {{
  code=0
  pvesh get "/nodes/$node/$1/$2/migrate" --output-format json >"$all/$1-$2.said" 2>"$all/$1-$2.why" || code=$?
  [ "$code" -eq 0 ] || mv "$all/$1-$2.why" "$all/$1-$2.said"
  {{
    echo "guest $1 $2 $code"
    sed 's/^/+/' "$all/$1-$2.said"
    [ -z "$(tail -c 1 "$all/$1-$2.said")" ] || echo
    grep -E '{_KEYS}' "$3" | sed 's/^/|/' || true
  }} >"$all/$1-$2.told"
}}
count=0
for file in qemu-server/*.conf lxc/*.conf; do
  [ -e "$file" ] || continue
  id=${{file##*/}}
  kind={LXC}
  [ "${{file%%/*}}" = {LXC} ] || kind={QEMU}
  one "$kind" "${{id%.conf}}" "$file" &
  count=$((count + 1))
  [ $((count % {CONCURRENCY})) -ne 0 ] || wait
done
wait
[ "$count" -eq 0 ] || cat "$all"/*.told
echo "all $count"
"""
_ID_LINE = "  id=${file##*/}\n"
# The same read for the IDs from $2 up to, but not including, $3.
_RANGE_SCRIPT = SCRIPT.replace(
    _ID_LINE, _ID_LINE + '  [ "${id%.conf}" -ge "$2" ] && [ "${id%.conf}" -lt "$3" ] || continue\n'
)
_HEAD = re.compile(r"guest (qemu|lxc) (\d{1,9}) (\d{1,3})")
_MOUNT = re.compile(r"(rootfs|mp\d+):\s*(.*)")
_DEVICE = re.compile(r"dev\d+:\s*(.*)")
_UNIVERSAL_DEVICES = frozenset(
    {"/dev/net/tun", "/dev/fuse"}
)  # made at each boot, whatever the hardware (kmod static-nodes)
# local-lvm:base-9-disk-0/vm-100-disk-0, local:9/base-9-disk-0.qcow2/100/vm-100-disk-0.qcow2 (Storage, parse_volname)
_BASE = re.compile(r"([^:]+:(?:\d+/)?base-\d+-[^/]+)/(?:\d+/)?[^/]+")
_SIZE = re.compile(r"(?:^|,)size=(\d{1,15}(?:\.\d+)?)([KMGT]?)(?:,|$)")
_UNALLOCATED = re.compile(r"[^:]+:[\d.]+")  # a pending mount point such as local-lvm:8
_FACTORS = {"": 1, "K": 1024, "M": 1024**2, "G": 1024**3, "T": 1024**4}
_NO_ENDPOINT = "No 'get' handler defined"  # containers have this endpoint only since Proxmox VE 9


@dataclass(frozen=True)
class Disk:
    """One guest volume.

    Attributes:
        volume: A volume ID such as `local-lvm:vm-101-disk-0`.
        size: In bytes; 0 if unknown.
        cdrom_snapshots: For a CD image, the snapshots in which it is inserted.
    """

    volume: str
    size: int = 0
    is_cdrom: bool = False
    in_snapshot: bool = False
    replicate: bool = True
    is_attached: bool = True
    cdrom_snapshots: tuple[str, ...] = ()

    @property
    def storage(self) -> str:
        return self.volume.partition(":")[0]

    @property
    def is_linked(self) -> bool:
        """Whether it is a linked clone (`base-…/vm-…`)."""
        return _BASE.fullmatch(self.volume) is not None

    @property
    def base(self) -> str:
        """The base volume of a linked clone. Other volumes raise `ValueError`."""
        match = _BASE.fullmatch(self.volume)
        if match is None:
            raise ValueError(f"{self.volume} is not a linked clone")
        return match[1]


@dataclass(frozen=True)
class GuestConditions:
    """The migration preconditions of one guest.

    Attributes:
        said: The API's error, or "".
        lock: The guest's lock type, or "".
        allowed: The permitted targets; None if the API does not restrict them.
        forbidden: The reason for each excluded target.
        disks: A VM's local disks, or all of a container's, since only storage.cfg shows which are shared.
        devices: The host devices that it uses.
        mounts: A container's bind and device mounts that are not shared.
        wants: Passed-through devices that a container needs to start. Proxmox VE migrates it regardless.
    """

    id: int
    kind: str
    said: str = ""
    lock: str = ""
    runs: bool = False
    allowed: frozenset[NodeName] | None = None
    forbidden: Mapping[NodeName, str] = field(default_factory=dict)
    disks: tuple[Disk, ...] = ()
    devices: tuple[str, ...] = ()
    mounts: tuple[str, ...] = ()
    wants: tuple[str, ...] = ()


class _HasResources(Protocol):
    @property
    def resources(self) -> PerNode[Resources]: ...


@dataclass(frozen=True)
class MoveConditions:
    by_id: Mapping[int, GuestConditions] = field(default_factory=dict)

    @staticmethod
    def argv(node: NodeName) -> tuple[str, ...]:
        """Build the command, which must run on `node` itself."""
        return ("sh", "-c", SCRIPT, "move-conditions", node)

    @classmethod
    def batches(cls, facts: _HasResources, node: NodeName) -> list[tuple[RemoteCommand, Text]]:
        """Split the read into ID ranges. They cover all IDs, so guests that the API omits are found too."""
        ids = [guest.id for guest in (facts.resources.any or Resources()).on(node)]
        bounds = [0, *ids[BATCH_SIZE::BATCH_SIZE], _END_OF_IDS]
        ranges = [("sh", "-c", _RANGE_SCRIPT, "move-conditions", node, *map(str, pair)) for pair in pairwise(bounds)]
        timeout_s = max(READ_TIMEOUT_S, PER_GUEST_S * min(len(ids), BATCH_SIZE))
        return [
            (RemoteCommand(node, argv, timeout_s), CHECKING.format(node=node, done=number * BATCH_SIZE, total=len(ids)))
            for number, argv in enumerate(ranges if len(ranges) > 1 else [cls.argv(node)])
        ]

    @classmethod
    def merge(cls, parts: Sequence[Self]) -> Self:
        return cls({id_: item for part in parts for id_, item in part.by_id.items()})

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        lines = output.stdout.splitlines()
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[-200:]!r}")
        found = {item.id: item for item in map(_parse_guest, _split_guests(lines[:-1]))}
        if lines[-1:] != [f"all {len(found)}"]:
            raise ParseError(
                f"line {len(lines)}: {lines[-1][:80] if lines else ''!r} does not confirm {len(found)} results"
            )
        return cls(found)


def _split_guests(lines: Sequence[str]) -> Iterator[list[str]]:
    block: list[str] = []
    for line in lines:
        if line.startswith("guest ") and block:
            yield block
            block = []
        block.append(line)
    if block:
        yield block


def _parse_guest(lines: list[str]) -> GuestConditions:
    head = _HEAD.fullmatch(lines[0])
    if head is None:
        raise ParseError(f"line 1: {lines[0][:80]!r}")
    kind, id_, code = head.groups()
    response = "\n".join(line[1:] for line in lines[1:] if line.startswith("+")).strip()
    own = [line[1:] for line in lines[1:] if line.startswith("|")]
    guest = _with_config(GuestConditions(int(id_), kind), own)
    if code == "0":
        return _with_api_response(guest, read_json(response, f"guest {id_}"))
    return guest if kind == LXC and _NO_ENDPOINT in response else replace(guest, said=response[:200] or f"exit {code}")


def _with_config(guest: GuestConditions, lines: Sequence[str]) -> GuestConditions:
    """Add the lock and a container's mounts, which only the configuration file shows."""
    sections = [number for number, line in enumerate(lines) if line.startswith("[")]
    now = lines[: sections[0]] if sections else lines
    lock = next((line.partition(":")[2].strip() for line in now if line.startswith("lock:")), "")
    if guest.kind != LXC:
        return replace(guest, lock=lock)
    used = [mount for line in now if (mount := _MOUNT.fullmatch(line))]
    local = tuple(
        f"{mount[1]} ({_volume(mount[2])})" for mount in used if _is_host_path(mount) and not _is_shared(mount)
    )
    passed_through = [_volume(device[1]) for line in now if (device := _DEVICE.fullmatch(line))]
    wants = tuple(path for path in passed_through if path not in _UNIVERSAL_DEVICES)
    return replace(guest, lock=lock, disks=_container_disks(lines), mounts=local, wants=wants)


def _container_disks(lines: Sequence[str]) -> tuple[Disk, ...]:
    """Collect all volumes. Snapshot and pending ones migrate too (pve-container 6.1.10, LXC/Migrate.pm)."""
    disks: dict[str, Disk] = {}
    is_snapshot = False
    for line in lines:
        if line.startswith("["):
            is_snapshot = line.strip().lower() != "[pve:pending]"
        elif (mount := _MOUNT.fullmatch(line)) and not _is_host_path(mount):
            disk = disks.setdefault(_volume(mount[2]), _disk(mount[2]))
            disks[disk.volume] = replace(disk, in_snapshot=disk.in_snapshot or is_snapshot)
    return tuple(disk for disk in disks.values() if not _UNALLOCATED.fullmatch(disk.volume))


def _is_host_path(mount: re.Match[str]) -> bool:
    return _volume(mount[2]).startswith("/")


def _is_shared(mount: re.Match[str]) -> bool:
    return "shared=1" in mount[2].split(",")


def _volume(value: str) -> str:
    return value.split(",", maxsplit=1)[0].removeprefix("volume=").removeprefix("path=")


def _disk(value: str) -> Disk:
    size = _SIZE.search(value)
    size_bytes = int(float(size[1]) * _FACTORS[size[2]]) if size else 0
    return Disk(_volume(value), size_bytes, replicate="replicate=0" not in value.split(","))


def _with_api_response(guest: GuestConditions, answer: Any) -> GuestConditions:
    """Add the API's answer. Keys use hyphens for containers and underscores for VMs (API2/LXC.pm, API2/Qemu.pm)."""
    try:
        known = {key.replace("-", "_"): value for key, value in answer.items()}
        allowed = known.get("allowed_nodes")
        return replace(
            guest,
            runs=bool(int(known.get("running") or 0)),
            allowed=None if allowed is None else frozenset(map(NodeName, allowed)),
            forbidden=_forbidden(known.get("not_allowed_nodes") or {}),
            disks=tuple(map(_local_disk, known["local_disks"])) if guest.kind == QEMU else guest.disks,
            devices=_devices(known),
        )
    except (KeyError, TypeError, AttributeError, ValueError, UserError) as error:
        raise ParseError(f"line 1: invalid migration preconditions for guest {guest.id}: {error}") from error


def _local_disk(row: Mapping[str, Any]) -> Disk:
    """Parse an entry of `local_disks`.

    Cloud-init images and saved states migrate despite snapshots (qemu-server 9.2.6, QemuMigrate.pm).
    """
    is_cloudinit = bool(re.search(r"vm-\d+-cloudinit", str(row["volid"])))
    is_cdrom = bool(int(row.get("cdrom") or 0)) and not is_cloudinit
    snapshots = tuple(sorted(row.get("referenced_in_snapshot") or ()))
    return Disk(
        str(row["volid"]),
        int(row.get("size") or 0),
        is_cdrom,
        in_snapshot=bool(snapshots) and not is_cloudinit and not int(row.get("is_vmstate") or 0),
        replicate=bool(int(row.get("replicate", 1))),
        is_attached=bool(int(row.get("is_attached", 1))),
        cdrom_snapshots=snapshots if is_cdrom else (),
    )


def _devices(known: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the local devices, and for a running guest the mapped ones that cannot migrate live."""
    # Until Proxmox VE 8.3, the API lists only names, and no mapped device can migrate live.
    mapped = known.get("mapped_resource_info") or dict.fromkeys(known.get("mapped_resources") or ())
    live = {name for name, item in mapped.items() if int((item or {}).get("live-migration") or 0)}
    stuck = set(mapped) - live if int(known.get("running") or 0) else set()
    own = [name for name in known.get("local_resources") or () if name not in mapped]
    return tuple(sorted({*own, *stuck}))


def _forbidden(by_node: Mapping[str, Any]) -> dict[NodeName, str]:
    """Return the excluded targets. An empty entry is no objection (qemu-server 9.2.6, API2/Qemu.pm)."""
    return {
        NodeName(name): _format_reasons(reasons) for name, reasons in by_node.items() if any((reasons or {}).values())
    }


def _format_reasons(reasons: Mapping[str, Any] | None) -> str:
    """List the names of the blocking storages, mapped devices and HA resources."""
    names = [name for values in (reasons or {}).values() for name in (_name(value) for value in values)]
    return ", ".join(names) or "?"


def _name(value: Any) -> str:
    return str(value["sid"]) if isinstance(value, dict) else str(value)


CHECKING = Text("Checking which guests on {node} can migrate: {done} of {total} done")
