"""How full a guest's file systems are, and whether a storage under it is."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.guests.care import Detail, describe_gap, explain_error
from bot.actions.guests.facts import Facts, ListedGuest
from bot.cluster.health.storage.container_disks import check_root_disks
from bot.cluster.health.storage.status import FULL_PERCENT, find_crowded_servers, find_shortages
from bot.cluster.pve.guests.addresses import AddressGap
from bot.cluster.pve.guests.file_systems import GuestFileSystem, GuestFileSystems
from bot.cluster.pve.guests.needs import GuestConfigs, GuestNeeds
from bot.cluster.pve.pools import ThinPools
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.storage.backup_server import ServerSpace
from bot.cluster.pve.storage.space import StorageSpace
from bot.core.action import Finding, FollowupReads, Json, Severity, Subject
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, abbreviate
from bot.core.wording.sizes import format_bytes

_MAX_SHOWN = 3
_MAX_IN_ALL = 50  # a guest can report any number
_NO_DATA: dict[str, Json] = {"file_systems": None}


def pool_reads(guest: ListedGuest, facts: Facts) -> FollowupReads:
    """Request what pvestatd does not publish: the metadata of thin pools, and the space that is reserved for root."""
    node = NodeName(guest.node)
    if node not in facts.members.by_node:
        return {}
    thin_pools = {node: ThinPools.ARGV} if _thin_storages_of(guest, facts) else {}
    crowded = find_crowded_servers(facts.health, node)
    servers = {node: ServerSpace.argv(crowded)} if crowded else {}
    return {"thin_pools": thin_pools, "storage_space": {node: StorageSpace.ARGV}, "servers": servers}


def file_system_reads(guest: ListedGuest, facts: Facts) -> FollowupReads:
    """Ask only an agent that has just answered. It serves one client at a time, and a silent one costs a timeout."""
    node = NodeName(guest.node)
    answer = facts.addresses.by_node.get(node)
    if guest.kind == LXC or answer is None or answer.gap not in {None, AddressGap.REFUSED}:
        return {}
    return {"file_systems": {node: GuestFileSystems.argv(guest.id)}}


def check_storages(guest: ListedGuest, facts: Facts) -> Iterator[Finding]:
    """Name a full storage under the guest. One that is nearly full does not affect the guest yet."""
    for finding in find_shortages(facts.health, NodeName(guest.node), _storages_of(guest, facts)):
        is_early = finding.level is Severity.WARNING
        yield replace(finding, level=Severity.NOTE) if is_early else finding


def _thin_storages_of(guest: ListedGuest, facts: Facts) -> list[str]:
    storages = facts.health.enabled_storages(NodeName(guest.node))
    return [id_ for id_ in _storages_of(guest, facts) if id_ in storages and storages[id_].type == "lvmthin"]


def _storages_of(guest: ListedGuest, facts: Facts) -> set[str]:
    needs = facts.configs.by_node.get(guest.source, GuestConfigs()).by_id.get(guest.id, GuestNeeds())
    return {disk.storage for disk in needs.disks if disk.is_attached and not (disk.is_cdrom or disk.is_cloudinit)}


def describe_file_systems(guest: ListedGuest, facts: Facts, *, show_all: bool) -> Detail:
    """Leave the value empty where the line about the addresses already says why the guest cannot be asked."""
    if guest.kind == LXC:
        return _describe_root_disk(guest, facts)
    node = NodeName(guest.node)
    if error := facts.file_systems.errors.get(node):
        return Detail(_FILE_SYSTEMS, _NOT_CHECKED, _NO_DATA, tuple(explain_error(_NOT_READ, error)))
    answer = facts.file_systems.by_node.get(node)
    if answer is None:
        return Detail(_FILE_SYSTEMS, "", _NO_DATA)
    if answer.gap:
        return Detail(_FILE_SYSTEMS, describe_gap(answer.gap), _NO_DATA)
    if not answer.file_systems:
        return Detail(_FILE_SYSTEMS, _NO_SIZES, _NO_DATA)
    listed = answer.file_systems[:_MAX_IN_ALL]
    shown = listed if show_all else listed[:_MAX_SHOWN]
    parts = [_MOUNT.format(mount=each.mount, use=_describe_use(each)) for each in shown]
    if len(shown) < len(answer.file_systems):
        parts.append(verbatim(f"(+{len(answer.file_systems) - len(shown)})"))
    return Detail(_FILE_SYSTEMS, join_texts(parts, ", "), _to_json(listed), tuple(_check_vm(guest, listed)))


def _describe_root_disk(guest: ListedGuest, facts: Facts) -> Detail:
    """Take a use of 0 as unknown: pvestatd publishes that if the file system does not answer."""
    figures = guest.figures
    if figures is None or guest.state != "running" or not (figures.disk_used and figures.disk_size):
        return Detail(_ROOT_DISK, "", _NO_DATA)
    root = GuestFileSystem("/", figures.disk_used, figures.disk_size)
    configs = facts.configs.by_node.get(guest.source, GuestConfigs())
    findings = check_root_disks(facts.health, NodeName(guest.node), {guest.id: figures}, configs)
    return Detail(_ROOT_DISK, _describe_use(root), _to_json([root]), tuple(findings))


def _check_vm(guest: ListedGuest, file_systems: Sequence[GuestFileSystem]) -> Iterator[Finding]:
    if full := [each.mount for each in file_systems if each.percent >= FULL_PERCENT]:
        text = _FULL.format(n=len(full), mounts=abbreviate(full, _MAX_SHOWN), vmid=str(guest.id))
        yield Finding(Severity.WARNING, text, _MAKE_ROOM, subject=Subject((NodeName(guest.node),), (guest.id,)))


def _describe_use(file_system: GuestFileSystem) -> Text:
    return _USE.format(percent=file_system.percent, total=format_bytes(file_system.total))


def _to_json(file_systems: Sequence[GuestFileSystem]) -> dict[str, Json]:
    entries: list[Json] = [
        {"mount": each.mount, "used_bytes": each.used, "total_bytes": each.total} for each in file_systems
    ]
    return {"file_systems": entries}


_FILE_SYSTEMS, _ROOT_DISK = Text("File systems"), Text("Root disk")
_USE, _MOUNT = Text("{percent}% of {total}"), Text("{mount} at {use}")
_NOT_CHECKED = Text("not checked", context="guest detail")
_NO_SIZES = Text("unknown, the guest agent reports no sizes")
_NOT_READ = for_delegates(
    Text("File systems not checked: {why}", code="guest.file-systems-not-checked", traits=FindingTrait.IMPACT_GUESTS),
    READ_FAILED,
)
_FULL = Text(
    "{n:File system|File systems} {mounts} in VM {vmid} {n:is|are} full: writes can fail",
    code="guest.file-system-full",
    traits=FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_MAKE_ROOM = Text("Delete files in the VM, or enlarge its disk in Proxmox VE and then the file system")
