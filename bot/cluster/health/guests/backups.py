"""Check for failed, overdue and missing backups. Listings are slow, so `status` takes the result of the last poll."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from bot.cluster.backups import findings, status
from bot.cluster.backups.facts import FIELD
from bot.cluster.backups.findings import check_backups, check_namespaces, check_unknown
from bot.cluster.backups.status import BackupState, BackupStatusFacts, GuestBackups, StorageVerdict
from bot.cluster.health.declaration import NODE, Alert, InRollout, InStatus, Topic, Unknown, declare
from bot.cluster.health.facts import Facts
from bot.core.action import Finding, FollowupReads, PerNode
from bot.core.i18n import Text
from bot.core.units import DAY_S

AGE, COVERAGE, DATA, LOCK = "backups", "backup-coverage", "backup-data", "backup-lock"
FOLLOW_GUESTS = frozenset({AGE, COVERAGE, DATA})
"""The kinds whose incidents follow their guests. A locked guest cannot migrate."""


@dataclass(frozen=True)
class FactsWithBackups(Facts):
    """The health facts and those of backups. With plain `Facts`, the check finds nothing."""

    backups: BackupStatusFacts = field(kw_only=True)


def followup_facts(facts: FactsWithBackups) -> FollowupReads:
    """Read nothing if no guest needs a backup, and list no storage on a cluster without backup jobs."""
    if not _is_checked(facts):
        return {}
    reads = dict(status.followup_facts(facts.backups))
    if not facts.backups.jobs:
        reads.pop(f"{FIELD}.listings", None)
    return reads


def _is_checked(facts: FactsWithBackups) -> bool:
    backups = facts.backups
    if backups.jobs is None or backups.exemptions.all:
        return False
    return bool(backups.jobs) or any(usage.guests for usage in facts.usage_by_node.values())


def check(facts: Facts) -> Iterator[Finding]:
    """Yield findings by node. The guests of an absent node are left to the checks that report the node."""
    if not (isinstance(facts, FactsWithBackups) and _is_checked(facts)) or facts.backups.unreadable:
        return
    backups = facts.backups
    by_node: dict[str, list[GuestBackups]] = {node: [] for node in backups.readers}
    new_guests = []
    for backup in backups.statuses:
        if backup.guest.node not in by_node:
            continue
        if _is_new_and_uncovered(backups, backup) or _is_new_and_empty(backups, backup):
            new_guests.append(backup)
        else:
            by_node[backup.guest.node].append(backup)
    yield from findings.lead_with_overdue(
        finding for statuses in by_node.values() for finding in check_backups(backups, statuses)
    )
    for finding in check_backups(backups, new_guests):
        yield replace(finding, text=finding.text.format(is_new=True))
    yield from check_namespaces(backups, backups.statuses)
    yield from check_unknown([backup for statuses in by_node.values() for backup in statuses], backups)


def _is_new_and_uncovered(backups: BackupStatusFacts, backup: GuestBackups) -> bool:
    """Give people a day to add a new guest to a job, before that alerts."""
    return backup.state is BackupState.UNCOVERED and backups.now_s - backups.changed_s(backup.guest.id) < DAY_S


def _is_new_and_empty(backups: BackupStatusFacts, backup: GuestBackups) -> bool:
    """Give people the same day to include a disk. Every backup's lock changes the file too, which does not count."""
    is_recent = backups.now_s - backups.changed_s(backup.guest.id) < DAY_S
    return backup.state is BackupState.EMPTY and is_recent and backups.is_edited(backup.guest)


def unchecked(facts: FactsWithBackups) -> Iterator[str]:
    """Yield `TOPIC` or `TOPIC NODE` wherever the absence of a finding is no evidence that backups work."""
    backups = facts.backups
    if backups.jobs is not None and not _is_checked(facts):
        if not (backups.exemptions.all or facts.metrics.by_node):  # there may be guests
            yield from (COVERAGE, DATA)
        return
    if backups.unreadable:
        yield from (AGE, COVERAGE, DATA)
        return
    if backups.options.any is None:
        yield DATA
    for node in sorted({*backups.views.ids, *facts.nodes} - {*backups.readers}):
        yield from (f"{AGE} {node}", f"{COVERAGE} {node}")
    unread = {*backups.tasks.errors, *backups.logs.errors}
    undecided = {backup.guest.node for backup in backups.statuses if _is_undecided(backup)}
    yield from (f"{AGE} {node}" for node in sorted({*unread, *undecided, *backups.failed_tasks} & {*backups.readers}))
    yield from sorted(
        {f"{COVERAGE} {backup.guest.node}" for backup in backups.statuses if _is_new_and_uncovered(backups, backup)}
    )


