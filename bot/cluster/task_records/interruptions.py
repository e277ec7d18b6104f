"""Find the guests that something keeps stopping or restarting, in tasks that all succeed."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from statistics import median

from bot.cluster.pve.tasks import operations as task_operations
from bot.cluster.pve.tasks.history import ROOT, TaskEntry, TaskHistory
from bot.cluster.pve.tasks.migrations import find_migration_parts
from bot.cluster.pve.tasks.operations import BY_TYPE, HA_REQUESTS, MIGRATE, REBOOT, RESET, SHUTDOWN, START, STOP
from bot.cluster.task_records.attribution import TaskOrigin, TaskRecord, attribute_task
from bot.cluster.task_records.descriptions import describe_actor
from bot.cluster.task_records.evidence import TaskMarkers, TaskUnits
from bot.cluster.task_records.facts import RELATED_WITHIN_S, TaskFacts
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.times.spans import format_rough
from bot.core.units import HOUR_S, MINUTE_S

_PERIOD_S = 24 * HOUR_S
_MIN_BY_PROGRAM = 5  # more than every six hours
_MIN_BY_ANYONE = 10  # more than a person's attempts at a repair
_MIN_PAUSE_S = 2 * HOUR_S
_ATTRIBUTED = 15  # of each guest's newest
_MAX_READS = 150  # per node
_MAX_ACTORS = 3
# After these it is another guest, as in a test pipeline that reuses a VMID.
_REPLACING = frozenset({task_operations.CREATE, task_operations.RESTORE, task_operations.DESTROY, "rollback"})
_EXPLAINED = frozenset({TaskOrigin.BOT, TaskOrigin.NODE})

_Series = list[TaskRecord]


def unit_reads(histories: PerNode[TaskHistory]) -> dict[NodeName, tuple[str, ...]]:
    """Return the reads that name the actor. There are none unless a guest was interrupted often."""
    wanted: dict[NodeName, list[TaskEntry]] = {}
    for series in _find_series(histories, incoming=()).values():
        for record in series[-_ATTRIBUTED:]:
            if record.task.user == ROOT:
                wanted.setdefault(record.node, []).append(record.task)
    reads = {}
    for node, tasks in wanted.items():
        tasks.sort(key=lambda task: task.started_s)
        reads[node] = TaskUnits.argv(tasks[-_MAX_READS:])
    return reads


def marker_reads(histories: PerNode[TaskHistory]) -> dict[NodeName, tuple[str, ...]]:
    """Return the reads that show which starts only received a migration. Its source may be off by now."""
    vmids = _find_series(histories, incoming=()).keys()
    reads = {}
    for node, history in histories.by_node.items() if vmids else ():
        starts = [task for task in history.tasks if task.type == "qmstart" and task.user == ROOT and task.vmid in vmids]
        if starts:
            reads[node] = TaskMarkers.argv(starts[:_MAX_READS])
    return reads


def find_interruptions(facts: TaskFacts) -> Iterator[Finding]:
    """Yield a finding for each such guest. `facts` needs the history, `unit_reads` and `marker_reads`."""
    incoming = {upid for markers in facts.markers.by_node.values() for upid in markers.incoming}
    for vmid, series in sorted(_find_series(facts.history, incoming).items()):
        records = [
            replace(attribute_task(record.task, record.node, facts), ha_task=record.ha_task) for record in series
        ]
        recent = [record for record in records[-_ATTRIBUTED:] if record.origin not in _EXPLAINED]
        subject = Subject((records[-1].node,), (vmid,))
        if len(recent) >= _MIN_BY_ANYONE or sum(map(_is_by_program, recent)) >= _MIN_BY_PROGRAM:
            text = _describe([*records[:-_ATTRIBUTED], *recent], recent, _now_s(facts.history))
            yield Finding(Severity.WARNING, text, _FIX.format(vmid=vmid), command=f"history {vmid}", subject=subject)
        elif why := facts.units.errors.get(records[-1].node):
            yield Finding(Severity.NOTE, NOT_CHECKED.format(vmid=vmid, n=len(records), why=why), subject=subject)


def _now_s(histories: PerNode[TaskHistory]) -> int:
    return max((history.asked_at_s for history in histories.by_node.values()), default=0)


def _find_series(histories: PerNode[TaskHistory], incoming: Collection[str]) -> dict[int, _Series]:
    """Return the last day's interruptions, oldest first, of each guest that had enough and may get another."""
    now_s = _now_s(histories)
    parts = find_migration_parts(histories)
    by_guest: dict[int, _Series] = {}
    for node, history in histories.by_node.items():
        for task in history.tasks:
            has_succeeded = not (task.is_running or task.has_failed)
            is_counted = (has_succeeded or BY_TYPE.get(task.type) == MIGRATE) and task not in parts
            if is_counted and now_s - task.started_s < _PERIOD_S and (vmid := task.vmid):
                by_guest.setdefault(vmid, []).append(TaskRecord(node, task, TaskOrigin.USER))
    all_series = {vmid: _select_interruptions(tasks, incoming) for vmid, tasks in by_guest.items()}
    return {vmid: series for vmid, series in all_series.items() if _goes_on(series, now_s)}


