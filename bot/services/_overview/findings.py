"""List what needs attention in a cluster, each with the command that leads on."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.actions import backups as backups_action
from bot.actions.status import STANDALONE
from bot.actions.updates.status import SOME_PENDING, SOME_REBOOTS, SOME_UNKNOWN
from bot.approvals.request import State
from bot.cluster.backups.status import BackupState
from bot.cluster.health import backups
from bot.cluster.health.evidence import ORDER
from bot.cluster.health.headlines import states
from bot.commands.rollout_status import STARTS, label_state, scheduled_start_us
from bot.core import _stored_sentences
from bot.core.action import Finding, Severity
from bot.core.i18n import Text, join_texts, per_language
from bot.core.names import truncate
from bot.core.timeparse import format_timestamp
from bot.services._overview.state import ClusterState
from bot.services.monitoring.snapshot import CERTS, LINKS, SILENT_KINDS, STATUS, HealthSnapshot
from bot.services.monitoring.snoozes import note_for

HEALTHY = frozenset({Severity.GOOD, Severity.NOTE})
_MAX_ISSUES = 3
_MAX_REQUESTS = 2
_MAX_CHARACTERS = 160


def list_findings(state: ClusterState) -> list[Finding]:
    """Return at least one. The first is the cluster's headline, and none is worse."""
    findings = []
    if state.snapshot is None:
        findings.append(Finding(Severity.UNKNOWN, _NOT_READ, command=STATUS))
    else:
        if state.is_stale:
            findings.append(Finding(Severity.UNKNOWN, _STALE, command=STATUS))
        findings += _check_health(state, state.snapshot)
    if not is_unread(state):
        for check in (_check_usage, _check_backups, _check_failures, _check_updates):
            findings += [finding for finding in check(state) if state.may_run(finding.command)]
    if state.may_run("requests"):
        findings += _check_requests(state)
    # A note does not displace the verdict of a healthy cluster.
    findings.sort(key=lambda finding: len(ORDER) if finding.level in HEALTHY else ORDER.index(finding.level))
    return [findings[0], *(finding for finding in findings[1:] if finding.level is not Severity.GOOD)]


def is_unread(state: ClusterState) -> bool:
    """Return whether no node answered, so that it is needless to say which parts are unknown."""
    if state.snapshot is None:
        return True
    return not state.figures.responding and state.snapshot.verdicts[STATUS].level not in HEALTHY


def is_standalone(state: ClusterState) -> bool:
    if state.snapshot is None:
        return False
    verdict = state.snapshot.verdicts[STATUS].state
    return verdict.code == STANDALONE.code or verdict.render("en") == _stored_sentences.STANDALONE


def _check_health(state: ClusterState, snapshot: HealthSnapshot) -> list[Finding]:
    verdict = snapshot.verdicts[STATUS]
    findings = [Finding(verdict.level, _shorten(verdict.text), command="" if verdict.level in HEALTHY else STATUS)]
    if verdict.level is Severity.UNKNOWN and is_unread(state):
        return findings
    for issue in snapshot.troubles:
        source = "backups" if issue.kind in backups.FOLLOW_GUESTS else issue.by
        if not state.may_run(source):
            continue
        is_headline = states(verdict.text, issue.text)
        text = _shorten(verdict.text if is_headline else issue.text)
        if note := note_for(issue, state.snoozes):
            text = join_texts((text, note), " · ").with_code(text.code)
        # An old observation is no basis for a repair.
        has_fix = issue.command and not state.is_stale and state.may_run(issue.command)
        finding = Finding(issue.level, text, command=issue.command if has_fix else source)
        if is_headline:
            findings[0] = replace(finding, level=min(verdict.level, issue.level, key=ORDER.index))
        elif finding not in findings:
            findings.append(finding)
    findings += _check_other_verdicts(state, snapshot)
    faults = [finding for finding in findings if finding.level not in HEALTHY]
    faults.sort(key=lambda finding: ORDER.index(finding.level))
    if omitted := faults[_MAX_ISSUES:]:
        command = "diagnose" if state.may_run("diagnose") else STATUS
        return [*faults[:_MAX_ISSUES], Finding(omitted[0].level, _MORE.format(n=len(omitted)), command=command)]
    return findings


def _check_other_verdicts(state: ClusterState, snapshot: HealthSnapshot) -> Iterator[Finding]:
    """Report links and certificates that could not be read, unless an absent node explains it."""
    if is_standalone(state) or any(issue.kind in SILENT_KINDS for issue in snapshot.troubles):
        return
    for line in (LINKS, CERTS):
        verdict = snapshot.verdicts.get(line)
        if verdict and verdict.level is Severity.UNKNOWN and state.may_run(line):
            yield Finding(verdict.level, _shorten(verdict.text), command=line)


