"""Volumes that cannot migrate because of their owner or their storage, and volumes that other guests depend on.

The rules follow qemu-server 9.2.6, QemuMigrate.pm: prepare and scan_local_volumes, and pve-container 6.1.10,
LXC/Migrate.pm: prepare and phase1.
"""

import re
from collections.abc import Iterator, Sequence

from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.resources import LXC
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.wording.guest_label import guest_label

# The storage types that can migrate local volumes, each with the option that says where it keeps them.
_LOCATION_OPTIONS = {"dir": "path", "btrfs": "path", "zfspool": "pool", "lvm": "vgname", "lvmthin": "vgname"}
_FILE_CONTENT = re.compile(r"[^:]+:(iso|vztmpl|import|snippets|backup)/")
# The directory names the owner if there is one, and otherwise the volume does (pve-storage 9.1.7: parse_volname).
_OWNER = re.compile(r"[:/](?:(\d{1,9})/|[a-z-]+-(\d{1,9})-)[^/]+$")
_NEWER_CONTENT = {"images": ("vm-vol", "vm-state"), "rootdir": ("ct-vol",)}  # since pve-storage 9.1.17


def volume_obstacles(model: ClusterModel, guest: Guest) -> Iterator[tuple[Text, str]]:
    """Yield (refusal, detail) for each reason why Proxmox VE aborts the migration of one of the guest's volumes."""
    local = [disk for disk in model.local_disks(guest) if disk.storage]
    if foreign := [disk.volume for disk in local if _is_foreign(guest, disk)]:
        yield _FOREIGN, ", ".join(foreign)
    if settings := dict.fromkeys(_missing_settings(model, guest)):
        yield _STORAGE_SETTING, ", ".join(settings)
    if unsupported := [disk.volume for disk in local if model.storage_of(disk).type not in {"", *_LOCATION_OPTIONS}]:
        yield _STORAGE_TYPE, ", ".join(unsupported)
    if aliases := [*_aliases(model, local)]:
        yield _ALIASED, ", ".join(aliases)


def _is_foreign(guest: Guest, disk: Disk) -> bool:
    """Return whether the volume's name gives it to another guest or to none. Cloud-init images are exempt."""
    if _FILE_CONTENT.match(disk.volume):
        return True
    return _owner_of(disk) not in {None, guest.id} and not disk.is_cloudinit


def find_borrowed_volumes(vmid: int, disks: Sequence[Disk]) -> dict[Disk, int]:
    """Return a guest's disks whose names give them to another VMID, with that VMID."""
    owners = {}
    for disk in disks:
        owner = _owner_of(disk)
        if owner is not None and owner != vmid and not disk.is_cdrom:
            owners[disk] = owner
    return owners


def _owner_of(disk: Disk) -> int | None:
    match = _OWNER.search(disk.volume)
    return int(match[1] or match[2]) if match else None


def missing_content(model: ClusterModel, guest: Guest, disk: Disk) -> str:
    """Return the content type that the volume needs and that its storage's `content` option omits, or ""."""
    allowed = set(re.findall(r"[^\s,;]+", model.storage_of(disk).options.get("content", "")))
    if guest.kind == LXC:
        needed = "rootdir"
    elif directory := _FILE_CONTENT.match(disk.volume):
        needed = directory[1]
    else:
        needed = "images"
    is_missing = bool(allowed) and allowed.isdisjoint((needed, *_NEWER_CONTENT.get(needed, ())))
    return needed if is_missing else ""


def _missing_settings(model: ClusterModel, guest: Guest) -> Iterator[str]:
    for disk in guest.conditions.disks:
        nodes = model.storage_of(disk).nodes
        if nodes and guest.node not in nodes:
            yield f"{disk.storage}: nodes {guest.node}"
        # The content type is not checked for a container's snapshots and pending changes.
        is_checked = guest.kind != LXC or disk.is_attached or disk.key.startswith("unused")
        if is_checked and (content := missing_content(model, guest, disk)):
            yield f"{disk.storage}: content {content}"


def _aliases(model: ClusterModel, disks: Sequence[Disk]) -> Iterator[str]:
    """Name the volumes that the guest reaches through two storages."""
    volumes: dict[tuple[str, str, str], str] = {}
    for disk in disks:
        storage = model.storage_of(disk)
        location = storage.options.get(_LOCATION_OPTIONS.get(storage.type, ""))
        if location is None or disk.is_cloudinit:
            continue
        first = volumes.setdefault((storage.type, location, disk.volume.partition(":")[2]), disk.volume)
        if first != disk.volume:
            yield f"{first} = {disk.volume}"


def describe_borrowers(model: ClusterModel, guest: Guest) -> str:
    """Name the other guests, running or not, that use the guest's own local volumes, with those volumes.

    Proxmox VE does not look for them: it copies each volume and deletes the original.
    """
    details = []
    for disk in model.local_disks(guest):
        if not disk.storage or _is_foreign(guest, disk):
            continue
        for user in model.volume_users(guest.node, disk):
            if user.id != guest.id:
                label = guest_label(user.id, user.name)
                details.append(f"{label}: {disk.volume}")
    return ", ".join(details)


_FOREIGN = for_delegates(
    Text(
        "Proxmox VE does not migrate a local volume that belongs to another guest or to none: {guests}",
        code="placement.foreign-volume",
    ),
    Text("A volume that is shared with another guest or a template keeps the guest on its node"),
)
IN_USE = for_delegates(
    Text(
        "Other guests use local volumes of {guests}. A migration moves those volumes away, so those guests would lose writes or fail to start",
        code="placement.volume-in-use",
    ),
    Text("A volume that is shared with another guest or a template keeps the guest on its node"),
)
_STORAGE_SETTING = Text(
    "These guests cannot migrate because their storage does not list a content type or node that they need: {guests}",
    code="placement.storage-setting",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STORAGE_TYPE = Text(
    "Proxmox VE cannot migrate local volumes on this type of storage: {guests}",
    code="placement.storage-type",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_ALIASED = Text(
    "These guests cannot migrate because they refer to one volume through two storages: {guests}",
    code="placement.aliased-volume",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
FIXES = {
    _FOREIGN.code: Text("Detach the volume from this guest and remove its unused entry, or keep the guest on its node"),
    IN_USE.code: Text("Detach the volume from the other guests, or keep its owner on its node"),
    _STORAGE_SETTING.code: Text("Add it to the storage in Datacenter > Storage"),
    _STORAGE_TYPE.code: Text("Move the volumes to another storage"),
    _ALIASED.code: Text(
        "Delete the duplicate line from the guest's configuration file. Removing the disk in Proxmox VE can destroy its data"
    ),
}
