"""Check for running containers whose root disk is full, by the figures that pvestatd publishes."""

import math
from collections.abc import Iterator, Mapping

from bot.cluster.health.declaration import InRollout, InStatus, Read, Topic, declare, without_status
from bot.cluster.health.facts import Facts
from bot.cluster.pve.guests.needs import GuestConfigs, GuestNeeds
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.usage import GuestStatus
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.wording.evidence_links import guest_report, link_evidence

# The published size includes what ext4 withholds from a container's services (pve-container 6.1.10, LXC.pm: vmstatus):
# 5% of the device for root, and 2% but at most 16 MiB for itself. The device is a little larger than that size.
_ROOT_RESERVE = 0.06
_OWN_RESERVE, _MAX_OWN_RESERVE_BYTES = 0.025, 16 << 20
_SUBVOLUME_MARGIN, _MAX_SUBVOLUME_MARGIN_BYTES = 0.01, 1 << 30
_GROWTH, _MIN_GROWTH_GIB = 0.1, 2  # well beyond the reserve
_MAX_LISTED = 10


def _find_candidates(facts: Facts) -> dict[NodeName, dict[int, GuestStatus]]:
    """Return the running containers that are full if their root disk is an image."""
    candidates: dict[NodeName, dict[int, GuestStatus]] = {}
    for node, usage in facts.usage_by_node.items():
        for vmid, guest in usage.guests.items():
            if guest.node == node and _is_full(guest, is_image=True) and usage.current_state(vmid) == "running":
                candidates.setdefault(node, {})[vmid] = guest
    return candidates


def _config_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    return {node: GuestConfigs.argv(node) for node in _find_candidates(facts) if node in facts.members.by_node}


def _check(facts: Facts) -> Iterator[Finding]:
    for node, guests in _find_candidates(facts).items():
        configs = facts.read(GuestConfigs).by_node.get(node, GuestConfigs())
        for finding in check_root_disks(facts, node, guests, configs):
            host = node if node in facts.standalone_hosts else ""
            yield link_evidence(finding, guest_report(finding.subject.guests[0], host))


def check_root_disks(
    facts: Facts, node: NodeName, running: Mapping[int, GuestStatus], configs: GuestConfigs
) -> Iterator[Finding]:
    """Yield one finding for all of them, because a full ZFS pool leaves none of its containers any room."""
    full = {}
    for vmid, guest in sorted(running.items()):
        is_image = _has_root_image(facts, node, configs.by_id.get(vmid))
        if _is_full(guest, is_image=is_image):
            full[vmid] = guest
    if not full:
        return
    labels = [f"CT {vmid} ({100 * guest.disk_used // guest.disk_size}%)" for vmid, guest in full.items()]
    text = _FULL.format(n=len(full), guests=abbreviate(labels, _MAX_LISTED), node=node)
    first = min(full)
    growth_gib = max(_MIN_GROWTH_GIB, math.ceil(full[first].disk_size * _GROWTH / (1 << 30)))
    fix = _MAKE_ROOM.format(node=node, vmid=str(first), gib=str(growth_gib))
    yield Finding(Severity.WARNING, text, fix, subject=Subject((node,), tuple(full)))


def _has_root_image(facts: Facts, node: NodeName, needs: GuestNeeds | None) -> bool:
    """Return whether the root disk is an ext4 image. Without its configuration, assume so unless it may be on ZFS."""
    on_zfs = {id_ for id_, storage in facts.enabled_storages(node).items() if storage.type == "zfspool"}
    if needs is None:
        return not on_zfs
    for disk in needs.disks:
        if disk.key == "rootfs" and disk.is_attached:
            # Btrfs and directories have both kinds (pve-storage 9.1.7, Plugin.pm: parse_name_dir).
            return disk.storage not in on_zfs and not disk.volume.endswith(".subvol")
    return False  # a directory of the node


def _is_full(guest: GuestStatus, *, is_image: bool) -> bool:
    size = guest.disk_size
    if is_image:
        margin = size * _ROOT_RESERVE + min(size * _OWN_RESERVE, _MAX_OWN_RESERVE_BYTES)
    else:
        margin = min(size * _SUBVOLUME_MARGIN, _MAX_SUBVOLUME_MARGIN_BYTES)
    return guest.kind == LXC and size > 0 and size - guest.disk_used <= margin


_FULL = for_delegates(
    Text(
        "The root {n:disk|disks} of {guests} on {node} {n:is|are} full: writes and the next start can fail",
        code="guest.root-disk-full",
        traits=FindingTrait.ABOUT_GUEST
        | FindingTrait.OUTAGE_IF_PROBLEM
        | FindingTrait.IMPACT_GUESTS
        | FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("The root {n:disk|disks} of {n:container|containers} {vmids} {n:is|are} full"),
)
_MAKE_ROOM = Text(
    "Delete files in the container or, if its storage has room, enlarge the disk on {node}: "
    "`pct resize {vmid} rootfs +{gib}G`"
)
CHECK = declare(
    "container-disks",
    _check,
    Topic(
        "container-disks",
        Text("containers' root disks"),
        lambda facts: (facts.metrics,),
        unknown=without_status,
        is_minor=True,
    ),
    reads=(Read(GuestConfigs, _config_reads),),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    without_alert=(_FULL.code,),
)
