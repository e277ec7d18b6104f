"""Report a node that is shutting down once, in place of the services that systemd stops on the way."""

from collections.abc import Collection, Iterable, Iterator

from bot.cluster.ha.status import MAINTENANCE
from bot.cluster.health.declaration import NODE, OFF, Alert
from bot.cluster.health.facts import Facts
from bot.cluster.health.resolutions import describe_node
from bot.cluster.host.unit_faults import UnitFaults
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

SHUTDOWN = "shutdown"


def find_stopping(facts: Facts) -> list[NodeName]:
    return sorted(node for node, units in facts.read(UnitFaults).by_node.items() if units.is_stopping)


def find_clean_exits(facts: Facts) -> dict[str, int]:
    """Return the silent nodes whose LRM exited in order, each with the seconds since then.

    An LRM records why it stops, even if HA is unused, and a crash leaves the mode `active`
    (pve-ha-manager 5.2.0, LRM.pm: shutdown_request). So this also shows a shutdown that no poll has seen.
    """
    lrms = facts.from_member(facts.lrm)
    ha = facts.from_member(facts.ha)
    if lrms is None or ha is None:
        return {}
    lrms = lrms.with_clocks(facts.clocks)
    exits = {}
    for node in facts.views.missing():
        mode = lrms.by_node[node].mode if node in lrms.by_node else ""
        has_exited = mode in {"shutdown", "restart"} or (mode == MAINTENANCE and node not in ha.asked)
        if has_exited and facts.views.verdict(node).is_silent:
            exits[str(node)] = lrms.age_s(node)
    return exits


def describe_shutdowns(nodes: Iterable[NodeName]) -> Iterator[Finding]:
    for node in nodes:
        yield Finding(Severity.WARNING, SHUTTING_DOWN.format(node=node), subject=Subject((node,)))


def without_symptoms(stopping: Collection[NodeName], findings: Iterable[Finding]) -> list[Finding]:
    """Drop what the shutdown of these nodes explains. Its repair would only start what systemd has just stopped.

    Proxmox VE stops pvescheduler first, then the guests, HA, its other services, corosync and /etc/pve.
    """

    def is_symptom(finding: Finding) -> bool:
        nodes = finding.subject.nodes
        return bool(nodes) and all(node in stopping for node in nodes) and finding.has(FindingTrait.CAUSED_BY_SHUTDOWN)

    return [finding for finding in findings if not is_symptom(finding)]


SHUTTING_DOWN = Text("{node} is shutting down", code="node.shutting-down")
ALERT = Alert(
    SHUTDOWN,
    {NODE: (SHUTTING_DOWN,)},
    worse=OFF,
    resolved=Text("{node} is no longer shutting down"),
    outcome=describe_node,
)
