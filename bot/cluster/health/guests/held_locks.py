"""Check for guests whose tasks time out because something still holds the lock of their configuration."""

from collections.abc import Iterator, Mapping, Sequence

from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.arguments import guest_argument
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory
from bot.cluster.pve.tasks.names import log_command, short_name
from bot.cluster.task_failures.lock_timeouts import (
    LockTimeout,
    examine_timeout,
    is_of_guest_lock,
    is_shutdown,
    locks_guest,
    name_task,
)
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName, abbreviate
from bot.core.times.ages import format_age

_RECENT_S = 1800  # without a running task, nothing shows that the lock is still held


def find_held_locks(facts: Facts, histories: Mapping[NodeName, TaskHistory]) -> Iterator[Finding]:
    for node, history in histories.items():
        for timeouts in _list_timeouts(history).values():
            if finding := _judge(facts, node, history, timeouts):
                yield from without_refused_changes([finding], facts.members)


def _list_timeouts(history: TaskHistory) -> dict[int, list[LockTimeout]]:
    """Return each guest's timeouts since a task last got its lock, newest first."""
    running = {task.vmid for task in history.running}
    by_guest: dict[int, list[LockTimeout]] = {}
    released: set[int | None] = set()
    for task in history.tasks:
        if task.is_running or task.vmid in released or not locks_guest(task):
            continue
        if not task.has_failed:
            released.add(task.vmid)
        elif is_of_guest_lock(task.status) and (task.vmid in running or _is_recent(task, history)):
            timeout = examine_timeout(task, task.status, history.tasks)
            if task.vmid and timeout.vmid == task.vmid:
                by_guest.setdefault(task.vmid, []).append(timeout)
    return by_guest


def _is_recent(task: TaskEntry, history: TaskHistory) -> bool:
    return history.asked_at_s - (task.ended_s or 0) <= _RECENT_S


def _judge(facts: Facts, node: NodeName, history: TaskHistory, timeouts: Sequence[LockTimeout]) -> Finding | None:
    holder = timeouts[0].holder
    if holder is None:
        unexplained = [timeout for timeout in timeouts if not timeout.holder and _is_recent(timeout.task, history)]
        return _describe_unknown(node, history, unexplained) if len(unexplained) > 1 else None
    # The bot's own run reports on itself, and has its own way to stop.
    if not holder.is_running or facts.work.find_task_owner(node, holder.type, holder.id, holder.started_s):
        return None
    blocked = [timeout for timeout in timeouts if timeout.holder == holder]
    age = format_age(history.asked_at_s - holder.started_s)
    text = (LOCK_HELD if is_shutdown(holder) else _MAY_BE_HELD).format(holder=name_task(holder), age=age)
    if not is_shutdown(holder):
        return _describe(node, blocked, text, _WAIT.format(task=short_name(holder)), log_command(holder))
    vmid = int(holder.id)
    guest = guest_argument(facts, node, vmid) if _is_listed(facts, node, vmid) else str(vmid)
    return _describe(node, blocked, text, _WAIT_OR_FORCE.format(guest=guest), f"guest shutdown {guest} --force")


def _is_listed(facts: Facts, node: NodeName, vmid: int) -> bool:
    return node in facts.usage_by_node and vmid in facts.usage_by_node[node].guests


def _describe_unknown(node: NodeName, history: TaskHistory, timeouts: Sequence[LockTimeout]) -> Finding:
    last = timeouts[0]
    text = _NO_HOLDER.format(age=format_age(history.asked_at_s - (last.task.ended_s or 0)))
    return _describe(node, timeouts, text, _FIND_PROCESS.format(node=node, path=last.name), "")


def _describe(node: NodeName, timeouts: Sequence[LockTimeout], text: Text, fix: Text, command: str) -> Finding:
    last = timeouts[0].task
    types = abbreviate(sorted({timeout.task.type for timeout in timeouts}))
    text = text.format(vmid=last.id, node=node, n=len(timeouts))
    finding = Finding(Severity.WARNING, text, fix, command=command, subject=Subject((node,), (int(last.id),)))
    return with_evidence(finding, _QUOTE.format(types=verbatim(types), error=last.status))


LOCK_HELD = Text(
    "{holder} on {node} started {age} and still holds the guest's lock, so {n} later {n:task|tasks} timed out",
    code="tasks.lock-held",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MAY_BE_HELD = Text(
    "{holder} on {node} started {age} and still runs. Since then, {n} {n:task|tasks} timed out on the guest's lock"
).with_code(LOCK_HELD.code)
_NO_HOLDER = Text(
    "{n} tasks of guest {vmid} on {node} timed out on its lock, most recently {age}. No listed task held it"
).with_code(LOCK_HELD.code)
_QUOTE = Text("{types}: “{error}”")
_WAIT_OR_FORCE = Text(
    "Wait for that task to end. If the guest does not shut down, {suggestion} cancels the task and forces the guest "
    "off, which loses unsaved data"
).suggest("guest shutdown {guest} --force")
_WAIT = Text("Wait for that task to end, then repeat the others. For its progress: {suggestion}").suggest(
    "tasks log {task}"
)
_FIND_PROCESS = Text(
    "On {node}, `fuser -v {path}` shows the process that holds the lock. Do not delete that file: two tasks could "
    "then change the guest at once"
)
