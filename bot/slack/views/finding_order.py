"""Which of a plan's findings lead its card and approval form, and which are left to the full plan."""

from bot.cluster.changes.conf_update import DIFF
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait


def rank_risk(risk: Finding) -> tuple[bool, ...]:
    """Return the sort key: overridden refusals, what is lost, problems, what goes down, questions, then the rest."""
    leads = (
        risk.override,
        risk.has(FindingTrait.LOSES_DATA),
        risk.level is Severity.BAD,
        risk.has(FindingTrait.DOWNTIME),
        risk.question,
    )
    return tuple(not reason for reason in leads)


def is_harmless(finding: Finding) -> bool:
    return finding.level is Severity.NOTE and finding.has(FindingTrait.INFORMATIONAL)


def is_ordinary_note(finding: Finding) -> bool:
    """Return whether a card shows the note only if it has room. The diff of corosync.conf has its own place."""
    is_placed = finding.code == DIFF.code or finding.has(FindingTrait.CAUTION)
    return finding.level is Severity.NOTE and not is_placed and not is_harmless(finding)
