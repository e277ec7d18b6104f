"""The manual backups that the bot has protected. No retention removes them, so `backups` reminds people of them."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from bot.cluster.backups.facts import BackupFacts, Location
from bot.cluster.backups.latest import Backup
from bot.cluster.backups.listing import Listing
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import Finding, Severity
from bot.core.i18n import Text, join_texts
from bot.core.times.ages import format_age
from bot.core.units import DAY_S

_OLD_S = 7 * DAY_S
_MAX_LISTED = 10


@dataclass(frozen=True)
class ProtectedBackup:
    vmid: int
    backup: Backup
    is_on_server: bool


def list_protected(facts: BackupFacts) -> list[ProtectedBackup]:
    """Return those on all storages, oldest first."""
    protected = []
    config = facts.from_member(facts.storages) or Storages()
    for location, listing in facts.contents.items():
        if not isinstance(listing, Listing):
            continue
        is_on_server = config.by_id[location.storage].type == "pbs"
        for (vmid, _), times_s in listing.protected_s.items():
            backups = (Backup(at_s, location.storage, location.node) for at_s in times_s)
            protected += [ProtectedBackup(vmid, backup, is_on_server) for backup in backups]
    return sorted(protected, key=lambda each: (each.backup.at_s, each.vmid))


def check_protected(protected: Sequence[ProtectedBackup], now_s: int, *, only_old: bool) -> Iterator[Finding]:
    selected = [each for each in protected if now_s - each.backup.at_s >= _OLD_S or not only_old]
    if not selected:
        return
    lines = []
    for each in selected[:_MAX_LISTED]:
        place = Location(each.backup.storage, each.backup.node)
        age = format_age(max(0, now_s - each.backup.at_s))
        lines.append(_LINE.format(vmid=str(each.vmid), storage=str(place), age=age))
    if len(selected) > _MAX_LISTED:
        lines.append(_MORE.format(n=len(selected) - _MAX_LISTED))
    advice = []
    if not all(each.is_on_server for each in selected):
        advice.append(_REMOVE)
    if on_server := sorted({each.backup.storage for each in selected if each.is_on_server}):
        advice.append(REMOVE_ON_SERVER.format(storage=", ".join(on_server)))
    text = _PROTECTED.format(n=len(selected), backups=join_texts(lines, "\n"))
    yield Finding(Severity.NOTE, text, join_texts(advice, ". "))


_PROTECTED = Text(
    "{n} manual {n:backup is|backups are} protected, and never pruned:\n{backups}", code="backup.protected"
)
_LINE = Text("• {vmid} on {storage}, {age}")
_MORE = Text("• {n} more, which --json lists")
_REMOVE = Text(
    "Remove unneeded ones in Proxmox VE: the storage's Backups, Change Protection, then Remove"
).with_web_link()
# The role DatastoreBackup, which storages often have, may not delete (proxmox-backup 4.2.15, datastore.rs: delete_snapshot).
REMOVE_ON_SERVER = Text(
    "To remove a backup from {storage}, use Proxmox Backup Server's own interface: in the datastore's Content, change "
    "its protection, then forget it. If it is a running VM's newest, the next backup reads the whole disks"
)
