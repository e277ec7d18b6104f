"""What each guest needs from its node, according to its configuration file in /etc/pve/nodes."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import ClassVar, Self

from bot.cluster.host.network.bridges import vlan_range
from bot.cluster.parsing import filters
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.pve.guests.recorded import GUEST_FILES
from bot.cluster.pve.resources import LXC, QEMU
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NODE_FOLDER, CommandPattern
from bot.core.lazy import LazyValues
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName

NODES_DIR = "/etc/pve/nodes"
_VOLUME_KEYS = "rootfs|vmstate|(mp|ide|sata|scsi|virtio|efidisk|tpmstate|unused)[0-9]+"
_DEVICE_KEYS = "ivshmem|amd-sev|intel-tdx|(hostpci|usb|virtiofs|serial|parallel|dev)[0-9]+"
HARDWARE_KEYS = f"{_VOLUME_KEYS}|{_DEVICE_KEYS}"
# Nothing else: a guest's file may hold passwords.
_OTHER_KEYS = "lock|memory|hugepages|cpu|cores|sockets|meta|boot|bootdisk|hookscript|cicustom|(net|ipconfig)[0-9]+"
_PATTERN = rf"^(\[|({_OTHER_KEYS}|{HARDWARE_KEYS}):)"
_LINE = re.compile(rf"{NODES_DIR}/[^/]+/(qemu-server|lxc)/(\d{{1,9}})\.conf:(.*)")
_VOLUME_KEY, _DEVICE_KEY = re.compile(_VOLUME_KEYS), re.compile(_DEVICE_KEYS)
_MAPPING_TYPES = {"hostpci": "pci", "usb": "usb", "virtiofs": "directory"}
_LIVE_ONLY = frozenset({"amd-sev", "intel-tdx"})
# Made at each boot, whatever the hardware (kmod static-nodes).
_UNIVERSAL_DEVICES = frozenset({"/dev/net/tun", "/dev/fuse"})
# local-lvm:base-9-disk-0/vm-100-disk-0, local:9/base-9-disk-0.qcow2/100/vm-100-disk-0.qcow2 (Storage, parse_volname)
_BASE = re.compile(r"([^:]+:(?:\d+/)?base(?:vol)?-\d+-[^/]+)/(?:\d+/)?[^/]+")
_NIC_KEY = re.compile(r"net\d+")
_CONTAINER_DEVICE_KEY = re.compile(r"dev\d+")
_NUMBER = re.compile(r"[0-9]{1,12}")
_CLOUDINIT = re.compile(r"vm-\d+-cloudinit")
_SIZE = re.compile(r"(\d{1,15}(?:\.\d+)?)([KMGT]?)")
_RELEASE = re.compile(r"^([0-9]{1,4})\.([0-9]{1,4})")
_UNALLOCATED = re.compile(r"[^:]+:[\d.]+")  # a pending mount point such as local-lvm:8
_FACTORS = {"": 1, "K": 1024, "M": 1024**2, "G": 1024**3, "T": 1024**4}
_PENDING = frozenset({"pending", "pve:pending"})


@dataclass(frozen=True)
class Disk:
    """One guest volume.

    Attributes:
        volume: A volume ID such as `local-lvm:vm-101-disk-0`.
        size: In bytes; 0 if unknown.
        cdrom_snapshots: For a CD image, the snapshots in which it is inserted.
        is_shared: Whether it is a host path marked as available on every node. A migration ignores that mark on
            the volumes of a storage (QemuMigrate.pm: scan_local_volumes; LXC/Migrate.pm).
        discards: Whether the drive has `discard=on`.
        key: Its option in the configuration, such as `scsi0`; "" if the API reported it.
    """

    volume: str
    size: int = 0
    is_cdrom: bool = False
    in_snapshot: bool = False
    replicate: bool = True
    is_attached: bool = True
    cdrom_snapshots: tuple[str, ...] = ()
    is_shared: bool = False
    discards: bool = False
    key: str = field(default="", compare=False)

    @property
    def holds_data(self) -> bool:
        """Whether the guest keeps files there, unlike in an EFI disk, a TPM state or a saved memory state."""
        return not (self.is_cdrom or self.is_cloudinit or self.key.startswith(("efidisk", "tpmstate", "vmstate")))

    @cached_property
    def storage(self) -> str:
        """The storage ID, or "" for a host path or the host's CD drive."""
        return "" if self.volume.startswith("/") or ":" not in self.volume else self.volume.partition(":")[0]

    @property
    def is_cloudinit(self) -> bool:
        return _CLOUDINIT.search(self.volume) is not None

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


