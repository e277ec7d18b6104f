"""The report of `tasks`: failures first, then what is running."""

from collections.abc import Iterator, Sequence

from bot.actions.tasks.facts import (
    DEFAULT_DAYS,
    Args,
    Facts,
    failures_in_period,
    is_backup_job,
    read_as_node,
    recent_tasks,
    selected_vmid,
    since_s,
)
from bot.actions.tasks.failures import Failure, find_failures, unattributed_backups
from bot.cluster.fitness import Fitness
from bot.cluster.health import facts as health
from bot.cluster.health.guests.held_locks import find_held_locks
from bot.cluster.health.guests.locks import describe_own_locks, find_stale_locks
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.guests.stuck_tasks import find_stuck_tasks
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.task_context import with_context
from bot.cluster.measures import NO_MEASURES
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.pve.tasks.excuses import Excuse
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry, TaskErrors
from bot.cluster.pve.tasks.names import suggest_log
from bot.cluster.pve.tasks.operations import BY_TYPE, REFRESH
from bot.cluster.pve.usage import ClusterUsage
from bot.cluster.recent_evidence.subjects import GuestEvidence
from bot.cluster.task_failures.findings import FIX_REFRESH
from bot.cluster.task_failures.lock_timeouts import describe_timeout
from bot.core.action import NOT_QUERIED, Finding, Json, Report, Severity, Subject, Table
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.times.spans import format_rough
from bot.core.units import HOUR_S

_MAX_FAILURES, _MAX_RUNNING, _MAX_WITH_ALL = 5, 8, 100


def report(args: Args, facts: Facts, _after: Facts) -> Report:
    args, facts = read_as_node(args, facts)
    silent = [
        no_answer_finding(node, why) for node, why in facts.history.errors.items() if not _is_outside(node, facts)
    ]
    if not facts.history.by_node:
        return Report(Severity.UNKNOWN, UNREADABLE, findings=tuple(silent), data=_data(args, facts, None, [], []))
    vmid = selected_vmid(args, facts)
    failures, running = find_failures(args, facts, vmid), _running(args, facts, vmid)
    open_count = sum(failure.is_open for failure in failures)
    resolved_count = sum(failure.is_resolved for failure in failures)
    shown = failures[: _MAX_WITH_ALL if args.all else min(len(failures) - resolved_count, _MAX_FAILURES)]
    rows = running[: _MAX_WITH_ALL if args.all else _MAX_RUNNING]
    gaps = [*silent, *_check_logs(args, facts, vmid)]
    blocked = [finding for finding in _find_blocked(facts) if vmid is None or vmid in finding.subject.guests]
    has_backup = any(failure.task.type == BACKUP and failure.is_open for failure in failures)
    hidden = len(failures) - len(shown) + len(running) - len(rows)
    hidden += 0 if args.all else len(blocked[_MAX_FAILURES:])
    timeouts = _count_recent_timeouts(failures, facts.now_s)
    quiet_level = Severity.NOTE if timeouts else Severity.GOOD
    result = Report(
        Severity.WARNING if open_count or blocked else Severity.UNKNOWN if gaps else quiet_level,
        _headline(args, vmid, _count(open_count, timeouts, len(running), is_partial=bool(gaps))),
        pairs=tuple(_pairs(args, facts, resolved_count)),
        findings=(
            *blocked[: _MAX_WITH_ALL if args.all else _MAX_FAILURES],
            *_describe_failures(args, facts, shown),
            *gaps,
            *_check_vmid(vmid, facts),
        ),
        tables=(Table(COLUMNS, tuple(_row(task, facts.now_s) for task in rows), RUNNING),) if rows else (),
        next=(
            *([_more(args, hidden)] if hidden else []),
            *([CHECK_BACKUPS] if has_backup else []),
            *_offer_dismissal(failures),
        ),
        data=_data(args, facts, vmid, failures, running),
        evidence_request=_request_evidence(args, facts, vmid),
    )
    return result if open_count else lead_with_cause(result)


