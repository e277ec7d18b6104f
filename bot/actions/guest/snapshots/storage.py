"""Whether the storages can finish a snapshot, a rollback or a deletion.

Proxmox VE works through the disks one by one. After a failed rollback or deletion, it undoes nothing and leaves the
guest locked. Each plugin's volume_snapshot_rollback (pve-storage 9.1.7) fails in its own way:

- LVM-thin and volume chains delete the disk, then create it from the snapshot. If that fails, so does every repeat.
- Ceph RBD and qcow2 images overwrite the disk, which takes space. A repeat completes the work.
- Btrfs swaps in a new subvolume, and ZFS rolls back in one transaction. Each disk is either old or new.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace
from shlex import join, quote

from bot.actions.guest.snapshots.facts import GuestWithSnapshots
from bot.actions.guest.snapshots.room import require_room
from bot.cluster.health.ceph.storages import CephStorageFacts
from bot.cluster.health.evidence import ceph_check_of
from bot.cluster.health.storage.snapshot_room import FREE_FIRST
from bot.cluster.health.storage.status import GROW_METADATA, INSPECT_THIN
from bot.cluster.operations.evacuate import refusals
from bot.cluster.placement.compatibility import needed_machine
from bot.cluster.placement.start_volumes import describe_fault, format_commands, refuse_missing
from bot.cluster.pve.guests.needs import format_volumes
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.cluster.pve.guests.volumes import (
    CURRENT,
    FATAL_TO_ROLLBACK,
    NEARLY_FULL,
    VolumeFault,
    VolumeKind,
    VolumeState,
    fault_pattern,
    require_no_fault,
)
from bot.cluster.pve.machines import Machine
from bot.cluster.pve.remedies import space_remedy
from bot.cluster.pve.storage.snapshot_support import SnapshotMethod, find_newer_blockers, has_tpm_in_chain
from bot.cluster.pve.storage.storages import Storage
from bot.core.action import Finding, Severity, blocker
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.overrides import SPACE, UNCHECKED, AcceptedRisks, accepts
from bot.core.silence import is_reader_error

_UNUSABLE = (VolumeState.NO_STORAGE, VolumeState.UNKNOWN)
_CHAINS_SINCE = Machine(10, 0)  # qemu-server 9.2.6, QemuServer.pm: qemu_volume_snapshot, qemu_volume_snapshot_delete
_LIVE_TPM_SINCE = (9, 1, 9)  # the changelog of qemu-server, and API2/Qemu.pm: assert_tpm_snapshot_delete_possible
_CEPH_OVERRIDES = {"POOL_FULL": SPACE, "OSD_FULL": SPACE, "OSDMAP_FLAGS": UNCHECKED, "PG_AVAILABILITY": UNCHECKED}
ROLLBACK_LOCK = "rollback"


def check_missing(subject: GuestWithSnapshots, name: str) -> list[Finding]:
    """Refuse while a disk is gone that the guest has now, or of which the snapshot `name` is a copy.

    This gives no repair, because only a rollback says from which snapshot the disk is wanted.
    """
    guest = subject.guest
    lost = _without_snapshot(subject, name)
    copied = [fault for fault in _find_missing(subject, name) if fault.volume not in lost]
    missing = [*_find_missing(subject, CURRENT), *copied]
    return [refuse_missing(guest.label, guest.node, missing)] if missing else []


def check_repair(subject: GuestWithSnapshots, name: str) -> list[Finding]:
    """Refuse a rollback while one of its disks is gone. Unlocking does not repair that, so check this first."""
    guest = subject.guest
    missing = _find_missing(subject, name)
    return (
        [refuse_missing(guest.label, guest.node, missing, _describe_repair(subject, name, missing))] if missing else []
    )


def _find_missing(subject: GuestWithSnapshots, section: str) -> list[VolumeFault]:
    if subject.guest.entry.lock not in {"", ROLLBACK_LOCK}:  # a restore, for example, is still creating the disks
        return []
    return subject.guest.volumes.find(section, VolumeKind.DISK, VolumeState.MISSING)


def _without_snapshot(subject: GuestWithSnapshots, name: str) -> set[str]:
    return {fault.volume for fault in subject.guest.volumes.find(name, VolumeKind.DISK, VolumeState.NO_SNAPSHOT)}


def _describe_repair(subject: GuestWithSnapshots, name: str, missing: list[VolumeFault]) -> Text | None:
    guest = subject.guest
    snapshot = subject.listed.find(name)
    if snapshot is None or snapshot.state or any(fault.volume in _without_snapshot(subject, name) for fault in missing):
        return None
    # A disk on top of an older snapshot would cut the newer ones out of their chain.
    if newer := find_newer_blockers(subject.listed, snapshot, subject.storages):
        return _ONLY_NEWEST.format(name=newer[-1])
    commands = [_recreation_command(subject, fault) for fault in missing]
    if not all(commands):
        return _RECREATE_BY_HAND.format(name=name)
    if guest.entry.lock == ROLLBACK_LOCK:
        commands.append(f"{guest.tool} unlock {guest.id}")
    sentences = [_ONLY_COPY.format(name=name)]
    for fault in _find_shortages(subject, name):
        why, fix = _describe_shortage(subject, fault)
        sentences += [why, _FIRST.format(fix=fix)]
    sentences.append(_RECREATE.format(node=guest.node, commands=format_commands(commands)))
    return join_texts(sentences, ". ")


def _recreation_command(subject: GuestWithSnapshots, fault: VolumeFault) -> str:
    """Return what the failed rollback had left to do for the disk, or "". It fails if the disk exists by then."""
    storage = _storage_of(subject, fault)
    parent, _, name = fault.place.rpartition("/")
    if storage.type == "lvmthin":
        return join(("lvcreate", "-kn", "-n", name, "-s", f"{parent}/snap_{name}_{fault.section}"))
    if not storage.has_snapshot_chains:
        return ""
    create = ("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b")
    if storage.type != "lvm":
        return f"test ! -e {quote(fault.place)} && {join((*create, f'snap-{fault.section}-{name}', fault.place))}"
    copy = f"snap_{name.removesuffix('.qcow2')}_{fault.section}.qcow2"
    sizes = {disk.volume: disk.size for disk in subject.find(fault.section).settings.disks}
    size_kib = sizes.get(fault.volume, 0) >> 10
    # Unlike lvcreate, pvesm takes the cluster's lock on a shared volume group.
    allocate = ("pvesm", "alloc", fault.storage, str(subject.guest.id), name, str(size_kib), "--format", "qcow2")
    activate = ("lvchange", "-ay", fault.place, f"{parent}/{copy}")
    return " && ".join(map(join, (allocate, activate, (*create, copy, f"/dev/{fault.place}")))) if size_kib else ""


def check_snapshot(subject: GuestWithSnapshots) -> Iterator[Finding]:
    """Refuse only what is certain to fail: a failed snapshot loses nothing."""
    yield from check_missing(subject, CURRENT)
    for fault in _find_shortages(subject, CURRENT):
        if fault.state not in NEARLY_FULL:
            why, fix = _describe_shortage(subject, fault)
            yield blocker(_NO_NEW_SNAPSHOT.format(why=why), fix)
    yield from _check_live_chains(subject)


def warn_of_unchecked(subject: GuestWithSnapshots) -> Iterator[Finding]:
    """Warn before a new snapshot, if the present disks could not be tested."""
    guest = subject.guest
    unusable = guest.volumes.find(CURRENT, VolumeKind.DISK, *_UNUSABLE)
    why = describe_fault(unusable[0]) if unusable else subject.facts.volumes.errors.get(guest.node)
    if why:
        yield Finding(Severity.WARNING, _NOT_CHECKED.format(why=why))


def check_rollback(subject: GuestWithSnapshots, snapshot: Snapshot, ceph: CephStorageFacts) -> Iterator[Finding]:
    yield from _check_usable(subject, snapshot, _CHOOSE_ANOTHER)
    # The limits of LVM come first: `--accept space` does not lift those that are certain.
    faults = _find_shortages(subject, snapshot.name)
    for fault in faults:
        why, fix = _describe_shortage(subject, fault)
        refusal = _refuse_rollback(_storage_of(subject, fault), snapshot, why, fix)
        yield refusal if fault.state in NEARLY_FULL else replace(refusal, override="")
    disks = subject.disks(snapshot)
    for room in disks.find_shortages(disks.rollback_writes()):
        if not any(fault.storage in room.storages for fault in faults):
            storage = subject.storages.by_id.get(room.storages[0]) or Storage("dir")
            yield _refuse_rollback(storage, snapshot, room.describe(), room.advise())
    yield from _check_ceph(subject, snapshot, ceph)


def _refuse_rollback(storage: Storage, snapshot: Snapshot, why: Text, fix: Text) -> Finding:
    deletes_first = storage.type in {"lvm", "lvmthin"} or storage.has_snapshot_chains
    text = _LOSES_DISK if deletes_first else _STOPS_HALFWAY
    return blocker(text.format(why=why), _KEEP.format(fix=fix, name=snapshot.name), override=SPACE)


def _check_ceph(subject: GuestWithSnapshots, snapshot: Snapshot, ceph: CephStorageFacts) -> Iterator[Finding]:
    for storage_id in sorted({disk.storage for disk in snapshot.settings.disks}):
        storage = subject.storages.by_id.get(storage_id) or Storage("")
        for problem in ceph.problems_of(storage):
            if risk := _CEPH_OVERRIDES.get(ceph_check_of(problem)):
                override = "" if ceph.blocks_writes(storage) else risk
                yield blocker(_STOPS_HALFWAY.format(why=problem.text), problem.fix, override=override)
                break


def check_deletion(subject: GuestWithSnapshots, snapshot: Snapshot) -> Iterator[Finding]:
    """Allow the deletion on a full storage, for which it is the remedy. Only qcow2 writes before it frees space."""
    guest = subject.guest
    force = _FORCE.format(node=guest.node, tool=guest.tool, vmid=str(guest.id), name=snapshot.name)
    yield from _check_usable(subject, snapshot, force)
    for fault in guest.volumes.find(snapshot.name, VolumeKind.DISK, VolumeState.POOL_FAILED)[:1]:
        why, fix = _describe_shortage(subject, fault)
        yield blocker(_NO_DELETION.format(why=why), fix)
    rooms = subject.disks(snapshot).find_deletion_shortages(subject.listed.volumes_beside(snapshot.name))
    storages = {id_ for room in rooms for id_ in room.storages}
    keys = _find_written_keys(subject, snapshot)
    almost_full = guest.volumes.find(snapshot.name, VolumeKind.DISK, VolumeState.LOW_SPACE)
    storages.update(fault.storage for fault in almost_full if fault.key in keys)
    if storages:
        why = _WRITES_FIRST.format(storage=", ".join(sorted(storages)), node=guest.node)
        yield blocker(_NO_DELETION.format(why=why), FREE_FIRST, override=SPACE)
    yield from _check_live_chains(subject, snapshot)


def _find_written_keys(subject: GuestWithSnapshots, snapshot: Snapshot) -> list[str]:
    """Return the options of the disks to which the deletion writes."""
    images = subject.disks(snapshot).find_rewritten_images(subject.listed.volumes_beside(snapshot.name))
    chains = subject.volumes_with(SnapshotMethod.VOLUME_CHAIN, snapshot)
    return [disk.key for disk in snapshot.settings.disks if disk in images or disk.volume in chains]


def _check_usable(subject: GuestWithSnapshots, snapshot: Snapshot, fix_without_snapshot: Text) -> Iterator[Finding]:
    guest = subject.guest
    error = subject.facts.volumes.errors.get(guest.node)
    if error and is_reader_error(error):  # the read-only login makes only dry runs
        yield Finding(Severity.WARNING, _NOT_CHECKED.format(why=error))
    elif error:
        yield blocker(refusals.NOT_KNOWN.format(node=guest.node, what=_WHICH_VOLUMES, why=error))
    if unusable := guest.volumes.find(snapshot.name, VolumeKind.DISK, *_UNUSABLE):
        yield blocker(_UNAVAILABLE.format(node=guest.node, why=describe_fault(unusable[0])), _SEE_STORAGE)
    if unlisted := guest.volumes.find(snapshot.name, VolumeKind.DISK, VolumeState.UNLISTED):
        text = _NOT_LISTED.format(node=guest.node, volumes=format_volumes(fault.volume for fault in unlisted))
        yield blocker(
            text,
            _LIST_BY_HAND.format(node=guest.node, command=_listing_command(subject, unlisted[0])),
            override=UNCHECKED,
        )
    if lacking := guest.volumes.find(snapshot.name, VolumeKind.DISK, VolumeState.NO_SNAPSHOT):
        volumes = format_volumes(fault.volume for fault in lacking)
        text = SNAPSHOT_MISSING.format(name=snapshot.name, guest=guest.label, datasets=volumes)
        yield blocker(text, fix_without_snapshot)


def _listing_command(subject: GuestWithSnapshots, fault: VolumeFault) -> str:
    is_rbd = _storage_of(subject, fault).type == "rbd"
    return join(("rbd", "snap", "ls", fault.place) if is_rbd else ("qemu-img", "snapshot", "-l", "-U", fault.place))


def _check_live_chains(subject: GuestWithSnapshots, deleted: Snapshot | None = None) -> Iterator[Finding]:
    """Refuse what Proxmox VE does to a volume chain only while the VM is stopped."""
    guest = subject.guest
    attached = set(subject.volumes_with(SnapshotMethod.VOLUME_CHAIN))
    chains = attached.intersection(subject.volumes_with(SnapshotMethod.VOLUME_CHAIN, deleted))
    if not (chains and subject.runs):
        return
    if has_tpm_in_chain((disk for disk in subject.listed.current.disks if disk.volume in chains), subject.storages):
        packages = subject.facts.placement.qemu.by_node.get(guest.node)
        if packages and (9, 1, 0) <= packages.server < _LIVE_TPM_SINCE:
            yield blocker(_TPM_UNSUPPORTED.format(guest=guest.label, node=guest.node), _STOP_OR_UPDATE)
        elif deleted and subject.listed.current.options.get("parent") == deleted.name:
            yield blocker(_TPM_IN_USE.format(guest=guest.label, name=deleted.name), _STOP)
    placed = subject.facts.model.guest(guest.id)
    machine = needed_machine(subject.facts.model, placed, is_live=True)[0] if placed else None
    if machine and machine < _CHAINS_SINCE:
        yield blocker(_OLD_MACHINE.format(guest=guest.label, machine=str(machine)), _STOP_OR_UPGRADE)


def _find_shortages(subject: GuestWithSnapshots, section: str) -> Collection[VolumeFault]:
    """Return one fault for each storage that lacks room."""
    faults = subject.guest.volumes.find(section, VolumeKind.DISK, *_SHORTAGES)
    return {fault.storage: fault for fault in faults}.values()


def _describe_shortage(subject: GuestWithSnapshots, fault: VolumeFault) -> tuple[Text, Text]:
    storage = _storage_of(subject, fault)
    why, fix = _SHORTAGES[fault.state]
    values = {"storage": fault.storage, "node": subject.guest.node, "pool": storage.pool_name}
    return why.format(**values), fix.format(**values) if storage.type == "lvmthin" else space_remedy(storage.type)


def _storage_of(subject: GuestWithSnapshots, fault: VolumeFault) -> Storage:
    return subject.storages.by_id.get(fault.storage) or Storage("dir")


def _unless_accepted(accepted: AcceptedRisks | None) -> set[VolumeState]:
    """Return the states that rule out a rollback or a deletion, unless the requester has accepted them."""
    return set() if accepts(accepted, UNCHECKED) else {VolumeState.UNLISTED}


def require_for_rollback(
    subject: GuestWithSnapshots, snapshot: Snapshot, accepted: AcceptedRisks | None
) -> tuple[str, ...]:
    states = FATAL_TO_ROLLBACK | _unless_accepted(accepted)
    if not accepts(accepted, SPACE):
        states |= NEARLY_FULL
    pattern = fault_pattern(snapshot.name, VolumeKind.DISK, states)
    return (
        require_no_fault(subject.guest.id, snapshot.name, _CAN_ROLL_BACK, pattern),
        *require_room(subject, subject.disks(snapshot).rollback_writes(), accepted),
    )


def require_for_deletion(
    subject: GuestWithSnapshots, snapshot: Snapshot, accepted: AcceptedRisks | None
) -> tuple[str, ...]:
    states = {*_UNUSABLE, VolumeState.MISSING, VolumeState.NO_SNAPSHOT, VolumeState.POOL_FAILED}
    patterns = [
        fault_pattern(CURRENT, VolumeKind.DISK, [VolumeState.MISSING]),
        fault_pattern(snapshot.name, VolumeKind.DISK, states | _unless_accepted(accepted)),
    ]
    if not accepts(accepted, SPACE):
        almost_full = fault_pattern(snapshot.name, VolumeKind.DISK, [VolumeState.LOW_SPACE])
        patterns += [f"{almost_full}{key}[[:blank:]]" for key in _find_written_keys(subject, snapshot)]
    return (
        require_no_fault(subject.guest.id, snapshot.name, _HAS_DISKS, "|".join(patterns)),
        *require_room(subject, subject.disks(snapshot).merge_writes(), accepted),
    )


_EXTEND = Text(
    "If vgs shows free space, run on {node}: `lvextend -l +50%FREE {pool}`. Otherwise delete unneeded disks or snapshots"
)
_SHORTAGES = {
    VolumeState.DATA_FULL: (Text("Thin pool {pool} ({storage}) on {node} is full"), _EXTEND),
    VolumeState.METADATA_FULL: (
        Text("The metadata of thin pool {pool} on {node} is too full for a new volume"),
        GROW_METADATA,
    ),
    VolumeState.OVER_THRESHOLD: (
        Text("Thin pool {pool} on {node} has reached its thin_pool_autoextend_threshold, so LVM refuses new volumes"),
        Text(
            "If vgs shows free space, run on {node}: `lvextend --use-policies {pool}`. Otherwise delete unneeded disks or snapshots"
        ),
    ),
    VolumeState.POOL_FAILED: (
        Text("Thin pool {pool} on {node} has failed, is read-only or needs a check"),
        INSPECT_THIN,
    ),
    VolumeState.NO_ROOM: (
        Text("{storage} wipes removed volumes, and has no room for a new disk beside the old one"),
        space_remedy("lvm"),
    ),
    VolumeState.LOW_SPACE: (Text("{storage} on {node} is almost full"), _EXTEND),
    VolumeState.LOW_METADATA: (Text("The metadata of thin pool {pool} on {node} is almost full"), GROW_METADATA),
}
_LOSES_DISK = Text(
    "{why}. A rollback deletes each disk before it creates the new one, so the guest could be left without its disk",
    code="guest.pool-full",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STOPS_HALFWAY = Text(
    "{why}. The rollback could stop halfway, and leave the guest locked and down",
    code="guest.rollback-cannot-write",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_NEW_SNAPSHOT = Text(
    "{why}. The snapshot would fail", code="guest.snapshot-pool-full", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_NO_DELETION = Text(
    "{why}. The deletion could fail, and leave the guest locked",
    code="guest.delsnapshot-cannot-write",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_WRITES_FIRST = Text("{storage} on {node} is almost full, and QEMU writes to it before it frees the snapshot's space")
_FIRST = Text("Fix that first. {fix}. Keep all snapshots of this guest")
_KEEP = Text("{fix}. Keep snapshot {name}")
_ONLY_NEWEST = Text("Keep all its snapshots. To see the repair, request a rollback to the newest, {name}")
_ONLY_COPY = Text("Keep snapshot {name}: it may be the only copy")
_RECREATE = Text(
    "To recreate the disk from the snapshot, run on {node}: {commands}. Then repeat the rollback before you start the guest"
)
_RECREATE_BY_HAND = Text(
    "Keep snapshot {name}: it may be the only copy. Proxmox VE cannot roll back until the disk is recreated from it on "
    "the storage"
)
_WHICH_VOLUMES = Text("the guest's volumes")
_NOT_CHECKED = for_delegates(
    Text("Not checked: the guest's volumes and the room for them. {why}", code="guest.volumes-not-checked"), READ_FAILED
)
_NOT_LISTED = Text(
    "{node} cannot list the snapshots of {volumes}. If a disk or its snapshot is gone, Proxmox VE stops halfway and "
    "leaves the guest locked",
    code="guest.snapshot-not-listed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_LIST_BY_HAND = Text("To see why, run on {node}: `{command}`")
_UNAVAILABLE = Text(
    "A disk of the snapshot is unavailable on {node}: {why}",
    code="guest.volume-unavailable",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SEE_STORAGE = Text("See {suggestion}").suggest("storage")
SNAPSHOT_MISSING = Text(
    "Snapshot {name} of {guest} no longer exists on {datasets}",
    code="guest.snapshot-missing",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CHOOSE_ANOTHER = Text("Choose another snapshot, or restore a backup as a copy: /pve-cluster guest restore GUEST")
_FORCE = Text("To delete what is left of it, run on {node}: `{tool} delsnapshot {vmid} {name} --force`")
_OLD_MACHINE = Text(
    "{guest} runs with machine version {machine}, but snapshots in a volume chain need 10.0 while the VM runs",
    code="guest.machine-too-old",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STOP_OR_UPGRADE = Text("Shut the VM down first, or raise its machine version and restart it")
_TPM_IN_USE = Text(
    "Proxmox VE cannot delete snapshot {name} while {guest} runs: it is the newest in the volume chain of the TPM state",
    code="guest.tpm-in-chain",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_TPM_UNSUPPORTED = Text(
    "{guest} has its TPM state in a volume chain, and the qemu-server on {node} changes its snapshots only while it "
    "is stopped",
    code="guest.tpm-needs-update",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STOP = Text("Shut the VM down first")
_STOP_OR_UPDATE = Text("Shut the VM down first, or update qemu-server to 9.1.9")
_CAN_ROLL_BACK = Text("no disk is found missing, without its snapshot or short of space")
_HAS_DISKS = Text("none of its disks is missing")