def without_base(volume: str) -> str:
    """Name a linked clone's volume without its template's, which may belong to another team."""
    match = _BASE.fullmatch(volume)
    if match is None:
        return volume
    return f"{volume.partition(':')[0]}:…{volume.removeprefix(match[1])}"


def format_volumes(volumes: Iterable[str]) -> str:
    return ", ".join(map(without_base, volumes))


@dataclass(frozen=True)
class Nic:
    """A network device on a bridge. `tag` and `trunks` are bit masks of VLANs, and 0 if the option is not set."""

    bridge: str
    tag: int = 0
    trunks: int = 0
    is_connected: bool = True


@dataclass(frozen=True)
class GuestNeeds:
    """One guest's configuration. Devices follow qemu-server 9.2.6, QemuMigrate/Helpers.pm: check_local_resources.

    Attributes:
        disks: All volumes, including those of snapshots and pending changes, which migrate too.
        devices: The host devices that tie a VM to its node.
        live_devices: The features that tie a VM to its node only while it runs.
        mappings: The type and name of each mapped device, by its key.
        mounts: A container's bind and device mounts that are not shared.
        wants: The host devices that a container uses. The placement model adds those of raw options.
        bridges: Bridges and SDN VNets.
        has_firewall: Whether the firewall is enabled on a network device.
        cpu: A VM's CPU type, or "" for the default.
        vcpus: A VM's sockets times cores; 0 for a container, whose count is only a limit.
        memory: The configured memory in bytes; 0 if unset.
        pins_memory: Whether huge pages or a PCI device make the VM allocate all of it.
        snippets: The hook script and custom cloud-init files. A start fails without them.
        addresses: The static IP addresses of a container, or those that cloud-init gives a VM.
        created_s: When it was created; 0 for a container from before pve-manager 9.2.33. A clone or a restore keeps the
            original's time.
        boot_disk: The option of the disk that the guest boots from, such as `scsi0`; "" if that is not configured.
        has_identity: Whether it has a unique ID, which pve-manager 9.2.33 and later assign with any configuration change.
        nics: The network devices that a start plugs into a bridge.
        created_with: The major and minor version of the QEMU that a VM was created with, or () if it is unknown.
        host_paths: The host paths that it has attached as disks, mount points or devices, shared or not.
        has_pending: Whether a start applies pending changes. Only `disks` includes them.
    """

    lock: str = ""
    disks: tuple[Disk, ...] = ()
    devices: tuple[str, ...] = ()
    live_devices: tuple[str, ...] = ()
    mappings: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    mounts: tuple[str, ...] = ()
    wants: tuple[str, ...] = ()
    bridges: tuple[str, ...] = ()
    has_firewall: bool = False
    cpu: str = ""
    vcpus: int = 0
    memory: int = 0
    pins_memory: bool = False
    snippets: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    created_s: int = 0
    boot_disk: str = ""
    has_identity: bool = False
    nics: tuple[Nic, ...] = ()
    created_with: tuple[int, ...] = ()
    host_paths: tuple[str, ...] = ()
    has_pending: bool = False
    hook_script: str = ""


@dataclass(frozen=True)
class GuestConfigs:
    """The needs of the guests of some nodes. Any member can read them, also for a node that is dead."""

    COMMAND: ClassVar = ("grep", "-rE", "--include=*.conf", _PATTERN)
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(NODE_FOLDER,)),)

    by_id: Mapping[int, GuestNeeds] = field(default_factory=dict)

    @staticmethod
    def argv(*nodes: NodeName) -> tuple[str, ...]:
        return (*GuestConfigs.COMMAND, *(f"{NODES_DIR}/{node}" for node in nodes))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        files: dict[tuple[int, str], list[str]] = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if match := _LINE.fullmatch(line):
                files.setdefault((int(match[2]), LXC if match[1] == LXC else QEMU), []).append(match[3])
            elif not line.startswith(f"{NODES_DIR}/"):
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(LazyValues({id_: partial(parse_needs, kind, lines) for (id_, kind), lines in files.items()}))


def require_grep_output(output: CommandResult) -> None:
    """Raise `ParseError` unless grep read everything that exists. A guest's file vanishes when it migrates."""
    errors = output.stderr.splitlines()
    is_complete = output.exit in {0, 1} or (output.exit == 2 and bool(errors))
    if not is_complete or output.truncated or not all("No such file or directory" in line for line in errors):
        raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")


