"""Which older backups the retention drops early because of a manual one, and whether one person may cause that."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from bot.actions.guest.backup.facts import NodeBackup
from bot.actions.guest.backup.reads import GuestArchives
from bot.actions.guest.backup.retention import find_displaced, find_kept, format_retention, parse_retention
from bot.actions.guest.facts import Selected
from bot.cluster.pve.vzdump_jobs import VzdumpJob
from bot.core.action import Finding, Severity
from bot.core.i18n import Text, join_texts
from bot.core.redact import MASK
from bot.core.timeparse import format_timestamp
from bot.core.units import SECOND_US

_DAY_S = 86_400


@dataclass(frozen=True)
class _Prune:
    """The next prune of one guest's unprotected backups, which are identified by their times.

    Attributes:
        new_s: The requested backup.
        next_job_s: The backup that the job makes just before it prunes; None without an enabled job.
    """

    scheduled: set[int]
    manual: set[int]
    new_s: int
    next_job_s: int | None
    retention: Mapping[str, int]
    utc_offset_s: int

    def _kept(self, times_s: set[int]) -> set[int]:
        upcoming = {self.next_job_s} if self.next_job_s else set()
        return find_kept(times_s | upcoming, self.retention, self.utc_offset_s)

    def find_dropped(self) -> set[int]:
        """Return the backups that this prune would keep without the new one."""
        existing = self.scheduled | self.manual
        return self._kept(existing) - self._kept({*existing, self.new_s})

    def drops_new(self) -> bool:
        return self.new_s not in self._kept({*self.scheduled, *self.manual, self.new_s})

    def find_further(self) -> set[int]:
        """Return the scheduled backups that the new one displaces, unless manual backups cost only one in all."""
        dropped = self.find_dropped() & self.scheduled
        if not self._has_displaced_before():
            return dropped if len(dropped) > 1 else set()
        # Any backup from the web interface can prune before the job does.
        at_once = find_displaced(self.scheduled | self.manual, self.new_s, None, self.retention, self.utc_offset_s)
        return dropped or (at_once & self.scheduled)

    def _has_displaced_before(self) -> bool:
        existing = self.scheduled | self.manual
        last_job_s = max(self.scheduled, default=0)
        recent = {at_s for at_s in self.manual if at_s > last_job_s}
        if (self._kept(existing - recent) - self._kept(existing)) & self.scheduled:
            return True
        # The job has already pruned what an older manual backup displaced. If there would be room for another
        # backup just before that one, it has displaced none.
        kept_now = find_kept(existing, self.retention, self.utc_offset_s)
        for at_s in (self.manual - recent) & self._kept({*existing, self.new_s}):
            if len(find_kept({*existing, at_s - 1}, self.retention, self.utc_offset_s)) <= len(kept_now):
                return True
        return False


def check_retention(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    for storage_id in dict.fromkeys(backup.storage_id for backup in backups):
        guests = [(backup, guest) for backup in backups if backup.storage_id == storage_id for guest in backup.guests]
        for backup, guest in guests:
            yield from (_describe_retention(backup, job) for job in _pruning_jobs(backup, guest))
        yield from _check_storage(storage_id, guests)
        if labels := [guest.label for backup, guest in guests if _is_short_lived(backup, guest)]:
            yield Finding(
                Severity.NOTE, _SHORT_LIVED.format(guests=", ".join(labels)), _PROTECT.format(storage=storage_id)
            )


def _is_short_lived(backup: NodeBackup, guest: Selected) -> bool:
    if backup.archives is None:
        return False
    jobs = [job for job in _pruning_jobs(backup, guest) if _retention(backup, job)]
    return any(_next_prune(backup, guest, job, backup.archives).drops_new() for job in jobs)


def _check_storage(storage_id: str, guests: Sequence[tuple[NodeBackup, Selected]]) -> Iterator[Finding]:
    """Name all guests in one finding of each kind, so that a long list fits on its card."""
    first: list[Text] = []
    further: list[Text] = []
    on_server = []
    is_unchecked = False
    for backup, guest in guests:
        has_retention = any(_retention(backup, job) for job in _pruning_jobs(backup, guest))
        if backup.archives is None:
            is_unchecked |= has_retention or backup.is_on_server
        elif has_retention:
            prunes = [_next_prune(backup, guest, job, backup.archives) for job in _pruning_jobs(backup, guest)]
            further_s = {at_s for prune in prunes for at_s in prune.find_further()}
            dropped_s = {at_s for prune in prunes for at_s in prune.find_dropped()}
            further += _name_backups(guest, further_s)
            first += _name_backups(guest, dropped_s - further_s)
        elif backup.is_on_server:
            archives = backup.archives.of(guest.entry)
            if any(archive.is_manual and not archive.is_protected for archive in archives):
                on_server.append(guest.label)

    fix = _PROTECT.format(storage=storage_id)
    if first:
        yield Finding(Severity.NOTE, _DROPS_EARLY.format(n=len(first), backups=join_texts(first, "\n")), fix)
    if further:
        yield Finding(Severity.WARNING, _DISPLACES.format(backups=join_texts(further, "\n")), fix)
    if on_server:
        yield Finding(Severity.WARNING, _MAY_DISPLACE.format(guests=", ".join(on_server)), fix)
    if further or on_server or is_unchecked:
        yield Finding(Severity.NOTE, _SECOND_PERSON)


def _name_backups(guest: Selected, times_s: set[int]) -> list[Text]:
    return [_BACKUP.format(guest=guest.label, moment=format_timestamp(at_s * SECOND_US)) for at_s in sorted(times_s)]


def _pruning_jobs(backup: NodeBackup, guest: Selected) -> Sequence[VzdumpJob | None]:
    """Each job prunes all of the guest's backups on its storage. None stands for a prune without a job."""
    return backup.jobs_on_storage(guest) or [None]


