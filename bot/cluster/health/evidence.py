"""Attaching evidence to findings, and ranking findings by impact."""

from collections.abc import Iterable
from dataclasses import replace

from bot.cluster.host.services import Service
from bot.cluster.parsing.journal import LogLine
from bot.cluster.pveceph.harm import DATA_AT_RISK, HOUSEKEEPING, SERVICE_AT_RISK
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.times.parsing import format_timestamp

ORDER = (Severity.BAD, Severity.WARNING, Severity.UNKNOWN, Severity.NOTE, Severity.GOOD)
_RECURRING = "recurring"  # such restarts are not past, and their cause comes before the way back
# Worst first. Ceph's health checks share their codes, so they count by name.
_IMPACT: tuple[FindingTrait | str, ...] = (
    FindingTrait.IMPACT_WHOLE_CLUSTER,
    FindingTrait.IMPACT_QUORUM,
    FindingTrait.IMPACT_CONFIGURATION,
    FindingTrait.IMPACT_NODE_DOWN,
    *DATA_AT_RISK,
    FindingTrait.IMPACT_GUESTS,
    FindingTrait.IMPACT_QUORUM_MARGIN,
    FindingTrait.IMPACT_PART_OF_NODE,
    *SERVICE_AT_RISK,
    FindingTrait.IMPACT_REDUNDANCY,
    _RECURRING,
    FindingTrait.IMPACT_RECOVERY,
    FindingTrait.IMPACT_UPKEEP,
    FindingTrait.RESTART,
)


def with_evidence(finding: Finding, *evidence: Text) -> Finding:
    """Return `finding` with the evidence lines appended."""
    if not evidence:
        return finding
    lines = (*evidence_of(finding.text), *evidence)
    text = (WITH_EVIDENCE_LIST if len(lines) > 1 else WITH_EVIDENCE).format(
        what=without_evidence(finding.text), seen=join_texts(lines, "\n• ")
    )
    return replace(finding, text=text.with_code(finding.code))


def with_sentence(finding: Finding, *sentences: Text) -> Finding:
    """Extend the first line, because alerts leave out the evidence."""
    text = extend_text(without_evidence(finding.text), *sentences)
    return with_evidence(replace(finding, text=text), *evidence_of(finding.text))


def extend_text(text: Text, *sentences: Text) -> Text:
    """Append sentences. Keep the code and the values, from which the keys of alerts are built."""
    joined = join_texts((text, *sentences), ". ")
    return joined.format(**{**text.values, **joined.values}).with_code(text.code)


def evidence_of(text: Text) -> tuple[Text, ...]:
    """Return the lines that `with_evidence` attached to `text`."""
    lines = text.values.get("seen")
    if "what" not in text.values or not isinstance(lines, Text):
        return ()
    return tuple(line for line in lines.values.values() if isinstance(line, Text))


def log_evidence(node: NodeName, line: LogLine, meaning: Text | None = None) -> Text:
    quote = LINE.format(node=node, at=format_timestamp(line.at_us), line=line.text.strip()[:200])
    return EXPLAINED.format(quote=quote, meaning=meaning) if meaning else quote


def unit_evidence(node: NodeName, unit: str, service: Service | None) -> list[Text]:
    if service is None:
        return []
    values = {"load": service.load, "active": service.active, "result": service.result, "status": service.status}
    return [BY_SYSTEMD.format(node=node, unit=unit, **values)]


def without_evidence(text: Text) -> Text:
    """Return a finding's text without its evidence."""
    what = text.values.get("what")
    return without_evidence(what) if evidence_of(text) and isinstance(what, Text) else text


def rank_findings(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Sort by level and impact, and drop duplicates. A future expiry ranks below every current outage."""
    once = {(finding.level, finding.text.render("en")): finding for finding in findings}
    return tuple(sorted(once.values(), key=_rank))


def _rank(finding: Finding) -> tuple[int, int, int]:
    code = _RECURRING if finding.has(FindingTrait.RESTART) and is_recurring(finding) else finding.code
    return impact_rank(finding.level, code, symptom_codes(finding), ceph_check=ceph_check_of(finding))


def is_recurring(finding: Finding) -> bool:
    """Return whether it states a series of recent events, so that their cause is probably still there."""
    return any(part.values.get("is_recurring") for part in without_evidence(finding.text).parts())


def ceph_check_of(finding: Finding) -> str:
    """Return Ceph's name for the health check that a finding reports, or ""."""
    return str(without_evidence(finding.text).values.get("check", "")) if finding.has(FindingTrait.ABOUT_CEPH) else ""


def impact_rank(level: Severity, code: str, symptoms: tuple[str, ...] = (), *, ceph_check: str) -> tuple[int, int, int]:
    """Return the sort key of reports and alerts, which puts the worst impact first."""
    if ceph_check == "OSDMAP_FLAGS" and level is Severity.BAD:  # a pause blocks every placement group
        ceph_check = "PG_AVAILABILITY"
    if code == "ha.migration-loop" and level is Severity.BAD:  # its guest is down
        code = "ha.awaiting-start"
    impact = _worst_impact((code, *symptoms), ceph_check)
    urgency = Severity.WARNING if is_not_broken_yet(code) else level
    if has_trait(code, FindingTrait.RESTART):
        impact = _IMPACT.index(FindingTrait.RESTART)
    if has_trait(code, FindingTrait.PAST) or (ceph_check in HOUSEKEEPING and level is not Severity.BAD):
        impact = len(_IMPACT) + 1
    # A failure that has used up the margin puts the whole cluster at risk.
    if "quorum.no-margin" in symptoms:
        urgency = Severity.BAD
    return ORDER.index(urgency), impact, ORDER.index(level)


def _worst_impact(codes: tuple[str, ...], ceph_check: str) -> int:
    for rank, impact in enumerate(_IMPACT):
        if isinstance(impact, FindingTrait):
            if any(has_trait(code, impact) for code in codes):
                return rank
        elif impact in codes or ceph_check.startswith(impact):
            return rank
    return len(_IMPACT)


def is_not_broken_yet(code: str) -> bool:
    """Return whether this kind of finding announces a future failure, whatever its level."""
    return has_trait(code, FindingTrait.NOT_BROKEN_YET)


def symptom_codes(finding: Finding) -> tuple[str, ...]:
    """Return the codes of the findings that were folded into `finding`."""
    codes = without_evidence(finding.text).values.get("symptoms")
    return codes if isinstance(codes, tuple) else ()


WITH_EVIDENCE = Text("{what}\nSeen: {seen}")
WITH_EVIDENCE_LIST = Text("{what}\nSeen:\n• {seen}")
BY_SYSTEMD = Text("{node}: {unit} is {load}, {active} (result {result}, last exit {status})")
LINE = Text("{node}, {at}: “{line}”")
EXPLAINED = Text("{quote}: {meaning}")
