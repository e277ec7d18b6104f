"""Show a list of snapshots with the buttons that delete them, for `guests --snapshots` and `storage STORAGE`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from shlex import quote

from bot.cluster.health.facts import Facts
from bot.cluster.health.listing import MAX_ROWS
from bot.cluster.health.storage.snapshot_room import FREE_FIRST
from bot.cluster.health.storage.snapshots import BlockedMigration, ListedSnapshot, SnapshotFacts, SnapshotOrigin
from bot.core.action import Cell, Finding, Json, Report, Severity, Subject, Table
from bot.core.attachments import NavButton
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import MAX_SELECTED, guest_type
from bot.core.i18n import Language, Text, join_texts, per_language, verbatim
from bot.core.names import NodeName, truncate
from bot.core.silence import is_reader_error
from bot.core.times.ages import format_age
from bot.core.wording.guest_label import guest_label
from bot.core.wording.sizes import format_bytes

_MAX_BUTTONS = 5
_MAX_LABEL = 30  # a label "may truncate with ~30 characters" (@slack/types, `Button.text`)


def with_snapshots(
    report: Report, snapshots: Sequence[ListedSnapshot], facts: SnapshotFacts, health: Facts, *, show_all: bool
) -> Report:
    """Give `report` the table of the first snapshots, and buttons for the first of those that can be deleted."""
    now_s = max((index.asked_at_s for index in facts.index.by_node.values()), default=0)
    shown = snapshots if show_all else snapshots[:MAX_ROWS]
    steps = []
    if len(shown) < len(snapshots):
        steps.append(_MORE.format(shown=len(shown), n=len(snapshots)))
    return replace(
        report,
        tables=(_build_table(shown, now_s),) if shown else (),
        next=(*report.next, *steps),
        buttons=(*report.buttons, *_delete_buttons(shown, health)),
        data={**report.data, "snapshots": [_to_json(snapshot, now_s) for snapshot in snapshots]},
    )


def explain_snapshots(snapshots: Sequence[ListedSnapshot], facts: SnapshotFacts) -> Iterator[Finding]:
    """Say how to remove what a deleted replication job has left, and what the list lacks. All of these are notes."""
    leftovers = [snapshot for snapshot in snapshots if snapshot.origin is SnapshotOrigin.REMOVED_JOB]
    if leftovers:
        largest = max(leftovers, key=lambda snapshot: snapshot.size or 0)
        commands = "; ".join(f"zfs destroy {quote(f'{part.dataset}@{part.name}')}" for part in largest.on_zfs)
        text = _LEFTOVER.format(vmid=str(largest.vmid), node=largest.node, size=format_bytes(largest.size or 0))
        fix = _DESTROY.format(node=largest.node, commands=commands)
        yield Finding(Severity.NOTE, text, fix, subject=Subject((NodeName(largest.node),), (largest.vmid,)))
    if stuck := sum(snapshot.needs_room and not snapshot.is_replica for snapshot in snapshots):
        yield Finding(Severity.NOTE, _NEEDS_ROOM.format(n=stuck), FREE_FIRST)
    for read, text in ((facts.index, _NOT_READ), (facts.zfs, _ZFS_NOT_READ), (facts.replication, _JOBS_NOT_READ)):
        for node, why in read.errors.items():
            if not is_reader_error(why):  # the processor reports that once for all reads
                yield Finding(Severity.NOTE, text.format(node=node, why=why), subject=Subject((node,)))


def _delete_buttons(snapshots: Sequence[ListedSnapshot], health: Facts) -> list[NavButton]:
    """Return a button for each name. It covers all the guests that are shown with a snapshot of that name.

    If there are several names, the first button opens the form with the snapshots of all those guests.
    """
    guests_by_name: dict[str, dict[str, int]] = {}  # a replica has the word of its original
    for snapshot in snapshots:
        word = _select_guest(snapshot, health) if snapshot.can_delete else ""
        if word:
            guests_by_name.setdefault(snapshot.name, {})[word] = snapshot.vmid
    buttons = []
    if len(guests_by_name) > 1:
        words = [*dict.fromkeys(word for guests in guests_by_name.values() for word in guests)][:MAX_SELECTED]
        buttons.append(NavButton(_CHOOSE, f"guest delsnapshot {','.join(words)}", has_form=True))
    for name, guests in guests_by_name.items():
        words = [*guests][:MAX_SELECTED]
        text = _DELETE.format(vmid=str(guests[words[0]])) if len(words) == 1 else _DELETE_SEVERAL.format(n=len(words))
        label = per_language(partial(_fit_name, text, name))
        buttons.append(NavButton(label, f"guest delsnapshot {','.join(words)} {name}", has_form=True))
    return buttons[:_MAX_BUTTONS]


def _fit_name(label: Text, name: str, language: Language) -> str:
    """Drop the first words of a name that a phone would cut off. Dated names differ only at their end."""
    words = name.split("-")
    for shown in (name, *("…" + "-".join(words[first:]) for first in range(1, len(words)))):
        rendered = label.format(name=shown).render(language)
        if len(rendered) <= _MAX_LABEL:
            return rendered
    return label.format(name=name).render(language)


def _select_guest(snapshot: ListedSnapshot, health: Facts) -> str:
    """Return the word that selects the guest, or "". Standalone hosts can share a VMID."""
    usages = [health.cluster_usage] if health.views.ids else []
    usages += [health.usage_by_node[host] for host in health.standalone_hosts]
    if sum(snapshot.vmid in usage.guests for usage in usages) <= 1:
        return str(snapshot.vmid)
    name = snapshot.guest.name.lower() if snapshot.guest else ""
    namesakes = sum(guest.name.lower() == name for usage in usages for guest in usage.guests.values())
    return name if namesakes == 1 and not name.isdecimal() else ""


def _build_table(snapshots: Sequence[ListedSnapshot], now_s: int) -> Table:
    has_sizes = any(snapshot.size is not None for snapshot in snapshots)
    rows = []
    for snapshot in snapshots:
        age: Cell = format_age(max(0, now_s - snapshot.taken_s)) if snapshot.taken_s else "?"
        row = [_ON_NODE.format(guest=_name_guest(snapshot), node=snapshot.node), _describe(snapshot), age]
        if has_sizes:
            row.append("?" if snapshot.size is None else format_bytes(snapshot.size))
        rows.append(tuple(row))
    return Table((*_COLUMNS, _SIZE) if has_sizes else _COLUMNS, tuple(rows))


def _name_guest(snapshot: ListedSnapshot) -> Cell:
    guest = snapshot.guest
    if guest is None:
        return _NO_GUEST.format(vmid=str(snapshot.vmid))
    return f"{guest_type(guest.kind)} {guest_label(guest.id, truncate(guest.name, 30))}"


def _describe(snapshot: ListedSnapshot) -> Text:
    if snapshot.origin is SnapshotOrigin.REMOVED_JOB:
        return _OF_REMOVED_JOB
    if snapshot.origin is SnapshotOrigin.REPLICATION:
        return _OF_JOB
    name = truncate(snapshot.name, 40)
    if snapshot.origin is SnapshotOrigin.OTHER:
        return (_OTHERS if snapshot.count > 1 else _OTHER).format(name=name, n=snapshot.count - 1)
    lock = snapshot.guest.lock if snapshot.guest else ""
    remarks = (
        _BLOCKS.get(snapshot.blocks),
        _REPLICA if snapshot.is_replica else None,
        _WITH_RAM if snapshot.has_ram else None,
        _UNFINISHED if snapshot.is_unfinished else None,
        _LOCKED.format(lock=truncate(lock, 20)) if lock else None,
    )
    if not any(remarks):
        return verbatim(name)
    return join_texts((verbatim(f"{name} ("), join_texts(filter(None, remarks), ", "), verbatim(")")), "")


def _to_json(snapshot: ListedSnapshot, now_s: int) -> Json:
    return {
        "guest": snapshot.vmid,
        "node": snapshot.node,
        "name": snapshot.name,
        "origin": snapshot.origin.value,
        "count": snapshot.count,
        "time": snapshot.taken_s or None,
        "age_s": max(0, now_s - snapshot.taken_s) if snapshot.taken_s else None,
        "storages": [*sorted(snapshot.storages)],
        "size_bytes": snapshot.size,
        "ram": snapshot.has_ram,
        "unfinished": snapshot.is_unfinished,
        "replica": snapshot.is_replica,
        "blocks_migration": snapshot.blocks.value if snapshot.blocks else None,
    }


_COLUMNS = (Text("Guest"), Text("Snapshot"), Text("Taken"))
_SIZE = Text("Holds")
_ON_NODE = Text("{guest} on {node}")
_NO_GUEST = Text("{vmid} (no such guest)")
_BLOCKS: dict[BlockedMigration | None, Text] = {
    BlockedMigration.ANY: Text("blocks migration"),
    BlockedMigration.LIVE: Text("blocks live migration"),
}
_REPLICA, _WITH_RAM, _UNFINISHED = Text("replica"), Text("with RAM"), Text("unfinished")
_LOCKED = Text("guest locked: {lock}")
_OF_JOB = Text("last replication")
_OF_REMOVED_JOB = Text("replication (its job is gone)")
_OTHER = Text("{name} (only in ZFS)")
_OTHERS = Text("{name} and {n} newer (only in ZFS)")
# A phone cuts off the end of a label, so the guest comes first.
_DELETE = Text("{vmid}: delete {name}…")
_DELETE_SEVERAL = Text("{n} guests: delete {name}…")
_CHOOSE = Text("Delete several…")
_MORE = Text("Showing {shown} of {n} snapshots. For the others, add --all")
_LEFTOVER = Text(
    "A replication snapshot of guest {vmid} holds {size} on {node}, and its job is gone",
    code="storage.leftover-snapshot",
    traits=FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_DESTROY = Text("Proxmox VE does not list that snapshot. If its data is not needed, run on {node}: `{commands}`")
_NEEDS_ROOM = Text(
    "{n} {n:snapshot|snapshots} cannot be deleted on a full storage, because QEMU writes before it frees their space",
    code="storage.deletion-needs-room",
    traits=FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_READ = for_delegates(
    Text(
        "Snapshots not checked: {why}",
        code="storage.snapshots-not-checked",
        traits=FindingTrait.DATA_RISK
        | FindingTrait.NOT_CHECKED
        | FindingTrait.OUTAGE_IF_PROBLEM
        | FindingTrait.IMPACT_GUESTS,
    ),
    READ_FAILED,
)
_ZFS_NOT_READ = for_delegates(
    Text(
        "The ZFS snapshots on {node} and their sizes were not read: {why}",
        code="storage.sizes-not-read",
        traits=FindingTrait.DATA_RISK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    READ_FAILED,
)
_JOBS_NOT_READ = for_delegates(
    Text(
        "The replication jobs were not read: {why}",
        code="storage.jobs-not-read",
        traits=FindingTrait.DATA_RISK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    READ_FAILED,
)
