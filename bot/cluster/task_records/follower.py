"""Follow a cluster's new tasks and edits from read to read, until it is known who made each.

Nothing is judged in the round that finds it. By the next, an edit has met the task that made it, a migration has met
its parts on the target, and the logs of the tasks have been read in the same batch as the news.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, ROOT, TaskEntry, TaskHistory
from bot.cluster.pve.tasks.operations import BY_TYPE, HA_REQUESTS, MIGRATE, START
from bot.cluster.task_records.attribution import TaskOrigin, TaskRecord, attribute_by_unit, attribute_separately
from bot.cluster.task_records.evidence import BackupStops, TaskMarkers, TaskUnits
from bot.cluster.task_records.facts import TaskFacts
from bot.cluster.task_records.new_activity import NOW, ConfigEdit, NewActivity
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.names import NodeName
from bot.core.units import DAY_S

EDIT_TASK = "qmconfig"
MAX_WAIT_S = 600  # for a task's end, or for its node to answer again
_MAX_LOGS = 150  # each is an argument of a read
_MAX_WAITING = 5000
_NO_CHANGE = {type_ for type_ in CONSOLE_TYPES if type_ not in BY_TYPE} | {"pull_file"}  # a node's shell counts


@dataclass(frozen=True)
class FollowedTask:
    """A task that awaits its verdict or, if it `is_judged`, that still runs or may explain another.

    Attributes:
        since_s: When the bot found it or, once it is judged, last saw it run.
        keys: The config keys that it has logged.
    """

    task: TaskEntry
    since_s: int
    unit: str = ""
    keys: tuple[str, ...] = ()
    is_judged: bool = False


@dataclass(frozen=True)
class NodeTrail:
    """Where the next read of a node continues, and what earlier reads have left open.

    Attributes:
        units: By UPID, for the tasks that the journal has announced and the task list has yet to show.
        is_behind: Whether the journal has unread lines, which may belong to the followed tasks.
        heard_s: When the node was last read.
    """

    cursor: str = NOW
    place: str = NOW
    tasks: tuple[FollowedTask, ...] = ()
    edits: tuple[ConfigEdit, ...] = ()
    units: Mapping[str, str] = field(default_factory=dict)
    is_behind: bool = False
    heard_s: int = 0

    @property
    def is_new(self) -> bool:
        return self.place == NOW


@dataclass(frozen=True)
class Change:
    """A task that a person or a token started elsewhere. An edit without a task has the form of one, without a UPID."""

    record: TaskRecord
    keys: tuple[str, ...] = ()


@dataclass(frozen=True)
class ActivityFacts:
    """None of these reads opens /etc/pve, so they work without quorum."""

    activity: PerNode[NewActivity] = NOT_QUERIED
    markers: PerNode[TaskMarkers] = NOT_QUERIED
    targets: PerNode[MigrationTargets] = NOT_QUERIED
    stops: PerNode[BackupStops] = NOT_QUERIED


def select_reads(trails: Mapping[NodeName, NodeTrail]) -> FollowupReads:
    """Return one round of reads. While nothing is open, that is one read for each node."""
    activity, markers, targets, stops = {}, {}, {}, {}
    is_any_open = any(not followed.is_judged for trail in trails.values() for followed in trail.tasks)
    for node, trail in trails.items():
        activity[node] = NewActivity.argv(trail.cursor, trail.place)
        if not is_any_open:
            continue
        tasks = [followed.task for followed in trail.tasks if _has_log_path(followed.task)]
        if starts := [task for task in tasks if BY_TYPE.get(task.type) == START and task.user == ROOT]:
            markers[node] = TaskMarkers.argv(starts[-_MAX_LOGS:])
        if migrations := [*filter(_is_migration, tasks)]:
            targets[node] = MigrationTargets.argv(migrations[-_MAX_LOGS:])
        if backups := [task for task in tasks if task.type == BACKUP]:
            stops[node] = BackupStops.argv(backups[-_MAX_LOGS:])
    return {"activity": activity, "markers": markers, "targets": targets, "stops": stops}


def follow(
    trails: Mapping[NodeName, NodeTrail], facts: ActivityFacts, now_s: int
) -> tuple[dict[NodeName, NodeTrail], list[Change]]:
    """Return the trails for the next round, and the changes that this one has settled, oldest first."""
    updated = dict(trails)
    for node, activity in facts.activity.by_node.items():
        updated[node] = _add_activity(trails[node], activity, now_s)
    records = _attribute(updated, facts)
    lost_s = _find_last_loss_s(trails, facts)

    changes = []
    for node, trail in updated.items():
        has_answered = node in facts.activity.by_node
        due = _find_due(trails[node], trail, now_s, has_answered=has_answered)
        due -= {followed.task.upid for followed in trail.tasks if _may_be_arrival(followed, lost_s, now_s)}
        for followed in trail.tasks:
            if followed.task.upid in due and (record := records.get(followed.task.upid)):
                changes.append(Change(record, followed.keys))
        loose, tasks = _join_edits(trails[node].edits, trail.tasks)
        changes += [Change(_attribute_edit(edit, node), edit.keys) for edit in loose]
        tasks = [replace(each, is_judged=True, since_s=now_s) if each.task.upid in due else each for each in tasks]
        kept = tuple(followed for followed in tasks if _is_needed(followed, now_s))
        updated[node] = replace(trail, tasks=kept, edits=trail.edits if has_answered else ())
    outside = [change for change in changes if change.record.origin is TaskOrigin.USER]
    return updated, sorted(outside, key=lambda change: change.record.task.started_s)


def _add_activity(trail: NodeTrail, activity: NewActivity, now_s: int) -> NodeTrail:
    units = {**activity.units, **trail.units}
    listed = {task.upid for task in activity.tasks}
    by_upid = {followed.task.upid: followed for followed in trail.tasks if not _has_vanished(followed, listed, now_s)}
    for task in activity.tasks:
        if task.type in _NO_CHANGE:
            continue
        followed = by_upid.get(task.upid)
        if followed is None:
            # The tasks that run at the first read predate the record, and their units are unknown.
            by_upid[task.upid] = FollowedTask(task, now_s, is_judged=trail.is_new)
        elif followed.task.is_running:
            by_upid[task.upid] = replace(followed, task=task, since_s=now_s if followed.is_judged else followed.since_s)
    tasks = [replace(followed, unit=followed.unit or units.get(upid, "")) for upid, followed in by_upid.items()]
    edits, tasks = _join_edits(activity.edits, tasks)
    _, tasks = _join_edits(trail.edits, tasks)
    unmatched = {upid: unit for upid, unit in activity.units.items() if upid not in by_upid}
    return NodeTrail(activity.cursor, activity.place, tuple(tasks), tuple(edits), unmatched, activity.has_more, now_s)


def _has_vanished(followed: FollowedTask, listed: set[str], now_s: int) -> bool:
    """Return whether a recorded task will never end, because a crash or the index's rotation has taken its entry."""
    return followed.is_judged and followed.task.upid not in listed and _is_overdue(followed, now_s)


