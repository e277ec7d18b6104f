"""The parts of a guest's details that need reads of their own: its IP addresses, last backup and snapshots."""

from collections.abc import Iterator
from dataclasses import dataclass

from bot.actions.guests.facts import UNKNOWN, Facts, ListedGuest
from bot.cluster.backups.facts import BackupFacts, Location
from bot.cluster.backups.latest import latest_backup, listing_age_s
from bot.cluster.pve.guests.addresses import AddressGap
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.cluster.pve.tasks.history import BACKUP
from bot.core.action import Cell, Finding, Json, Severity
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, abbreviate
from bot.core.silence import is_reader_error
from bot.core.times.ages import format_age

_MAX_ADDRESSES, _MAX_SNAPSHOTS = 4, 3
_MAX_ADDRESSES_IN_ALL = 100  # a guest can report any number
_MAX_LISTING_AGE_S = 330  # after 5 minutes, the cache gives a listing only if the next one takes too long


@dataclass(frozen=True)
class Detail:
    """One line of the details, with its JSON keys and the notes about it."""

    label: Text
    value: Cell
    data: dict[str, Json]
    findings: tuple[Finding, ...] = ()


def describe_addresses(guest: ListedGuest, facts: Facts, *, show_all: bool) -> Detail:
    node = NodeName(guest.node)
    answer = facts.addresses.by_node.get(node)
    if answer and not answer.gap:
        addresses = answer.addresses[:_MAX_ADDRESSES_IN_ALL]
        shown = abbreviate(answer.addresses, _MAX_ADDRESSES_IN_ALL if show_all else _MAX_ADDRESSES)
        data: dict[str, Json] = {"ip_addresses": [*addresses], "ip_addresses_unknown": None}
        return Detail(_ADDRESSES, shown or _NO_ADDRESS, data)
    error = facts.addresses.errors.get(node)
    if answer and answer.gap:
        is_container_silent = answer.gap is AddressGap.NO_ANSWER and guest.kind == "lxc"
        key, reason = answer.gap.value, _CONTAINER_SILENT if is_container_silent else _GAPS[answer.gap]
    else:
        key, reason = ("not-checked", _NOT_CHECKED) if error else _why_not_asked(guest, facts)
    data = {"ip_addresses": None, "ip_addresses_unknown": key}
    return Detail(_ADDRESSES, reason, data, tuple(explain_error(_ADDRESSES_NOT_CHECKED, error)))


def describe_gap(gap: AddressGap) -> Text:
    return _GAPS[gap]


def _why_not_asked(guest: ListedGuest, facts: Facts) -> tuple[str, Text]:
    if guest.is_template or guest.state == "stopped":
        return AddressGap.STOPPED.value, _GAPS[AddressGap.STOPPED]
    if guest.node not in facts.members.by_node:
        return "node-unreachable", _NODE_SILENT.format(node=guest.node)
    if guest.state not in {"running", UNKNOWN}:
        return "halted", _HALTED
    return "locked", _LOCKED


def describe_last_backup(guest: ListedGuest, facts: Facts) -> Detail:
    backups = facts.backups_of(guest.source)
    if not backups.readers:  # without the storages, nothing was searched
        error = facts.storages.errors.get(guest.source)
        data: dict[str, Json] = {"last_backup": None, "last_backup_unknown": True}
        return Detail(_LAST_BACKUP, _NOT_CHECKED, data, tuple(explain_error(_BACKUPS_NOT_CHECKED, error)))
    latest = latest_backup(backups, guest.id)
    findings = []
    if latest.unknown:
        text = latest.unknown if latest.unknown.code else _BACKUPS_NOT_CHECKED.format(why=latest.unknown)
        findings.append(Finding(Severity.NOTE, text, _SEE_BACKUPS.format(vmid=guest.id)))
    if latest.corrupt:
        text = _CORRUPT.format(vmid=guest.id, storage=latest.corrupt.storage)
        findings.append(Finding(Severity.WARNING, text, _SEE_BACKUPS.format(vmid=guest.id)))
    is_unknown = latest.unknown is not None or _is_listing_outdated(guest, facts, backups)
    data = {"last_backup": None, "last_backup_unknown": is_unknown}
    value = _UNKNOWN if is_unknown else _NO_BACKUP
    if backup := latest.backup:
        age_s = max(0, backups.now_s - backup.at_s)
        data["last_backup"] = {
            "time": backup.at_s,
            "age_s": age_s,
            "storage": backup.storage,
            "node": backup.node or None,
        }
        template = _BACKUP_OR_NEWER if is_unknown else _BACKUP
        value = template.format(age=format_age(age_s), storage=str(Location(backup.storage, backup.node)))
    if cached_minutes := listing_age_s(backups) // 60:
        value = _CACHED.format(value=value, n=cached_minutes)
    return Detail(_LAST_BACKUP, value, data, tuple(findings))


