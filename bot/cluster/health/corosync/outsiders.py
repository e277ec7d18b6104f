"""Check for removed nodes that are back."""

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import copies as guest_copies
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate

_MAX_COMMANDS = 12


def check(facts: Facts) -> Iterator[Finding]:
    for node in facts.views.removed_nodes:
        yield _removed_finding(facts, node)


def _removed_finding(facts: Facts, node: NodeName) -> Finding:
    running = dict(sorted(guest_copies.running_on(facts, node).items()))
    unmoved = _unmoved_guests(facts, node)
    return Finding(
        Severity.BAD,
        RETURNED.format(node=node, cluster=facts.views.name),
        _advise(node, running, unmoved),
        command="" if running or unmoved else f"reset {node}",  # `reset` refuses both kinds of guest
        subject=Subject((node,), tuple(running)),
    )


def _unmoved_guests(facts: Facts, node: NodeName) -> list[int]:
    """Return the guests of the removed node that the cluster has on no other node."""
    if not facts.cluster_usage.asked_at_s:
        return []
    metrics = facts.metrics.by_node.get(node)
    outdated = metrics.usage.guests if metrics and metrics.usage else {}
    guests = {**outdated, **facts.cluster_usage.guests}
    return sorted(vmid for vmid, guest in guests.items() if guest.node == node)


def _advise(node: NodeName, running: dict[int, str], unmoved: list[int]) -> Text:
    """Advise a hard stop only for guests that have moved. The others run only here, and can shut down cleanly."""
    if not (running or unmoved):
        return RESET.format(node=node)
    if not unmoved:
        advice = STOP_AND_RESET.suggest("reset {node}", has_button=False)  # refused until the guests are stopped
        return advice.format(node=node, commands=_stop_commands(running))
    recover = _RECOVER_GUESTS.format(node=node, guests=abbreviate([str(vmid) for vmid in unmoved], _MAX_COMMANDS))
    copies = {vmid: kind for vmid, kind in running.items() if vmid not in unmoved}
    if not copies:
        return recover
    return join_texts((_STOP_MOVED.format(node=node, commands=_stop_commands(copies)), recover), ". ")


def _stop_commands(running: dict[int, str]) -> str:
    commands = [f"{'pct' if kind == 'lxc' else 'qm'} stop {vmid}" for vmid, kind in running.items()]
    return "; ".join(commands[:_MAX_COMMANDS]) + ("; …" if len(commands) > _MAX_COMMANDS else "")


RETURNED = Text(
    "{node} was removed from {cluster}, but is running with the cluster's configuration and can start its guests",
    code="node.removed-returned",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.DATA_RISK | FindingTrait.IMPACT_WHOLE_CLUSTER,
)
RESET = Text("Make it standalone: {suggestion}. Or power it off until it is reinstalled").suggest("reset {node}")
STOP_AND_RESET = Text(
    "Stop the guests on {node} now, without a shutdown that would write to their disks: {commands}. Then make it "
    "standalone: {suggestion}. Or cut its power until it is reinstalled"
).suggest("reset {node}")
_STOP_MOVED = Text(
    "Stop the guests that other nodes have taken over, on {node} and without a shutdown that would write to their "
    "disks: {commands}"
)
_RECOVER_GUESTS = Text(
    "These guests are on no other node: {guests}. Shut them down from inside the guest, and power off {node}. If the "
    "cluster still has their configs, then recover them: {suggestion}. Otherwise save their data before you "
    "reinstall {node}"
).suggest("recover {node}", has_button=False)
