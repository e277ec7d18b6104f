"""List what needs attention in a cluster, each with the command that leads on."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.updates.status import SOME_PENDING, SOME_REBOOTS
from bot.approvals.request import State
from bot.cluster.health.declaration import OFF
from bot.cluster.health.evidence import ORDER
from bot.cluster.health.guests import backups
from bot.cluster.health.headlines import states
from bot.cluster.impact.outlook import describe_outlook
from bot.commands.rollout.status import STARTS, label_state, scheduled_start_us
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, per_language
from bot.core.names import truncate
from bot.core.times.parsing import TIMESTAMP_PATTERN, format_timestamp
from bot.services.monitoring.snapshot import (
    CERTS,
    LINKS,
    SILENT_KINDS,
    STATUS,
    HealthIssue,
    HealthSnapshot,
    is_standalone_verdict,
)
from bot.services.monitoring.snoozes import note_for
from bot.services.monitoring.stored_findings import StoredFinding
from bot.services.overview.down_guests import list_stranded
from bot.services.overview.faults import Fault, link_faults
from bot.services.overview.old_snapshots import OLD_DAYS
from bot.services.overview.state import OverviewState

HEALTHY = frozenset({Severity.GOOD, Severity.NOTE})
UPDATES_CODE = "overview.updates"
_READING_TIME = re.compile(rf" \([^()]*{TIMESTAMP_PATTERN.pattern}\)")
_MAX_REQUESTS = 2
_MAX_CHARACTERS = 160


def list_findings(state: OverviewState) -> list[Finding]:
    """Return at least one. The first is the cluster's headline, and none is worse."""
    findings = []
    if state.snapshot is None:
        findings.append(Finding(Severity.UNKNOWN, _NOT_READ, command=STATUS))
    else:
        if state.is_stale:
            findings.append(Finding(Severity.UNKNOWN, _STALE, command=STATUS))
        findings += _check_health(state, state.snapshot)
    if not is_unread(state):
        findings += _list_stored(state, state.hourly_faults, findings)
        for check in (_check_usage, _check_hourly_read, _count_updates, _note_old_snapshots):
            findings += [finding for finding in check(state) if state.may_run(finding.command)]
    if state.may_run("requests"):
        findings += _check_requests(state)
    # A note does not displace the verdict of a healthy cluster.
    findings.sort(key=lambda finding: len(ORDER) if finding.level in HEALTHY else ORDER.index(finding.level))
    others = (finding for finding in findings[1:] if finding.level is not Severity.GOOD)
    return link_faults(state, [findings[0], *others])


def is_unread(state: OverviewState) -> bool:
    """Return whether no node answered, so that it is needless to say which parts are unknown."""
    if state.snapshot is None:
        return True
    return not state.figures.responding and state.snapshot.verdicts[STATUS].level not in HEALTHY


def is_single_host(state: OverviewState) -> bool:
    """Return whether it is one standalone host. Several are probably meant to form a cluster."""
    return len(state.figures.nodes) == 1 and is_standalone(state)


def is_standalone(state: OverviewState) -> bool:
    if state.snapshot is None:
        return False
    return is_standalone_verdict(state.snapshot.verdicts[STATUS].state)


def _check_health(state: OverviewState, snapshot: HealthSnapshot) -> list[Finding]:
    verdict = snapshot.verdicts[STATUS]
    findings = [_restate_verdict(snapshot)]
    if verdict.level in HEALTHY and verdict.text == verdict.state and is_single_host(state):
        findings = [Finding(Severity.GOOD, _SINGLE_HOST)]
    if verdict.level is Severity.UNKNOWN and is_unread(state):
        return findings
    for issue in snapshot.troubles:
        source = "backups" if issue.kind in backups.FOLLOW_GUESTS else issue.by
        if not state.may_run(source):
            continue
        is_headline = states(verdict.text, issue.text)
        text = _describe_issue(state, issue, verdict.text if is_headline else issue.text)
        if note := note_for(issue, state.snoozes):
            text = join_texts((text, note), " · ").with_code(text.code)
        finding = Fault(issue.level, text, command=issue.command, subject=issue.subject or Subject(), report=source)
        if is_headline:
            findings[0] = replace(finding, level=min(verdict.level, issue.level, key=ORDER.index))
        elif finding not in findings:
            findings.append(finding)
    # A dead node's guests follow the node.
    absence_codes = {issue.code for issue in snapshot.troubles if issue.kind in SILENT_KINDS}
    absences = [index for index, finding in enumerate(findings) if finding.code in absence_codes]
    after = max(absences, default=0)
    findings[after + 1 : after + 1] = _check_down_guests(state, findings[after].level)
    findings += _list_stored(state, snapshot.quiet_faults, findings)
    return [*findings, *_check_other_verdicts(state, snapshot)]


def _restate_verdict(snapshot: HealthSnapshot) -> Finding:
    verdict = snapshot.verdicts[STATUS]
    for fault in snapshot.quiet_faults:
        if states(verdict.text, fault.text):
            return Fault(verdict.level, _shorten(verdict.text), command=fault.command, subject=fault.subject)
    if verdict.level is Severity.BAD:
        return Fault(verdict.level, _shorten(verdict.text))
    return Finding(verdict.level, _shorten(verdict.text), command="" if verdict.level in HEALTHY else STATUS)


def _list_stored(state: OverviewState, faults: Sequence[StoredFinding], shown: Sequence[Finding]) -> list[Finding]:
    """Return the faults that the reader may see, unless the headline states them."""
    findings: list[Finding] = []
    for fault in faults:
        text = _shorten(fault.text)
        if state.may_run(fault.source) and not any(states(finding.text, text) for finding in shown):
            findings.append(Fault(fault.level, text, command=fault.command, subject=fault.subject, report=fault.source))
    return findings


