"""Give each finding the repair of its cause. The facts decide, so all reports and alerts offer the same command."""

from collections.abc import Callable, Iterable
from dataclasses import replace

from bot.cluster.health.evidence import without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.file_repairs import restore_certificates, restore_corosync
from bot.cluster.health.nodes.service_repairs import (
    Repair,
    down_units,
    repair_hang_first,
    restart_pmxcfs,
    start_pmxcfs,
    start_unit,
)
from bot.cluster.health.nodes.stuck_sync import check_sync, waiting_nodes
from bot.cluster.host.cluster_units import LRM, QDEVICE
from bot.cluster.host.repair_advice import start_command
from bot.cluster.host.services import CRM, PMXCFS
from bot.cluster.quorum.restore_offer import find_hangs
from bot.cluster.quorum.views import VERSION
from bot.core.action import Finding
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName


def offer_repairs(facts: Facts, findings: Iterable[Finding]) -> list[Finding]:
    offers = [_with_repair(facts, finding) for finding in findings]
    for node, hang in find_hangs(facts.views).items():
        offers = [_with_own_hang_first(facts, node, hang, finding) for finding in offers]
    return [_with_hang_first(facts, finding) for finding in offers]


def _with_own_hang_first(facts: Facts, node: NodeName, hang: Text, finding: Finding) -> Finding:
    """Replace a command that is refused until the node's own /etc/pve answers."""
    buttons = [button for _, button in finding.fix.suggestions()] if finding.fix else []
    command = finding.command or next(iter(buttons), "")
    if command not in {f"corosync start --node {node}", f"corosync restore --node {node}"}:
        return finding
    repair = _for_hang(facts, node, finding)
    return Repair(join_texts((hang, repair.fix), ". "), repair.command).apply(finding)


def _with_hang_first(facts: Facts, finding: Finding) -> Finding:
    """Replace the advice to let a node rejoin while that would reset other members."""
    fitness = facts.views.fitness
    hang = fitness.hang
    if hang is None:
        return finding
    for node in facts.views.ids:
        if not _advises_rejoin(finding, node, is_member=node in fitness.members, has_pmxcfs=node not in hang.stopped):
            continue
        if repair := repair_hang_first(facts, node):
            return repair.apply(finding)
    return finding


def _advises_rejoin(finding: Finding, node: NodeName, *, is_member: bool, has_pmxcfs: bool) -> bool:
    if is_member and has_pmxcfs:
        return finding.command == f"daemon restart {PMXCFS} --node {node}"
    if is_member:
        return finding.command in {start_command(node), start_command(node, PMXCFS)}
    is_stopped = finding.code in {"corosync.stopped", "corosync.not-running"} and node in finding.subject.nodes
    return has_pmxcfs and (is_stopped or finding.command == f"corosync restore --node {node}")


def _with_repair(facts: Facts, finding: Finding) -> Finding:
    """Offer the repair of the first node that has one. The next report offers that of the next node."""
    find_repair = _REPAIRS.get(finding.code, _for_file if finding.has(FindingTrait.ABOUT_COROSYNC_CONF) else None)
    if find_repair is None:
        return finding
    for node in finding.subject.nodes or facts.views.ids:
        if repair := find_repair(facts, node, finding):
            return repair.apply(finding)
    return finding


def _for_unit(facts: Facts, node: NodeName, finding: Finding) -> Repair | None:
    unit = str(without_evidence(finding.text).values["unit"])
    if unit == QDEVICE:
        return _for_qdevice(facts, node, finding)
    repair = _without_cause(start_unit(facts, node, unit))
    if repair and finding.fix and finding.code == "unit.not-started":  # the next boot can drop it again
        return replace(repair, fix=join_texts((repair.fix, finding.fix), ". "))
    return repair


def _for_lrm(facts: Facts, node: NodeName, _finding: Finding) -> Repair | None:
    return _without_cause(start_unit(facts, node, LRM))


def _for_master(facts: Facts, node: NodeName, _finding: Finding) -> Repair | None:
    """Start a CRM, unless the master's still runs: it may hold the lock."""
    ha = facts.from_member(facts.ha)
    daemons = next((units for name, units in facts.daemons.by_node.items() if ha and name == ha.master), None)
    master_runs = daemons is not None and CRM in daemons.by_name and daemons.by_name[CRM].is_running
    return None if master_runs or node not in facts.readers else start_unit(facts, node, CRM)


