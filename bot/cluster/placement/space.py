"""What migrations write to the pools of their targets, and the findings for `room`'s verdict on that."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from bot.cluster.placement import transfer
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import format_guests
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.guests.needs import Disk
from bot.cluster.room import COPY_MARGIN, Room, Verdict, Write
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.overrides import SPACE

Arrivals = Mapping[NodeName, Sequence[Guest]]
"""The guests that each node may receive. One that is on the node now is taken to leave first and come back."""


def by_target(moves: Iterable[tuple[Guest, Iterable[NodeName]]]) -> Arrivals:
    """Count each guest on every node that it may go to. HA does not look at storages, and may send all to one."""
    arrivals: dict[NodeName, list[Guest]] = {}
    for guest, targets in moves:
        for target in targets:
            arrivals.setdefault(target, []).append(guest)
    return dict(sorted(arrivals.items()))


def copy_writes(model: ClusterModel, guest: Guest, target: NodeName, disks: Sequence[Disk]) -> Iterator[Write]:
    """Yield one write for each storage of `disks`. Only the guest's configuration decides its sizes."""
    replicas = model.replication_targets(guest)
    if guest.migrates_live and replicas and target not in {*replicas, guest.node}:
        return  # Proxmox VE refuses this before it copies anything (qemu-server 9.2.6, QemuMigrate.pm: prepare)
    for storage in sorted({disk.storage for disk in disks}):
        stored = [disk for disk in disks if disk.storage == storage]
        thin = [disk for disk in stored if transfer.is_thin(model, guest, disk)]
        full_size = sum(disk.size for disk in stored if disk not in thin)
        thin_size = sum(disk.size or 1 for disk in thin)  # a volume of unknown size can still be measured
        others = {*map(_name, model.local_disks(guest))}.difference(map(_name, thin)) if thin else set()
        yield Write(target, storage, full_size, guest.id, NodeName(guest.node), thin_size, tuple(sorted(others)))


def _name(disk: Disk) -> str:
    return disk.volume.partition(":")[2].rpartition("/")[2]


def judge_arrivals(model: ClusterModel, node: NodeName, guests: Iterable[Guest], *, worst_case: bool) -> list[Room]:
    """Judge the node's pools. Thin disks that were not measured count as empty or, with `worst_case`, as full."""
    writes: list[Write] = []
    residents = []
    for guest in guests:
        if guest.node == node:
            residents.append(guest)
            continue
        for write in copy_writes(model, guest, node, transfer.copied_disks(model, guest, node)):
            is_counted = worst_case or model.pools.volumes_of(write)
            writes.append(write if is_counted else replace(write, thin_size=0))
    return model.pools.judge([*writes, *_round_trips(model, node, residents, worst_case=worst_case)])


def _round_trips(model: ClusterModel, node: NodeName, guests: Sequence[Guest], *, worst_case: bool) -> Iterator[Write]:
    """Yield what each guest needs when it comes back, beyond the space that it has freed by leaving."""
    unmeasured: dict[str, list[Write]] = {}
    for guest in guests:
        disks = transfer.returning_disks(model, guest, node)
        for write in copy_writes(model, guest, node, disks):
            margin = int(sum(model.pools.volumes_of(write).values()) * (COPY_MARGIN - 1))
            inflating = [
                disk for disk in disks if disk.storage == write.storage and transfer.inflates(model, guest, disk)
            ]
            occupied = model.pools.occupied(node, write.storage, guest.id)
            growth = sum(max(0, disk.size - occupied.get(_name(disk), 0)) for disk in inflating)
            net = Write(node, write.storage, growth + margin, guest.id)
            if occupied or not growth:
                yield net
            else:
                unmeasured.setdefault(write.storage, []).append(net)
    for storage, writes in unmeasured.items():
        yield from _less_freed(model, node, storage, writes, worst_case=worst_case)


def _less_freed(
    model: ClusterModel, node: NodeName, storage: str, writes: Sequence[Write], *, worst_case: bool
) -> Iterator[Write]:
    """Unmeasured disks free at most all that the pool holds, and at least what the other disks cannot account for."""
    pool = model.pools.find(node, storage)
    freed = pool.size - pool.free if pool else 0
    if worst_case:
        residents = filter(None, (model.guest(resident.id) for resident in model.residents(node)))
        allocated = sum(disk.size for guest in residents for disk in guest.conditions.disks if disk.storage == storage)
        freed -= allocated - sum(write.size for write in writes)
    for write in writes:
        share = max(0, min(write.size, freed))
        freed -= share
        yield replace(write, size=write.size - share)


def _vmids(room: Room) -> tuple[int, ...]:
    return tuple(sorted({write.copy_of for write in room.writes}))


def find_shortage(
    model: ClusterModel, node: NodeName, earlier: Sequence[Guest], guests: Sequence[Guest]
) -> Text | None:
    """Say why the disks of `guests` do not fit beside those that the node receives `earlier`, if they do not."""
    rooms = _rooms_of(model, node, earlier, guests, worst_case=False)
    return next((_describe(model, room) for room in rooms if room.verdict is Verdict.NO_ROOM), None)


def may_get_tight(model: ClusterModel, node: NodeName, earlier: Sequence[Guest], guests: Sequence[Guest]) -> bool:
    rooms = _rooms_of(model, node, earlier, guests, worst_case=True)
    return any(room.verdict in {Verdict.TIGHT, Verdict.NO_ROOM} for room in rooms)


