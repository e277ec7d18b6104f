"""Run the health checks that are quick enough for every `status`. `verdict` has the others."""

from collections.abc import Collection
from dataclasses import dataclass, field, replace

from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.health import registry
from bot.cluster.health.causes import fold
from bot.cluster.health.coverage import not_checked
from bot.cluster.health.declaration import InStatus, with_reads
from bot.cluster.health.evidence import symptom_codes, without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.verdict import is_advice
from bot.cluster.host.versions import PveVersion
from bot.cluster.pve.config_digest import ConfigDigest
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.quorum.views import OTHER_PARTITION
from bot.core.action import NOT_QUERIED, Finding, PerNode, Severity
from bot.core.finding_traits import FindingTrait

_IN_FULL = tuple(check for check in registry.CHECKS if check.status is InStatus.ALL)
_CAUSES = tuple(check for check in registry.CHECKS if check.status is InStatus.CAUSES)
CHECKS = (*_IN_FULL, *_CAUSES)

# The headline of `status` and the `membership` check state these in their own words.
_RESTATED = frozenset({"quorum.lost", "corosync.not-running", "ha.armed-without-quorum"})


@dataclass(frozen=True)
@with_reads(CHECKS)
class OverviewFacts(Facts):
    """The health facts, without those that the hourly read covers. The corosync log is a follow-up."""

    log: PerNode[CorosyncLog] = NOT_QUERIED
    folders: PerNode[NodeFolders] = NOT_QUERIED
    packages: PerNode[CorosyncPackage] = NOT_QUERIED
    versions: PerNode[PveVersion] = NOT_QUERIED
    digests: PerNode[ConfigDigest] = field(default=NO_ANSWERS, kw_only=True)


def check_overview(facts: Facts) -> list[Finding]:
    """Return each symptom as its own finding, and the checks that could not run."""
    return _check(facts, {Severity.BAD, Severity.WARNING}, Severity.UNKNOWN)


def check_for_plans(facts: Facts) -> list[Finding]:
    """Return the same without the warnings about links, certificates and corosync.conf, which plans judge themselves."""
    return _check(facts, {Severity.BAD}, Severity.NOTE)


def _check(facts: Facts, cause_levels: Collection[Severity], unread_level: Severity) -> list[Finding]:
    findings = [finding for finding in registry.run(_IN_FULL, facts) if not _is_left_out(finding)]
    # The membership check reports its own failed reads.
    reads = {topic: each for topic, each in registry.reads_of(_IN_FULL, facts).items() if topic != "quorum"}
    causes = _further_causes(facts, findings, cause_levels)
    return [*findings, *causes, *not_checked(reads, facts.health.unavailable, unread_level)]


def concerns_plans(finding: Finding) -> bool:
    """Return whether `check_for_plans` gives this finding of one of its checks as a Problem or a warning."""
    if finding.level is Severity.WARNING and not _is_left_out(finding):
        return any(check.declares(finding.code) for check in _IN_FULL)
    return finding.level is Severity.BAD


def _is_left_out(finding: Finding) -> bool:
    return finding.level is not Severity.BAD and is_advice(finding.code)


def _further_causes(facts: Facts, known: list[Finding], levels: Collection[Severity]) -> list[Finding]:
    """Return the findings of these levels that do not restate or follow from a `known` one."""
    codes = {finding.code for finding in known}
    others = [
        replace(finding, text=without_evidence(finding.text))
        for finding in registry.run(_CAUSES, facts)
        if finding.level in levels and finding.code not in codes and not _is_left_out(finding)
    ]
    # Telling the causes of a partition apart takes the probes of `diagnose`.
    new = [
        finding
        for finding in fold([*known, *others])
        if finding.code not in codes | _RESTATED and OTHER_PARTITION.code not in _network_symptoms(finding)
    ]
    wanted = {code for finding in new for code in (finding.code, *symptom_codes(finding))} - _RESTATED
    return [finding for finding in others if finding.code in wanted]


def _network_symptoms(finding: Finding) -> tuple[str, ...]:
    return symptom_codes(finding) if finding.has(FindingTrait.ABOUT_NETWORK) else ()
