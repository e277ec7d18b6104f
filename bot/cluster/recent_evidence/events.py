"""Turn a subject's tasks and journal lines into events."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from bot.cluster.host.error_log import MAX_REPEATS, ErrorLine
from bot.cluster.host.journal_entries import guest_pattern
from bot.cluster.recent_evidence.facts import EvidenceFacts, operations_scope
from bot.cluster.recent_evidence.subjects import EvidenceRequest
from bot.cluster.task_failures.tasks import TaskFailure, without_numbers
from bot.cluster.task_records.attribution import TaskOrigin, TaskRecord, attribute_tasks
from bot.cluster.task_records.descriptions import describe_actor, describe_task
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName, truncate

_MAX_OPERATIONS = 3
_MAX_LINE_LENGTH = 400
_PERL_LOCATION = re.compile(r" at /\S+ line \d+(?:, <\w+> line \d+)?\.?")
# HA's account of its retries, which the finding about the resource sums up (pve-ha-manager 5.2.0, LRM.pm and Manager.pm).
_HA_PROGRESS = re.compile(
    r"(?:unable to start service \S+(?: on local node after \d+ retries)?|restart policy: retry number \d+ for service \S+"
    r"|service \S+ is in an error state and needs manual intervention\..*"
    r"|service \S+ not moved \(migration error\)|service \S+ (?:- migration failed|got unrecoverable error) \(exit code \d+\)"
    r"|starting service \S+ on node '\S+' failed, relocating service\.|recovery policy for service \S+ failed, .*)"
)


class Kind(StrEnum):
    FAILED_TASK = "failed-task"
    OPERATION = "operation"
    JOURNAL = "journal"


@dataclass(frozen=True)
class RecentEvent:
    """Something that happened to the subject, most recently at `at_s`. A failed task's `error` is not in its `text`."""

    kind: Kind
    at_s: int
    node: NodeName
    text: Text
    error: str = ""
    count: int = 1
    named_guest: int | None = None  # the subject, if a journal line names it


def find_task_events(request: EvidenceRequest, facts: EvidenceFacts) -> list[RecentEvent]:
    """Return the last failures and the last operations. Other failures were slips, are resolved, or came before."""
    scope = operations_scope(request)
    records = attribute_tasks(scope, facts) if scope else []
    events = []
    for record in sorted(records, key=lambda record: (record.task.started_s, record.task.upid), reverse=True):
        is_on_subject = bool(request.subject.guests) or (
            record.task.vmid is None and record.origin is not TaskOrigin.NODE
        )
        if is_on_subject and record.outcome != "failed":
            events.append(RecentEvent(Kind.OPERATION, record.task.started_s, record.node, _describe_operation(record)))
    return [*(_describe_failure(failure, records) for failure in request.failures), *events[:_MAX_OPERATIONS]]


def _describe_operation(record: TaskRecord) -> Text:
    task = _TO.format(task=describe_task(record), node=record.target) if record.target else describe_task(record)
    return _OUTCOMES.get(record.outcome, _BY).format(task=task, actor=describe_actor(record))


def _describe_failure(failure: TaskFailure, records: Sequence[TaskRecord]) -> RecentEvent:
    task = failure.task
    text = _FAILED.format(task=f"{task.type} {failure.vmid or task.id}".strip(), actor=task.user)
    for record in records:
        if record.last_task == task:
            text = _FAILED.format(task=describe_task(record), actor=describe_actor(record))
    at_s = task.ended_s or task.started_s
    return RecentEvent(Kind.FAILED_TASK, at_s, failure.node, text, failure.error, 1 + len(failure.earlier))


def find_journal_events(request: EvidenceRequest, facts: EvidenceFacts) -> list[RecentEvent]:
    """Return one event for the lines that differ only in their numbers, newest first."""
    lines: list[tuple[NodeName, ErrorLine]] = []
    for node, log in facts.errors.by_node.items():
        lines += [(node, line) for line in request.select_lines(node, log.lines, log.asked_at_s)]
    causes = [(node, line) for node, line in lines if not _HA_PROGRESS.fullmatch(line.text)]
    if causes or request.failures:
        lines = causes
    quoted = without_numbers(" ".join(failure.error for failure in request.failures))
    events: dict[tuple[str, str], RecentEvent] = {}
    for node, line in sorted(lines, key=lambda pair: pair[1].at_us, reverse=True):
        text = _PERL_LOCATION.sub("", line.text)
        key = line.program, without_numbers(text)
        if key in events:
            events[key] = replace(events[key], count=min(events[key].count + 1, MAX_REPEATS))
        elif key[1] not in quoted:
            quote = verbatim(f"{line.program}: {truncate(text, _MAX_LINE_LENGTH)}")
            events[key] = RecentEvent(Kind.JOURNAL, line.at_s, node, quote, named_guest=_named_guest(request, line))
    return [*events.values()]


def _named_guest(request: EvidenceRequest, line: ErrorLine) -> int | None:
    words = f"{line.text} {line.unit}"
    return next((vmid for vmid in request.subject.guests if guest_pattern(vmid).search(words)), None)


_TO = Text("{task} to {node}")
_BY = Text("{task} by {actor}")
_FAILED = Text("{task} failed (by {actor})")
_OUTCOMES = {
    "running": Text("{task} by {actor}, not finished"),
    "requested": Text("{task} by {actor}, requested from HA"),
}
