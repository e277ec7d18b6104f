"""/pve-cluster backups: show which guests the backup jobs cover, each guest's last good backup, and its restore points.

A read has arguments, facts and a report; `ACTION`, at the end, declares them. `bot.cluster.backups` judges the backups,
so that `status` and the health watch agree with this command.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from bot.cluster.backups import findings
from bot.cluster.backups.facts import Location
from bot.cluster.backups.failed_tasks import without_judged
from bot.cluster.backups.latest import UNLISTED, Backup, listing_age_note, listing_age_s
from bot.cluster.backups.point_list import PageNumber, check_unlisted, select_page, with_points
from bot.cluster.backups.points import RestorePoints, find_points, point_reads, with_fresh_listings
from bot.cluster.backups.protected import ProtectedBackup, check_protected, list_protected
from bot.cluster.backups.status import BackupState, BackupStatusFacts, GuestBackups, StorageVerdict, followup_facts
from bot.cluster.health.guests.locks import check_backup_locks
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.task_context import with_task_context
from bot.cluster.host.logs.upgrade_log import UpgradeLog
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.pve.vzdump_jobs import VzdumpJob
from bot.cluster.task_failures.findings import describe_failures, select_persistent
from bot.cluster.task_failures.tasks import FailureFacts, TaskFailure
from bot.core.action import (
    NOT_QUERIED,
    Action,
    Cell,
    Finding,
    FollowupReads,
    Json,
    NodeUnreachableError,
    PerNode,
    Report,
    Severity,
    Subcommand,
    Table,
)
from bot.core.guest_selector import UNKNOWN_ID, GuestSelector
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import NodeName, abbreviate, truncate
from bot.core.reads import StagedReads
from bot.core.traits import Trait

MAX_ROWS = 10
MIN_ROWS = 4
_MAX_NAME_CHARS = 22
_ORDER = tuple(BackupState)


@dataclass(frozen=True)
class BackupsArgs:
    guest: GuestSelector | None = None
    node: NodeName | None = field(default=None, kw_only=True)
    page: PageNumber | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts:
    backups: BackupStatusFacts
    failure_logs: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)
    upgrades: PerNode[UpgradeLog] = field(default=NOT_QUERIED, kw_only=True)

    @property
    def failures(self) -> FailureFacts:
        """The failed backup tasks, on the nodes whose guests this command shows."""
        history: PerNode[TaskHistory] = PerNode(dict(self.backups.tasks.by_node), {})
        failures = FailureFacts(history, self.failure_logs, job_files=self.backups.job_files, upgrades=self.upgrades)
        return failures.on(self.backups.readers)


def followup_reads(args: BackupsArgs, facts: Facts) -> FollowupReads:
    """List the storages that hold backups, and read what may explain the failed tasks."""
    reads = dict(followup_facts(facts.backups))
    reads["failure_logs"] = facts.failures.log_reads()
    reads["upgrades"] = facts.failures.upgrade_reads()
    if args.guest is None:
        return reads
    return StagedReads(reads, partial(_point_reads, args.guest, args))


def _point_reads(guest: GuestSelector, args: BackupsArgs, facts: Facts) -> FollowupReads:
    selector = _narrow_to_node(guest, args.node, facts.backups)
    reads = point_reads(selector, facts.backups, wanted=partial(select_page, page=args.page or 1))
    return reads.then(facts)  # the guests, which its first stage reads, are known


def report(args: BackupsArgs, gathered: Facts, _after: Facts) -> Report:
    """Show one guest with its restore points, or a table of the guests with the worst first.

    Raises:
        NodeUnreachableError: The guests could not be read.
        UserError: The arguments name no known guest or node.
    """
    facts = gathered.backups
    _require_guests(facts)
    if args.node:
        _require_node(args.node, facts)
    if args.guest:
        return _report_guest(args.guest, args, gathered)
    if args.page:
        raise UserError(PAGE_NEEDS_GUEST)
    statuses = [status for status in facts.statuses if args.node in {None, status.guest.node}]
    return lead_with_cause(_report_states(args, gathered, sorted(statuses, key=_worst_first)))


def _report_guest(guest: GuestSelector, args: BackupsArgs, gathered: Facts) -> Report:
    if guest.id is None and gathered.backups.index.errors:  # a guest that could not be read may have the same name
        raise NodeUnreachableError(NO_MEMBER.format(why=next(iter(gathered.backups.index.errors.values()))))
    points = find_points(_narrow_to_node(guest, args.node, gathered.backups), gathered.backups)
    facts = replace(gathered.backups, listings=with_fresh_listings(gathered.backups, points))
    if points.guest is None:
        result = _report_absent(points, facts)
    elif args.node and points.guest.node != args.node:
        raise UserError(ELSEWHERE.format(vmid=points.vmid, home=points.guest.node, node=args.node))
    else:
        statuses = [status for status in facts.statuses if status.guest.id == points.vmid]
        result = _report_states(args, replace(gathered, backups=facts), statuses)

    # The guest's state may already name a storage that could not be listed.
    named = {finding.text.values["storage"] for finding in result.findings if finding.code == UNLISTED.code}
    unlisted = {location: why for location, why in points.unlisted.items() if str(location) not in named}
    notes = (*result.findings, *check_unlisted(replace(points, unlisted=unlisted)))
    not_listed = [_unlisted_data(location, why) for location, why in (facts.unlisted | dict(points.unlisted)).items()]
    result = replace(result, findings=notes, findings_first=True, data={**result.data, "not_listed": not_listed})
    return lead_with_cause(with_points(result, points, args.page or 1, facts.now_s))


def _report_absent(points: RestorePoints, facts: BackupStatusFacts) -> Report:
    """Report on a guest that was deleted, or given up with `recover --abandon`."""
    if not points.points and not points.unlisted:
        raise UserError(UNKNOWN_ID.format(id=points.vmid))
    protected = [backup for backup in list_protected(facts) if backup.vmid == points.vmid]
    if points.points:
        level = Severity.NOTE if points.newest_good else Severity.WARNING
        headline = (ABSENT if points.newest_good else ABSENT_WITHOUT_GOOD).format(guest=points.label)
    else:
        level, headline = Severity.UNKNOWN, ABSENT_WITHOUT_ANY.format(guest=points.label)
    return Report(level, headline, data=_data(facts, (), protected))


def _report_states(args: BackupsArgs, gathered: Facts, statuses: Sequence[GuestBackups]) -> Report:
    facts = gathered.backups
    protected = _select_protected(args, facts, statuses)
    is_single = args.guest is not None

    problems = _find_problems(gathered, statuses)
    notes = list(check_protected(protected, facts.now_s, only_old=not is_single))
    notes += [Finding(Severity.NOTE, text) for text in _notes(facts, statuses, is_single=is_single)]
    result = Report(
        _level(statuses, problems),
        _headline(statuses, is_single=is_single),
        findings=tuple(problems + notes),
        data=_data(facts, statuses, protected),
    )

    if is_single:
        result = replace(result, pairs=tuple(_details(facts, statuses[0])))
    elif statuses:
        rows = max(MIN_ROWS, MAX_ROWS - 2 * len(problems))  # findings take the room of rows on a phone
        result = replace(result, tables=(_table(facts, statuses[:rows]),))
        if len(statuses) > rows:
            result = replace(result, next=(MORE.format(n=len(statuses) - rows),))
    return result


def _require_guests(facts: BackupStatusFacts) -> None:
    """Refuse to report if the guests are unknown, which would look like a cluster without any."""
    is_index_unread = bool(facts.index.errors) and not facts.guests
    if facts.readers and not is_index_unread:
        return
    for read in (facts.index, facts.members, facts.storages):
        for why in read.errors.values():
            raise NodeUnreachableError(NO_MEMBER.format(why=why))
    raise NodeUnreachableError(NO_MEMBER.format(why=NOT_MOUNTED))


def _require_node(node: NodeName, facts: BackupStatusFacts) -> None:
    known: set[str] = set(facts.views.ids or facts.readers)
    known.update(guest.node for guest in facts.guests.values())  # a removed node can still own guests
    if node not in known:
        raise UserError(NO_SUCH_NODE.format(node=node, known=", ".join(sorted(known))))


def _narrow_to_node(guest: GuestSelector, node: NodeName | None, facts: BackupStatusFacts) -> GuestSelector:
    """Let `--node` choose among guests of the same name."""
    namesakes = [entry for entry in facts.guests.values() if entry.node == node and entry.name.lower() == guest.lower()]
    return GuestSelector(str(namesakes[0].id)) if guest.id is None and len(namesakes) == 1 else guest


def _worst_first(status: GuestBackups) -> tuple[bool, int, int, int]:
    backup = status.latest.backup
    last_s = backup.at_s if backup else 0
    return not status.is_overdue, _ORDER.index(status.state), last_s, status.guest.id


def _select_protected(
    args: BackupsArgs, facts: BackupStatusFacts, statuses: Sequence[GuestBackups]
) -> list[ProtectedBackup]:
    if args.guest is None and args.node is None:
        return list(list_protected(facts))  # includes those of deleted guests, which nothing else would show
    vmids = {status.guest.id for status in statuses}
    return [protected for protected in list_protected(facts) if protected.vmid in vmids]


def _find_problems(gathered: Facts, statuses: Sequence[GuestBackups]) -> list[Finding]:
    facts = gathered.backups
    failed = list(findings.check_backups(facts, statuses))
    failed.extend(_failed_runs(gathered, statuses))

    problems = list(with_task_context(failed, gathered.failures))
    problems.extend(_stale_locks(facts, statuses))
    problems.extend(findings.check_namespaces(facts, statuses))
    problems.extend(findings.check_unknown(statuses, facts))
    return problems


def _failed_runs(gathered: Facts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    """Describe the failed tasks of these guests that their states do not already account for."""
    vmids = {status.guest.id for status in statuses}
    nodes = {status.guest.node for status in statuses}

    def is_selected(failure: TaskFailure) -> bool:
        if failure.vmid:
            return failure.vmid in vmids
        return failure.node in nodes  # the whole job failed

    failures = without_judged(select_persistent(gathered.failures.unresolved), gathered.backups)
    return describe_failures(filter(is_selected, failures))


def _stale_locks(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Finding]:
    selected = GuestIndex({status.guest.id: status.guest for status in statuses})
    tasks = select_nodes(facts.tasks, facts.readers)
    locks = check_backup_locks(selected, facts.work, tasks.by_node)
    return without_refused_changes(locks, facts.members)


def _notes(facts: BackupStatusFacts, statuses: Sequence[GuestBackups], *, is_single: bool) -> Iterator[Text]:
    age_note = listing_age_note(facts)
    if age_note:
        yield age_note
    yield from _coverage_notes(statuses)
    yield from _unknown_notes(facts, statuses)
    has_separate_hosts = not facts.views.ring and len(facts.members.by_node) > 1
    if has_separate_hosts and not is_single:
        yield ONE_HOST.format(node=facts.readers[0])


def _coverage_notes(statuses: Sequence[GuestBackups]) -> Iterator[Text]:
    """Name what a good backup still does not protect against."""
    excluded_disks = []
    on_own_node = []
    for status in statuses:
        if not status.jobs or status.state is BackupState.EXEMPT:
            continue
        latest = status.latest
        if latest.excluded_disks:
            excluded_disks.append(f"{status.guest.id} ({', '.join(latest.excluded_disks)})")
        if latest.backup and latest.backup.node == status.guest.node:
            on_own_node.append(status)
    if excluded_disks:
        yield EXCLUDED.format(disks=abbreviate(excluded_disks))
    if on_own_node:
        yield LOCAL.format(guests=findings.name_guests(on_own_node))


def _unknown_notes(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Iterator[Text]:
    """Name the first listing and the first list of tasks that could not be read."""
    if not any(status.why for status in statuses):  # otherwise `check_unknown` gives the reason
        for status in statuses:
            if status.latest.unknown:
                yield status.latest.unknown
                break
    for node, why in facts.tasks.errors.items():
        if node in facts.readers:
            yield NO_TASKS.format(node=node, why=why)
            break


def _level(statuses: Sequence[GuestBackups], problems: Sequence[Finding]) -> Severity:
    if any(finding.level is Severity.WARNING for finding in problems):
        return Severity.WARNING
    if any(status.state is BackupState.UNKNOWN for status in statuses):
        return Severity.UNKNOWN
    return Severity.GOOD


def _headline(statuses: Sequence[GuestBackups], *, is_single: bool) -> Text:
    if not statuses:
        return NO_GUESTS
    if is_single:
        return ONE.format(guest=findings.name_guests(statuses), state=STATES[statuses[0].state])
    counts = Counter(status.state for status in statuses)
    parts = [COUNT.format(n=count, state=STATES[state]) for state, count in counts.items()]
    return HEADLINE.format(n=len(statuses), counts=join_texts(parts, " · "))


def _table(facts: BackupStatusFacts, statuses: Sequence[GuestBackups]) -> Table:
    rows = []
    for status in statuses:
        guest = truncate(findings.name_guests([status]), _MAX_NAME_CHARS)
        rows.append((guest, STATES[status.state], _describe_deciding_backup(facts, status)))
    return Table((GUEST, STATE, LAST), tuple(rows))


def _describe_deciding_backup(facts: BackupStatusFacts, status: GuestBackups) -> Text:
    """Return the age of the last good backup, on the storage that explains the state if another has a newer one."""
    worst = next(iter(status.verdicts), None)
    if worst is None or status.state is BackupState.OK or worst.latest.backup == status.latest.backup:
        return _describe_last_backup(facts, status)
    return _LAST_ON.format(last=findings.format_last_backup(facts, worst), storage=worst.storage)


def _describe_last_backup(facts: BackupStatusFacts, status: GuestBackups) -> Text:
    latest = status.latest
    if latest.backup is None and (latest.unknown or status.why):  # one may exist where the bot could not look
        return findings.UNKNOWN
    return findings.format_backup_age(facts, latest.backup)


def _details(facts: BackupStatusFacts, status: GuestBackups) -> Iterator[tuple[Text, Cell]]:
    yield NODE, status.guest.node
    yield LAST, _describe_last_backup(facts, status)
    backup = status.latest.backup
    if backup:
        yield STORAGE, str(Location(backup.storage, backup.node))
    if status.jobs:
        yield JOBS, ", ".join(f"{job.id} ({job.schedule})" for job in status.jobs)

    if len(status.by_storage) <= 1:  # the lines above say it all
        return
    for storage, verdict in status.by_storage.items():
        if storage:
            last_backup = findings.format_last_backup(facts, verdict)
            yield verbatim(storage), join_texts((STATES[verdict.state], last_backup), " · ")


def _data(
    facts: BackupStatusFacts, statuses: Sequence[GuestBackups], protected: Sequence[ProtectedBackup]
) -> dict[str, Json]:
    """Return the output of `--json`. It has every selected guest, however few the table shows."""
    jobs: Json = None
    if facts.jobs is not None:
        jobs = [_job_data(job) for job in facts.jobs]
    return {
        "guests": [_guest_data(facts, status) for status in statuses],
        "jobs": jobs,
        "not_listed": [_unlisted_data(location, why) for location, why in facts.unlisted.items()],
        "listing_age_s": listing_age_s(facts),
        "protected": [_protected_data(facts, backup) for backup in protected],
    }


def _guest_data(facts: BackupStatusFacts, status: GuestBackups) -> Json:
    guest = status.guest
    unknown = status.why or status.latest.unknown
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
        "excluded_disks": list(status.latest.excluded_disks),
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


def _unlisted_data(location: Location, why: Text) -> Json:
    return {"storage": location.storage, "node": location.node or None, "error": why.render("en")}


def _job_data(job: VzdumpJob) -> Json:
    return {
        "id": job.id,
        "schedule": job.schedule,
        "enabled": job.is_enabled,
        "node": job.node or None,
        "storage": job.storage or None,
    }


STATES = {
    BackupState.FAILED: Text("failed", context="backup"),
    BackupState.OVERDUE: Text("overdue", context="backup"),
    BackupState.UNCOVERED: Text("no job", context="backup"),
    BackupState.EMPTY: Text("no data"),
    BackupState.UNKNOWN: findings.UNKNOWN,
    BackupState.PENDING: Text("pending", context="backup"),
    BackupState.OK: Text("up to date", context="backup"),
    BackupState.EXEMPT: Text("exempt", context="backup"),
    BackupState.TEMPLATE: Text("template", context="backup"),
}
HEADLINE = Text("Backups of {n} {n:guest|guests}: {counts}")
COUNT = Text("{n} {state}", context="backup count")
ONE = Text("Backup of {guest}: {state}")
ABSENT = Text("Guest {guest} is not in the cluster, but can be restored")
ABSENT_WITHOUT_GOOD = Text("Guest {guest} is not in the cluster, and none of its backups is known to be good")
ABSENT_WITHOUT_ANY = Text("This cluster has no guest {guest}, and no backup of it was found")
PAGE_NEEDS_GUEST = Text("--page turns the pages of one guest's restore points. Name the guest")
NO_GUESTS = Text("There are no guests to back up")
GUEST = Text("Guest")
STATE = Text("State")
LAST = Text("Last good backup")
NODE = Text("Node")
STORAGE = Text("Storage")
JOBS = Text("Backup jobs")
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

SUMMARY = Text("Show backup coverage, or one guest's restore points")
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
            followup_reads=followup_reads,
            report=report,
            traits=Trait.BUTTONS_NAME_CLUSTER,
        ),
    ),
    help=Text(
        "Read-only. Compares the enabled jobs under Datacenter → Backup with the backups on their storages. A backup "
        "is good if it is complete and has not failed verification. It is overdue 6 hours after the longest gap in "
        "its job's schedule. A storage that cannot be listed means unknown. With a guest, even a deleted one, it lists "
        "the restore points on all storages, newest first."
    ),
)