def _retention_options(backup: NodeBackup, job: VzdumpJob | None) -> Mapping[str, str]:
    """Take the retention of the job, else of the storage, else of the node (VZDump.pm: new)."""
    sources = (job.options if job else {}, backup.usable_storages[backup.storage_id].options, backup.defaults)
    return next((options for options in sources if parse_retention(options) is not None), {})


def _retention(backup: NodeBackup, job: VzdumpJob | None) -> dict[str, int]:
    return parse_retention(_retention_options(backup, job)) or {}


def _describe_retention(backup: NodeBackup, job: VzdumpJob | None) -> Finding:
    retention = format_retention(_retention(backup, job))
    if _retention_options(backup, job).get("prune-backups") == MASK:  # by the read-only login
        retention = MASK
    if retention and job:
        return Finding(Severity.NOTE, _JOB_RETENTION.format(job=job.id, retention=retention))
    if retention:
        return Finding(Severity.NOTE, _STORAGE_RETENTION.format(storage=backup.storage_id, retention=retention))
    if backup.is_on_server:
        fix = _PROTECT.format(storage=backup.storage_id)
        return Finding(Severity.NOTE, _SERVER_RETENTION.format(storage=backup.storage_id), fix)
    return Finding(Severity.NOTE, _KEPT.format(storage=backup.storage_id))


def _next_prune(backup: NodeBackup, guest: Selected, job: VzdumpJob | None, listing: GuestArchives) -> _Prune:
    archives = [archive for archive in listing.of(guest.entry) if not archive.is_protected]
    new_s = max(listing.listed_s, archives[0].at_s + 1 if archives else 0)
    next_job_s = None
    if job and job.is_enabled:
        starts_in_s = backup.starts_in_s(job)
        next_job_s = new_s + (_DAY_S if starts_in_s is None else max(1, starts_in_s))
    scheduled = {archive.at_s for archive in archives if not archive.is_manual}
    manual = {archive.at_s for archive in archives if archive.is_manual}
    return _Prune(scheduled, manual, new_s, next_job_s, _retention(backup, job), listing.utc_offset_s)


_JOB_RETENTION = Text(
    "Nothing is pruned now, but the new backup counts towards the retention of job {job} ({retention})",
    code="guest.backup-job-retention",
)
_STORAGE_RETENTION = Text(
    "Nothing is pruned now, but the new backup counts towards the retention on {storage} ({retention})",
    code="guest.backup-storage-retention",
)
_SERVER_RETENTION = Text(
    "Nothing is pruned now, but the new backup counts towards the retention of any prune job on the server of {storage}",
    code="guest.backup-server-retention",
)
_KEPT = Text("Nothing is pruned. The retention on {storage} keeps all backups", code="guest.backup-kept")
_BACKUP = Text("• {guest} from {moment}")
_DROPS_EARLY = Text(
    "The next prune will delete {n} older {n:backup|backups} early:\n{backups}", code="guest.backup-drops-early"
)
_SHORT_LIVED = Text("The job's next run will delete this new backup of {guests}", code="guest.backup-short-lived")
_DISPLACES = Text(
    "Manual backups would displace more than one scheduled backup. The retention would no longer keep:\n{backups}",
    code="guest.backup-displaces",
)
_MAY_DISPLACE = Text(
    "There is already a manual backup of {guests}. Another may displace a further backup when the server prunes",
    code="guest.backup-may-displace",
)
_PROTECT = Text(
    "To keep a backup, protect it in Proxmox VE: storage {storage}, Backups, Change Protection"
).with_web_link()
_SECOND_PERSON = Text(
    "A backup that may displace a further scheduled one needs a second person under every policy",
    code="guest.backup-needs-second-person",  # `commands/policy.py` enforces it
)
