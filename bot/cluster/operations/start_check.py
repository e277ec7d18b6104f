"""Whether a running guest could start again on its node, for the changes that shut it down."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from bot.cluster.host.guest_support import GuestSupport
from bot.cluster.host.hardware import Interfaces, Processor
from bot.cluster.placement import facts as placement
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import NO_MAPPING
from bot.cluster.placement.start_needs import check_start, doubt_start, refuse_start
from bot.cluster.placement.start_volumes import check_volumes, describe_fault
from bot.cluster.pve.guests.volumes import CURRENT, GuestVolumes, VolumeKind, VolumeState
from bot.cluster.pve.mappings import Mappings
from bot.cluster.pve.resources import Resource
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, PerNode, Severity, Subject, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.reads import KEY_MARK, answers_for
from bot.core.wording.guest_label import guest_label

_FIELD = "start_volumes"  # the facts field that holds each guest's answer under its VMID


def host_reads(nodes: Collection[NodeName]) -> FollowupReads:
    """Request what the nodes offer to their guests: KVM, host paths, bridges and mapped devices."""
    commands = {
        "support": GuestSupport.ARGV,
        "processors": Processor.ARGV,
        "interfaces": Interfaces.ARGV,
        "mappings": Mappings.ARGV,
    }
    return followups_in(placement.FIELD, {name: dict.fromkeys(nodes, argv) for name, argv in commands.items()})


def volume_reads(guests: Iterable[tuple[NodeName, int]]) -> FollowupReads:
    """Request the volumes of each guest, which is given with its node."""
    reads: dict[str, dict[NodeName, tuple[str, ...]]] = {}
    for node, vmid in guests:
        reads.setdefault(f"{_FIELD}{KEY_MARK}{vmid}", {})[node] = GuestVolumes.argv(vmid)
    return reads


def check_own_start(model: ClusterModel, guest: Resource, volumes: GuestVolumes, label: str) -> Iterator[Finding]:
    """Refuse a start on the guest's own node that must fail, and warn of one that may."""
    if placed := model.guest(guest.id):
        yield from check_start(model, placed, label)
    yield from check_volumes(volumes, guest, label)
    if placed and placed.runs:
        # A hook script, which runs first, can provide any of these, and a pending change can end the need.
        may_be_repaired = CURRENT in volumes.hooked or placed.needs.has_pending
        for why in _find_lost_needs(model, placed, volumes):
            yield doubt_start(label, why) if may_be_repaired else refuse_start(label, why, _RESTORE)


def _find_lost_needs(model: ClusterModel, guest: Guest, volumes: GuestVolumes) -> Iterator[Text]:
    """Yield what has been removed from under a running guest.

    Sources: pve-common 9.2.1, Network.pm: read_bridge_mtu; qemu-server 9.2.6, QemuServer/PCI.pm: parse_hostpci.
    """
    node = NodeName(guest.node)
    yield from map(describe_fault, volumes.find(CURRENT, VolumeKind.DISK, VolumeState.NO_STORAGE))
    if interfaces := model.facts.interfaces.by_node.get(node):
        for bridge in sorted({nic.bridge for nic in guest.needs.nics} - interfaces.names):
            yield _NO_BRIDGE.format(node=node, bridge=bridge)
    if mappings := model.facts.mappings.any:
        for mapping in guest.needs.mappings.values():
            if node not in mappings.nodes.get(mapping, ()):
                yield NO_MAPPING.format(target=node, mapping=mapping[1])


def check_restarts(model: ClusterModel, guests: Iterable[Resource], volumes: PerNode[GuestVolumes]) -> list[Finding]:
    """Refuse to shut down guests that could not start again. `volumes` has the answers to `volume_reads`."""
    findings: list[Finding] = []
    unread: dict[str, Text] = {}
    for guest in guests:
        label = guest_label(guest.id, guest.name)
        answers = answers_for(volumes, str(guest.id))
        if why := answers.errors.get(guest.node):
            unread[label] = why
        for finding in check_own_start(model, guest, answers.by_node.get(guest.node, GuestVolumes()), label):
            subject = Subject((guest.node,), (guest.id,))
            if finding.blocks:
                findings.append(replace(finding, override=overrides.NO_START, subject=subject))
            elif finding not in findings:  # the guests of a node share its failed read
                findings.append(finding)
    if unread:
        text = _NOT_CHECKED.format(guests=format_list([*unread]), why=next(iter(unread.values())))
        findings.append(Finding(Severity.NOTE, text))
    return findings


def warn_of_no_start(model: ClusterModel, guest: Resource, volumes: GuestVolumes, label: str) -> Iterator[Finding]:
    """Name the obstacles for a change whose purpose is to leave the guest off."""
    for finding in check_own_start(model, guest, volumes, label):
        if finding.blocks:
            yield replace(finding, level=Severity.WARNING, blocks=False)


_NO_BRIDGE = Text("{node} has no bridge {bridge}")
_RESTORE = Text("Provide that again, or remove it from the guest's configuration")
_NOT_CHECKED = Text(
    "Not checked: whether these guests have the disks and files to start again: {guests}. {why}",
    code="guests.start-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