def _select_interruptions(tasks: _Series, incoming: Collection[str]) -> _Series:
    """Count a stop only of a guest that was started. `qm stop` also succeeds if it is off.

    That leaves out backups in stop mode too, which start a guest without a task.
    `incoming` has the UPIDs of the starts that receive a migration. The stop after one may only clean up.
    """
    series: _Series = []
    previous = ""
    is_receiving = False
    request = None
    for record in sorted(tasks, key=lambda record: (record.task.started_s, record.task.upid)):
        if record.task.type in HA_REQUESTS:
            request = record if record.operation == STOP else request
            continue
        operation = BY_TYPE.get(record.task.type, "")
        is_off = previous in {STOP, SHUTDOWN}
        if operation in _REPLACING:
            series.clear()
        elif operation == MIGRATE and is_off:
            del series[-1:]  # the stop was part of the move
        elif operation in {REBOOT, RESET} or (operation in {STOP, SHUTDOWN} and not (is_off or is_receiving)):
            series.append(_with_request(record, request))
        if operation in {START, STOP, SHUTDOWN, REBOOT, RESET, MIGRATE}:
            previous = operation
            is_receiving = record.task.upid in incoming
            request = None
    return series


def _with_request(record: TaskRecord, request: TaskRecord | None) -> TaskRecord:
    """If HA was asked to stop the guest, the actor is whoever asked."""
    if request is None or record.task.started_s - request.task.started_s > RELATED_WITHIN_S:
        return record
    return replace(request, ha_task=record.task)


def _goes_on(series: _Series, now_s: int) -> bool:
    """Return whether there were enough, without a pause since then of twice the usual length."""
    if len(series) < _MIN_BY_PROGRAM:
        return False
    starts_s = [record.task.started_s for record in series]
    usual_gap_s = median(later - earlier for earlier, later in pairwise(starts_s))
    return bool(now_s - starts_s[-1] <= max(_MIN_PAUSE_S, 2 * usual_gap_s))


def _is_by_program(record: TaskRecord) -> bool:
    """HA also stops a guest for a person's `ha-manager set`, which leaves no task, so it does not count."""
    is_service = bool(record.unit) and not record.is_from_login
    return is_service or "!" in record.task.user or record.origin is TaskOrigin.JOB


def _describe(records: Sequence[TaskRecord], recent: Iterable[TaskRecord], now_s: int) -> Text:
    last = records[-1].last_task
    operations = Counter(record.operation for record in records)
    span_s = now_s - records[0].task.started_s
    unit_s = MINUTE_S if span_s < 2 * HOUR_S else HOUR_S
    return INTERRUPTED.format(
        guest=f"{'VM' if last.type.startswith('qm') else 'CT'} {last.id}",
        node=records[-1].node,
        how=join_texts((_HOW[operation] for operation, _ in operations.most_common()), ", "),
        n=len(records),
        span=format_rough(max(1, round(span_s / unit_s)) * unit_s),
        actors=join_texts(_list_actors(recent), "; "),
    )


def _list_actors(records: Iterable[TaskRecord]) -> list[Text]:
    """Return the most frequent first."""
    by_name: dict[str, list[Text]] = {}
    for actor in map(describe_actor, records):
        by_name.setdefault(actor.render("en"), []).append(actor)
    return [actors[0] for actors in sorted(by_name.values(), key=len, reverse=True)[:_MAX_ACTORS]]


INTERRUPTED = Text(
    "{guest} on {node} was {how} {n} times in the last {span}, by {actors}",
    code="guest.interrupted",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NOT_CHECKED = for_delegates(
    Text(
        "Guest {vmid} was stopped or restarted {n} times in a day. Not checked whether a program did that: {why}",
        code="guest.interruptions-not-checked",
        traits=FindingTrait.NOT_CHECKED,
    ),
    READ_FAILED,
)
_FIX = Text("If that is not intended, correct or stop whatever starts these tasks. See {suggestion}").suggest(
    "history {vmid}"
)
_HOW = {
    STOP: Text("stopped and started"),
    SHUTDOWN: Text("shut down and started"),
    REBOOT: Text("rebooted"),
    RESET: Text("reset by force"),
}
