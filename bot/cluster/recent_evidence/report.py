"""Add a subject's evidence to its report. It is no verdict: it never makes the report a warning or a problem."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from bot.cluster.host.logs.error_log import MAX_REPEATS
from bot.cluster.pve.tasks.names import log_command
from bot.cluster.recent_evidence.events import (
    Kind,
    RecentEvent,
    find_journal_events,
    find_task_events,
    find_upgrade_events,
)
from bot.cluster.recent_evidence.facts import EvidenceFacts
from bot.cluster.recent_evidence.subjects import EvidenceRequest
from bot.cluster.task_failures.findings import advise_debug_start
from bot.core.action import CodeBlock, Finding, Json, Report, Severity
from bot.core.attachments import NavButton
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import abbreviate
from bot.core.times.ages import format_age
from bot.core.times.parsing import format_iso_utc
from bot.core.units import SECOND_US

TASKS, LOGS = "tasks", "logs"
_MAX_LINES = 6


def add_evidence(
    report: Report, request: EvidenceRequest, facts: EvidenceFacts, allowed: Collection[str]
) -> tuple[Report, tuple[str, ...]]:
    """Show what the `allowed` actions could show. Return the report, and those of them that contributed to it."""
    events_by_action = {TASKS: find_task_events(request, facts), LOGS: find_journal_events(request, facts)}
    events_by_action[TASKS] += find_upgrade_events(request, facts)  # read only for those who may see the tasks
    included = tuple(action for action, events in events_by_action.items() if events and action in allowed)
    withheld = [action for action, events in events_by_action.items() if events and action not in allowed]
    lines = events_by_action[LOGS] if LOGS in allowed else []
    events = [*(events_by_action[TASKS] if TASKS in allowed else []), *lines[:_MAX_LINES]]
    events.sort(key=lambda event: event.at_s, reverse=True)

    gaps = [*_describe_gaps(request, facts)] if LOGS in allowed else []
    notes = [Finding(Severity.NOTE, _WITHHELD[action]) for action in withheld]
    notes += [*_describe_unread_upgrades(facts), *_advise(request, report)] if TASKS in allowed else []
    is_noteworthy = bool(request.failures or gaps)
    code = (_render(events, len(lines) - _MAX_LINES, request, facts, report),) if events else ()
    offered = {finding.command for finding in report.findings}
    buttons = [button for button in _buttons(events, request) if button.line not in offered]
    evidence: Json = {"events": [*map(_event_to_json, events)], "withheld": [*withheld]}
    return replace(
        report,
        level=Severity.NOTE if is_noteworthy and report.level is Severity.GOOD else report.level,
        findings=(*report.findings, *gaps, *notes),
        code=(*report.code, *code),
        code_first=_leads(events, request, report),
        buttons=(*buttons, *report.buttons),
        data={**report.data, "evidence": evidence},
    ), included


def _leads(events: Sequence[RecentEvent], request: EvidenceRequest, report: Report) -> bool:
    """Return whether there are errors to read before any button. A healthy node has some on most days."""
    kinds = {event.kind for event in events}
    is_troubled = bool(request.subject.guests or request.subject.storage) or report.level is Severity.BAD
    return Kind.FAILED_TASK in kinds or (Kind.JOURNAL in kinds and is_troubled)


def _describe_gaps(request: EvidenceRequest, facts: EvidenceFacts) -> Iterator[Finding]:
    if errors := facts.errors.errors:
        yield Finding(Severity.NOTE, _NOT_CHECKED.format(nodes=abbreviate([*errors]), why=next(iter(errors.values()))))
    for node, log in facts.errors.by_node.items():
        if log.unread_s > request.lines_since_s(log.asked_at_s):
            yield Finding(Severity.NOTE, _CUT.format(node=node, age=format_age(log.asked_at_s - log.unread_s)))
            return


def _describe_unread_upgrades(facts: EvidenceFacts) -> Iterator[Finding]:
    """Leave out a node that already has a note about its journal."""
    errors = {node: why for node, why in facts.upgrades.errors.items() if node not in facts.errors.errors}
    if errors:
        text = _UPGRADES_NOT_CHECKED.format(nodes=abbreviate([*errors]), why=next(iter(errors.values())))
        yield Finding(Severity.NOTE, text)


def _advise(request: EvidenceRequest, report: Report) -> Iterator[Finding]:
    """Tell how to get a failed hook's message, unless a finding already does."""
    advised = {part.code for finding in report.findings if finding.fix for part in finding.fix.parts()}
    for failure in request.failures:
        hint = advise_debug_start(failure.task, failure.error)
        if hint and hint.code not in advised:
            yield Finding(Severity.NOTE, hint)
            return