def _join_edits(
    edits: Iterable[ConfigEdit], tasks: Iterable[FollowedTask]
) -> tuple[list[ConfigEdit], list[FollowedTask]]:
    """Give each task the keys that its worker has logged. Return the other edits, and the tasks."""
    joined = list(tasks)
    by_worker: dict[tuple[int, str], list[int]] = {}
    for position, followed in enumerate(joined):
        by_worker.setdefault((_worker_pid(followed.task), followed.task.user), []).append(position)
    loose: list[ConfigEdit] = []
    for edit in edits:
        positions = by_worker.get((edit.pid, edit.user), [])
        match = next((at for at in positions if _ran_at(joined[at].task, edit.at_s)), None)
        if match is None:
            loose.append(edit)
        else:
            joined[match] = replace(joined[match], keys=tuple(sorted({*joined[match].keys, *edit.keys})))
    return loose, joined


def _worker_pid(task: TaskEntry) -> int:
    return int(task.upid.split(":")[2], 16)


def _ran_at(task: TaskEntry, at_s: int) -> bool:
    """Allow for the time that journald takes to stamp a line."""
    return task.started_s <= at_s <= (task.ended_s or at_s) + 5


def _find_due(before: NodeTrail, trail: NodeTrail, now_s: int, *, has_answered: bool) -> set[str]:
    known = {followed.task.upid for followed in before.tasks}
    is_overrun = len(trail.tasks) > _MAX_WAITING
    due = set()
    for followed in trail.tasks:
        if followed.is_judged or followed.task.upid not in known:
            continue
        is_complete = has_answered and not trail.is_behind and not followed.task.is_running
        lacks_unit = trail.is_behind and not followed.unit
        if is_overrun or (not lacks_unit and (is_complete or _is_overdue(followed, now_s))):
            due.add(followed.task.upid)
    return due


