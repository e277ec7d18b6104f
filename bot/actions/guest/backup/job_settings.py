"""The settings that a manual backup takes from its guests' jobs, and those that it cannot take.

One task serves all the listed guests of a node. Where their jobs disagree, it takes the setting that is safe for all.
The options are those of pve-guest-common 6.0.2, VZDump/Common.pm.
"""

import math
import re
from collections.abc import Callable, Iterator, Mapping, Sequence

from bot.actions.guest.backup.facts import NodeBackup
from bot.actions.guest.backup.protection import is_protected
from bot.actions.guest.facts import Selected
from bot.actions.guest.reads import STOPPED
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.pve.resources import LXC, QEMU
from bot.cluster.pve.vzdump_jobs import EXCLUDE_PATH, VzdumpJob
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.output.redact import MASK

_FORMAT_KEYS = ("compress", "pigz", "zstd", "pbs-change-detection-mode")
_NOTIFICATION_KEYS = ("mailto", "mailnotification", "notification-mode")  # each changes the meaning of the others
_ONLY_FOR = {"fleecing": QEMU, "tmpdir": LXC, "stdexcludes": LXC, "pbs-change-detection-mode": LXC}
_BUILT_IN = {"mailnotification": "always", "notification-mode": "auto"}


def _number(value: str, default: int, prefix: str = "^") -> int:
    match = re.search(prefix + "([0-9]{1,18})", value)
    return int(match[1]) if match else default


def fleecing_storage(value: str) -> str:
    """Return the storage in a `fleecing` option, or "" if fleecing is off."""
    fleecing = parse_properties(value, "enabled")
    return fleecing.get("storage", "") if parse_boolean(fleecing.get("enabled")) else ""


# For each safeguard, a sort key that puts the most cautious value first. "" stands for vzdump's default.
_CAUTION: Mapping[str, Callable[[str], float]] = {
    "bwlimit": lambda value: _number(value, 0) or math.inf,
    "ionice": lambda value: -_number(value, 7),
    "performance": lambda value: _number(value, 16, "max-workers="),
    "fleecing": lambda value: not fleecing_storage(value),
    "tmpdir": lambda value: not value,
    "stdexcludes": lambda value: not value or parse_boolean(value) is True,
}


def source_jobs(backup: NodeBackup, guest: Selected) -> list[VzdumpJob]:
    """Return the guest's jobs on the chosen storage or, if it has none there, its other jobs."""
    return backup.jobs_on_storage(guest) or backup.current_jobs(guest)


def _applies(key: str, guest: Selected) -> bool:
    return _ONLY_FOR.get(key) in {None, guest.entry.kind}


def _with_default(backup: NodeBackup, key: str, value: str | None) -> str:
    return value or backup.defaults.get(key) or _BUILT_IN.get(key, "")


def _job_values(backup: NodeBackup, key: str) -> list[str]:
    """Return the jobs' distinct values, with "" last if a job sets none."""
    guests = [guest for guest in backup.guests if _applies(key, guest)] or backup.guests
    values = {job.options.get(key, "") for guest in guests for job in source_jobs(backup, guest)}
    return sorted(values, reverse=True) or [""]


def _jobs_agree(backup: NodeBackup, key: str) -> bool:
    return len({_with_default(backup, key, value) for value in _job_values(backup, key)}) == 1


def _most_cautious(backup: NodeBackup, key: str) -> str:
    return min(_job_values(backup, key), key=lambda value: _CAUTION[key](_with_default(backup, key, value)))


def choose_options(backup: NodeBackup) -> dict[str, str]:
    """Return the options to pass, apart from the excluded paths."""
    agreed = [key for key in _FORMAT_KEYS if _jobs_agree(backup, key)]
    if all(_jobs_agree(backup, key) for key in _NOTIFICATION_KEYS):
        agreed += _NOTIFICATION_KEYS
    options = {key: _job_values(backup, key)[0] for key in agreed}
    options |= {key: _most_cautious(backup, key) for key in _CAUTION}
    if not _with_default(backup, "compress", options.get("compress")):
        options["compress"] = "zstd"  # vzdump's own default is not to compress
    return {key: value for key, value in options.items() if value}


