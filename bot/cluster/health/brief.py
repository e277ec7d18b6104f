"""Select the findings for the brief form of a health report."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from bot.cluster.health.causes import CONSEQUENCES
from bot.cluster.health.evidence import ceph_check_of, rank_findings, symptom_codes
from bot.cluster.health.nodes.power import reading_of
from bot.cluster.pveceph.harm import DATA_AT_RISK
from bot.core.action import Finding, Report, Severity
from bot.core.finding_traits import FindingTrait, has_trait

_OFFLINE = "node.offline"
_CEPH_WARNING = "ceph.warning"
_SAME_RISK_MAX = 3


@dataclass(frozen=True)
class Selection:
    """The findings of a brief report, each part worst first.

    Attributes:
        shown: The findings to list, each with the omitted ones of its kind that follow it.
        further: Findings beyond the limit.
        minor: Findings that can wait until the outage is over.
    """

    shown: list[tuple[Finding, list[Finding]]] = field(default_factory=list)
    further: list[Finding] = field(default_factory=list)
    minor: list[Finding] = field(default_factory=list)


def select_findings(report: Report, findings: Iterable[Finding], limit: int | None) -> Selection:
    """Select from a report's `findings`. Every kind of risk to data or failed check is shown, whatever the limit."""
    selection, in_outage, room = Selection(), _is_outage(report), limit
    by_kind: dict[tuple[str, ...], list[list[Finding]]] = {}
    first_offline = next((finding for finding in report.findings if finding.code == _OFFLINE), None)
    for finding in rank_findings(findings):
        if (is_risk := is_data_risk(finding)) or _is_not_checked(finding):
            reading = reading_of(finding)  # a node that is on is not "like" one that is off
            kind = (*_codes(finding), ceph_check_of(finding), str(reading.power) if reading else "")
            alike = by_kind.setdefault(kind, [])
            if limit is None or len(alike) < (_SAME_RISK_MAX if is_risk else 1):
                alike.append([])
                selection.shown.append((finding, alike[-1]))
            else:
                alike[-1].append(finding)
        elif in_outage and _is_minor(finding):
            selection.minor.append(finding)
        elif limit is not None and finding is not first_offline and _is_only_offline(finding):
            continue  # the list of nodes says it
        elif room == 0:
            selection.further.append(finding)
        else:
            selection.shown.append((finding, []))
            room = room and room - 1
    return selection


def _is_only_offline(finding: Finding) -> bool:
    return finding.code == _OFFLINE and CONSEQUENCES.isdisjoint(symptom_codes(finding))


def is_data_risk(finding: Finding) -> bool:
    if finding.code == _CEPH_WARNING and (finding.level is Severity.BAD or ceph_check_of(finding) in DATA_AT_RISK):
        return True
    return _has_data_risk(_codes(finding))


def _is_not_checked(finding: Finding) -> bool:
    return finding.level is Severity.UNKNOWN or finding.has(FindingTrait.NOT_CHECKED)


def needs_evidence(finding: Finding) -> bool:
    """Return whether a risk to data is among the symptoms, which only the evidence states."""
    symptoms = symptom_codes(finding)
    return _CEPH_WARNING in symptoms or _has_data_risk(symptoms)


def _has_data_risk(codes: Sequence[str]) -> bool:
    return any(has_trait(code, FindingTrait.DATA_RISK) for code in codes)


def _codes(finding: Finding) -> tuple[str, ...]:
    return (finding.code, *symptom_codes(finding))


def _is_outage(report: Report) -> bool:
    return report.data.get("quorate") is False or any(map(_shows_outage, report.findings))


def _shows_outage(finding: Finding) -> bool:
    traits = [FindingTrait.OUTAGE]
    if finding.level is Severity.BAD:
        traits.append(FindingTrait.OUTAGE_IF_PROBLEM)
    return any(has_trait(code, *traits) for code in _codes(finding))


def _is_minor(finding: Finding) -> bool:
    if finding.has(FindingTrait.WAY_OUT):
        return False
    if finding.level is Severity.WARNING:
        return all(has_trait(code, FindingTrait.MINOR) for code in _codes(finding))
    return finding.level is Severity.NOTE
