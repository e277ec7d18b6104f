"""Checks and refusals shared by `maintenance enter` and `leave`."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.cluster.ha import checks
from bot.cluster.ha.commands import idle_master_problem
from bot.cluster.operations.maintenance import messages
from bot.cluster.operations.maintenance.facts import Args, Facts
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.quorum.standalone import NO_HA
from bot.cluster.quorum.views import NODES_UNKNOWN
from bot.core.action import Finding, PerNode, Severity, blocker, inconclusive_blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check_prerequisites(args: Args, facts: Facts) -> list[Finding]:
    """Check that corosync runs and the node is a member. All other checks depend on this."""
    best = facts.views.best
    if facts.views.standalone:
        return [blocker(NO_HA.with_code(NO_VIEW.code))]
    if best is None:
        return [blocker(NO_VIEW, facts.start_advice)]
    if not facts.views.ids:
        return [blocker(NODES_UNKNOWN)]
    if args.node not in facts.views.ids:
        return [blocker(NO_SUCH_NODE.format(node=args.node, known=", ".join(facts.nodes)))]
    return []


def check_ha_ready(args: Args, facts: Facts) -> Iterator[Finding]:
    """Check for quorum, a node to run the command and an HA manager that will process it."""
    best = facts.views.best
    if best is not None and not best.quorate:
        yield blocker(NO_QUORUM.format(present=best.total, needed=best.needed), checks.RESTORE_QUORUM)
    elif facts.executor(args.node) is None:
        yield inconclusive_blocker(NO_WRITABLE_NODE, checks.READ_ONLY_FIX)
    yield from facts.require_master()
    if idle := idle_master_problem(facts.views, facts.ha, facts.services, facts.daemons):
        yield replace(idle, blocks=True)
    yield from _require_facts(facts)
    yield from _check_versions(facts)
    yield from (
        no_answer_finding(node, reason) for node, reason in facts.identity.errors.items() if facts.views.online(node)
    )


def _require_facts(facts: Facts) -> Iterator[Finding]:
    required: tuple[tuple[PerNode[Any], Text], ...] = (
        (facts.ha, checks.STATE_LABEL),
        (facts.lrm, messages.FACT_MANAGERS),
        (facts.services, checks.SERVICES_LABEL),
        (facts.resources, checks.GUESTS_LABEL),
        (facts.ha_package, checks.PACKAGE_LABEL),
    )
    for each, what in required:
        if each.any is None:  # trying again does not help if, for example, the output was too large
            yield blocker(NOT_KNOWN.format(what=what), next(iter(each.errors.values()), checks.RETRY_LATER))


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
    "The cluster state is unknown: corosync is not running on any reachable node", code="maintenance.no-corosync"
)
NO_SUCH_NODE = Text(
    "This cluster has no node “{node}”. Nodes: {known}",
    code="maintenance.unknown-node",
    traits=FindingTrait.UNKNOWN_NODE,
)
NO_QUORUM = Text(
    "HA accepts no commands without quorum ({present} of {needed} required votes)", code="maintenance.quorum-required"
)
NO_WRITABLE_NODE = Text("/etc/pve is not writable on any reachable member", code="maintenance.no-writable-node")
NOT_KNOWN = Text("Cannot read {what} from any node", code="maintenance.facts-missing", traits=FindingTrait.READ_FAILED)
DISARMED = Text("HA is {state} and ignores this command until it is rearmed", code="maintenance.armed-ha-required")
TOO_OLD = Text(
    "{nodes}: maintenance mode requires pve-ha-manager 3.6.0 (Proxmox VE 7.4) or later", code="maintenance.unsupported"
)
MANAGER_IDLE = Text(
    "{nodes}: pve-ha-manager before 4.0.6 ignores commands while there are no HA resources",
    code="maintenance.manager-idle",
)