def effective_option(backup: NodeBackup, key: str) -> str:
    return _with_default(backup, key, choose_options(backup).get(key))


def choose_excluded_paths(backup: NodeBackup) -> list[str]:
    """Return the paths that all jobs of all containers exclude. Any other would cost a container some of its data."""
    exclusions: list[tuple[str, ...]] = []
    for guest in backup.guests:
        if guest.entry.kind == LXC:
            exclusions += [job.excluded_paths for job in source_jobs(backup, guest)] or [()]
    first, *others = exclusions or [()]
    return [path for path in first if all(path in paths for paths in others)]


def includes_excluded_paths(backup: NodeBackup, guest: Selected) -> bool:
    """Return whether the container's archive gets files that its job leaves out."""
    return any(_lost_exclusions(backup, guest, job) for job in source_jobs(backup, guest))


def _lost_exclusions(backup: NodeBackup, guest: Selected, job: VzdumpJob) -> list[str]:
    kept = choose_excluded_paths(backup)
    return [path for path in job.excluded_paths if path not in kept] if guest.entry.kind == LXC else []


def describe_differences(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    nodes_by_difference: dict[tuple[str, str], list[str]] = {}
    nodes_by_paths: dict[str, list[str]] = {}
    for backup in backups:
        jobs = [job for guest in backup.guests for job in source_jobs(backup, guest)]
        yield from (Finding(Severity.NOTE, _HIDDEN.format(job=job.id)) for job in jobs if MASK in job.options.values())
        for difference in _differences_by_job(backup).items():
            nodes_by_difference.setdefault(difference, []).append(backup.node)
        if paths := ", ".join(choose_excluded_paths(backup)):
            nodes_by_paths.setdefault(paths, []).append(backup.node)
    for (job_id, settings), nodes in nodes_by_difference.items():
        yield Finding(Severity.NOTE, _DIFFERS.format(job=job_id, nodes=", ".join(nodes), settings=settings))
    for paths, nodes in nodes_by_paths.items():
        yield Finding(Severity.NOTE, _EXCLUDES_PATHS.format(nodes=", ".join(nodes), paths=paths))


def _differences_by_job(backup: NodeBackup) -> dict[str, str]:
    options = choose_options(backup)
    by_job: dict[str, list[str]] = {}
    for guest in backup.guests:
        for job in source_jobs(backup, guest):
            by_job.setdefault(job.id, []).extend(_find_differences(backup, guest, job, options))
    return {id_: ", ".join(dict.fromkeys(settings)) for id_, settings in by_job.items() if settings}


def _find_differences(backup: NodeBackup, guest: Selected, job: VzdumpJob, options: Mapping[str, str]) -> Iterator[str]:
    for key in (*_CAUTION, *_FORMAT_KEYS, *_NOTIFICATION_KEYS):
        wanted = job.options.get(key)
        if wanted and _applies(key, guest) and wanted != _with_default(backup, key, options.get(key)):
            yield f"{key} {wanted}"
    for path in _lost_exclusions(backup, guest, job):
        yield f"{EXCLUDE_PATH} {path}"
    if parse_boolean(job.options.get("protected")) and not is_protected(backup):
        yield "protected 1"
    if backup.mode_of(job) == "suspend" and guest.status != STOPPED and not backup.suspends(guest):
        yield "mode suspend"


_DIFFERS = Text(
    "Unlike job {job}, the backup on {nodes} does not use: {settings}",
    code="guest.backup-differs-from-job",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_EXCLUDES_PATHS = Text(
    "Like the job, the container backups on {nodes} leave out {paths}",
    code="guest.backup-excludes-paths",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_HIDDEN = Text(
    "Not checked: the mode, retention and limits of job {job}, which the read-only login hides",
    code="guest.backup-job-hidden",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
