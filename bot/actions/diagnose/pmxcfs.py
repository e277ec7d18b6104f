"""Why pmxcfs is not running on a node."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level
from bot.actions.diagnose.facts import Facts
from bot.cluster import pmxcfs_log
from bot.cluster.evidence import log_evidence, seen, unit_evidence
from bot.cluster.joining.words import ETC_HOSTS
from bot.cluster.services import PMXCFS
from bot.cluster.views import NO_PMXCFS, START_PMXCFS
from bot.names import NodeName
from bot.text import Text, joined


def explain_outage(facts: Facts, node: NodeName) -> Iterator[Finding]:
    members = facts.members.by_node.get(node)
    if members is None or members.mounted:
        return
    services, log = facts.services.by_node.get(node), facts.pmxcfs.by_node.get(node)
    service = services.by_name[PMXCFS] if services else None
    evidence, fix = unit_evidence(node, PMXCFS, service), START_PMXCFS.fill(node=node)
    errors = log.errors if log else ()
    # The first error of the last start is the cause; later ones follow from it.
    cause = next(((known, line) for line in errors if (known := pmxcfs_log.known(line.text))), None)
    if errors and service and service.failed and (cause is None or cause[1] != errors[0]):
        evidence.append(log_evidence(node, errors[0]))
    if cause:
        known, line = cause
        evidence.append(log_evidence(node, line, known.meaning))
        fix = known.fix
    name = facts.own_name.by_node.get(node)
    if name and name.address is None:  # pmxcfs resolves the name before it does anything else
        fix = joined((hosts_fix(facts, node), THEN_START), ". ")
    yield seen(Finding(Level.BAD, NO_PMXCFS.fill(node=node), fix), *evidence)


def hosts_fix(facts: Facts, node: NodeName) -> Text:
    """Advise the address that the members know. A corosync link's would move migration traffic to that network."""
    own = facts.addresses.by_node.get(node)
    listed = (members.nodes[node].address for members in facts.members.by_node.values() if node in members.nodes)
    address = next((ip for ip in listed if ip and (own is None or own.has(ip))), "MANAGEMENT_IP")
    return ETC_HOSTS.fill(node=node, line=f"{address} {node}")


THEN_START = Text(en="Then run systemctl restart pve-cluster", fr="Lancez ensuite systemctl restart pve-cluster")
