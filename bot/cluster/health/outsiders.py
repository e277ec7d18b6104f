"""Checks of the nodes outside the main partition: removed nodes that are back, and guests that run twice."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

_MAX_COMMANDS = 12


def check(facts: Facts) -> Iterator[Finding]:
    views = facts.views
    removed = views.removed_nodes
    for node in removed:
        yield _removed_finding(facts, node)
    for node in sorted({*views.missing(), *removed}):
        if twice := _running_twice(facts, node):
            places = ", ".join(f"{vmid} ({owner})" for vmid, owner in twice.items())
            fix = None if node in removed else STOP_COPIES.format(node=node, commands=_stop_commands(facts, node))
            subject = Subject((node, *sorted(set(twice.values()))), tuple(twice))
            yield Finding(Severity.BAD, RUNS_TWICE.format(node=node, n=len(twice), guests=places), fix, subject=subject)


def _removed_finding(facts: Facts, node: NodeName) -> Finding:
    running = _running_on(facts, node)
    fix = STOP_AND_RESET.format(commands=_stop_commands(facts, node)) if running else RESET
    return Finding(
        Severity.BAD,
        RETURNED.format(node=node, cluster=facts.views.name),
        fix.format(node=node),
        command=f"reset {node}",
        subject=Subject((node,), tuple(running)),
    )


def _running_on(facts: Facts, node: NodeName) -> dict[int, str]:
    """Return the type of each guest that a node runs by its own account. pvestatd publishes locally without quorum."""
    metrics = facts.metrics.by_node.get(node)
    guests = sorted(metrics.usage.guests.items()) if metrics and metrics.usage else []
    return {vmid: guest.kind for vmid, guest in guests if guest.node == node and guest.state == "running"}


def _running_twice(facts: Facts, node: NodeName) -> dict[int, NodeName]:
    """Return the member that also runs each guest of `node`."""
    own = _running_on(facts, node)
    members = {str(member): member for member in facts.views.ids if member != node and facts.views.online(member)}
    listed = {vmid: guest for vmid in own if (guest := facts.cluster_usage.guests.get(vmid))}
    return {vmid: members[one.node] for vmid, one in listed.items() if one.node in members and one.state == "running"}


def _stop_commands(facts: Facts, node: NodeName) -> str:
    running = _running_on(facts, node)
    vmids = running if node in facts.views.removed_nodes else _running_twice(facts, node)
    commands = [f"{'pct' if running[vmid] == 'lxc' else 'qm'} stop {vmid}" for vmid in vmids]
    return "; ".join(commands[:_MAX_COMMANDS]) + ("; …" if len(commands) > _MAX_COMMANDS else "")


RETURNED = Text(
    "{node} was removed from {cluster}, but is running with the cluster's configuration and can start its guests",
    code="node.removed-returned",
)
RESET = Text("Make it standalone: /pve-cluster reset {node}. Or power it off until it is reinstalled")
STOP_AND_RESET = Text(
    "Stop the guests on {node} now, without a shutdown that would write to their disks: {commands}. "
    "Then make it standalone: /pve-cluster reset {node}. Or cut its power until it is reinstalled"
)
RUNS_TWICE = Text(
    "{n} {n:guest runs|guests run} twice, on {node} and in the cluster, which corrupts disks on shared storage: {guests}",
    code="guest.runs-twice",
)
STOP_COPIES = Text(
    "Stop the copies on {node} now, without a shutdown that would write to their disks: {commands}. If that fails, cut "
    "the node's power"
)
