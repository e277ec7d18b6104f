"""Check for removed nodes that are back."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import copies as guest_copies
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

_MAX_COMMANDS = 12


def check(facts: Facts) -> Iterator[Finding]:
    for node in facts.views.removed_nodes:
        yield _removed_finding(facts, node)


def _removed_finding(facts: Facts, node: NodeName) -> Finding:
    running = dict(sorted(guest_copies.running_on(facts, node).items()))
    fix = STOP_AND_RESET.format(commands=_stop_commands(running)) if running else RESET
    return Finding(
        Severity.BAD,
        RETURNED.format(node=node, cluster=facts.views.name),
        fix.format(node=node),
        command=f"reset {node}",
        subject=Subject((node,), tuple(running)),
    )


def _stop_commands(running: dict[int, str]) -> str:
    commands = [f"{'pct' if kind == 'lxc' else 'qm'} stop {vmid}" for vmid, kind in running.items()]
    return "; ".join(commands[:_MAX_COMMANDS]) + ("; …" if len(commands) > _MAX_COMMANDS else "")


RETURNED = Text(
    "{node} was removed from {cluster}, but is running with the cluster's configuration and can start its guests",
    code="node.removed-returned",
)
RESET = Text("Make it standalone: {suggestion}. Or power it off until it is reinstalled").suggest("reset {node}")
STOP_AND_RESET = Text(
    "Stop the guests on {node} now, without a shutdown that would write to their disks: {commands}. Then make it "
    "standalone: {suggestion}. Or cut its power until it is reinstalled"
).suggest("reset {node}")
RUNS_TWICE, STOP_COPIES = guest_copies.RUNS_TWICE, guest_copies.STOP_COPIES
