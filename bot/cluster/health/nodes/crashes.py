"""Add a daemon's crash to the finding that it is down, and advise no further start if the last ones all crashed."""

from collections.abc import Iterable, Iterator

from bot.cluster.health.evidence import log_evidence, with_evidence, with_sentence, without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import DAEMON_DOWN
from bot.cluster.health.nodes.file_repairs import restore_corosync
from bot.cluster.health.nodes.service_repairs import crash_of, repair_crashes
from bot.cluster.host.crash_advice import count_crashes
from bot.cluster.host.services import COROSYNC, PMXCFS
from bot.core.action import Finding
from bot.core.names import NodeName

_UNITS = {"corosync.stopped": COROSYNC, "corosync.not-running": COROSYNC, "pmxcfs.not-mounted": PMXCFS}


def explain_crashes(facts: Facts, findings: Iterable[Finding]) -> Iterator[Finding]:
    for finding in findings:
        unit = _unit_of(finding)
        yield _explain(facts, finding, finding.subject.nodes[0], unit) if unit and finding.subject.nodes else finding


def _unit_of(finding: Finding) -> str:
    if finding.code == DAEMON_DOWN.code:
        return str(without_evidence(finding.text).values["unit"])
    return _UNITS.get(finding.code, "")


def _explain(facts: Facts, finding: Finding, node: NodeName, unit: str) -> Finding:
    crash = crash_of(facts, node, unit)
    if crash is None:
        return finding
    finding = with_evidence(finding, log_evidence(node, crash.line))
    if not crash.is_repeated:
        return finding
    finding = with_sentence(finding, count_crashes(unit, crash))
    has_wrong_files = unit == COROSYNC and restore_corosync(facts, node) is not None
    repair = None if has_wrong_files else repair_crashes(facts, node, unit)
    return repair.apply(finding) if repair else finding
