"""Select the health findings that `status` and the health watch show: every Problem, and the warnings about faults.

Advice on the configuration, history from logs and slow probes are left to `diagnose`.
"""

from __future__ import annotations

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
from bot.cluster.host.versions import PveVersion
from bot.cluster.pve.config_digest import ConfigDigest
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.quorum.views import OTHER_PARTITION
from bot.core.action import NOT_QUERIED, Finding, PerNode, Severity

_IN_FULL = tuple(check for check in registry.CHECKS if check.status is InStatus.ALL)
_PROBLEMS_ONLY = tuple(check for check in registry.CHECKS if check.status is InStatus.PROBLEMS)
CHECKS = (*_IN_FULL, *_PROBLEMS_ONLY)

_ADVICE = frozenset(code for check in CHECKS for code in check.advice)
# The headline of `status` and the `membership` check state these in their own words.
_RESTATED = frozenset({"quorum.lost", "corosync.not-running", "ha.armed-without-quorum"})


@dataclass(frozen=True)
@with_reads(CHECKS)
class OverviewFacts(Facts):
    """The health facts, without those that give no Problem. The corosync log is a follow-up."""

    log: PerNode[CorosyncLog] = NOT_QUERIED
    folders: PerNode[NodeFolders] = NOT_QUERIED
    packages: PerNode[CorosyncPackage] = NOT_QUERIED
    versions: PerNode[PveVersion] = NOT_QUERIED
    digests: PerNode[ConfigDigest] = field(default=NO_ANSWERS, kw_only=True)


def check_overview(facts: Facts) -> list[Finding]:
    """Return each symptom as its own finding, and the checks that could not run."""
    findings = [finding for finding in registry.run(_IN_FULL, facts) if finding.code not in _ADVICE]
    # The membership check reports its own failed reads.
    reads = {topic: each for topic, each in registry.reads_of(_IN_FULL, facts).items() if topic != "quorum"}
    return [*findings, *_further_problems(facts, findings), *not_checked(reads, facts.health.unavailable)]


def is_fault_in_status(finding: Finding) -> bool:
    """Return whether `status` shows this finding of one of its checks as a Problem or a warning."""
    if finding.code in _ADVICE:
        return False
    if finding.level is Severity.WARNING:
        return any(check.declares(finding.code) for check in _IN_FULL)
    return finding.level is Severity.BAD


def _further_problems(facts: Facts, known: list[Finding]) -> list[Finding]:
    """Return the Problems that do not restate or follow from a `known` one."""
    codes = {finding.code for finding in known}
    others = [
        replace(finding, text=without_evidence(finding.text))
        for finding in registry.run(_PROBLEMS_ONLY, facts)
        if finding.level is Severity.BAD and finding.code not in codes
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
    return symptom_codes(finding) if finding.code.startswith(("link.", "network.")) else ()
