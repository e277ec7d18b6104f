"""Word the verdicts on guests' backups as findings, for `backups`, `diagnose` and the health watch."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace

from bot.cluster.backups.latest import AMBIGUOUS, UNLISTED, Backup
from bot.cluster.backups.neighbors import SEPARATE
from bot.cluster.backups.status import BackupState, BackupStatusFacts, Failure, GuestBackups, StorageVerdict
from bot.cluster.pve.remedies import Remedy, storage_remedy
from bot.cluster.pve.tasks.names import short_name, suggest_log
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.times.ages import format_age
from bot.core.wording.guest_label import guest_label

_Group = list[tuple[GuestBackups, StorageVerdict]]
_SUDO_REFUSED = "ssh.sudo-refused"


def check_backups(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    """Yield one finding for each storage and kind of fault, with the details of the oldest backup. Overdue ones lead."""
    return iter(lead_with_overdue(_check_backups(facts, statuses)))


def lead_with_overdue(findings: Iterable[Finding]) -> list[Finding]:
    return sorted(findings, key=lambda finding: "overdue" not in finding.text.values)


def _check_backups(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    for group in _by_storage(statuses, lambda verdict: verdict.state is BackupState.OVERDUE):
        status, verdict = group[0]
        job = verdict.job or status.jobs[0]
        fix = CHECK_JOB.format(job=job.id, schedule=job.schedule, node=status.guest.node)
        text = (_OVERDUE_ON if job.storage else OVERDUE).with_code(OVERDUE.code)
        yield _finding(facts, text.format(overdue=len(group)), fix, group)
    for group in _by_storage(statuses, lambda verdict: verdict.failure is not None):
        failures = [verdict.failure for _, verdict in group if verdict.failure]
        text = (_FAILED_ON if failures[0].storage else FAILED).with_code(FAILED.code)
        task_nodes = " ".join(sorted({failure.task.node for failure in failures}))  # for the health watch
        text = text.format(vmid=group[0][0].guest.id, error=failures[0].error, task_nodes=task_nodes)
        yield _with_overdue(_finding(facts, text, _failure_fix(facts, failures[0]), group), group)
    yield from _task_findings(facts, statuses)
    for group in _by_storage(statuses, lambda verdict: verdict.state is BackupState.FAILED and not verdict.failure):
        yield _with_overdue(_finding(facts, _CORRUPT_ON.with_code(CORRUPT.code), BACK_UP_AGAIN, group), group)
    if uncovered := [status for status in statuses if status.state is BackupState.UNCOVERED]:
        idle = dict.fromkeys(job for status in uncovered for job in status.idle_jobs)
        causes = [(TIED if job.is_enabled else DISABLED).format(job=job.id, node=job.node) for job in idle]
        text, fix = UNCOVERED.format(guests=name_guests(uncovered)), join_texts((*causes[:2], ADD_JOB), ". ")
        yield Finding(Severity.WARNING, text, fix, subject=_subject(uncovered))
    if empty := [status for status in statuses if status.lacks_data]:
        yield Finding(
            Severity.WARNING, EMPTY.format(guests=name_guests(empty)), _INCLUDE_DISKS, subject=_subject(empty)
        )


def check_namespaces(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    """Report each namespace that another cluster uses too. That does no harm until both use a VMID."""
    checked = [status for status in statuses if status.state is not BackupState.EXEMPT]
    for storage, shared in facts.shared_namespaces.items():
        if not shared.is_certain:  # `check_unknown` reports the guests concerned
            continue
        if ambiguous := [status for status in checked if storage in facts.ambiguous_s.get(status.guest.id, ())]:
            text = SHARED_VMIDS.format(storage=storage, guests=name_guests(ambiguous), n=len(ambiguous))
            yield Finding(Severity.WARNING, text, SEPARATE, subject=_subject(ambiguous, storage))
        else:
            text = SHARED_NAMESPACE.format(storage=storage)
            yield Finding(Severity.NOTE, text, SEPARATE, subject=Subject(storage=storage))


def check_unknown(statuses: Sequence[GuestBackups], facts: BackupStatusFacts | None) -> Iterator[Finding]:
    """Yield the first few reasons why a state is unknown. A restricted sudoers list is a choice, so only a note."""
    groups: dict[str, tuple[Text, list[GuestBackups]]] = {}
    for status in statuses:
        if status.why and status.why.code != AMBIGUOUS.code:  # `check_namespaces` reports that
            groups.setdefault(status.why.render("en"), (status.why, []))[1].append(status)
    for why, group in [*groups.values()][:3]:
        is_refused = getattr(why.values.get("why"), "code", "") == _SUDO_REFUSED
        fix = _listing_fix(facts, why) if facts and why.code == UNLISTED.code else None
        yield Finding(Severity.NOTE if is_refused else Severity.UNKNOWN, why, fix, subject=_subject(group))


def _remedy(facts: BackupStatusFacts, error: str, storage: str) -> Remedy | None:
    config = facts.from_member(facts.storages)
    return storage_remedy(error, config.by_id, storage) if config else None


def _failure_fix(facts: BackupStatusFacts, failure: Failure) -> Text:
    remedy = _remedy(facts, failure.error, failure.storage)
    if remedy is None:
        return READ_LOG.format(task=short_name(failure.task))
    return join_texts((_RUN_AGAIN.format(advice=remedy.advice), suggest_log(failure.task)), ". ")


def _listing_fix(facts: BackupStatusFacts, unlisted: Text) -> Text | None:
    storage, _, _node = str(unlisted.values["storage"]).partition(" ")
    quotes = [value for part in unlisted.parts() for value in part.values.values() if isinstance(value, str)]
    remedy = _remedy(facts, "\n".join(quotes), storage)
    return remedy.advice if remedy else None


def _by_storage(statuses: Sequence[GuestBackups], is_wanted: Callable[[StorageVerdict], bool]) -> Iterator[_Group]:
    """Group the guests whose worst verdict on a storage is wanted, each group with the oldest backup first."""
    groups: dict[str, _Group] = {}
    for status in statuses:
        for storage, verdict in status.by_storage.items():
            if is_wanted(verdict):
                groups.setdefault(storage, []).append((status, verdict))
    for _, group in sorted(groups.items()):
        yield sorted(group, key=lambda each: backup.at_s if (backup := each[1].latest.backup) else 0)


def _finding(facts: BackupStatusFacts, text: Text, fix: Text, group: _Group) -> Finding:
    guests, verdict = [status for status, _ in group], group[0][1]
    values = {"n": len(group), "guests": name_guests(guests), "storage": verdict.storage}
    text = text.format(**values, last=format_last_backup(facts, verdict))
    return Finding(Severity.WARNING, text, fix, subject=_subject(guests, verdict.storage))


def _with_overdue(finding: Finding, group: _Group) -> Finding:
    """Begin with a line for the guests whose failed backup is also overdue."""
    storage = finding.subject.storage
    overdue = []
    for status, _ in group:
        if any(verdict.state is BackupState.OVERDUE and verdict.storage == storage for verdict in status.verdicts):
            overdue.append(status)
    if not overdue:
        return finding
    line = (_ALSO_OVERDUE_ON if storage else _ALSO_OVERDUE).format(guests=name_guests(overdue), storage=storage)
    text = join_texts((line, finding.text), "\n").with_code(finding.code)
    return replace(finding, text=text.format(**{**finding.text.values, **text.values, "overdue": len(overdue)}))


def _task_findings(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    """Leave out the tasks of a node on which they had no guest to back up."""
    used = {(status.guest.node, job.storage) for status in statuses if status.verdicts for job in status.jobs}
    covered = {node for node, _ in used}
    groups: dict[str, list[Failure]] = {}
    for node in sorted(covered & facts.task_failures.keys()):
        others = {job.storage for job in facts.jobs or () if job.is_enabled and (node, job.storage) not in used}
        for failure in facts.task_failures[node]:
            if failure.storage not in others - {""}:
                groups.setdefault(failure.storage, []).append(failure)
    for storage, failures in groups.items():
        nodes, first = tuple(NodeName(failure.task.node) for failure in failures), failures[0]
        text = (_TASK_FAILED_ON if storage else TASK_FAILED).with_code(TASK_FAILED.code)
        when = format_age(facts.now_s - first.task.started_s)
        text = text.format(nodes=abbreviate(nodes), storage=storage, when=when, error=first.error)
        yield Finding(Severity.WARNING, text, _failure_fix(facts, first), subject=Subject(nodes, storage=storage))


def _subject(group: Sequence[GuestBackups], storage: str = "") -> Subject:
    nodes = sorted({NodeName(status.guest.node) for status in group})
    return Subject(tuple(nodes), tuple(sorted(status.guest.id for status in group)), storage)


def name_guests(group: Sequence[GuestBackups]) -> str:
    return abbreviate([guest_label(status.guest.id, status.guest.name) for status in group])


def format_backup_age(facts: BackupStatusFacts, backup: Backup | None) -> Text:
    return format_age(facts.now_s - backup.at_s) if backup else NONE


def format_last_backup(facts: BackupStatusFacts, verdict: StorageVerdict) -> Text:
    """Return the age of the last good backup on the verdict's storage."""
    is_unknown = verdict.latest.backup is None and (verdict.latest.unknown or verdict.why)
    return UNKNOWN if is_unknown else format_backup_age(facts, verdict.latest.backup)


