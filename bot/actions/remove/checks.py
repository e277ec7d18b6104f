"""The entry point of the checks of `remove`, with the notes for approvers."""

from __future__ import annotations

from bot.actions.remove import cleanup, offline, quorum, refusals, resources
from bot.actions.remove.facts import Args, Facts, Removal
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    removal = facts.for_node(args.node)
    return cleanup.check(removal) if args.cleanup else _check_removal(removal)


def _check_removal(removal: Removal) -> list[Finding]:
    if not removal.ring:
        return [blocker(refusals.QUORUM_UNKNOWN.format(node=removal.node), START_COROSYNC)]
    if not removal.is_listed:
        return [_no_such_node(removal)]
    found = [*quorum.check(removal), *offline.check(removal), *resources.check(removal)]
    return [
        *found,
        *quorum.lowering_warnings(removal),
        *quorum.describe_impact(removal),
        *offline.probe_warnings(removal),
        *resources.reference_notes(removal),
        *_notes(removal),
    ]


def _no_such_node(removal: Removal) -> Finding:
    known = ", ".join(removal.views.ids)
    text = refusals.NO_SUCH_NODE.format(cluster=removal.views.name, node=removal.node, known=known)
    can_clean_up = not any(found.blocks for found in cleanup.check(removal))
    return blocker(text, CLEANUP.format(node=removal.node) if can_clean_up else None)


def _notes(removal: Removal) -> list[Finding]:
    maintenance = [Finding(Severity.NOTE, IN_MAINTENANCE.format(node=removal.node))] if removal.in_maintenance else []
    return [
        *maintenance,
        Finding(Severity.NOTE, HARMLESS),
        Finding(Severity.NOTE, LEFTOVERS_EXPECTED.format(node=removal.node)),
    ]


START_COROSYNC = Text(
    en="Start corosync on another member: /pve-cluster status",
    fr="Démarrez corosync sur un autre membre : /pve-cluster status",
)
CLEANUP = Text(
    en="If it was already removed, delete its leftovers: /pve-cluster remove {node} --cleanup",
    fr="S'il est déjà retiré, supprimez ses restes : /pve-cluster remove {node} --cleanup",
)
HARMLESS = Text(
    code="remove.kill-error-expected",
    en="`Could not kill node (error = CS_ERR_NOT_EXIST)` in the output is harmless: the node is offline",
    fr="Le message `Could not kill node (error = CS_ERR_NOT_EXIST)` est sans gravité : le nœud est hors ligne",
)
LEFTOVERS_EXPECTED = Text(
    code="remove.leftovers-expected",
    en="/etc/pve/nodes/{node} and the node's SSH keys remain until you run --cleanup",
    fr="/etc/pve/nodes/{node} et les clés SSH du nœud sont conservés jusqu'à --cleanup",
)
IN_MAINTENANCE = Text(
    code="remove.in-maintenance",
    en="{node} is in HA maintenance mode. The plan ends it first, so that a new node with this name does not inherit it",
    fr="{node} est en mode maintenance HA. Le plan l'en sort d'abord, pour qu'un nouveau nœud du même nom n'en hérite pas",
)