def _request_evidence(args: Args, facts: Facts, vmid: int | None) -> GuestEvidence | None:
    """Ask for the recent events of a guest that exists. Tasks that succeed can be the answer too."""
    guest = facts.guests.any.by_id.get(vmid or 0) if facts.guests.any else None
    if guest is None or guest.node not in facts.history.by_node:
        return None
    subject = Subject((NodeName(guest.node),), (guest.id,))
    return GuestEvidence(subject, _health_facts(facts), failures_in_period(args, facts))


def _health_facts(facts: Facts) -> health.Facts:
    return health.Facts(
        quorum=NOT_QUERIED,
        members=facts.members,
        conf=NOT_QUERIED,
        measures=NO_MEASURES,
        fitness=Fitness(),
        work=facts.work,
        metrics=facts.metrics,
    )


def _describe_failures(args: Args, facts: Facts, failures: Sequence[Failure]) -> Iterator[Finding]:
    unresolved = failures_in_period(args, facts).unresolved
    for failure in failures:
        quoted = [part for part in unresolved if failure.is_open and part.key in failure.keys]
        yield with_context(describe_failure(failure, facts.now_s), quoted)


def _offer_dismissal(failures: Sequence[Failure]) -> Iterator[Text]:
    if failure := next((failure for failure in failures if failure.is_open), None):
        subject = failure.guests[0] if failure.guests else failure.node
        yield _TO_DISMISS.format(type=failure.task.type, subject=subject)


def _find_blocked(facts: Facts) -> Iterator[Finding]:
    """Yield the tasks that seem stuck or block others, and the locks that nobody is known to hold."""

    def usage_of(node: NodeName) -> ClusterUsage | None:
        return facts.metrics.by_node[node].usage if node in facts.metrics.by_node else None

    histories = facts.history.by_node
    yield from find_stuck_tasks(histories, facts.log_times, facts.running_backups, usage_of)
    yield from find_held_locks(_health_facts(facts), histories)
    for source, index in facts.guests.by_node.items():
        online = (name for name, entry in facts.members.by_node[source].nodes.items() if entry.online)
        details = facts.snapshots.any, facts.change_times.any
        locks = find_stale_locks(index, facts.work, histories, *details, has_all_nodes=histories.keys() >= {*online})
        yield from without_refused_changes(locks, facts.members)
        yield from (lock for lock in describe_own_locks(index, facts.work) if lock.level is Severity.WARNING)


def _running(args: Args, facts: Facts, vmid: int | None) -> list[TaskEntry]:
    """Return the running tasks, longest first. A backup of several guests may include any guest of its node."""
    guest = facts.guests.any.by_id.get(vmid or 0) if facts.guests.any else None
    tasks = (
        task
        for node in facts.history.by_node
        for task in recent_tasks(args, facts, node)
        if task.is_running and (vmid in {None, task.vmid} or (is_backup_job(task) and guest and guest.node == node))
    )
    return sorted(tasks, key=lambda task: task.started_s)


def _count_recent_timeouts(failures: Sequence[Failure], now_s: int) -> int:
    """Count the series of timeouts on a lock that went on into the last hour."""
    return sum(failure.count for failure in failures if failure.lock and now_s - failure.task.started_s <= HOUR_S)


def _count(failed: int, timeouts: int, running: int, *, is_partial: bool) -> Text:
    if failed:
        return COUNTS.format(failed=failed, running=running)
    if timeouts:
        return _TIMED_OUT.format(n=timeouts, running=running)
    return (NONE_FOUND if is_partial else NONE_FAILED).format(running=running)


def _headline(args: Args, vmid: int | None, counts: Text) -> Text:
    if vmid is not None:
        return OF_GUEST.format(vmid=vmid, counts=counts)
    return (OF_NODE.format(node=args.node) if args.node else OF_CLUSTER).format(counts=counts)


def _pairs(args: Args, facts: Facts, resolved: int) -> Iterator[tuple[Text, Text]]:
    period = LAST_DAYS.format(n=int(args.days or DEFAULT_DAYS))
    if shorter := _shorter_periods(args, facts):
        span = format_rough(facts.now_s - max(shorter.values()))
        period = ROTATED.format(period=period, nodes=abbreviate([*shorter]), span=span)
    yield PERIOD, period
    if resolved:
        yield RESOLVED, SUCCEEDED_LATER.format(n=resolved)


