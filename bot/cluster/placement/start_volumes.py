"""Whether a guest has the disks, CD images and snippets that its start needs.

Sources: qemu-server 9.2.6, QemuServer.pm: vm_start_nolock; pve-guest-common 6.0.2, GuestHelpers.pm: check_hookscript.
"""

from collections.abc import Iterable, Iterator

from bot.cluster.placement.start_needs import doubt_start, refuse_start
from bot.cluster.pve.guests.needs import format_volumes, without_base
from bot.cluster.pve.guests.volumes import CURRENT, GuestVolumes, VolumeFault, VolumeKind, VolumeState
from bot.cluster.pve.resources import LXC, Resource
from bot.core.action import Finding, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim

ABSENT = (VolumeState.MISSING, VolumeState.NO_STORAGE)


def check_volumes(volumes: GuestVolumes, guest: Resource, label: str) -> Iterator[Finding]:
    """Refuse a start or reboot that must fail. A storage that does not answer is left to the health checks."""
    disks = volumes.find(CURRENT, VolumeKind.DISK, VolumeState.MISSING)
    if disks and CURRENT in volumes.hooked:
        yield doubt_start(label, describe_fault(disks[0]))
    elif disks:
        yield refuse_missing(label, guest.node, disks)
    for fault in volumes.find(CURRENT, VolumeKind.FILE, *ABSENT):
        if may_be_provided(volumes, fault):
            yield doubt_start(label, describe_fault(fault))
        elif fault.key == "vmstate":
            yield refuse_start(label, describe_fault(fault))
        else:
            fix = _PROVIDE.format(node=guest.node, commands=format_commands([removal_command(guest, fault.key)]))
            yield refuse_start(label, describe_fault(fault), fix)


def may_be_provided(volumes: GuestVolumes, fault: VolumeFault) -> bool:
    """Return whether the guest's hook script, which runs first, could make up for the fault."""
    if fault.section not in volumes.hooked or fault.state is VolumeState.NO_STORAGE:
        return False
    return all(other.key != "hookscript" for other in volumes.find(fault.section, VolumeKind.FILE))


def refuse_missing(label: str, node: str, faults: Iterable[VolumeFault], fix: Text | None = None) -> Finding:
    volumes = sorted({fault.volume for fault in faults})
    text = _MISSING.format(guest=label, node=node, n=len(volumes), volumes=format_volumes(volumes))
    return blocker(text, fix or _FIND_DATA)


def describe_fault(fault: VolumeFault) -> Text:
    return _FAULTS[fault.state].format(path=without_base(fault.volume), key=fault.key)


def removal_command(guest: Resource, key: str) -> str:
    """Return the command that empties a CD drive, or deletes another option that holds no data."""
    if key.startswith(("ide", "sata", "scsi")):
        return f"qm set {guest.id} --{key} none,media=cdrom"
    tool = "pct" if guest.kind == LXC else "qm"
    return f"{tool} set {guest.id} --delete {key}"


def format_commands(commands: Iterable[str]) -> Text:
    return verbatim(" ; ".join(f"`{command}`" for command in commands))


_FAULTS = {
    VolumeState.MISSING: Text("{path} ({key}) does not exist"),
    VolumeState.NO_STORAGE: Text("{path} ({key}) is on a storage that is removed, disabled or not for such content"),
    VolumeState.UNKNOWN: Text("{path} ({key}) is on a storage that is not active or does not answer"),
}
_PROVIDE = Text("Provide the file again, or run on {node}: {commands}")
_MISSING = Text(
    "{guest} lacks {n:a disk|disks} on {node}: {volumes}",
    code="guest.volume-missing",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_FIND_DATA = Text(
    "Delete none of its snapshots: they may be the only copy. If a rollback has failed, request it again to see the "
    "repair. Otherwise look for the data on the guest's previous node, or restore a backup as a copy: "
    "/pve-cluster guest restore GUEST"
)