def _describe_issue(state: OverviewState, issue: HealthIssue, text: Text) -> Text:
    """Say since when a node is offline, instead of when its BMC was read: the footer has the time of the check."""
    if issue.kind != OFF:
        return _shorten(text)
    undated = per_language(lambda language: _READING_TIME.sub("", text.render(language)))
    short = _shorten(undated.with_code(text.code))
    if since_us := state.offline_since.get(issue.about):
        return _SINCE.format(text=short, moment=format_timestamp(since_us)).with_code(short.code)
    return short


def _check_down_guests(state: OverviewState, level: Severity) -> Iterator[Finding]:
    """Use the words of the alert. `level` is that of the node's absence."""
    if not state.may_run("guests"):
        return
    level = Severity.NOTE if level in HEALTHY else level
    down = state.current_hourly.down
    outlooks = {}
    for node in list_stranded(state.figures):
        if node.name in down.outlooks and down.is_current(state.figures) and state.may_run(f"impact {node.name}"):
            outlooks[node.name] = down.outlooks[node.name]
        elif node.guests:
            text = _STRANDED.format(n=node.guests["total"], node=node.name)
            yield Finding(level, text, command="guests")
    if named := describe_outlook(outlooks.values()):
        nodes = [node for node, outlook in outlooks.items() if outlook]
        command = f"impact {nodes[0]}" if len(nodes) == 1 else "impact"
        yield Finding(level, named.with_code("overview.guests-down"), command=command)


def _check_other_verdicts(state: OverviewState, snapshot: HealthSnapshot) -> Iterator[Finding]:
    """Report links and certificates that could not be read, unless an absent node explains it."""
    if is_standalone(state) or any(issue.kind in SILENT_KINDS for issue in snapshot.troubles):
        return
    for line in (LINKS, CERTS):
        verdict = snapshot.verdicts.get(line)
        if verdict and verdict.level is Severity.UNKNOWN and state.may_run(line):
            yield Finding(verdict.level, _shorten(verdict.text), command=line)


def _check_usage(state: OverviewState) -> Iterator[Finding]:
    online = [node for node in state.figures.nodes if node.is_online]
    if not online or any(node.usage is None for node in online):
        yield Finding(Severity.UNKNOWN, _NO_USAGE, command="nodes")
    elif any(node.storage is None for node in online):
        yield Finding(Severity.UNKNOWN, _NO_STORAGE, command="storage")
    if any(node.usage and (node.guests is None or node.guests["unknown"]) for node in online):
        yield Finding(Severity.UNKNOWN, _NO_GUESTS, command="guests")


def _check_hourly_read(state: OverviewState) -> Iterator[Finding]:
    if not state.has_hourly_faults:
        yield Finding(Severity.UNKNOWN, _NOT_READ_HOURLY, command="updates" if state.may_run("updates") else "tasks")


def _count_updates(state: OverviewState) -> Iterator[Finding]:
    """Pending updates are no fault. If some are unknown, the hourly read has a fault that says why."""
    counts = state.updates
    if counts is None:
        return
    counted = ((SOME_PENDING, counts["nodes"]), (SOME_REBOOTS, counts["reboots"]))
    if parts := [text.format(n=count) for text, count in counted if count]:
        yield Finding(Severity.NOTE, join_texts(parts, " · ").with_code(UPDATES_CODE), command="updates")
    unlisted = sum(state.current_hourly.updates.get(node.name) is None for node in state.present_nodes)
    if count := counts["unknown"] - unlisted:
        yield Finding(Severity.NOTE, _REBOOT_UNKNOWN.format(n=count), command="updates")


def _note_old_snapshots(state: OverviewState) -> Iterator[Finding]:
    if count := state.current_hourly.old_snapshots:
        yield Finding(Severity.NOTE, _OLD_SNAPSHOTS.format(n=count, days=OLD_DAYS), command="guests --snapshots")


def _check_requests(state: OverviewState) -> Iterator[Finding]:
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
_SINGLE_HOST = Text("Standalone host", code="overview.standalone")
_SINCE = Text("{text} (since {moment})")
_STRANDED = Text("The state of {n} {n:guest|guests} on {node} is unknown", code="overview.guests-stranded")
_REBOOT_UNKNOWN = Text(
    "Need for a reboot unknown on {n} {n:node|nodes}", code="overview.reboot-unknown", traits=FindingTrait.NOT_CHECKED
)
_NO_USAGE = Text(
    "CPU and memory are not known for every node", code="overview.usage-unknown", traits=FindingTrait.NOT_CHECKED
)
_NO_STORAGE = Text(
    "Storage usage is not known for every node", code="overview.storage-unknown", traits=FindingTrait.NOT_CHECKED
)
_NO_GUESTS = Text(
    "The state of some guests is unknown", code="overview.guests-unknown", traits=FindingTrait.NOT_CHECKED
)
_NOT_READ_HOURLY = Text(
    "Updates and tasks not checked yet", code="overview.updates-unknown", traits=FindingTrait.NOT_CHECKED
)
_OLD_SNAPSHOTS = Text("{n} {n:snapshot is|snapshots are} older than {days} days", code="overview.old-snapshots")
_MORE_REQUESTS = Text("… and {n} more open {n:request|requests}", code="overview.more-requests")
PENDING_CODES = frozenset({_NOT_READ.code, _NOT_READ_HOURLY.code})
