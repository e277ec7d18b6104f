"""Render the Proxmox tasks of `history` for Slack, the terminal and JSON. No I/O."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.cluster.host.logs.upgrade_log import split_runs
from bot.cluster.pve.tasks.history import ROOT, TaskHistory
from bot.cluster.task_failures.upgrades import name_packages
from bot.cluster.task_records.attribution import TaskOrigin, TaskRecord
from bot.cluster.task_records.descriptions import describe_actor, describe_task
from bot.cluster.task_records.facts import TaskFacts
from bot.core.action import Cell, Finding, Json, Report, Severity, Table
from bot.core.attachments import NavButton
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, abbreviate
from bot.core.times.parsing import format_iso_utc
from bot.core.units import SECOND_US
from bot.ledger.history import CHANGE
from bot.services.audit import listing
from bot.services.audit.listing import DisplayContext, zone_name
from bot.services.history.filters import HistorySearch
from bot.services.history.tasks import TaskPage, TaskRow

_MAX_NAMED_NODES = 32
_MAX_UPGRADES = 3
_MAX_SLACK_ROWS = 25  # they must fit one message


def slack_report(page: TaskPage, search: HistorySearch, reader: DisplayContext) -> Report:
    pairs = tuple(_paragraph(row, page, reader) for row in page.rows[:_MAX_SLACK_ROWS])
    omitted = len(page.rows) - len(pairs)
    report = replace(_report(page, search, reader), pairs=pairs, next=(_OMITTED.format(n=omitted),) if omitted else ())
    if page.older_s is None:
        return report
    line = re.sub(r" until:[0-9]\S+", "", search.line)
    return replace(report, buttons=(NavButton(_OLDER_TASKS, f"{line} {_until(page.older_s)}"),))


def table_report(page: TaskPage, search: HistorySearch, reader: DisplayContext) -> Report:
    columns = (listing.WHEN.format(zone=zone_name(reader.zone)), _NODE, _TASK, _USER, listing.OUTCOME)
    rows = tuple(_cells(row, page, reader) for row in page.rows)
    return replace(
        _report(page, search, reader),
        tables=(Table(columns, rows),) if rows else (),
        next=(_REPEAT.format(filter=_until(page.older_s)),) if page.older_s else (),
    )


def _until(at_s: int) -> str:
    return f"until:{format_iso_utc(at_s * SECOND_US)}"


def _report(page: TaskPage, search: HistorySearch, reader: DisplayContext) -> Report:
    gaps = tuple(Finding(Severity.UNKNOWN, text) for text in _gaps(page))
    data = {"proxmox_tasks": _page_data(page)}
    if not any(facts.history.by_node for facts in page.facts.values()):
        return Report(Severity.UNKNOWN, _UNREADABLE, findings=gaps, data=data)
    headline = _HEADLINE if page.rows else _NONE_SO_FAR if gaps or page.older_s else _NONE
    subject = f"VMID {search.query.guest}" if search.query.guest else search.query.audit.node
    texts = (*_upgrades(page, search, reader), *_caveats(page), _coverage(page, reader))
    notes = tuple(Finding(Severity.NOTE, text) for text in texts)
    headline = headline.format(subject=subject, zone=zone_name(reader.zone))
    return Report(Severity.NOTE, headline, findings=(*gaps, *notes), data=data)


def _upgrades(page: TaskPage, search: HistorySearch, reader: DisplayContext) -> Iterator[Text]:
    """Name a node's last upgrades in the period. One from a shell leaves no task."""
    audit = search.query.audit
    if search.query.what not in {"", CHANGE} or audit.outcomes or audit.text:
        return
    since_s = (audit.since_us or 0) // SECOND_US
    for facts in page.facts.values():
        for node, why in facts.upgrades.errors.items():
            yield _UPGRADES_UNREAD.format(node=node, why=why)
        for node, log in facts.upgrades.by_node.items():
            until_s = log.asked_at_s if audit.until_us is None else audit.until_us // SECOND_US
            for run in reversed(split_runs(log.between(since_s, until_s))[-_MAX_UPGRADES:]):
                yield _UPGRADED.format(time=_time(run[-1].at_s, reader), node=node, packages=name_packages(run))


def _gaps(page: TaskPage) -> Iterator[Text]:
    unread: dict[str, Text] = {}
    unchecked: dict[str, Text] = {}
    without_stops: dict[str, Text] = {}
    for cluster, facts in page.facts.items():
        without_stops |= {_in_cluster(node, cluster, page): why for node, why in facts.stops.errors.items()}
        unread |= {_in_cluster(node, cluster, page): why for node, why in facts.history.errors.items()}
        unchecked |= {_in_cluster(node, cluster, page): why for node, why in _origin_errors(facts).items()}
    for message, errors in ((_UNREAD, unread), (_UNCHECKED, unchecked), (_STOPS_UNCHECKED, without_stops)):
        if errors:
            yield message.format(nodes=abbreviate([*errors], _MAX_NAMED_NODES), why=next(iter(errors.values())))


def _origin_errors(facts: TaskFacts) -> Mapping[NodeName, Text]:
    return {**facts.targets.errors, **facts.markers.errors, **facts.units.errors}


def _caveats(page: TaskPage) -> Iterator[Text]:
    records = [row.record for row in page.rows]
    if any(map(_is_anonymous_root, records)):
        yield _SHARED_ROOT
    if any(record.operation == "shell" for record in records):
        yield _SHELL_NODE
    if page.own_count:
        yield _OWN.format(n=page.own_count)


def _is_anonymous_root(record: TaskRecord) -> bool:
    is_root = record.origin is TaskOrigin.USER and record.task.user == ROOT
    return is_root and (not record.unit or record.is_from_login)


