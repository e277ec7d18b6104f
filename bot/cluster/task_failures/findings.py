"""Tell failures that persist from slips, and word them as findings."""

from collections.abc import Iterable, Iterator, Sequence

from bot.cluster.pve.remedies import login_remedy
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry
from bot.cluster.pve.tasks.names import log_command, short_name
from bot.cluster.pve.tasks.operations import REFRESH
from bot.cluster.task_failures.tasks import TaskFailure, without_numbers
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.output.failure_cause import lacks_hook_message, without_details
from bot.core.times.ages import format_age

_MIN_RELATED = 3


def select_persistent(failures: Sequence[TaskFailure]) -> list[TaskFailure]:
    """Keep those that were repeated, that share a cause with other tasks, or that are of a backup job."""
    related: dict[object, set[str]] = {}
    for failure in failures:
        related.setdefault(_cause_of(failure), set()).update((failure.task.upid, *failure.earlier))
    persistent = []
    for failure in failures:
        is_job = failure.is_scheduled or (failure.task.type == BACKUP and not failure.task.id)
        if failure.earlier or is_job or len(related[_cause_of(failure)]) >= _MIN_RELATED:
            persistent.append(failure)
    return persistent


def _cause_of(failure: TaskFailure) -> object:
    if failure.is_storage_shared:
        return failure.storage
    return (failure.node, failure.storage or without_numbers(without_details(failure.error)))


def describe_failures(failures: Iterable[TaskFailure]) -> Iterator[Finding]:
    """Yield one finding for the failures of a type with the same error. It quotes the first of them."""
    groups: dict[object, list[TaskFailure]] = {}
    for failure in failures:
        key = failure.task.type, failure.storage, failure.target, without_numbers(failure.error)
        groups.setdefault(key, []).append(failure)
    return map(_describe_group, groups.values())


def _describe_group(failures: Sequence[TaskFailure]) -> Finding:
    last = failures[0]
    nodes = {failure.node for failure in failures}
    guests = sorted({failure.vmid for failure in failures if failure.vmid})
    command = "tasks"
    if len(failures) == 1:
        command = log_command(last.task)
    elif len(guests) == 1:
        command = f"tasks {guests[0]}"
    elif len(nodes) == 1:
        command = f"tasks --node {last.node}"
    if last.target:
        nodes.add(NodeName(last.target))
    subject = Subject(tuple(sorted(nodes)), tuple(guests), last.storage)
    text = quote_failures(failures)
    if last.operation == REFRESH:
        return Finding(Severity.WARNING, text, FIX_REFRESH, command="updates", subject=subject)
    fix = advise_debug_start(last.task, last.error) or _advise(last)
    return Finding(Severity.WARNING, text, fix, command=command, subject=subject)


def _advise(failure: TaskFailure) -> Text:
    repeat = _FIX.format(task=short_name(failure.task))
    remedy = login_remedy(failure.error, failure.node, failure.target) if failure.target else None
    return join_texts((remedy, repeat), ". ") if remedy else repeat


def advise_debug_start(task: TaskEntry, error: str) -> Text | None:
    """Tell how to get the message of a container's failed hook, if the task's log lacks it."""
    if task.type != "vzstart" or not lacks_hook_message(error):
        return None
    return _DEBUG_START.format(vmid=task.id, node=task.node)


def quote_failures(failures: Sequence[TaskFailure]) -> Text:
    last = failures[0]
    upids = {upid for failure in failures for upid in (failure.task.upid, *failure.earlier)}
    ids = sorted({str(failure.vmid or failure.task.id) for failure in failures} - {""})
    nodes = abbreviate(sorted({upid.split(":")[1] for upid in upids}))
    where = (_BETWEEN if last.target else _ON).format(nodes=nodes, target=last.target)
    if last.storage:
        where = _WITH_STORAGE.format(where=where, storage=last.storage)
    return (UNRESOLVED if len(upids) > 1 else _FAILED_ONCE).format(
        task=f"{last.task.type} {abbreviate(ids, 10)}".strip(),
        n=len(upids),
        where=where,
        age=format_age(last.age_s),
        error=last.error,
        # Tells whether another finding quotes the same task.
        operation=last.operation,
    )


UNRESOLVED = for_delegates(
    Text(
        "{task} failed {n} times {where}, most recently {age}: “{error}”",
        code="tasks.unresolved",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("A Proxmox VE task has failed on a node or storage that the change uses"),
)
_FAILED_ONCE = Text("{task} failed {where} {age}: “{error}”").with_code(UNRESOLVED.code)
_ON = Text("on {nodes}")
_BETWEEN = Text("from {nodes} to {target}")
_WITH_STORAGE = Text("{where} (storage {storage})")
# The nightly run discards apt's output (pve-manager 9.2.11, bin/pveupdate).
FIX_REFRESH = Text("The task's log omits apt's error. Repair the node's repositories, then refresh the package lists")
_FIX = Text("Fix that error, then repeat the task. For its log: {suggestion}").suggest("tasks log {task}")
# pve-container 6.1.10, API2/LXC/Status.pm: vm_start. Its request to HA drops the option.
_DEBUG_START = Text(
    "The task's log lacks the hook's message. Unless HA manages the container, `pct start {vmid} --debug` on {node} shows it",
    code="tasks.hook-message",
)
