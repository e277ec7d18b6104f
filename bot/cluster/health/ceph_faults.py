"""Select Ceph's findings for a report on Ceph or on one node. They are built by the same checks as in `diagnose`."""

from bot.cluster.health import registry
from bot.cluster.health.evidence import without_evidence
from bot.cluster.health.facts import Facts
from bot.core.action import Finding
from bot.core.finding_traits import FindingTrait

# The others find what can stop a daemon, and `registry.run` adds that to Ceph's finding.
_CHECKS = (*registry.HOST_CHECKS, *registry.select("nodes", "units", "ceph", "osds"))


def find_ceph_faults(facts: Facts) -> list[Finding]:
    return [finding for finding in registry.run(_CHECKS, facts) if is_about_ceph(finding)]


def is_about_ceph(finding: Finding) -> bool:
    values = without_evidence(finding.text).values
    is_ceph_unit = finding.has(FindingTrait.ABOUT_UNIT) and str(values.get("unit")).startswith("ceph-")
    return finding.has(FindingTrait.ABOUT_CEPH) or is_ceph_unit or bool(values.get("carries_ceph"))


def hosts_of(finding: Finding) -> tuple[str, ...]:
    """Return the nodes whose daemons a finding names."""
    text = without_evidence(finding.text)
    hosts = text.values.get("hosts")
    with_failed_units = [str(part.values["node"]) for part in text.parts() if {"node", "unit"} <= part.values.keys()]
    return (*(hosts if isinstance(hosts, tuple) else ()), *with_failed_units)
