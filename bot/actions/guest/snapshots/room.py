"""Whether the storages have room for a snapshot, a rollback or a deletion, before, during and after it."""

from collections.abc import Iterator, Sequence

from bot.actions.guest.snapshots.facts import GuestWithSnapshots
from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.cluster.pve.resources import QEMU
from bot.cluster.pve.storage.snapshot_support import is_thick
from bot.cluster.pve.storage.storages import Storage
from bot.cluster.room import Verdict, Write
from bot.core.action import Finding, Severity, blocker
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.overrides import SPACE, AcceptedRisks, accepts

_DEVICE_STATE_BYTES = 500 << 20


def snapshot_writes(subject: GuestWithSnapshots, *, with_ram: bool) -> list[Write]:
    """Return what the snapshot takes at once. Later writes add to that."""
    writes = subject.disks().snapshot_writes()
    placed = subject.facts.model.guest(subject.guest.id)
    if with_ram and subject.runs and placed:
        id_ = _state_storage(subject)
        # qemu-server 9.2.6, QemuConfig.pm: __snapshot_save_vmstate. Only a thick volume occupies all of its size.
        size = placed.memory * (2 if is_thick(_storage(subject, id_)) else 1) + _DEVICE_STATE_BYTES
        writes.append(Write(subject.guest.node, id_, size))
    return writes


def _reservations(subject: GuestWithSnapshots) -> list[Write]:
    """Return the most that thick zvols reserve, which is the size of their data (zfsprops(7): refreservation).

    ZFS refuses a snapshot whose reservation does not fit, so this upper bound only warns.
    """
    if subject.guest.entry.kind != QEMU:
        return []
    zvols = (disk for disk in subject.listed.current.disks if _is_thick_zvol(subject, disk))
    return [Write(subject.guest.node, disk.storage, disk.size) for disk in zvols]


def _is_thick_zvol(subject: GuestWithSnapshots, disk: Disk) -> bool:
    storage = _storage(subject, disk.storage)
    return is_thick(storage) and storage.type != "lvm"


def _storage(subject: GuestWithSnapshots, id_: str) -> Storage:
    return subject.storages.by_id.get(id_) or Storage("dir")


def _state_storage(subject: GuestWithSnapshots) -> str:
    """Choose as qemu-server 9.2.26 does (QemuConfig.pm: find_vmstate_storage): shared first, and then with files."""
    current = subject.listed.current
    chosen: dict[bool, str] = {}
    for id_ in sorted({disk.storage for disk in current.disks}):
        storage = _storage(subject, id_)
        if storage.excludes_vm_state:
            continue
        if storage.is_shared not in chosen or "path" in storage.options:
            chosen[storage.is_shared] = id_
    return current.options.get("vmstatestorage") or chosen.get(True) or chosen.get(False) or "local"


def check_state_storage(subject: GuestWithSnapshots) -> Iterator[Finding]:
    """Refuse what Proxmox VE would: `vmstatestorage` and the fallback to `local` are not chosen by their content."""
    id_ = _state_storage(subject)
    if _storage(subject, id_).excludes_vm_state:
        yield blocker(_NO_STATE_VOLUMES.format(guest=subject.guest.label, storage=id_), _CHOOSE_STATE_STORAGE)


def find_filled_storages(subject: GuestWithSnapshots, *, with_ram: bool) -> set[str]:
    """Return the storages on which the snapshot takes space at once."""
    writes = (*snapshot_writes(subject, with_ram=with_ram), *_reservations(subject))
    return {write.storage for write in writes if write.size}


def check_snapshots(subjects: Sequence[GuestWithSnapshots], *, with_ram: bool) -> Iterator[Finding]:
    """Judge the snapshots of these guests together."""
    pools = subjects[0].pools
    writes = [write for subject in subjects for write in snapshot_writes(subject, with_ram=with_ram)]
    reservations = [write for subject in subjects for write in _reservations(subject)]
    for room, at_most in zip(pools.judge(writes), pools.judge([*writes, *reservations]), strict=True):
        if room.verdict is Verdict.NO_ROOM:
            yield blocker(_NO_ROOM.format(why=room.describe()), room.advise(), override=SPACE)
        elif room.verdict is Verdict.UNKNOWN:
            yield Finding(Severity.WARNING, _UNKNOWN.format(why=room.describe()))
        elif at_most.verdict is not Verdict.FITS:
            yield Finding(Severity.WARNING, _TIGHT.format(why=at_most.describe()))


def require_room(
    subject: GuestWithSnapshots, writes: Sequence[Write], accepted: AcceptedRisks | None
) -> tuple[str, ...]:
    return () if accepts(accepted, SPACE) else subject.pools.require_room(writes)


def check_filled_pools(subject: GuestWithSnapshots, snapshot: Snapshot | None) -> Iterator[Finding]:
    """Name the guest if a thin pool is full afterwards. Other storages fail the task instead of losing writes."""
    guest = subject.guest
    if snapshot is None or guest.node not in subject.pools.measured:
        return
    writes = [Write(guest.node, disk.storage, 0) for disk in snapshot.settings.disks]
    if state := snapshot.settings.options.get("vmstate"):
        writes.append(Write(guest.node, state.partition(":")[0], 0))
    for room in subject.pools.judge(writes):
        is_full = room.pool is not None and (room.pool.has_failed or not room.pool.free)
        if is_full and room.type == "lvmthin":
            text = _FILLED.format(storage=", ".join(room.storages), node=guest.node, guest=guest.label)
            yield Finding(Severity.BAD, text, room.advise())


_NO_ROOM = Text(
    "There is no room for the snapshot: {why}", code="guest.snapshot-no-space", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_NO_STATE_VOLUMES = Text(
    "The RAM of {guest} would be saved on {storage}, which does not allow VM state volumes",
    code="guest.snapshot-no-state-storage",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CHOOSE_STATE_STORAGE = Text("Leave out --ram, or choose another VM State storage in the VM's options")
_UNKNOWN = for_delegates(
    Text("Not checked: the room for the snapshot. {why}", code="guest.space-not-checked"), READ_FAILED
)
_TIGHT = Text(
    "There is little room for the snapshot, which grows with every write: {why}",
    code="guest.snapshot-crowds-storage",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_FILLED = Text(
    "The thin pool of {storage} on {node} has filled up or failed. {guest} cannot write, and its last writes may be lost",
    code="guest.pool-filled",
    traits=FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
