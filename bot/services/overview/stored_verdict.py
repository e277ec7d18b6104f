"""Complete `status`, `diagnose` and the reports on one node with the stored faults that they are too quick to read."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from bot.actions.diagnose.report import build_report as build_diagnosis
from bot.cluster.health import verdict
from bot.cluster.health.evidence import ORDER, rank_findings, symptom_codes
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.node_problems import is_problem_of, with_node_problems
from bot.core.action import Finding, Json, Report, Severity, Subject
from bot.core.i18n import Language, Text, join_texts, per_language
from bot.core.names import NodeName
from bot.core.times.ages import format_age
from bot.services.monitoring.snapshot import STATUS
from bot.services.monitoring.stored_findings import StoredFinding
from bot.services.overview.faults import DIAGNOSE
from bot.services.overview.hourly_findings import SURVEYS, UPDATES
from bot.services.overview.state import OverviewState

_OTHER_REPORTS = frozenset({UPDATES, *(survey.line for survey in SURVEYS)})
_NOTICEABLE_S = 120


def complete_status(report: Report, state: OverviewState) -> Report:
    """Add the faults that `status` did not read, and say how old they are."""
    added = _list_unstated(report, state, _polled_faults(state), state.snapshot.at_us if state.snapshot else 0)
    added += _list_unstated(report, state, state.hourly_faults, state.hourly.at_us)
    report = _with_ages(report, state)
    if not added:
        return report

    is_healthy = report.level in {Severity.GOOD, Severity.NOTE}
    level = report.level
    if level is not Severity.UNKNOWN or report.summary:  # no stored fault outranks an unknown quorum
        level = min((level, *(finding.level for finding in added)), key=ORDER.index)
    completed = replace(report, level=level, findings=rank_findings((*report.findings, *added)))
    return lead_with_cause(completed) if is_healthy or report.summary else completed


def complete_diagnosis(report: Report, state: OverviewState) -> Report:
    """Add the faults that only other reports read, such as `updates`."""
    stored = [fault for fault in state.hourly_faults if fault.source in _OTHER_REPORTS]
    added = _list_unstated(report, state, stored, state.hourly.at_us)
    if not added or "checked" not in report.data:  # no node has answered
        return report
    rebuilt = build_diagnosis("all", rank_findings((*report.findings, *added)), report.headline)
    return replace(
        report,
        level=rebuilt.level,
        headline=rebuilt.headline,
        findings=rebuilt.findings,
        pairs=(),
        data={**report.data, **rebuilt.data},
    )


def complete_node_report(report: Report, node: NodeName, state: OverviewState) -> Report:
    """Add the node's Problems from the last poll, which costs no read."""
    snapshot = state.snapshot
    if snapshot is None or state.is_stale:
        return report
    faults = [*snapshot.quiet_faults]
    for issue in snapshot.troubles:
        subject = issue.subject or Subject()
        faults.append(
            StoredFinding(issue.level, issue.text, issue.fix, issue.command, subject=subject, source=issue.by)
        )
    problems = [fault for fault in faults if is_problem_of(node, fault.finding)]
    return with_node_problems(report, node, _list_unstated(report, state, problems, snapshot.at_us))


def contradicts(report: Report, line: str, state: OverviewState) -> bool:
    """Return whether the report of `line` has a fault that the stored results lack, or shows one of them to be over."""
    faults = [finding for finding in report.findings if verdict.is_fault(finding)]
    stored = (*_polled_faults(state), *state.hourly.findings)
    known = {code for fault in stored for code in (fault.code, *fault.symptoms)}
    if any(fault.code not in known and _is_slow(fault, line) for fault in faults):
        return True
    if line != DIAGNOSE:
        return not faults and any(fault.source == line for fault in stored)

    shown = {code for fault in faults for code in (fault.code, *symptom_codes(fault))}
    if any(fault.code not in shown and fault.source not in _OTHER_REPORTS for fault in stored):
        return True
    # It words some faults in its own way, so their codes say less than the verdict.
    levels = [fault.level for fault in stored]
    if state.snapshot:
        levels.append(state.snapshot.verdicts[STATUS].level)
    return _rank(fault.level for fault in faults if fault.level is not Severity.UNKNOWN) < _rank(levels)


def _is_slow(fault: Finding, line: str) -> bool:
    if line == UPDATES or any(fault.code in survey.codes for survey in SURVEYS):
        return True
    return any(check.declares(fault.code) for check in verdict.STORED)


def _rank(levels: Iterable[Severity]) -> int:
    return min(map(ORDER.index, (*levels, Severity.NOTE)))


def _polled_faults(state: OverviewState) -> Sequence[StoredFinding]:
    return state.snapshot.slow_faults if state.snapshot and not state.is_stale else ()


def _list_unstated(report: Report, state: OverviewState, faults: Sequence[StoredFinding], at_us: int) -> list[Finding]:
    stated = {(finding.code, finding.subject) for finding in report.findings}
    unstated = [fault for fault in faults if (fault.code, fault.subject) not in stated]
    return [_with_age(fault.finding, state.age_s(at_us)) for fault in unstated if state.may_run(fault.source)]


def _with_age(finding: Finding, age_s: int) -> Finding:
    """Put it on the first line, which may become the headline."""
    if age_s < _NOTICEABLE_S:
        return finding

    def render(language: Language) -> str:
        first, newline, rest = finding.text.render(language).partition("\n")
        return _AS_OF.format(text=first, age=format_age(age_s)).render(language) + newline + rest

    return replace(finding, text=per_language(render).with_code(finding.code).format(**finding.text.values))


def _with_ages(report: Report, state: OverviewState) -> Report:
    poll_age_s = state.age_s(state.snapshot.at_us) if state.snapshot and not state.is_stale else None
    hourly_age_s = state.age_s(state.hourly.at_us) if state.has_hourly_faults else None
    ages = join_texts(_describe_ages(poll_age_s, hourly_age_s), " · ")
    data: dict[str, Json] = {**report.data, "age_s": poll_age_s, "slow_age_s": hourly_age_s}
    brief = report.brief
    if brief:
        brief = replace(brief, small_lines=(*brief.small_lines, _LABELLED.format(label=_CHECKED, ages=ages)))
    return replace(report, pairs=(*report.pairs, (_CHECKED, ages)), brief=brief, data=data)


def _describe_ages(poll_age_s: int | None, hourly_age_s: int | None) -> Iterator[Text]:
    for text, age_s in ((_POLLED, poll_age_s), (_HOURLY, hourly_age_s)):
        yield text.format(when=_NOT_NOW if age_s is None else describe_age(age_s))


def describe_age(age_s: int) -> Text:
    return _SECONDS_AGO.format(n=age_s) if age_s < 60 else format_age(age_s)


_AS_OF = Text("{text} (checked {age})")
_CHECKED = Text("Slow checks")
_LABELLED = Text("{label}: {ages}")
_POLLED = Text("backups and locks {when}")
_HOURLY = Text("updates and tasks {when}")
_NOT_NOW = Text("not checked")
_SECONDS_AGO = Text("{n} s ago")