FAILED = Text(
    "The last backup failed for {guests}. Guest {vmid}: “{error}”. Its last good backup: {last}", code="backup.failed"
)
TASK_FAILED = Text("The last backup task on {nodes} failed {when}: “{error}”", code="backup.task-failed")
_FAILED_ON = Text(
    "The last backup to {storage} failed for {guests}. Guest {vmid}: “{error}”. Its last good backup there: {last}"
)
_TASK_FAILED_ON = Text("The last backup task to {storage} on {nodes} failed {when}: “{error}”")
READ_LOG = Text("Read the task's log: {suggestion}. Fix the cause, then use Datacenter → Backup → Run now").suggest(
    "tasks log {task}"
)
_RUN_AGAIN = Text("{advice}. Then use Datacenter → Backup → Run now")
CORRUPT = Text(
    "The newest backup failed verification for {guests}. {n:Last good backup|Oldest last good backup}: {last}",
    code="backup.verification-failed",
    traits=FindingTrait.DATA_RISK,
)
_CORRUPT_ON = Text(
    "The newest backup on {storage} failed verification for {guests}. "
    "{n:Last good backup|Oldest last good backup} there: {last}"
)
BACK_UP_AGAIN = Text("Check the datastore's disks on Proxmox Backup Server, then make a new backup")
OVERDUE = Text(
    "The backup is overdue for {guests}. {n:Last good backup|Oldest last good backup}: {last}", code="backup.overdue"
)
_OVERDUE_ON = Text(
    "The backup to {storage} is overdue for {guests}. {n:Last good backup|Oldest last good backup} there: {last}"
)
_ALSO_OVERDUE = Text("The backup is overdue for {guests}")
_ALSO_OVERDUE_ON = Text("The backup to {storage} is overdue for {guests}")
CHECK_JOB = Text(
    "Job {job} runs at “{schedule}”. Check its storage and its tasks, and on {node}: {log_command}"
).suggest_log("systemctl status pvescheduler cron")
UNCOVERED = Text("No enabled backup job covers {guests}", code="backup.uncovered")
EMPTY = Text("The backups of {guests} hold no data, because every disk has backup=0", code="backup.no-data")
_INCLUDE_DISKS = Text(
    "Select “Backup” for the disks under Hardware. Guests that need no backup belong in backup_exempt in the "
    "bot's configuration"
)
SHARED_VMIDS = Text(
    "The backups of {guests} on {storage} are not checked: another cluster uses the same namespace and {n:VMID|VMIDs}",
    code="backup.shared-vmids",
)
SHARED_NAMESPACE = Text(
    "Another cluster uses the same namespace as {storage}. Guests with the same VMID would share their backups",
    code="backup.shared-namespace",
)
DISABLED = Text("Job {job} is disabled")
TIED = Text("Job {job} only backs up guests on {node}")
ADD_JOB = Text(
    "Edit the jobs under Datacenter → Backup. Guests that other software backs up belong in backup_exempt in the "
    "bot's configuration"
)
UNKNOWN = Text("unknown")
NONE = Text("none found")
