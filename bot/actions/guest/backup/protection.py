"""Whether a manual backup is protected, so that it costs no other one.

A retention keeps a fixed number of backups, or one per period. A further backup takes the place of another as soon as
that number is reached, unless it is protected (pve-storage 9.1.7, Plugin.pm: prune_backups). Proxmox Backup Server
prunes in the same way, by jobs that the nodes cannot see.
"""

import re
from collections.abc import Iterator, Mapping, Sequence

from bot.actions.guest.backup.facts import NodeBackup
from bot.actions.guest.facts import Selected
from bot.cluster.backups.protected import REMOVE_ON_SERVER
from bot.cluster.parsing.property_string import parse_boolean
from bot.cluster.pve.vzdump_jobs import VzdumpJob, VzdumpJobs
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.output.redact import MASK
from bot.core.overrides import RETENTION

# The plugins with an update_volume_attribute (pve-storage 9.1.7). That of GlusterFS in version 8 has none.
_PROTECTING_TYPES = frozenset({"btrfs", "cephfs", "cifs", "dir", "nfs", "pbs"})


def is_protected(backup: NodeBackup) -> bool:
    """Return whether the task protects its backups. vzdump has one setting for all its guests."""
    return bool(_find_displacing(backup)) and _find_obstacle(backup) is None


def check_protection(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    """Name all guests of a storage in one note of each kind, so that a long list fits on its card."""
    protected: dict[str, list[str]] = {}
    unprotected: dict[str, list[str]] = {}
    for backup in backups:
        displacing = _find_displacing(backup)
        if not displacing:
            unprotected.setdefault(backup.storage_id, []).append(backup.labels)
        elif obstacle := _find_obstacle(backup):
            why, fix = obstacle
            labels = ", ".join(guest.label for guest in displacing)
            yield blocker(_DISPLACES.format(guests=labels, storage=backup.storage_id, why=why), fix, override=RETENTION)
        else:
            protected.setdefault(backup.storage_id, []).append(backup.labels)
    on_server = {backup.storage_id for backup in backups if backup.is_on_server}
    for id_, guests in protected.items():
        advice = REMOVE_ON_SERVER if id_ in on_server else _REMOVE
        yield Finding(Severity.NOTE, _PROTECTED.format(guests=", ".join(guests)), advice.format(storage=id_))
    for id_, guests in unprotected.items():
        yield Finding(Severity.NOTE, _UNPROTECTED.format(guests=", ".join(guests), storage=id_))


def _find_displacing(backup: NodeBackup) -> list[Selected]:
    return [guest for guest in backup.guests if _would_displace(backup, guest)]


def _would_displace(backup: NodeBackup, guest: Selected) -> bool:
    """Return whether a retention would count the new backup against an existing or a scheduled one."""
    jobs = _find_pruning_jobs(backup, guest)
    # Without a job, or beside it, any backup from the web interface can prune by the storage's retention.
    is_pruned = any(_prunes(backup, options) for options in ({}, *(job.options for job in jobs)))
    if not (is_pruned or backup.is_on_server):
        return False
    if backup.archives is None:
        return True
    has_backups = any(not archive.is_protected for archive in backup.archives.of(guest.entry))
    will_have_backups = any(job.is_enabled and not parse_boolean(job.options.get("protected")) for job in jobs)
    return has_backups or will_have_backups


def _find_pruning_jobs(backup: NodeBackup, guest: Selected) -> list[VzdumpJob]:
    """Include the jobs of other nodes, which prune a shared storage once the guest has migrated there."""
    jobs = backup.facts.job_files.by_node.get(backup.node, VzdumpJobs()).jobs if backup.is_shared else backup.jobs
    on_storage = (job for job in jobs if backup.storage_of(job) == backup.storage_id)
    return [job for job in on_storage if job.has_unknown_guests or backup.selects(job, guest.entry)]


def _prunes(backup: NodeBackup, job_options: Mapping[str, str]) -> bool:
    """Take the retention of the job, else of the storage, else of the node (pve-manager 9.2.11, VZDump.pm: new)."""
    for options in (job_options, backup.storage.options, backup.defaults):
        if retention := options.get("prune-backups"):
            periods = re.findall(r"keep-(\w+)=0*[1-9]", retention)
            return retention == MASK or (bool(periods) and "all" not in periods)  # the read-only login masks it
        if most := options.get("maxfiles"):  # Proxmox VE 8
            return most != "0"
    return False


def _find_obstacle(backup: NodeBackup) -> tuple[Text, Text] | None:
    """Return why vzdump would fail with `--protected 1`, and the fix (VZDump.pm: exec_backup_task)."""
    storage = backup.storage
    if storage.type not in _PROTECTING_TYPES:
        return _UNSUPPORTED.format(type=storage.type), _CHOOSE_ANOTHER
    limit = storage.options.get("max-protected-backups", "")
    if not limit.isdecimal():  # root has no limit by default, or with -1
        return None
    at_limit = [guest.label for guest in backup.guests if _count_protected(backup, guest) >= int(limit)]
    if not at_limit:
        return None
    why = _AT_LIMIT.format(guests=", ".join(at_limit), limit=limit)
    if not int(limit):
        return why, _RAISE_LIMIT.format(storage=backup.storage_id)
    return why, (_MAKE_WAY_ON_SERVER if backup.is_on_server else _MAKE_WAY).format(storage=backup.storage_id)


def _count_protected(backup: NodeBackup, guest: Selected) -> int:
    archives = backup.archives.of(guest.entry) if backup.archives else []
    return sum(archive.is_protected for archive in archives)


_PROTECTED = Text(
    "Nothing is pruned. The new backup of {guests} is protected, so it displaces no other and stays until it is removed",
    code="guest.backup-protected",
    traits=FindingTrait.DESCRIBES_RUN
    | FindingTrait.CAUTION
    | FindingTrait.NEVER_MERGED
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_REMOVE = Text(
    "To remove it later, in Proxmox VE: storage {storage}, Backups, Change Protection, then Remove"
).with_web_link()
_UNPROTECTED = Text(
    "Nothing is pruned. The new backup of {guests} displaces no other on {storage}, so it is not protected",
    code="guest.backup-kept",
    traits=FindingTrait.DESCRIBES_RUN
    | FindingTrait.CAUTION
    | FindingTrait.NEVER_MERGED
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_DISPLACES = Text(
    "The retention on {storage} would delete another backup of {guests} early, because the new one cannot be "
    "protected: {why}",
    code="guest.backup-displaces",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_UNSUPPORTED = Text("a storage of type {type} is not known to support that")
_AT_LIMIT = Text("max-protected-backups is {limit}, which allows no more for {guests}")
_CHOOSE_ANOTHER = Text("Choose another storage with --storage")
_MAKE_WAY = Text(
    "Remove a protected backup in Proxmox VE: storage {storage}, Backups, Change Protection, then Remove. "
    "Or choose another storage with --storage"
).with_web_link()
_MAKE_WAY_ON_SERVER = Text(
    "Remove a protected backup from {storage} in Proxmox Backup Server's own interface, under the datastore's Content. "
    "Or choose another storage with --storage"
)
_RAISE_LIMIT = Text("Raise max-protected-backups of {storage}, or choose another storage with --storage")
