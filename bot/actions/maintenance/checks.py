"""Checks and refusals shared by `maintenance enter` and `leave`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from bot.actions.maintenance import messages
from bot.actions.maintenance.facts import Args, Facts
from bot.cluster.ha import checks
from bot.cluster.parsing.results import no_answer_finding
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.i18n import Text


def check_prerequisites(args: Args, facts: Facts) -> list[Finding]:
    """Check that corosync runs and the node is a member. All other checks depend on this."""
    best = facts.views.best
    if best is None:
        return [blocker(NO_VIEW, facts.start_advice)]
    if args.node not in facts.views.ids:
        return [blocker(NO_SUCH_NODE.format(node=args.node, known=", ".join(facts.nodes)))]
    return []


def check_ha_ready(args: Args, facts: Facts) -> Iterator[Finding]:
    """Check for quorum, a node to run the command and an HA manager that will process it."""
    best = facts.views.best
    if best is not None and not best.quorate:
        yield blocker(NO_QUORUM.format(present=best.total, needed=best.needed), checks.RESTORE_QUORUM)
    elif facts.executor(args.node) is None:
        yield blocker(NO_WRITABLE_NODE, checks.READ_ONLY_FIX)
    yield from facts.require_master()
    yield from _require_facts(facts)
    yield from _check_versions(facts)
    yield from (
        no_answer_finding(node, reason) for node, reason in facts.identity.silent.items() if facts.views.online(node)
    )


def _require_facts(facts: Facts) -> Iterator[Finding]:
    required: tuple[tuple[PerNode[Any], Text], ...] = (
        (facts.ha, checks.STATE_LABEL),
        (facts.lrm, messages.FACT_MANAGERS),
        (facts.services, checks.SERVICES_LABEL),
        (facts.resources, checks.GUESTS_LABEL),
        (facts.ha_package, checks.PACKAGE_LABEL),
    )
    yield from (blocker(NOT_KNOWN.format(what=what), checks.RETRY_LATER) for each, what in required if each.any is None)


def _check_versions(facts: Facts) -> Iterator[Finding]:
    """Check pve-ha-manager on every online node, since any may become master or have to move services."""
    packages = {node: package for node, package in facts.ha_package.by_node.items() if facts.views.online(node)}
    if old := [node for node, package in packages.items() if not package.has_maintenance]:
        yield blocker(TOO_OLD.format(nodes=", ".join(old)), messages.UPGRADE)
        return
    sleepers = [node for node, package in packages.items() if not package.accepts_commands_when_idle]
    if sleepers and facts.resource_config is not None and not facts.resource_config.by_sid:
        yield blocker(MANAGER_IDLE.format(nodes=", ".join(sleepers)), messages.UPGRADE)


def manager_notes(facts: Facts) -> Iterator[Finding]:
    """Name the HA master and warn about LRMs whose status is stale."""
    state, managers = facts.state, facts.lrm_statuses
    if state is None or managers is None or not (facts.resource_config and facts.resource_config.by_sid):
        return
    if state.master and facts.master_problem is None:
        yield Finding(Severity.NOTE, messages.MASTER.format(node=state.master))
    stale = [node for node in facts.nodes if facts.views.online(node) and managers.is_stale(node)]
    if stale:
        yield Finding(Severity.WARNING, messages.LRM_STALE.format(nodes=", ".join(stale)), messages.CHECK_LRM)


NO_VIEW = Text(
    code="maintenance.no-corosync",
    en="The cluster state is unknown: corosync is not running on any reachable node",
    fr="L'état du cluster est inconnu : corosync ne tourne sur aucun nœud joignable",
)
NO_SUCH_NODE = Text(
    code="maintenance.unknown-node",
    en="This cluster has no node “{node}”. Nodes: {known}",
    fr="Ce cluster n'a pas de nœud « {node} ». Nœuds : {known}",
)
NO_QUORUM = Text(
    code="maintenance.quorum-required",
    en="HA accepts no commands without quorum ({present} of {needed} required votes)",
    fr="La HA n'accepte aucune commande sans quorum ({present} voix sur {needed} requises)",
)
NO_WRITABLE_NODE = Text(
    code="maintenance.no-writable-node",
    en="/etc/pve is not writable on any reachable member",
    fr="/etc/pve n'est accessible en écriture sur aucun membre joignable",
)
NOT_KNOWN = Text(
    code="maintenance.facts-missing",
    en="Cannot read {what} from any node",
    fr="Aucun nœud ne permet de lire {what}",
)
DISARMED = Text(
    code="maintenance.armed-ha-required",
    en="HA is {state} and ignores this command until it is rearmed",
    fr="La HA est à l'état {state} et ignore cette commande jusqu'à son réarmement",
)
TOO_OLD = Text(
    code="maintenance.unsupported",
    en="{nodes}: maintenance mode requires pve-ha-manager 3.6.0 (Proxmox VE 7.4) or later",
    fr="{nodes} : le mode maintenance exige pve-ha-manager 3.6.0 (Proxmox VE 7.4) minimum",
)
MANAGER_IDLE = Text(
    code="maintenance.manager-idle",
    en="{nodes}: pve-ha-manager before 4.0.6 ignores commands while there are no HA resources",
    fr="{nodes} : avant la version 4.0.6, pve-ha-manager ignore les commandes en l'absence de ressources HA",
)