def parse_needs(kind: str, lines: Sequence[str]) -> GuestNeeds:
    """Parse the lines of a configuration file. Unknown keys are ignored."""
    entries = [*_entries(lines)]
    now = {key: value for section, key, value in entries if not section}
    nics = [parse_properties(value) for key, value in now.items() if _NIC_KEY.fullmatch(key)]
    disks, meta = _disks(kind, entries), parse_properties(now.get("meta", ""))
    needs = GuestNeeds(
        lock=now.get("lock", ""),
        disks=disks,
        bridges=tuple(sorted({nic["bridge"] for nic in nics if nic.get("bridge")})),
        has_firewall=any(parse_boolean(nic.get("firewall")) for nic in nics),
        memory=_number(_main(now.get("memory", ""), "current"), 0) * 1024**2,
        snippets=_snippets(now, has_cloudinit=any(disk.is_cloudinit and disk.is_attached for disk in disks)),
        addresses=_addresses(now),
        created_s=_number(meta.get("ctime", ""), 0),
        boot_disk=_boot_disk(now, disks),
        has_identity="uid" in meta,
        nics=_nics(kind, nics),
        created_with=tuple(
            int(part) for release in _RELEASE.findall(meta.get("creation-qemu", "")) for part in release
        ),
        hook_script=now.get("hookscript", ""),
        host_paths=tuple(_host_paths(now)),
        has_pending=any(line.strip().strip("[]").lower() in _PENDING for line in lines),
    )
    if kind == LXC:
        return _with_container_paths(needs, now)
    return _with_vm_hardware(needs, now, _local_paths((key, value) for _, key, value in entries))


def _nics(kind: str, devices: Iterable[Mapping[str, str]]) -> tuple[Nic, ...]:
    """Leave out a container's disconnected NICs, which are not plugged in (pve-container 6.1.10, LXC.pm: net_tap_plug)."""
    nics = (
        Nic(
            device["bridge"],
            _vlans(device.get("tag")),
            _vlans(device.get("trunks")),
            not parse_boolean(device.get("link_down")),
        )
        for device in devices
        if device.get("bridge")
    )
    return tuple(nic for nic in nics if nic.is_connected or kind == QEMU)


def _vlans(value: str | None) -> int:
    """Parse a list such as `10;20-29`."""
    mask = 0
    for part in value.split(";") if value else ():
        first, _, last = part.partition("-")
        mask |= vlan_range(_number(first, 0), _number(last or first, 0))
    return mask


def _snippets(now: Mapping[str, str], *, has_cloudinit: bool) -> tuple[str, ...]:
    """Count `cicustom` only if the VM has a cloud-init image (qemu-server 9.2.6, Cloudinit.pm)."""
    custom = parse_properties(now.get("cicustom", "")).values() if has_cloudinit else ()
    return tuple(dict.fromkeys(filter(None, (now.get("hookscript"), *custom))))


def _boot_disk(now: Mapping[str, str], disks: Sequence[Disk]) -> str:
    order = (*parse_properties(now.get("boot", "")).get("order", "").split(";"), now.get("bootdisk", ""), "rootfs")
    keys = {disk.key for disk in disks if disk.is_attached and disk.holds_data}
    return next((key for key in order if key in keys), "")


def _addresses(now: Mapping[str, str]) -> tuple[str, ...]:
    interfaces = (parse_properties(value) for key, value in now.items() if key.startswith(("net", "ipconfig")))
    values = (options.get(key, "") for options in interfaces for key in ("ip", "ip6"))
    return tuple(value.partition("/")[0].lower() for value in values if "/" in value)


def _entries(lines: Sequence[str]) -> Iterator[tuple[str, str, str]]:
    """Yield (section, key, value). Special sections, such as the cloud-init state, are skipped."""
    section = ""
    for line in lines:
        key, colon, value = line.partition(":")
        if line.startswith("["):
            section = line.strip().strip("[]") or "?"
        elif colon and not section.startswith("special:"):
            yield section, key, value.strip()


def _disks(kind: str, entries: Sequence[tuple[str, str, str]]) -> tuple[Disk, ...]:
    """Collect the volumes (qemu-server 9.2.6, QemuServer.pm: foreach_volid; pve-container 6.1.10, LXC/Migrate.pm)."""
    disks: dict[str, Disk] = {}
    for section, key, value in entries:
        if not _VOLUME_KEY.fullmatch(key):
            continue
        new = _disk(key, value, is_attached=not section and not key.startswith("unused"))
        if not (new.storage or (kind == QEMU and new.is_cdrom and new.volume != "none")):
            continue
        disk = disks.setdefault(new.volume, new)
        if section and section.lower() not in _PENDING:
            # Cloud-init images and saved states migrate despite snapshots (QemuMigrate.pm).
            held = (*disk.cdrom_snapshots, section) if disk.is_cdrom else ()
            disks[new.volume] = replace(
                disk, in_snapshot=key != "vmstate" and not disk.is_cloudinit, cdrom_snapshots=held
            )
    return tuple(disk for disk in disks.values() if not _UNALLOCATED.fullmatch(disk.volume))


