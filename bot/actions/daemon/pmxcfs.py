"""Decide whether a running pve-cluster may be restarted."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.daemon.facts import IS_PMXCFS, Facts
from bot.actions.daemon.rejoin import DIAGNOSE, check_rejoin
from bot.cluster.fitness import AWAIT_RESET
from bot.cluster.host.cluster_units import RRDCACHED
from bot.cluster.host.services import PMXCFS
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_restart(node: NodeName, facts: Facts) -> list[Finding]:
    if refusal := next(_refusals(node, facts), None):
        return [refusal]
    return [*check_rejoin(node, [PMXCFS], facts), Finding(Severity.WARNING, _INTERRUPTS.format(node=node))]


def _refusals(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Yield the reasons against a restart, the most helpful first."""
    cannot_write = _cannot_write(node, facts)
    if not (cannot_write or _has_unresolved_error(node, facts)):
        yield blocker(IS_PMXCFS.format(node=node), DIAGNOSE)
    rrdcached = facts.units.by_node[node].by_name.get(RRDCACHED)
    if facts.pmxcfs_hangs(node) and rrdcached and (rrdcached.load, rrdcached.active) == ("loaded", "inactive"):
        yield blocker(_WAITS_FOR_RRDCACHED.format(node=node), _START_RRDCACHED.format(node=node))
    if facts.is_rrdcached_stuck(node):
        yield blocker(_RRDCACHED_STUCK.format(node=node), _START_RRDCACHED.format(node=node))
    if _waits_for_absent_node(node, facts):
        yield blocker(_WAITS_FOR_NODE.format(node=node), DIAGNOSE)
    if why := facts.jobs.errors.get(node):
        yield blocker(_WATCHDOG_UNKNOWN.format(node=node, why=why), DIAGNOSE)
    if facts.may_hold_watchdog(node) or _lrm_claims_watchdog(node, facts):
        yield blocker(_ARMED.format(node=node), AWAIT_RESET.format(node=node) if cannot_write else DIAGNOSE)


def _lrm_claims_watchdog(node: NodeName, facts: Facts) -> bool:
    lrms = facts.lrm.any
    return lrms is not None and node in lrms.with_clocks(facts.clocks).watchdog_nodes_under(facts.ha.any)


def _cannot_write(node: NodeName, facts: Facts) -> bool:
    if not facts.has_pmxcfs(node):
        return True
    view = facts.views.by_node.get(node)
    if view and view.quorate and not facts.members.by_node[node].quorate:
        return True
    log = facts.pmxcfs_log.by_node.get(node)
    return log is not None and bool(log.write_failure or log.unfinished_sync)


def _has_unresolved_error(node: NodeName, facts: Facts) -> bool:
    log = facts.pmxcfs_log.by_node.get(node)
    if log is None or node not in facts.views.by_node:  # without corosync, pmxcfs keeps logging errors
        return False
    clock = facts.clocks.by_node.get(node)
    return log.unresolved_error(log.asked_at_us + (clock.offset_us if clock else 0)) is not None


def _waits_for_absent_node(node: NodeName, facts: Facts) -> bool:
    log = facts.pmxcfs_log.by_node.get(node)
    view = facts.views.by_node.get(node)
    sync = log.unfinished_sync if log else None
    return bool(sync and view and sync.member_ids - view.member_ids)


_INTERRUPTS = Text(
    "/etc/pve is unavailable on {node} during the restart. Guests keep running, but logins, backups and migrations "
    "there can fail",
    code="daemon.pmxcfs-interrupts",
)
_WAITS_FOR_RRDCACHED = Text(
    "rrdcached is stopped on {node}, and pmxcfs can hang on its socket", code="daemon.pmxcfs-needs-rrdcached"
)
_RRDCACHED_STUCK = Text("rrdcached has not finished stopping on {node}, and pmxcfs can hang on its socket").with_code(
    _WAITS_FOR_RRDCACHED.code
)
_START_RRDCACHED = Text("Start it first: {suggestion}").suggest("daemon start rrdcached --node {node}")
_WAITS_FOR_NODE = Text(
    "pmxcfs on {node} waits for a node that has left the membership. Restarting pve-cluster does not end that",
    code="daemon.pmxcfs-waits-for-node",
)
_WATCHDOG_UNKNOWN = Text("Cannot tell whether HA holds the watchdog on {node}: {why}", code="daemon.watchdog-unknown")
_ARMED = Text(
    "HA holds the watchdog on {node}, so the node could be fenced during a restart of pve-cluster",
    code="daemon.watchdog-armed",
)