def _for_hang(facts: Facts, node: NodeName, _finding: Finding) -> Repair:
    if node not in waiting_nodes(facts):
        return restart_pmxcfs(facts, node)
    stuck = next(check_sync(facts), None)
    return Repair(stuck.fix, stuck.command) if stuck and stuck.fix else Repair(_AWAIT_SYNC)


def _for_failed_write(facts: Facts, node: NodeName, _finding: Finding) -> Repair | None:
    """Offer the restart once a full disk has space again. After any other error, pmxcfs may not start."""
    failure = facts.pmxcfs.by_node[node].write_failure
    was_full = failure is not None and "disk is full" in failure.text
    return restart_pmxcfs(facts, node) if was_full and node in facts.disks.by_node else None


def _for_outsider(facts: Facts, node: NodeName, _finding: Finding) -> Repair | None:
    if repair := restore_corosync(facts, node):
        return repair
    members = facts.members.by_node.get(node)
    needs_pmxcfs = members is not None and not members.mounted and node not in facts.views.by_node
    repair = start_pmxcfs(facts, node) if needs_pmxcfs else None  # `corosync start` comes after it
    return repair if repair and repair.command else None


def _for_standalone(facts: Facts, node: NodeName, _finding: Finding) -> Repair | None:
    """Name the guests to recover, or leave that step out."""
    if facts.from_member(facts.metrics) is None:
        return None
    guests = [vmid for vmid, guest in facts.cluster_usage.guests.items() if guest.node == node]
    finding = facts.views.explain_reinstalled(node, guests)
    return Repair(finding.fix) if finding and finding.fix else None


def _for_file(facts: Facts, node: NodeName, finding: Finding) -> Repair | None:
    """Restore the file, unless the cluster's own copy has the same flaw."""
    if finding.code == "conf.shared-copy-missing" or (finding.command and len(finding.subject.nodes) > 1):
        return None
    return _without_cause(restore_corosync(facts, node))


def _for_disagreement(facts: Facts, node: NodeName, finding: Finding) -> Repair | None:
    return _for_file(facts, node, finding) if finding.text.includes(VERSION) else None


def _for_qdevice(facts: Facts, node: NodeName, finding: Finding) -> Repair | None:
    if repair := restore_certificates(facts, node):
        return repair
    if finding.command and down_units(facts, node) == [QDEVICE]:
        return None  # `qdevice restore` starts it on all nodes at once
    return _without_cause(start_unit(facts, node, QDEVICE))


def _without_cause(repair: Repair | None) -> Repair | None:
    return replace(repair, cause=None) if repair else None


_AWAIT_SYNC = Text("pmxcfs is synchronizing with the other members. Check again in a minute: {suggestion}").suggest(
    "status"
)
_REPAIRS: dict[str, Callable[[Facts, NodeName, Finding], Repair | None]] = {
    "service.not-running": _for_unit,
    "unit.failed": _for_unit,
    "unit.not-started": _for_unit,
    "unit.stopped": _for_unit,
    "ha.idle-master-stopped": _for_unit,
    "ha.lrm-stale": _for_lrm,
    "ha.standby-lrm-stale": _for_lrm,
    "ha.service-without-lrm": _for_lrm,
    "ha.master-stale": _for_master,
    "ha.master-missing": _for_master,
    "pmxcfs.not-mounted": lambda facts, node, _finding: start_pmxcfs(facts, node),
    "pmxcfs.unresponsive": _for_hang,
    "pmxcfs.write-failed": _for_failed_write,
    "node.listed-standalone": _for_standalone,
    "corosync.stopped": _for_outsider,
    "corosync.not-running": _for_outsider,
    "quorum.other-partition": _for_outsider,
    "quorum.nodes-disagree": _for_disagreement,
    "network.crypto-mismatch": _for_file,
    "quorum.qdevice-vote-missing": _for_qdevice,
    "qdevice.votes-not-counted": _for_qdevice,
    "qdevice.daemon-stopped": _for_qdevice,
    "qdevice.connection-dropped": _for_qdevice,
}