def _find_last_loss_s(before: Mapping[NodeName, NodeTrail], facts: ActivityFacts) -> int | None:
    """Return the latest time at which a node was heard that has missed this round or the one before."""
    last_round_s = max((trail.heard_s for trail in before.values()), default=0)
    heard = []
    for node, trail in before.items():
        if node not in facts.activity.by_node or trail.heard_s < last_round_s:
            heard.append(trail.heard_s)
    return max(heard, default=None)


def _may_be_arrival(followed: FollowedTask, lost_s: int | None, now_s: int) -> bool:
    """Return whether a node that was lost just then may have migrated this container, as before its reboot.

    The source logs in and runs `pct start`, so only its own task tells that from a person (LXC/Migrate.pm).
    """
    if lost_s is None or (followed.task.type, followed.task.user) != ("vzstart", ROOT):
        return False
    return abs(followed.since_s - lost_s) < MAX_WAIT_S and abs(now_s - followed.since_s) < DAY_S


def _is_overdue(followed: FollowedTask, now_s: int) -> bool:
    return abs(now_s - followed.since_s) >= MAX_WAIT_S  # the bot's clock may have been set back


def _is_needed(followed: FollowedTask, now_s: int) -> bool:
    """Keep a running task, even of an absent node, or its end would be taken for a new task."""
    if not followed.is_judged or followed.task.is_running:
        return True
    has_parts = _is_migration(followed.task) or followed.task.type == BACKUP
    return has_parts and not _is_overdue(followed, now_s)


def _is_migration(task: TaskEntry) -> bool:
    return BY_TYPE.get(task.type) == MIGRATE and task.type not in HA_REQUESTS


def _has_log_path(task: TaskEntry) -> bool:
    """Exclude an odd name, for which the whole read would be refused."""
    return task.upid.isascii() and task.upid.isprintable()


def _attribute(trails: Mapping[NodeName, NodeTrail], facts: ActivityFacts) -> dict[str, TaskRecord]:
    histories, units = {}, {}
    for node, trail in trails.items():
        histories[node] = TaskHistory(tuple(followed.task for followed in trail.tasks))
        units[node] = TaskUnits({followed.task.upid: followed.unit for followed in trail.tasks})
    evidence = TaskFacts(PerNode(histories, {}), PerNode(units, {}), facts.markers, facts.targets, facts.stops)
    return {record.task.upid: record for record in attribute_separately(evidence)}


def _attribute_edit(edit: ConfigEdit, node: NodeName) -> TaskRecord:
    task = TaskEntry("", node, EDIT_TASK, str(edit.vmid), edit.user, edit.at_s, edit.at_s)
    return attribute_by_unit(task, node, edit.unit)