def _render(
    events: Sequence[RecentEvent], omitted: int, request: EvidenceRequest, facts: EvidenceFacts, report: Report
) -> CodeBlock:
    read_times_s = [history.asked_at_s for history in facts.history.by_node.values()]
    now_s = max([*read_times_s, *(log.asked_at_s for log in facts.errors.by_node.values())])
    findings = "\n".join(finding.text.render("en") for finding in report.findings)
    lines = []
    for event in events:
        text = event.text
        if event.error and event.error not in findings:
            text = _WITH_ERROR.format(text=text, error=event.error)
        if event.count > 1:
            text = (_REPEATED if event.count < MAX_REPEATS else _REPEATED_OFTEN).format(text=text, n=event.count)
        template = _LINE if request.subject.nodes == (event.node,) else _LINE_ON_NODE
        lines.append(template.format(age=format_age(now_s - event.at_s), node=event.node, text=text))
    if omitted > 0:
        lines.append(_OMITTED.format(n=omitted))
    return CodeBlock(_TITLE, join_texts(lines, "\n\n"))  # on a phone, each event wraps over several lines


def _buttons(events: Sequence[RecentEvent], request: EvidenceRequest) -> Iterator[NavButton]:
    newest = {event.kind: event for event in reversed(events)}
    if Kind.FAILED_TASK in newest:
        yield NavButton(_TASK_LOG, log_command(request.failures[-1].task))
    if Kind.JOURNAL in newest:
        yield NavButton(_JOURNAL, _logs_command(newest[Kind.JOURNAL]))
    if Kind.OPERATION in newest:
        yield NavButton(_HISTORY, f"history {(request.subject.guests or request.subject.nodes)[0]}")


def _logs_command(event: RecentEvent) -> str:
    """Open the page that ends with the event's line. `--guest` would hide a line that does not name the guest."""
    option = f" --guest {event.named_guest}" if event.named_guest else ""
    return f"logs {event.node}{option} --until {format_iso_utc(event.at_s * SECOND_US)}"


def _event_to_json(event: RecentEvent) -> Json:
    return {
        "kind": event.kind.value,
        "at_s": event.at_s,
        "node": event.node,
        "text": event.text.render("en"),
        "error": event.error or None,
        "count": event.count,
    }


_TITLE = Text("Recent events")
_LINE = Text("{age} · {text}")
_LINE_ON_NODE = Text("{age} on {node} · {text}")
_WITH_ERROR = Text("{text}: {error}")
_REPEATED = Text("{text} [{n} times]")
_REPEATED_OFTEN = Text("{text} [at least {n} times]")
_OMITTED = Text("… and {n} older {n:error|errors} in the journal")
_TASK_LOG = Text("Task log", context="button")
_JOURNAL = Text("Journal", context="button")
_HISTORY = Text("History", context="button")
_NOT_CHECKED = Text(
    "{nodes}: errors in the journal not checked: {why}", code="evidence.not-checked", traits=FindingTrait.NOT_CHECKED
)
_UPGRADES_NOT_CHECKED = Text(
    "{nodes}: package upgrades not checked: {why}",
    code="evidence.upgrades-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
_CUT = Text("{node} logs too many errors to read them all. Some from {age} or earlier are missing", code="evidence.cut")
_WITHHELD = {
    TASKS: Text(
        "There are recent tasks, which only people who may run `tasks` can see", code="evidence.tasks-withheld"
    ),
    LOGS: Text(
        "The journal has recent errors, which only people who may run `logs` can see", code="evidence.logs-withheld"
    ),
}