def _disk(key: str, value: str, *, is_attached: bool) -> Disk:
    options, volume = parse_properties(value), _volume(value)
    size = _SIZE.fullmatch(options.get("size", ""))
    return Disk(
        volume,
        int(float(size[1]) * _FACTORS[size[2]]) if size else 0,
        is_cdrom=(options.get("media") == "cdrom" or volume == "cdrom") and not _CLOUDINIT.search(volume),
        replicate=parse_boolean(options.get("replicate", "1")) is True,
        is_attached=is_attached,
        is_shared=volume.startswith("/") and parse_boolean(options.get("shared")) is True,
        discards=options.get("discard") == "on",
        key=key,
    )


def holds_data(key: str, value: str) -> bool:
    return _disk(key, value, is_attached=True).holds_data


def is_excluded_from_backups(key: str, value: str) -> bool:
    """Follow get_backup_volumes in qemu-server's QemuConfig.pm and pve-container's LXC/Config.pm."""
    disk = _disk(key, value, is_attached=True)
    backup = parse_properties(value).get("backup")
    if key.startswith("mp"):
        return not disk.storage or not parse_boolean(backup)
    return backup is not None and not parse_boolean(backup) and not (disk.is_cdrom or disk.is_cloudinit)


def _local_paths(entries: Iterable[tuple[str, str]]) -> tuple[str, ...]:
    """Name the disks and mount points that are host paths and not marked as shared."""
    paths = ((key, value) for key, value in entries if "/" in value and _VOLUME_KEY.fullmatch(key))
    disks = [(key, _disk(key, value, is_attached=True)) for key, value in paths]
    shared = {disk.volume for _, disk in disks if disk.is_shared}
    local = (
        f"{key} ({disk.volume})"
        for key, disk in disks
        if disk.volume.startswith("/") and disk.volume not in shared and not disk.is_cdrom
    )
    return tuple(dict.fromkeys(local))


def _host_paths(now: Mapping[str, str]) -> Iterator[str]:
    for key, value in now.items():
        if "/" in value and (_VOLUME_KEY.fullmatch(key) or key.startswith("dev")):
            path = _main(value, "file", "volume", "path")
            if path.startswith("/"):
                yield path


def _with_container_paths(needs: GuestNeeds, now: Mapping[str, str]) -> GuestNeeds:
    paths = (_main(value, "path") for key, value in now.items() if _CONTAINER_DEVICE_KEY.fullmatch(key))
    wants = tuple(path for path in paths if path not in _UNIVERSAL_DEVICES)
    return replace(needs, mounts=_local_paths(now.items()), wants=wants)


def _with_vm_hardware(needs: GuestNeeds, now: Mapping[str, str], paths: Sequence[str]) -> GuestNeeds:
    devices = {key: value for key, value in now.items() if _DEVICE_KEY.fullmatch(key) and not _is_emulated(key, value)}
    mappings = {key: mapping for key, value in devices.items() if (mapping := _mapping(key, value))}
    return replace(
        needs,
        devices=(*sorted(devices.keys() - mappings.keys() - _LIVE_ONLY), *paths),
        live_devices=tuple(sorted(_LIVE_ONLY.intersection(devices))),
        mappings=mappings,
        cpu=_main(now.get("cpu", ""), "cputype"),
        vcpus=_number(now.get("sockets", ""), 1) * _number(now.get("cores", ""), 1),
        pins_memory="hugepages" in now or any(key.startswith("hostpci") for key in devices),
    )


def _is_emulated(key: str, value: str) -> bool:
    return value == "socket" or (key.startswith("usb") and _main(value, "host").lower() == "spice")


def _mapping(key: str, value: str) -> tuple[str, str] | None:
    type_ = _MAPPING_TYPES.get(key.rstrip("0123456789"), "")
    name = _main(value, "dirid") if type_ == "directory" else parse_properties(value).get("mapping")
    return (type_, name) if type_ and name else None


def _main(value: str, *default_keys: str) -> str:
    options = parse_properties(value)
    for key in ("", *default_keys):
        if key in options:
            return options[key]
    return ""


def _volume(value: str) -> str:
    return _main(value, "file", "volume")


def _number(value: str, default: int) -> int:
    return int(value) if _NUMBER.fullmatch(value) else default