def _is_outside(node: NodeName, facts: Facts) -> bool:
    """Return whether a host is silent and no member lists it, as after `remove`."""
    node_lists = [members.nodes for members in facts.members.by_node.values() if members.nodes]
    return node in facts.members.errors and bool(node_lists) and all(node not in nodes for nodes in node_lists)


def _shorter_periods(args: Args, facts: Facts) -> dict[NodeName, int]:
    starts = {node: history.complete_since_s or 0 for node, history in facts.history.by_node.items()}
    return {node: start_s for node, start_s in starts.items() if start_s > since_s(args, facts)}


def describe_failure(failure: Failure, now_s: int) -> Finding:
    task, errors = failure.task, failure.errors or TaskErrors()
    backups = {id_: error for id_, error in errors.failed_backups.items() if id_ in failure.guests}
    guests = tuple(backups) or ((task.vmid,) if task.vmid else ())
    text = (FAILED if failure.count == 1 else FAILED_REPEATEDLY).format(
        task=f"{task.type} {abbreviate([*map(str, guests)], 10) or task.id}".strip(),
        node=failure.node,
        n=failure.count,
        span=format_rough(now_s - (task.ended_s or now_s)),
        error=failure.error,
    )
    subject = Subject((failure.node,), guests)
    read_log = suggest_log(task)
    if failure.is_resolved:
        text = join_texts((text, HAS_SUCCEEDED), ". ").with_code("tasks.resolved")
        return Finding(Severity.NOTE, text, read_log, subject=subject)
    if failure.lock:
        text = join_texts((text, describe_timeout(failure.lock)), ". ").with_code("tasks.lock-timeout")
        return Finding(Severity.NOTE, text, read_log, subject=subject)
    if failure.excuse:
        text = join_texts((text, _EXCUSES[failure.excuse]), ". ").with_code("tasks.no-fault")
        return Finding(Severity.NOTE, text, read_log, subject=subject)
    if failure.dismissal:
        text = join_texts((text, failure.dismissal), ". ").with_code("tasks.dismissed")
        return Finding(Severity.NOTE, text, read_log, subject=subject)
    if BY_TYPE.get(task.type) == REFRESH:
        return Finding(Severity.WARNING, text, FIX_REFRESH, command="updates", subject=subject)
    command = f"diagnose join {failure.node}" if task.type == "clusterjoin" else ""
    return Finding(Severity.WARNING, text, read_log, command=command, subject=subject)


def _check_logs(args: Args, facts: Facts, vmid: int | None) -> Iterator[Finding]:
    if vmid is not None and (nodes := unattributed_backups(args, facts)):
        yield Finding(Severity.UNKNOWN, MAY_INCLUDE.format(nodes=abbreviate([*nodes]), vmid=vmid), CHECK_BACKUPS)
    if errors := {**facts.running_backups.errors, **facts.log_times.errors, **facts.logs.errors}:
        why = next(iter(errors.values()))
        yield Finding(Severity.UNKNOWN, LOGS_UNREAD.format(nodes=abbreviate([*errors]), why=why))
    for why in facts.guests.errors.values():
        yield Finding(Severity.UNKNOWN, _LOCKS_UNREAD.format(why=why))


def _check_vmid(vmid: int | None, facts: Facts) -> Iterator[Finding]:
    if vmid is not None and facts.guests.any and vmid not in facts.guests.any.by_id:
        yield Finding(Severity.NOTE, NO_GUEST.format(vmid=vmid))


def _row(task: TaskEntry, now_s: int) -> tuple[str | Text, ...]:
    return f"{task.type} {task.id}".strip(), task.node, format_rough(now_s - task.started_s), task.user


def _more(args: Args, hidden: int) -> Text:
    if args.all:
        return MORE_IN_JSON.format(n=hidden)
    words = (args.guest, args.node and f"--node {args.node}", args.days and f"--days {args.days}", "--all")
    return MORE.format(n=hidden, options=" ".join(word for word in words if word))


