"""Tell a node that `poweroff NODE` took down, and what follows from its absence, from a failure."""

import re
from collections import Counter
from collections.abc import Collection, Sequence

from bot.cluster.health.declaration import Read
from bot.cluster.health.evidence import with_evidence, without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.pve.ceph import Ceph
from bot.cluster.pveceph import health as ceph_health
from bot.cluster.quorum.checks import NO_MARGIN, STOP_NO_NODE
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.units import SECOND_US

_REPLICATION = frozenset({"replication.failing", "replication.stalled", "replication.overdue"})


def absent_nodes(facts: Facts) -> tuple[NodeName, ...]:
    """Return the nodes that have the record of a power-off, are outside the membership and do not respond."""
    records = facts.from_member(facts.records)
    recorded = {node for node, record in records.by_node.items() if record.powers_off} if records else set()
    recorded.difference_update(facts.views.measures.back_from_power_off)
    missing = facts.views.missing() if facts.views.best else ()
    return tuple(node for node in missing if node in recorded and is_silent(facts, node))


def is_silent(facts: Facts, node: NodeName) -> bool:
    return facts.views.verdict(node).is_silent


def explain_absences(facts: Facts, findings: Sequence[Finding]) -> tuple[Finding, ...]:
    """Replace the expected effects of each planned absence with one warning, which lists them."""
    nodes = absent_nodes(facts)
    effects = expected_effects(facts, findings, nodes)
    others = (finding for finding in findings if not any(finding is effect for effect in effects))
    return (*(_describe(facts, node, effects) for node in nodes), *others)


def expected_effects(facts: Facts, findings: Sequence[Finding], nodes: Collection[NodeName]) -> list[Finding]:
    """Return the findings that the absence of `nodes` fully explains."""
    if not nodes:
        return []
    has_all_votes = {*facts.views.missing()} <= {*nodes} and not any(
        finding.has(FindingTrait.ABOUT_QDEVICE_VOTE) for finding in findings
    )
    ceph_checks = _expected_ceph_checks(facts, findings, nodes)

    def is_expected(finding: Finding) -> bool:
        named = finding.subject.nodes
        if finding.code == NO_MARGIN.code:
            return has_all_votes
        if finding.code == ceph_health.WARNING.code:
            return finding.text.values["check"] in ceph_checks
        if finding.code in _REPLICATION:
            return named[1] in nodes and finding.level is not Severity.BAD
        is_effect = has_trait(finding.code, FindingTrait.CAUSED_BY_ABSENCE, FindingTrait.RESTATES_ABSENCE)
        return is_effect and bool(named) and {*named} <= {*nodes}

    return [*filter(is_expected, findings)]


def _expected_ceph_checks(facts: Facts, findings: Sequence[Finding], nodes: Collection[NodeName]) -> set[str]:
    """`ceph status` does not name the daemons that are down, so their number must fit the nodes."""
    placement = facts.read(Ceph).any or Ceph()
    kinds = [Counter(name.partition(".")[0] for name in placement.on(node)) for node in nodes]
    daemons = sum(kinds, Counter[str]())
    limits = {
        "OSD_FLAGS": daemons["osd"],
        "OSD_DOWN": daemons["osd"],
        "OSD_HOST_DOWN": sum("osd" in node_kinds for node_kinds in kinds),
        "MON_DOWN": daemons["mon"],
        "MDS_INSUFFICIENT_STANDBY": daemons["mds"],
    }
    counts = dict(map(count_ceph_effect, filter(ceph_health.is_restart_effect, findings)))
    expected = {check for check, count in counts.items() if count <= limits.get(check, 0)}
    return expected | {"PG_DEGRADED"} if "OSD_DOWN" in expected else expected


def count_ceph_effect(finding: Finding) -> tuple[str, int]:
    """Take the count from Ceph's summary, as in "2 osds down". The OSD map also counts OSDs that are long out."""
    count = re.match(r"\d+", str(finding.text.values["message"]))
    return str(finding.text.values["check"]), int(count[0]) if count else 1


def _describe(facts: Facts, node: NodeName, effects: Sequence[Finding]) -> Finding:
    node_effects = [
        effect
        for effect in effects
        if node in (effect.subject.nodes or (node,)) and not effect.has(FindingTrait.RESTATES_ABSENCE)
    ]
    fixes = [_RETURN.format(node=node), *(STOP_NO_NODE for effect in node_effects if effect.code == NO_MARGIN.code)]
    text = POWERED_OFF.format(node=node, last_seen_s=_last_seen_s(facts, node))
    finding = Finding(Severity.WARNING, text, join_texts(fixes, ". "), subject=Subject((node,)))
    return with_evidence(finding, *(without_evidence(effect.text) for effect in node_effects))


def _last_seen_s(facts: Facts, node: NodeName) -> int:
    """Return when the node's LRM last wrote, which it does even when idle, by the bot's clock; 0 if unknown."""
    lrms, clock = facts.from_member(facts.lrm), facts.from_member(facts.clocks)
    if lrms is None or node not in lrms.by_node:
        return 0
    return lrms.by_node[node].at_s - (clock.offset_us // SECOND_US if clock else 0)


def _placement_query(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    with_ceph = [node for node, status in facts.ceph.by_node.items() if status.health] or [*facts.ceph_retry_query]
    return dict.fromkeys(with_ceph[:1] if absent_nodes(facts) else (), Ceph.ARGV)


CEPH_PLACEMENT = Read(Ceph, _placement_query)
POWERED_OFF = Text(
    "{node} was powered off as planned. Its silence does not prove that it is off",
    code="node.powered-off",
    traits=FindingTrait.IMPACT_NODE_DOWN,
)
_RETURN = Text("Once {node} is powered on, run `{suggestion}`").suggest("return {node}", has_button=False)
