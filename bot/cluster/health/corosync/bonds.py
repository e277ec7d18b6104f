"""Check for corosync links over bonds where one failed NIC can cause partial connectivity or fencing."""

from collections.abc import Iterator, Mapping

from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts, link_interfaces
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

# pvecm.adoc, "Corosync Over Bonds", advises against these modes on any link.
# 802.3ad only needs the fast LACP rate, and active-backup does not balance.
BALANCING_MODES = frozenset({"balance-rr", "balance-xor", "balance-tlb", "balance-alb"})


def check(facts: Facts) -> Iterator[Finding]:
    """Yield one finding per link and problem, listing all affected nodes."""
    conf = facts.views.file
    for link in conf.links if conf else ():
        balancing = {node: modes for node in facts.nodes if (modes := _balancing_bonds(facts, node, link))}
        if balancing:
            evidence = ", ".join(
                f"{node} {name} {mode}" for node, modes in balancing.items() for name, mode in modes.items()
            )
            text = BALANCING_BOND.format(link=link, nodes=", ".join(balancing))
            yield with_evidence(
                Finding(Severity.WARNING, text, BOND_FIX, subject=Subject(tuple(balancing), link=link)),
                MODES.format(modes=evidence),
            )
        if slow := {node: names for node in facts.nodes if (names := _slow_lacp(facts, node, link))}:
            evidence = ", ".join(f"{node} {name} slow" for node, names in slow.items() for name in names)
            text = SLOW_LACP.format(link=link, nodes=", ".join(slow))
            yield with_evidence(
                Finding(Severity.WARNING, text, LACP_FIX, subject=Subject(tuple(slow), link=link)),
                RATES.format(rates=evidence),
            )


def _slow_lacp(facts: Facts, node: NodeName, link: int) -> list[str]:
    """Return the link's LACP bonds with the slow rate. Other modes report that rate too, but do not use it."""
    bonds, lacp = facts.bonds.by_node.get(node), facts.lacp.by_node.get(node)
    if bonds is None or lacp is None:
        return []
    return [
        name
        for name in link_interfaces(facts, node, link)
        if (bonds.modes.get(name), lacp.rates.get(name)) == ("802.3ad", "slow")
    ]


def _balancing_bonds(facts: Facts, node: NodeName, link: int) -> Mapping[str, str]:
    known = facts.bonds.by_node.get(node)
    names = link_interfaces(facts, node, link) if known else ()
    return {name: known.modes[name] for name in names if known and known.modes.get(name) in BALANCING_MODES}


BALANCING_BOND = Text(
    "Link {link} uses a load-balancing bond on {nodes}: a silent NIC failure can break the membership and "
    "make HA fence healthy nodes",
    code="network.bond-load-balancing",
    traits=FindingTrait.MINOR,
)
BOND_FIX = Text(
    "Use a dedicated NIC: {suggestion}. To change the bond instead, disarm HA. Then, one node at a time and from "
    "its console: set bond-mode active-backup (or 802.3ad with bond-lacp-rate fast) in /etc/network/interfaces, "
    "change the switch ports to match, and run ifreload -a"
).suggest("help links")
MODES = Text("/sys/class/net/*/bonding/mode: {modes}")
# pve-docs 9.1.3, pvecm.adoc, "Corosync Over Bonds".
SLOW_LACP = Text(
    "Link {link} uses an LACP bond at the slow rate on {nodes}: failover from a silently failed NIC takes 90 s, but HA "
    "fences nodes after about 60 s",
    code="network.bond-lacp-slow",
    traits=FindingTrait.MINOR,
)
LACP_FIX = Text(
    "Disarm HA if it is armed. Then, one node at a time and from its console: set bond-lacp-rate fast in "
    "/etc/network/interfaces and on the switch, and run ifreload -a"
)
RATES = Text("/sys/class/net/*/bonding/lacp_rate: {rates}")