def _is_listing_outdated(guest: ListedGuest, facts: Facts, backups: BackupFacts) -> bool:
    age_s = listing_age_s(backups)
    ends_s = (task.ended_s for task in facts.tasks_of(guest) if task.type == BACKUP and task.ended_s)
    has_backup_since = age_s > 0 and max(ends_s, default=0) >= backups.now_s - age_s
    return has_backup_since or age_s > _MAX_LISTING_AGE_S


def describe_snapshots(guest: ListedGuest, facts: Facts, *, show_all: bool) -> Detail:
    answer = facts.guest_snapshots.by_node.get(guest.source)
    if answer is None:
        error = facts.guest_snapshots.errors.get(guest.source)
        return Detail(
            _SNAPSHOTS, _NOT_CHECKED, {"snapshots": None}, tuple(explain_error(_SNAPSHOTS_NOT_CHECKED, error))
        )
    newest_first = answer.snapshots[::-1]
    shown = newest_first if show_all else newest_first[:_MAX_SNAPSHOTS]
    parts = [_describe_snapshot(snapshot, answer.asked_at_s) for snapshot in shown]
    if len(shown) < len(newest_first):
        parts.append(_OLDER.format(n=len(newest_first) - len(shown)))
    data: dict[str, Json] = {"snapshots": [_snapshot_to_json(each, answer.asked_at_s) for each in newest_first]}
    return Detail(_SNAPSHOTS, join_texts(parts, ", ") if parts else _NO_SNAPSHOT, data)


def _describe_snapshot(snapshot: Snapshot, now_s: int) -> Text:
    remarks = [format_age(now_s - snapshot.taken_s) if snapshot.taken_s else _UNKNOWN]
    if snapshot.has_ram:
        remarks.append(_WITH_RAM)
    if snapshot.state:
        remarks.append(_UNFINISHED)
    return join_texts((verbatim(f"{snapshot.name} ("), join_texts(remarks, ", "), verbatim(")")), "")


def _snapshot_to_json(snapshot: Snapshot, now_s: int) -> Json:
    return {
        "name": snapshot.name,
        "time": snapshot.taken_s or None,
        "age_s": max(0, now_s - snapshot.taken_s) if snapshot.taken_s else None,
        "ram": snapshot.has_ram,
        "unfinished": bool(snapshot.state),
    }


def explain_error(text: Text, error: Text | None) -> Iterator[Finding]:
    """Leave an outdated reader to the processor, which reports it once for all reads."""
    if error and not is_reader_error(error):
        yield Finding(Severity.NOTE, text.format(why=error))


_ADDRESSES, _LAST_BACKUP, _SNAPSHOTS = Text("IP addresses"), Text("Last good backup"), Text("Snapshots")
_NOT_CHECKED, _UNKNOWN = Text("not checked", context="guest detail"), Text("unknown")
_NO_ADDRESS = Text("the guest has none")
_GAPS = {
    AddressGap.STOPPED: Text("none, the guest is stopped"),
    AddressGap.NO_AGENT: Text("unknown, the VM runs without the QEMU guest agent option"),
    AddressGap.BUSY: Text("unknown, the guest agent is busy"),
    AddressGap.NO_ANSWER: Text("unknown, the guest agent does not respond"),
    AddressGap.FROZEN: Text("unknown while the guest's file systems are frozen"),
    AddressGap.REFUSED: Text("unknown, the guest agent refused the query"),
    **dict.fromkeys((AddressGap.TOO_LONG, AddressGap.INVALID), Text("unknown, the guest's answer is unreadable")),
}
_CONTAINER_SILENT = Text("unknown, the container does not respond")
_NODE_SILENT = Text("unknown, the bot cannot ask {node}")
_HALTED = Text("unknown while the VM is paused or halted")
_LOCKED = Text("not checked while the VM is locked")
_ADDRESSES_NOT_CHECKED = for_delegates(
    Text("IP addresses not checked: {why}", code="guest.addresses-not-checked", traits=FindingTrait.IMPACT_GUESTS),
    READ_FAILED,
)
_BACKUP, _BACKUP_OR_NEWER = Text("{age}, on {storage}"), Text("{age}, on {storage}; there may be a newer one")
_CACHED = Text("{value} (listed {n} min ago)")
_NO_BACKUP = Text("none", context="feminine")
_BACKUPS_NOT_CHECKED = for_delegates(
    Text("Backups not checked: {why}", code="guest.backups-not-checked", traits=FindingTrait.IMPACT_GUESTS), READ_FAILED
)
_CORRUPT = Text(
    "The newest backup of guest {vmid} on {storage} failed verification",
    code="guest.backup-corrupt",
    traits=FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_SEE_BACKUPS = Text("See: {suggestion}").suggest("backups {vmid}")
_NO_SNAPSHOT = Text("none")
_WITH_RAM, _UNFINISHED = Text("with RAM"), Text("unfinished")
_OLDER = Text("{n} older (add --all)")
_SNAPSHOTS_NOT_CHECKED = for_delegates(
    Text("Snapshots not checked: {why}", code="guest.snapshots-not-checked", traits=FindingTrait.IMPACT_GUESTS),
    READ_FAILED,
)
