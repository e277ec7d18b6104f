"""Choose the report that shows a health fault with its remedy, and the command that may go before it."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from bot.cluster.health.brief import select_findings
from bot.core.action import Finding, Report
from bot.core.finding_traits import FindingTrait
from bot.services.monitoring.snapshot import STATUS
from bot.services.overview.state import OverviewState

DIAGNOSE, FULL_DIAGNOSIS, FULL_STATUS = "diagnose", "diagnose --all", "status --all"
_GENERAL = frozenset({STATUS, DIAGNOSE})
_WITHOUT_REMEDY = ("logs", "tasks log", "history", "corosync lint", "corosync edit")
_MAX_SHORTCUTS = 12  # a row has at most 25 buttons, and the reports must fit


@dataclass(frozen=True)
class Fault(Finding):
    """A finding of the health watch. Its `command` is a repair, the page of its subject, or else its `report`."""

    report: str = field(default=STATUS, kw_only=True)


def link_faults(state: OverviewState, findings: Sequence[Finding]) -> list[Finding]:
    """Give each `Fault` a report and a command that the reader may run, if there are any."""
    diagnosis = _choose_diagnosis(findings)
    shortcuts = [*dict.fromkeys(finding.command for finding in findings if _has_shortcut(state, finding))]
    linked = []
    for finding in findings:
        if not isinstance(finding, Fault):
            linked.append(finding)
            continue
        report = _choose_report(state, finding, diagnosis)
        keeps_shortcut = _has_shortcut(state, finding) and finding.command in shortcuts[:_MAX_SHORTCUTS]
        linked.append(replace(finding, command=finding.command if keeps_shortcut else report, report=report))
    return linked


def _choose_diagnosis(findings: Sequence[Finding]) -> str:
    """Ask for the full report if the brief one would only count a fault, as it does with minor ones in an outage."""
    faults = [finding for finding in findings if isinstance(finding, Fault) and finding.report in _GENERAL]
    report = Report(findings[0].level, findings[0].text, findings=tuple(findings))
    return FULL_DIAGNOSIS if select_findings(report, faults, None).minor else DIAGNOSE


def _has_shortcut(state: OverviewState, finding: Finding) -> bool:
    # A log or a file shows neither the fault nor its remedy, and an old observation is no basis for a repair.
    if not isinstance(finding, Fault) or finding.command in {"", STATUS, DIAGNOSE} or state.is_stale:
        return False
    # `storage` lists no guests.
    is_elsewhere = finding.has(FindingTrait.ABOUT_GUEST) and finding.command.startswith("storage ")
    return not (is_elsewhere or finding.command.startswith(_WITHOUT_REMEDY)) and state.may_run(finding.command)


def _choose_report(state: OverviewState, fault: Fault, diagnosis: str) -> str:
    """Prefer `diagnose`, which shows the evidence. In Slack, `status` also leaves out most remedies."""
    if fault.report not in _GENERAL:
        return fault.report
    if state.may_run(diagnosis):
        return diagnosis
    return FULL_STATUS if state.may_run(FULL_STATUS) else ""
