"""Warn on the card of a shutdown or reboot that the guest is frozen. Only one that the health watch reports is checked."""

from dataclasses import dataclass, replace
from typing import Any

from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestEntry
from bot.commands.cluster import Cluster
from bot.commands.reads.gather import FactCollector
from bot.core.action import Finding, PerNode, Severity, as_context
from bot.core.names import NodeName
from bot.core.parsed_command import GuestEffect
from bot.core.plan import Plan


@dataclass(frozen=True)
class _FreezeFacts:
    exits: PerNode[GuestExits]


def with_known_freezes(plan: Plan, facts: Any, cluster: Cluster, collector: FactCollector) -> Plan:
    """Read the evidence again, because the guest may have been thawed since the poll."""
    if plan.guest_effect not in {GuestEffect.STOPS, GuestEffect.RESTARTS}:
        return plan
    if plan.command and plan.command.forces_guests and "timeout" not in plan.command.arguments:
        return plan  # an emergency waits for no further read
    frozen = cluster.load_frozen()
    guests = [guest for guest in ApprovedGuests.from_stored(plan.preconditions).guests if guest.vmid in frozen]
    if not guests:
        return plan

    nodes = {guest.node for guest in guests}
    read = collector.gather_more(_FreezeFacts, facts, lambda _fact, node: node in nodes, lambda _facts: {})
    findings: list[Finding] = []
    for guest in guests:
        exits = read.exits.by_node.get(NodeName(guest.node))
        if exits and (thaw := exits.failed_thaws.get(guest.vmid)):
            findings += thaw.describe(GuestEntry(guest.vmid, guest.kind, guest.node, guest.name))
    warnings = as_context(replace(finding, level=Severity.WARNING) for finding in findings)
    return replace(plan, findings=(*warnings, *plan.findings))