def unchecked_guests(facts: FactsWithBackups) -> Iterator[str]:
    """Yield the gaps of `unchecked` by guest: `TOPIC VMID`, `TOPIC VMID STORAGE`, or `TOPIC NODE` for unread tasks."""
    backups = facts.backups
    if not _is_checked(facts) or backups.unreadable:
        return
    read = backups.finished_tasks.keys() - backups.logs.errors.keys()
    yield from (f"{AGE} {node}" for node in sorted({*(backups.views.ids or facts.nodes)} - read))
    without_data = backups.options.any.without_data if backups.options.any else frozenset()
    for backup in backups.statuses:
        if backup.state is BackupState.EXEMPT:
            continue
        if backup.guest.id in without_data and backup.state is not BackupState.TEMPLATE:
            yield f"{DATA} {backup.guest.id}"
        vmid, is_unseen = backup.guest.id, backup.guest.node not in backups.readers or (backup.why and not backup.jobs)
        if is_unseen or _is_new_and_uncovered(backups, backup):
            yield from (f"{AGE} {vmid}", f"{COVERAGE} {vmid}")
            continue
        storages = {verdict.storage for verdict in backup.verdicts if verdict.why or _is_awaited(verdict)}
        tied = {job.storage for job in (*backup.jobs, *backup.idle_jobs) if job.is_enabled and job.node}
        if tied and backups.now_s - backups.changed_s(vmid) < DAY_S and backups.is_edited(backup.guest):
            # It may have just moved, and may return to the jobs of its usual node.
            storages |= tied - {job.storage for job in backup.jobs}
            if all(job.node for job in backup.jobs):
                yield f"{COVERAGE} {vmid}"
        yield from (f"{AGE} {vmid} {storage}".rstrip() for storage in sorted(storages))


def _is_awaited(verdict: StorageVerdict) -> bool:
    return verdict.state is BackupState.PENDING and bool(verdict.job and verdict.job.max_interval_s)


def _is_undecided(backup: GuestBackups) -> bool:
    """Leave out a guest whose jobs never recur, which would stay pending for good."""
    is_awaited = backup.state is BackupState.PENDING and any(map(_is_awaited, backup.verdicts))
    is_unverified = backup.state is BackupState.OK and not backup.is_listed
    return is_awaited or is_unverified or backup.state is BackupState.UNKNOWN


def _reads(facts: Facts) -> Sequence[PerNode[Any]]:
    if not isinstance(facts, FactsWithBackups):
        return ()
    backups = facts.backups
    reads = (
        backups.job_files,
        backups.tasks,
        backups.index,
        backups.pools,
        backups.options,
        backups.change_times,
        backups.logs,
    )
    if backups.jobs is None:
        return (backups.job_files,)
    return reads if _is_checked(facts) else ()


def _unknown(kind: str) -> Unknown:
    def select(facts: Facts) -> Iterator[str]:
        gaps = (gap.partition(" ") for gap in (unchecked(facts) if isinstance(facts, FactsWithBackups) else ()))
        return (node for topic, _, node in gaps if topic == kind)

    return select


CHECK = declare(
    "backups",
    check,
    Topic(AGE, Text("backups"), _reads, unknown=_unknown(AGE)),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    command="backups",
    alerts=(
        Alert(
            AGE,
            {NODE: (findings.FAILED, findings.TASK_FAILED, findings.CORRUPT, findings.OVERDUE)},
            resolved=(
                Text("The reported backup problem no longer affects {n:guest|guests} {guests}"),
                Text("The reported backup problem no longer affects {node}"),
            ),
        ),
        Alert(
            COVERAGE,
            {NODE: (findings.UNCOVERED,)},
            unknown=_unknown(COVERAGE),
            only_if=lambda finding: "is_new" not in finding.text.values,
            resolved=(
                Text("{n:Guest|Guests} {guests} no longer {n:lacks|lack} a backup job"),
                Text("The reported guests of {node} no longer lack a backup job"),
            ),
        ),
        Alert(
            DATA,
            {NODE: (findings.EMPTY,)},
            unknown=_unknown(DATA),
            only_if=lambda finding: "is_new" not in finding.text.values,
            resolved=(
                Text("The reported backup problem no longer affects {n:guest|guests} {guests}"),
                Text("The reported backup problem no longer affects {node}"),
            ),
        ),
    ),
    without_alert=(
        *("backup.cached-listing", "backup.dumpdir", "backup.jobs-unreadable", "backup.not-listed"),
        *(findings.SHARED_NAMESPACE.code, findings.SHARED_VMIDS.code, "backup.ambiguous", "backup.namespace-masked"),
        *("backup.unknown-guests", "backup.unknown-schedule"),
    ),
)
