"""What a rollback costs: data, settings and uptime."""

from collections.abc import Iterator

from bot.actions.guest.snapshots.facts import GuestWithSnapshots
from bot.cluster.backups.facts import BackupFacts
from bot.cluster.backups.latest import latest_backup
from bot.cluster.pve.guests.needs import format_volumes
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import truncate
from bot.core.output.redact import redact_log
from bot.core.overrides import SHARED_DISKS
from bot.core.times.ages import format_age
from bot.core.wording.guest_label import guest_label
from bot.core.wording.sizes import format_bytes

_MAX_VALUE = 60


def describe_losses(subject: GuestWithSnapshots, snapshot: Snapshot, backups: BackupFacts) -> Iterator[Finding]:
    label = subject.guest.label
    lost = _LOST.format(guest=label, time=subject.describe_time(snapshot))
    yield Finding(Severity.WARNING, lost, _describe_backup(subject, snapshot, backups))
    yield from _describe_settings(subject, snapshot)
    yield from subject.quote_description(snapshot)


def check_other_users(subject: GuestWithSnapshots, snapshot: Snapshot) -> Iterator[Finding]:
    if users := _find_other_users(subject, snapshot):
        yield blocker(_SHARED.format(guests=", ".join(users)), override=SHARED_DISKS)


def describe_downtime(subject: GuestWithSnapshots, snapshot: Snapshot, *, will_run: bool) -> Iterator[Finding]:
    label = subject.guest.label
    if subject.runs and will_run:
        yield Finding(Severity.WARNING, (_RESUMES if snapshot.has_ram else _BOOTS).format(guest=label))
    elif subject.runs:
        yield Finding(Severity.WARNING, _STAYS_DOWN.format(guest=label))
    elif will_run:
        yield Finding(Severity.WARNING, _STARTS.format(guest=label))
    # `rbd snap rollback` visits every object of the image (pve-storage 9.1.7, RBDPlugin.pm).
    on_ceph = [disk for disk in snapshot.settings.disks if subject.facts.model.storage_of(disk).type == "rbd"]
    if size := sum(disk.size for disk in on_ceph if disk.holds_data):
        yield Finding(Severity.WARNING, _SLOW_ON_CEPH.format(size=format_bytes(size)))


def _describe_backup(subject: GuestWithSnapshots, snapshot: Snapshot, backups: BackupFacts) -> Text:
    latest = latest_backup(backups, subject.guest.id)
    if latest.backup is None:
        return _BACKUP_UNKNOWN.format(why=latest.unknown) if latest.unknown else _NO_BACKUP
    text = _BACKUP if latest.backup.at_s > snapshot.taken_s else _OLDER_BACKUP
    sentences = [text.format(age=format_age(backups.now_s - latest.backup.at_s), storage=latest.backup.storage)]
    if latest.excluded_disks:
        sentences.append(_EXCLUDED.format(disks=", ".join(latest.excluded_disks)))
    return join_texts([*sentences, *filter(None, [latest.unknown])], ". ")


def _describe_settings(subject: GuestWithSnapshots, snapshot: Snapshot) -> Iterator[Finding]:
    current = subject.listed.current
    saved = snapshot.settings.options
    changes = [_describe_change(key, current.options.get(key, ""), saved.get(key, "")) for key in snapshot.changed]
    if changes:
        yield Finding(Severity.WARNING, _REVERTS.format(options=join_texts(changes, ", ")))
    saved_volumes = {disk.volume for disk in snapshot.settings.disks}
    if detached := [disk.volume for disk in current.disks if disk.volume not in saved_volumes]:
        yield Finding(Severity.WARNING, _DETACHES.format(volumes=format_volumes(detached)))
    state = subject.guest.state
    if state and state.pending:
        yield Finding(Severity.WARNING, _DROPS_PENDING.format(options=", ".join(state.pending)))


def _describe_change(key: str, now: str, saved: str) -> Text:
    """Name an option with its two values. Those that may hold secrets never leave the node, and are empty here."""
    if now == saved:
        return verbatim(key)
    return _CHANGE.format(key=key, now=_describe_difference(now, saved), saved=_describe_difference(saved, now))


def _describe_difference(value: str, other: str) -> Text:
    """Keep only the properties that `other` lacks, such as a disk's size."""
    properties = [part for part in redact_log(value).split(",") if part not in other.split(",")]
    return verbatim(truncate(",".join(properties), _MAX_VALUE)) if any(properties) else _UNSET


def _find_other_users(subject: GuestWithSnapshots, snapshot: Snapshot) -> list[str]:
    guest, model = subject.guest, subject.facts.model
    users = {user for disk in snapshot.settings.disks for user in model.volume_users(guest.node, disk)}
    return sorted(guest_label(user.id, user.name) for user in users if user.id != guest.id)


_LOST = Text(
    "Everything that {guest} has written since {time} is lost",
    code="guest.rollback-loses-data",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_BACKUP = Text("Last backup: {age}, on {storage}")
_OLDER_BACKUP = Text("The last backup is older than the snapshot: {age}, on {storage}")
_EXCLUDED = Text("Backups leave out {disks}")
_NO_BACKUP = Text("The guest has no backup")
_BACKUP_UNKNOWN = Text("The last backup is unknown. {why}")
_REVERTS = Text(
    "These settings revert: {options}",
    code="guest.rollback-reverts",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_DETACHES = Text(
    "These newer disks are detached, and kept as unused disks: {volumes}",
    code="guest.rollback-detaches",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_DROPS_PENDING = Text(
    "Pending changes are discarded: {options}",
    code="guest.rollback-drops-pending",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_SHARED = Text(
    "Other guests use these disks too, and lose the same data: {guests}",
    code="guest.rollback-shared-disks",
    traits=FindingTrait.LOSES_DATA,
)
_BOOTS = Text(
    "{guest} is stopped at once, without a shutdown, and is down until it has booted again",
    code="guest.rollback-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_RESUMES = Text(
    "{guest} is stopped at once, without a shutdown, and is down until its saved RAM is loaded",
    code="guest.rollback-ram-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_STARTS = Text(
    "The snapshot has RAM, so the rollback starts {guest}, which is stopped",
    code="guest.rollback-starts",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_STAYS_DOWN = Text(
    "{guest} is stopped at once, without a shutdown, and stays down until someone repairs and starts it",
    code="guest.rollback-stays-down",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_SLOW_ON_CEPH = Text(
    "Ceph rolls back all {size} of the disks while the guest is down. That takes minutes, or hours for large disks",
    code="guest.rollback-slow",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_CHANGE = Text("{key} ({now} → {saved})")
_UNSET = Text("not set")