def _coverage(page: TaskPage, reader: DisplayContext) -> Text:
    """Say how far back the lists go: that of the node which has dropped most, or else the oldest."""
    starts = []
    rotated = []
    for cluster, facts in page.facts.items():
        for node, history in facts.history.by_node.items():
            if since_s := _listed_since_s(history):
                starts.append(since_s)
                if history.is_rotated:
                    rotated.append((since_s, _in_cluster(node, cluster, page)))
    if rotated:
        since_s, name = max(rotated)
        return _ROTATED.format(time=_time(since_s, reader), node=name)
    return _LISTED_SINCE.format(time=_time(min(starts), reader)) if starts else _EMPTY


def _listed_since_s(history: TaskHistory) -> int | None:
    return history.complete_since_s or min((task.started_s for task in history.tasks), default=None)


def _paragraph(row: TaskRow, page: TaskPage, reader: DisplayContext) -> tuple[Text, Cell]:
    record = row.record
    lines = [describe_actor(record), verbatim(f"{_time(record.task.started_s, reader)} · {_place(row, page)}")]
    if record.outcome != "succeeded":
        lines.append(_outcome(row, page))
    return describe_task(record), join_texts([*lines, verbatim("")], "\n")  # a blank line separates the rows


def _cells(row: TaskRow, page: TaskPage, reader: DisplayContext) -> tuple[Cell, ...]:
    record = row.record
    return (
        _time(record.task.started_s, reader),
        _place(row, page),
        describe_task(record),
        describe_actor(record),
        _outcome(row, page),
    )


def _time(at_s: int, reader: DisplayContext) -> str:
    return reader.time(at_s * SECOND_US)


def _place(row: TaskRow, page: TaskPage) -> str:
    return _in_cluster(" → ".join(filter(None, (row.record.node, row.record.target))), row.cluster, page)


def _in_cluster(name: str, cluster: str, page: TaskPage) -> str:
    return f"{name} ({cluster})" if len(page.facts) > 1 else name


def _outcome(row: TaskRow, page: TaskPage) -> Text:
    record = row.record
    task = record.last_task
    status = page.facts[row.cluster].failures.quote(task) if task.has_failed else task.status
    return _OUTCOMES[record.outcome].format(error=status) if record.outcome in _OUTCOMES else verbatim(status)


def _page_data(page: TaskPage) -> Json:
    return {
        "rows": [_row_data(row) for row in page.rows],
        "own_count": page.own_count,
        "older_s": page.older_s,
        "clusters": {name: _cluster_data(facts) for name, facts in page.facts.items()},
    }


def _cluster_data(facts: TaskFacts) -> Json:
    return {
        "covered_since_s": {node: _listed_since_s(history) for node, history in facts.history.by_node.items()},
        "unread_nodes": [*facts.history.errors],
        "unchecked_nodes": [*{**_origin_errors(facts), **facts.stops.errors}],
    }


def _row_data(row: TaskRow) -> Json:
    record = row.record
    return {
        "cluster": row.cluster,
        "node": record.node,
        "guest": record.task.vmid,
        "operation": record.operation,
        "user": record.task.user,
        "origin": record.origin.value,
        "unit": record.unit or None,
        "started_s": record.task.started_s,
        "ended_s": record.last_task.ended_s,
        "outcome": record.outcome,
        "status": record.last_task.status,
        "target": record.target or None,
        "during_migration_from": record.migration_source or None,
        "type": record.task.type,
        "upid": record.task.upid,
        "ha_upid": record.ha_task.upid if record.ha_task else None,
    }


_HEADLINE = Text("Proxmox's tasks for {subject} ({zone}). Not part of the signed audit log")
_NONE = Text("Proxmox's task lists add nothing for {subject}", code="history.no-tasks")
_NONE_SO_FAR = Text("The tasks that were read add nothing for {subject}", code="history.no-tasks-yet")
_UNREADABLE = Text("Cannot list the tasks: no node could be read")
_UNREAD = Text("The tasks on {nodes} are missing: {why}", code="history.tasks-unread")
_UNCHECKED = Text(
    "Tasks of the bot, HA or a migration may appear as root@pam on {nodes}: {why}", code="history.tasks-unchecked"
)
_STOPS_UNCHECKED = Text(
    "Not checked on {nodes}: whether a backup stopped a guest. {why}", code="history.stops-unchecked"
)
_SHARED_ROOT = Text("Proxmox does not record which person or program acted as root@pam", code="history.tasks-root")
_SHELL_NODE = Text(
    "A shell is listed on the node whose web interface opened it, and may have led to another node. "
    "SSH logins are not listed",
    code="history.tasks-shell",
)
_OWN = Text("Not repeated here: {n} {n:task|tasks} that the bot ran", code="history.tasks-own")
_LISTED_SINCE = Text("The task lists go back to {time}", code="history.tasks-since")
_ROTATED = Text(
    "The task lists are complete back to {time}. {node} may have dropped older tasks", code="history.tasks-rotated"
)
_EMPTY = Text("The task lists are empty", code="history.tasks-empty")
_OMITTED = Text("{n} more started in the same second. Name a VMID to see its tasks")
_OLDER_TASKS = Text("Older tasks")
_REPEAT = Text("For older tasks, repeat the command with {filter}")
_NODE = Text("Node")
_TASK = Text("Task")
_USER = Text("User")
_OUTCOMES = {
    "running": Text("Not finished"),
    "failed": Text("Task failed: “{error}”"),
    "requested": Text("Requested from HA"),
}
_UPGRADED = Text("{time}: {node} upgraded {packages}", code="history.upgrade")
_UPGRADES_UNREAD = Text("The package upgrades of {node} were not read: {why}", code="history.upgrades-unread")