def _rooms_of(
    model: ClusterModel, node: NodeName, earlier: Sequence[Guest], guests: Sequence[Guest], *, worst_case: bool
) -> list[Room]:
    vmids = {guest.id for guest in guests if model.local_disks(guest)}
    rooms = judge_arrivals(model, node, (*earlier, *guests), worst_case=worst_case) if vmids else []
    return [room for room in rooms if vmids.intersection(_vmids(room))]


def _describe(model: ClusterModel, room: Room) -> Text:
    volumes = [volume for write in room.writes for volume in model.pools.inactive_volumes(write)]
    if not volumes:
        return room.describe()
    source = next(write.source for write in room.writes if model.pools.inactive_volumes(write))
    return _COUNTS_INACTIVE.format(why=room.describe(), node=source, volumes=" ".join(volumes))


def refuse_shortages(
    model: ClusterModel, arrivals: Arrivals, text: Text, alternative: Text | None
) -> Iterator[Finding]:
    """Refuse each pool without room. `text` has the code, and `alternative` is the fix besides making room."""
    for node, guests in arrivals.items():
        for room in judge_arrivals(model, node, guests, worst_case=False):
            if room.verdict is Verdict.NO_ROOM:
                names = format_guests(guest for guest in guests if guest.id in _vmids(room))
                why = text.format(guests=names, target=node, why=_describe(model, room))
                fix = join_texts((room.advise(), alternative), ". ") if alternative else room.advise()
                yield replace(blocker(why, fix, override=SPACE), subject=_subject(room))


def _subject(room: Room) -> Subject:
    return Subject((room.node,), _vmids(room), room.storages[0])


def warn_of_space(model: ClusterModel, arrivals: Arrivals) -> Iterator[Finding]:
    """Warn of the pools that get tight or may fill up, and of what overriding a refusal risks."""
    for node, guests in arrivals.items():
        likely = judge_arrivals(model, node, guests, worst_case=False)
        for room, worst in zip(likely, judge_arrivals(model, node, guests, worst_case=True), strict=True):
            if room.verdict is Verdict.NO_ROOM:
                continue
            if worst.verdict is Verdict.NO_ROOM:
                yield Finding(
                    Severity.WARNING, MAY_FILL.format(why=worst.describe()), _MEASURED_LATER, subject=_subject(room)
                )
            elif worst.verdict is Verdict.TIGHT:
                yield Finding(Severity.WARNING, TIGHT.format(why=worst.describe()), subject=_subject(room))
            elif room.verdict is Verdict.UNKNOWN and _is_active(model, room):
                yield Finding(Severity.WARNING, UNKNOWN.format(why=room.describe()), subject=_subject(room))
    yield from warn_of_destruction(model, arrivals)


def warn_of_destruction(model: ClusterModel, *cases: Arrivals) -> Iterator[Finding]:
    """Name the guests that lose their disks if a refusal is overridden and the pool does fill up."""
    endangered = {}
    for node, guests in chain.from_iterable(arrivals.items() for arrivals in cases):
        for room in judge_arrivals(model, node, guests, worst_case=False):
            exposed = _vmids(room) if room.verdict is Verdict.NO_ROOM else ()
            for guest in guests:
                if guest.id in exposed and transfer.unsafe_storages(model, guest).intersection(room.storages):
                    endangered[guest.id] = guest
    if endangered:
        names = format_guests(endangered.values())
        yield Finding(Severity.WARNING, _DESTROYS.format(guests=names), subject=Subject(guests=tuple(endangered)))


def _is_active(model: ClusterModel, room: Room) -> bool:
    """Other checks report a target without the storage."""
    usage = model.resources.rooms.get((room.node, room.storages[0]))
    return usage is not None and usage.is_there


def refuse_ha_shortages(model: ClusterModel, arrivals: Arrivals) -> Iterator[Finding]:
    return refuse_shortages(model, arrivals, _HA_FILLS, _KEEP_HA_AWAY)


def check_ha_arrivals(model: ClusterModel, arrivals: Arrivals) -> Iterator[Finding]:
    """Check the nodes among which HA chooses."""
    yield from refuse_ha_shortages(model, arrivals)
    yield from warn_of_space(model, arrivals)


_HA_FILLS = Text(
    "HA may copy the disks of {guests} to {target}, which has no room: {why}",
    code="placement.ha-no-space",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_KEEP_HA_AWAY = Text("Or keep these guests off that node with a strict HA rule or a restricted group")
_COUNTS_INACTIVE = Text(
    "{why}. Inactive volumes count in full. To measure them, run on {node}: `lvchange -ay -K {volumes}`"
)
TIGHT = Text(
    "Little space is left after the migration: {why}",
    code="placement.storage-tight",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
MAY_FILL = Text(
    "The thin volumes could not be measured. If they are full of data, they do not fit: {why}",
    code="evacuate.storage-overcommitted",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MEASURED_LATER = Text("The step tries to measure them again, and stops unless they fit. `--accept space` skips that")
UNKNOWN = Text(
    "Not checked: whether the disks fit. {why}", code="placement.space-unknown", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_DESTROYS = Text(
    "If the thin pool fills up during the copy, Proxmox VE does not notice, and destroys the disks of {guests}",
    code="placement.copy-may-destroy",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
