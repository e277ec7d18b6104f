"""Word the verdicts on guests' backups as findings, for `backups`, `diagnose` and the health watch."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from bot.cluster.backups.latest import Backup
from bot.cluster.backups.status import BackupState, BackupStatusFacts, Failure, GuestBackups
from bot.core.action import Finding, Severity, Subject
from bot.core.ages import format_age
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

_MAX_NAMED = 5
_SUDO_REFUSED = "ssh.sudo-refused"


def check_backups(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    """Yield one finding for each kind of trouble among `statuses`, with the details of the oldest backup."""
    oldest_first = sorted(statuses, key=lambda one: one.latest.backup.at_s if one.latest.backup else 0)
    failed = [one for one in oldest_first if one.state is BackupState.FAILED]
    if errors := [(one, one.failure) for one in failed if one.failure]:
        (first, failure), group = errors[0], [one for one, _ in errors]
        text = FAILED.format(vmid=first.guest.id, error=failure.error)
        yield _finding(facts, text, READ_LOG.format(node=failure.task.node), group)
    covered = {one.guest.node for one in statuses if one.jobs and one.state is not BackupState.EXEMPT}
    if tasks := [failure for node, failure in sorted(facts.failed_tasks.items()) if node in covered]:
        yield _task_finding(facts, tasks)
    if corrupt := [one for one in failed if not one.failure]:
        yield _finding(facts, CORRUPT, BACK_UP_AGAIN, corrupt)
    if overdue := [one for one in oldest_first if one.state is BackupState.OVERDUE]:
        job = min(overdue[0].jobs, key=lambda job: job.max_interval_s or 1 << 40)
        fix = CHECK_JOB.format(job=job.id, schedule=job.schedule, node=overdue[0].guest.node)
        yield _finding(facts, OVERDUE, fix, overdue)
    if uncovered := [one for one in statuses if one.state is BackupState.UNCOVERED]:
        idle = dict.fromkeys(job for one in uncovered for job in one.idle_jobs)
        causes = [(TIED if job.is_enabled else DISABLED).format(job=job.id, node=job.node) for job in idle]
        yield _finding(facts, UNCOVERED, join_texts((*causes[:2], ADD_JOB), ". "), uncovered)


def check_unknown(statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    """Yield the first few reasons why a state is unknown. A restricted sudoers list is a choice, so only a note."""
    groups: dict[str, tuple[Text, list[GuestBackups]]] = {}
    for one in statuses:
        if one.why:
            groups.setdefault(one.why.render("en"), (one.why, []))[1].append(one)
    for why, group in [*groups.values()][:3]:
        is_refused = getattr(why.values.get("why"), "code", "") == _SUDO_REFUSED
        yield Finding(Severity.NOTE if is_refused else Severity.UNKNOWN, why, subject=_subject(group))


def _finding(facts: BackupStatusFacts, text: Text, fix: Text, group: Sequence[GuestBackups]) -> Finding:
    latest = group[0].latest
    last = UNKNOWN if latest.unknown and not latest.backup else format_backup_age(facts, latest.backup)
    text = text.format(n=len(group), guests=name_guests(group), last=last)
    return Finding(Severity.WARNING, text, fix, subject=_subject(group))


def _task_finding(facts: BackupStatusFacts, failures: Sequence[Failure]) -> Finding:
    nodes, first = tuple(NodeName(failure.task.node) for failure in failures), failures[0]
    text = TASK_FAILED.format(nodes=first_few(nodes), when=format_age(facts.now_s - first.task.started_s))
    return Finding(
        Severity.WARNING, text.format(error=first.error), READ_LOG.format(node=nodes[0]), subject=Subject(nodes)
    )


def _subject(group: Sequence[GuestBackups]) -> Subject:
    nodes = sorted({NodeName(one.guest.node) for one in group})
    return Subject(tuple(nodes), tuple(sorted(one.guest.id for one in group)))


def name_guests(group: Sequence[GuestBackups]) -> str:
    return first_few([f"{one.guest.id} {one.guest.name}".strip() for one in group])


def first_few(names: Sequence[str]) -> str:
    return ", ".join(names[:_MAX_NAMED]) + (f" (+{len(names) - _MAX_NAMED})" if len(names) > _MAX_NAMED else "")


def format_backup_age(facts: BackupStatusFacts, backup: Backup | None) -> Text:
    return format_age(facts.now_s - backup.at_s) if backup else NONE


FAILED = Text(
    "The last backup failed for {guests}. Guest {vmid}: “{error}”. Its last good backup: {last}", code="backup.failed"
)
TASK_FAILED = Text("The last backup task on {nodes} failed {when}: “{error}”", code="backup.task-failed")
READ_LOG = Text("Read the log under {node} → Task History. Fix the cause, then use Datacenter → Backup → Run now")
CORRUPT = Text(
    "The newest backup failed verification for {guests}. {n:Last good backup|Oldest last good backup}: {last}",
    code="backup.verification-failed",
)
BACK_UP_AGAIN = Text("Check the datastore's disks on Proxmox Backup Server, then make a new backup")
OVERDUE = Text(
    "The backup is overdue for {guests}. {n:Last good backup|Oldest last good backup}: {last}", code="backup.overdue"
)
CHECK_JOB = Text(
    "Job {job} runs at “{schedule}”. Check its storage and its tasks, and on {node}: systemctl status pvescheduler cron"
)
UNCOVERED = Text("No enabled backup job covers {guests}", code="backup.uncovered")
DISABLED = Text("Job {job} is disabled")
TIED = Text("Job {job} only backs up guests on {node}")
ADD_JOB = Text(
    "Edit the jobs under Datacenter → Backup. Guests that other software backs up belong in backup_exempt in the "
    "bot's configuration"
)
UNKNOWN = Text("unknown")
NONE = Text("none found")
