"""/pve-cluster backups: show which guests the backup jobs cover, and the age of each guest's last good backup."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from bot.cluster.backups import findings
from bot.cluster.backups.facts import Location
from bot.cluster.backups.failed_tasks import without_judged
from bot.cluster.backups.latest import Backup, listing_age_note, listing_age_s
from bot.cluster.backups.protected import ProtectedBackup, check_protected, list_protected
from bot.cluster.backups.status import BackupState, BackupStatusFacts, GuestBackups, StorageVerdict, followup_facts
from bot.cluster.health.guests.locks import check_backup_locks
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.task_context import with_task_context
from bot.cluster.host.logs.upgrade_log import UpgradeLog
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.selector import GuestSelector, resolve_guest
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.pve.vzdump_jobs import VzdumpJob
from bot.cluster.task_failures.findings import describe_failures, select_persistent
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import (
    NOT_QUERIED,
    Action,
    Cell,
    Finding,
    Json,
    NodeUnreachableError,
    PerNode,
    Report,
    Severity,
    Subcommand,
    Table,
)
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import NodeName, abbreviate, truncate

MAX_ROWS, MIN_ROWS = 10, 4
_ORDER = tuple(BackupState)


@dataclass(frozen=True)
class BackupsArgs:
    guest: GuestSelector | None = None
    node: NodeName | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts:
    backups: BackupStatusFacts
    failure_logs: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)
    upgrades: PerNode[UpgradeLog] = field(default=NOT_QUERIED, kw_only=True)

    @property
    def _failures(self) -> FailureFacts:
        history: PerNode[TaskHistory] = PerNode({**self.backups.tasks.by_node}, {})
        failures = FailureFacts(history, self.failure_logs, job_files=self.backups.job_files, upgrades=self.upgrades)
        return failures.on(self.backups.readers)


def report(args: BackupsArgs, gathered: Facts, _after: Facts) -> Report:
    facts = gathered.backups
    if not facts.readers or (facts.index.errors and not facts.guests):
        errors = (*facts.index.errors.values(), *facts.members.errors.values(), *facts.storages.errors.values())
        raise NodeUnreachableError(NO_MEMBER.format(why=next(iter(errors), NOT_MOUNTED)))
    statuses = sorted(_select(args, facts), key=_worst_first)
    failed = (*findings.check_backups(facts, statuses), *_failed_runs(gathered, statuses))
    problems = [
        *with_task_context(failed, gathered._failures),
        *_stale_locks(facts, statuses),
        *findings.check_unknown(statuses, facts),
    ]
    protected = _select_protected(args, facts, statuses)
    is_unknown = any(status.state is BackupState.UNKNOWN for status in statuses)
    has_warning = any(finding.level is Severity.WARNING for finding in problems)
    is_single = args.guest is not None
    rows = max(MIN_ROWS, MAX_ROWS - 2 * len(problems))  # findings take the room of rows on a phone
    result = Report(
        Severity.WARNING if has_warning else Severity.UNKNOWN if is_unknown else Severity.GOOD,
        _headline(statuses, is_single=is_single),
        pairs=tuple(_details(facts, statuses[0])) if is_single else (),
        findings=(
            *problems,
            *check_protected(protected, facts.now_s, only_old=not is_single),
            *_notes(facts, statuses, is_single=is_single),
        ),
        tables=(_table(facts, statuses[:rows]),) if statuses and not is_single else (),
        next=(MORE.format(n=len(statuses) - rows),) if len(statuses) > rows else (),
        data={**_data(facts, statuses), "protected": [_protected_data(facts, each) for each in protected]},
    )
    return lead_with_cause(result)


def _select(args: BackupsArgs, facts: BackupStatusFacts) -> list[GuestBackups]:
    nodes = sorted({*(facts.views.ids or facts.readers), *(guest.node for guest in facts.guests.values())})
    if args.node and args.node not in nodes:
        raise UserError(NO_SUCH_NODE.format(node=args.node, known=", ".join(nodes)))
    statuses = [status for status in facts.statuses if args.node in {None, status.guest.node}]
    if args.guest is None:
        return statuses
    if args.guest.id is None and facts.index.errors:
        raise NodeUnreachableError(NO_MEMBER.format(why=next(iter(facts.index.errors.values()))))
    namesakes = [status.guest for status in statuses if status.guest.name.lower() == args.guest.lower()]
    guest = resolve_guest(args.guest, namesakes if namesakes and args.guest.id is None else facts.guests.values())
    if args.node not in {None, guest.node}:
        raise UserError(ELSEWHERE.format(vmid=guest.id, home=guest.node, node=args.node))
    return [status for status in statuses if status.guest.id == guest.id]


def _select_protected(
    args: BackupsArgs, facts: BackupStatusFacts, statuses: Sequence[GuestBackups]
) -> list[ProtectedBackup]:
    """Without a filter, include those of deleted guests: nothing else would show them."""
    vmids = {status.guest.id for status in statuses}
    is_filtered = args.guest is not None or args.node is not None
    return [protected for protected in list_protected(facts) if protected.vmid in vmids or not is_filtered]


def _failed_runs(facts: Facts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    vmids = {status.guest.id for status in statuses}
    nodes = {status.guest.node for status in statuses}
    failures = without_judged(select_persistent(facts._failures.unresolved), facts.backups)
    return describe_failures(
        failure for failure in failures if (failure.vmid in vmids if failure.vmid else failure.node in nodes)
    )


def _stale_locks(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    selected = GuestIndex({status.guest.id: status.guest for status in statuses})
    locks = check_backup_locks(selected, facts.work, select_nodes(facts.tasks, facts.readers).by_node)
    return without_refused_changes(locks, facts.members)


def _worst_first(status: GuestBackups) -> tuple[bool, int, int, int]:
    last_s = status.latest.backup.at_s if status.latest.backup else 0
    return not status.is_overdue, _ORDER.index(status.state), last_s, status.guest.id


def _headline(statuses: Sequence[GuestBackups], *, is_single: bool) -> Text:
    if not statuses:
        return NO_GUESTS
    if is_single:
        return ONE.format(guest=findings.name_guests(statuses), state=STATES[statuses[0].state])
    counts = Counter(status.state for status in statuses)
    parts = (COUNT.format(n=n, state=STATES[state]) for state, n in counts.items())
    return HEADLINE.format(n=len(statuses), counts=join_texts(parts, " · "))


def _table(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Table:
    rows = (
        (truncate(findings.name_guests([status]), 22), STATES[status.state], _cause(facts, status))
        for status in statuses
    )
    return Table((GUEST, STATE, LAST), tuple(rows))


def _cause(facts: BackupStatusFacts, status: GuestBackups) -> Text:
    """Return the age of the last good backup, on the storage that explains the state if another has a newer one."""
    worst = next(iter(status.verdicts), None)
    if worst is None or status.state is BackupState.OK or worst.latest.backup == status.latest.backup:
        return _last(facts, status)
    return _LAST_ON.format(last=findings.format_last_backup(facts, worst), storage=worst.storage)


def _last(facts: BackupStatusFacts, status: GuestBackups) -> Text:
    is_unknown = status.latest.backup is None and (status.latest.unknown or status.why)
    return findings.UNKNOWN if is_unknown else findings.format_backup_age(facts, status.latest.backup)


def _details(facts: BackupStatusFacts, status: GuestBackups) -> Iterator[tuple[Text, Cell]]:
    yield NODE, status.guest.node
    yield LAST, _last(facts, status)
    if backup := status.latest.backup:
        yield STORAGE, str(Location(backup.storage, backup.node))
    if status.jobs:
        yield JOBS, ", ".join(f"{job.id} ({job.schedule})" for job in status.jobs)
    for storage, verdict in status.by_storage.items() if len(status.by_storage) > 1 else ():
        if storage:
            yield (
                verbatim(storage),
                join_texts((STATES[verdict.state], findings.format_last_backup(facts, verdict)), " · "),
            )


def _notes(facts: BackupStatusFacts, statuses: Sequence[GuestBackups], *, is_single: bool) -> Iterator[Finding]:
    covered = [status for status in statuses if status.jobs and status.state is not BackupState.EXEMPT]
    notes = [listing_age_note(facts)]
    if partial := [status for status in covered if status.latest.excluded_disks]:
        disks = [f"{status.guest.id} ({', '.join(status.latest.excluded_disks)})" for status in partial]
        notes.append(EXCLUDED.format(disks=abbreviate(disks)))
    if local := [
        status for status in covered if status.latest.backup and status.latest.backup.node == status.guest.node
    ]:
        notes.append(LOCAL.format(guests=findings.name_guests(local)))
    if not any(status.why for status in statuses):
        notes.append(next(filter(None, (status.latest.unknown for status in statuses)), None))
    notes += [NO_TASKS.format(node=node, why=why) for node, why in facts.tasks.errors.items() if node in facts.readers][
        :1
    ]
    if not facts.views.ring and len(facts.members.by_node) > 1 and not is_single:
        notes.append(ONE_HOST.format(node=facts.readers[0]))
    return (Finding(Severity.NOTE, note) for note in notes if note)


def _data(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> dict[str, Json]:
    return {
        "guests": [_guest_data(facts, status) for status in statuses],
        "jobs": None if facts.jobs is None else [_job_data(job) for job in facts.jobs],
        "not_listed": [
            {"storage": location.storage, "node": location.node or None, "error": why.render("en")}
            for location, why in facts.unlisted.items()
        ],
        "listing_age_s": listing_age_s(facts),
    }


def _guest_data(facts: BackupStatusFacts, status: GuestBackups) -> Json:
    guest, unknown = status.guest, status.why or status.latest.unknown
    return {
        "vmid": guest.id,
        "name": guest.name,
        "type": guest.kind,
        "node": guest.node,
        "state": status.state.value,
        "jobs": [job.id for job in status.jobs],
        "last_good": _backup_data(facts, status.latest.backup),
        "failed_verification": _backup_data(facts, status.latest.corrupt),
        "error": status.failure.error if status.failure else None,
        "excluded_disks": [*status.latest.excluded_disks],
        "unknown": unknown.render("en") if unknown else None,
        "storages": [_verdict_data(facts, verdict) for verdict in status.by_storage.values()],
    }


def _verdict_data(facts: BackupStatusFacts, verdict: StorageVerdict) -> Json:
    return {
        "storage": verdict.storage or None,
        "state": verdict.state.value,
        "last_good": _backup_data(facts, verdict.latest.backup),
        "error": verdict.failure.error if verdict.failure else None,
    }


def _backup_data(facts: BackupStatusFacts, backup: Backup | None) -> Json:
    if backup is None:
        return None
    age_s = max(0, facts.now_s - backup.at_s)
    return {"time": backup.at_s, "age_s": age_s, "storage": backup.storage, "node": backup.node or None}


def _protected_data(facts: BackupStatusFacts, protected: ProtectedBackup) -> Json:
    return {"vmid": protected.vmid, "backup": _backup_data(facts, protected.backup)}


def _job_data(job: VzdumpJob) -> Json:
    place: dict[str, Json] = {"node": job.node or None, "storage": job.storage or None}
    return {"id": job.id, "schedule": job.schedule, "enabled": job.is_enabled, **place}


STATES = {
    BackupState.FAILED: Text("failed", context="backup"),
    BackupState.OVERDUE: Text("overdue", context="backup"),
    BackupState.UNCOVERED: Text("no job", context="backup"),
    BackupState.UNKNOWN: findings.UNKNOWN,
    BackupState.PENDING: Text("pending", context="backup"),
    BackupState.OK: Text("up to date", context="backup"),
    BackupState.EXEMPT: Text("exempt", context="backup"),
    BackupState.TEMPLATE: Text("template", context="backup"),
}
HEADLINE = Text("Backups of {n} {n:guest|guests}: {counts}")
COUNT = Text("{n} {state}", context="backup count")
ONE = Text("Backup of {guest}: {state}")
NO_GUESTS = Text("There are no guests to back up")
GUEST, STATE, LAST = Text("Guest"), Text("State"), Text("Last good backup")
NODE, STORAGE, JOBS = Text("Node"), Text("Storage"), Text("Backup jobs")
_LAST_ON = Text("{last} ({storage})")
MORE = Text("{n} more {n:guest is|guests are} not shown. Name a guest, or add --node NODE or --json")
EXCLUDED = Text("Backups leave out these disks: {disks}", code="backup.excluded-disks")
LOCAL = Text("The newest backup is on the guest's own node, and would be lost with it: {guests}", code="backup.local")
NO_TASKS = Text("{node}: failed backup tasks not checked: {why}", code="backup.tasks-unreadable")
ONE_HOST = Text("The hosts are not in a running cluster. This shows only the guests of {node}", code="backup.one-host")
NO_MEMBER = Text("Cannot read the guests and storages. {why}")
NOT_MOUNTED = Text("No member has /etc/pve mounted. Run {suggestion}").suggest("diagnose")
NO_SUCH_NODE = Text("This cluster has no node “{node}”. Nodes: {known}")
ELSEWHERE = Text("Guest {vmid} is on {home}, not on {node}")

SUMMARY = Text("Show backup coverage and each guest's last good backup")
ACTION = Action(
    name="backups",
    group="guests",
    summary=SUMMARY,
    subcommands=(
        Subcommand(
            name="backups",
            summary=SUMMARY,
            examples=("backups", "backups 101", "backups --node pve02"),
            args=BackupsArgs,
            facts=Facts,
            followup_reads=lambda _args, facts: {
                **followup_facts(facts.backups),
                "failure_logs": facts._failures.log_reads(),
                "upgrades": facts._failures.upgrade_reads(),
            },
            report=report,
        ),
    ),
    help=Text(
        "Read-only. Compares the enabled jobs under Datacenter → Backup with the backups on their storages. A backup "
        "is good if it is complete and has not failed verification. It is overdue 6 hours after the longest gap in "
        "its job's schedule. Listings are kept for 5 minutes; a storage that cannot be listed means unknown."
    ),
)