def _data(
    args: Args, facts: Facts, vmid: int | None, failures: Sequence[Failure], running: Sequence[TaskEntry]
) -> dict[str, Json]:
    shorter = _shorter_periods(args, facts)
    return {
        "guest": vmid,
        "node": args.node,
        "failed": [_failure_data(failure) for failure in failures],
        "running": [_task_data(task) for task in running],
        "covered_since_s": {node: shorter.get(node) or since_s(args, facts) for node in facts.history.by_node},
        "unread_nodes": [*facts.history.errors],
    }


def _task_data(task: TaskEntry) -> dict[str, Json]:
    return {
        "upid": task.upid,
        "node": task.node,
        "type": task.type,
        "id": task.id,
        "user": task.user,
        "started_s": task.started_s,
    }


def _failure_data(failure: Failure) -> Json:
    errors = failure.errors
    return {
        **_task_data(failure.task),
        "ended_s": failure.task.ended_s,
        "status": failure.task.status,
        "cause": (errors and errors.cause) or None,
        "failed_guests": {str(id_): error for id_, error in errors.failed_backups.items()} if errors else None,
        "count": failure.count,
        "resolved": failure.is_resolved,
        "error": failure.error,
        "no_fault": failure.excuse.value if failure.excuse and not failure.lock else None,
        "lock_timeout": failure.lock is not None,
        "dismissed": failure.dismissal.render("en") if failure.dismissal else None,
    }


UNREADABLE = Text("Cannot list the tasks: no node could be read")
OF_CLUSTER, OF_NODE = Text("Tasks: {counts}"), Text("Tasks on {node}: {counts}")
OF_GUEST = Text("Tasks of guest {vmid}: {counts}")
COUNTS = Text("{failed} failed, {running} running")
_TIMED_OUT = Text("{n} timed out on a lock, {running} running")
NONE_FAILED = Text("no unresolved failure, {running} running")
NONE_FOUND = Text("no unresolved failure in what could be read, {running} running")
PERIOD, RESOLVED, RUNNING = Text("Period"), Text("Resolved"), Text("Running tasks")
LAST_DAYS = Text("the last {n} {n:day|days}")
ROTATED = Text("{period}, but as little as {span} on {nodes}, where older tasks were dropped")
SUCCEEDED_LATER = Text("{n} failed {n:task has|tasks have} succeeded since, or no longer {n:applies|apply}")
HAS_SUCCEEDED = Text("It has succeeded since, or no longer applies")
_EXCUSES = {
    Excuse.ABORTED: Text("It was interrupted, which is no fault"),
    Excuse.REFUSED: Text("Proxmox VE refused the request, which is no fault"),
    Excuse.DIED: Text("It ended without a result, probably because its node went down or it was killed"),
}
FAILED = Text("{task} failed on {node} {span} ago: “{error}”", code="tasks.failed")
FAILED_REPEATEDLY = Text("{task} failed {n} times on {node}, last {span} ago: “{error}”").with_code(FAILED.code)
MAY_INCLUDE = Text(
    "A backup of several guests failed on {nodes}. Whether it included {vmid} is unknown", code="tasks.guests-unknown"
)
CHECK_BACKUPS = Text("To see the last good backups: {suggestion}").suggest("backups")
LOGS_UNREAD = Text("Cannot read the task logs on {nodes}: {why}", code="tasks.logs-unread")
_LOCKS_UNREAD = Text("The guests' locks were not checked: {why}", code="tasks.locks-unread")
NO_GUEST = Text("This cluster has no guest {vmid} now", code="tasks.no-such-guest", traits=FindingTrait.UNKNOWN_GUEST)
MORE = Text("To see {n} more: {suggestion}").suggest("tasks {options:words}")
_TO_DISMISS = Text("If a failure needs no repair: `{suggestion}`").suggest(
    "tasks dismiss {type} {subject}", has_button=False
)
MORE_IN_JSON = Text("{n} more are not shown. Select a node or a guest")
COLUMNS = (Text("Task"), Text("Node"), Text("Running for"), Text("User"))