def _check_usage(state: ClusterState) -> Iterator[Finding]:
    online = [node for node in state.figures.nodes if node.is_online]
    if not online or any(node.usage is None for node in online):
        yield Finding(Severity.UNKNOWN, _NO_USAGE, command="nodes")
    elif any(node.storage is None for node in online):
        yield Finding(Severity.UNKNOWN, _NO_STORAGE, command="storage")
    if any(node.usage and (node.guests is None or node.guests["unknown"]) for node in online):
        yield Finding(Severity.UNKNOWN, _NO_GUESTS, command="guests")


def _check_backups(state: ClusterState) -> Iterator[Finding]:
    counts = state.figures.backups
    if counts is None:
        yield Finding(Severity.UNKNOWN, _NO_BACKUPS, command="backups")
        return
    parts = []
    for name, count in sorted(counts.items(), key=lambda item: item[0] != "overdue"):
        if count and name == "uncovered":
            parts.append(_UNCOVERED.format(n=count))
        elif count:
            parts.append(backups_action.COUNT.format(n=count, state=backups_action.STATES[BackupState[name.upper()]]))
    # The health check decides whether a guest without a job deserves a warning.
    level = Severity.UNKNOWN if counts["unknown"] else Severity.NOTE
    if counts["failed"] or counts["overdue"]:
        level = Severity.WARNING
    if parts:
        yield Finding(level, _BACKUPS.format(counts=join_texts(parts, " · ")), command="backups")


def _check_failures(state: ClusterState) -> Iterator[Finding]:
    if state.failures is None:
        yield Finding(Severity.UNKNOWN, _NO_TASKS, command="tasks")
    elif state.failures:
        yield Finding(Severity.WARNING, _FAILURES.format(n=state.failures), command="tasks")


def _check_updates(state: ClusterState) -> Iterator[Finding]:
    counts = state.updates
    if counts is None:
        yield Finding(Severity.UNKNOWN, _NO_UPDATES, command="updates")
        return
    texts = {"nodes": SOME_PENDING, "reboots": SOME_REBOOTS, "unknown": SOME_UNKNOWN}
    if parts := [text.format(n=counts[key]) for key, text in texts.items() if counts[key]]:
        level = Severity.UNKNOWN if counts["unknown"] else Severity.NOTE
        yield Finding(level, join_texts(parts, " · ").with_code("overview.updates"), command="updates")


def _check_requests(state: ClusterState) -> Iterator[Finding]:
    requests = sorted(
        state.requests, key=lambda request: (request.state is not State.INDETERMINATE, request.not_before_us or 0)
    )
    for request in requests[:_MAX_REQUESTS]:
        _, label = label_state(request, state.now_us)
        if start_us := scheduled_start_us(request, state.now_us):
            label = STARTS.format(moment=format_timestamp(start_us))
        text = join_texts((_shorten(request.plan.summary), label), " · ").with_code("overview.request")
        level = Severity.WARNING if request.state is State.INDETERMINATE else Severity.NOTE
        yield Finding(level, text, command=f"requests {request.id}")
    if omitted := requests[_MAX_REQUESTS:]:
        yield Finding(Severity.NOTE, _MORE_REQUESTS.format(n=len(omitted)), command="requests")


def _shorten(text: Text) -> Text:
    first_line = per_language(lambda language: truncate(text.render(language).partition("\n")[0], _MAX_CHARACTERS))
    return first_line.with_code(text.code or "overview.health")


_NOT_READ = Text("Not checked yet", code="overview.not-read")
_STALE = Text("The last check is out of date", code="overview.stale")
_MORE = Text("… and {n} other {n:finding|findings}", code="overview.more-findings")
_NO_USAGE = Text("CPU and memory are not known for every node", code="overview.usage-unknown")
_NO_STORAGE = Text("Storage usage is not known for every node", code="overview.storage-unknown")
_NO_GUESTS = Text("The state of some guests is unknown", code="overview.guests-unknown")
_NO_BACKUPS = Text("Backups not checked", code="overview.backups-unknown")
_NO_TASKS = Text("Failed tasks not checked", code="overview.tasks-unknown")
_NO_UPDATES = Text("Updates not checked", code="overview.updates-unknown")
_BACKUPS = Text("Backups: {counts}", code="overview.backups")
_UNCOVERED = Text("{n} {n:guest|guests} without a job")
_FAILURES = Text("{n} unresolved task {n:failure|failures}", code="overview.failures")
_MORE_REQUESTS = Text("… and {n} more open {n:request|requests}", code="overview.more-requests")
