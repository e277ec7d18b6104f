"""Decide whether starting a node's services, or restarting its pmxcfs, can help."""

import shlex
from dataclasses import dataclass, replace

from bot.cluster.changes.recorded_harm import KEEP_DATA, check_newer_disks
from bot.cluster.changes.return_offers import explain_unkept
from bot.cluster.corosync.pmxcfs_log import match_pmxcfs_message
from bot.cluster.ha.status import Ha
from bot.cluster.ha.watchdog import lrm_claims_watchdog
from bot.cluster.health.evidence import with_sentence
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import FREE
from bot.cluster.health.nodes.watchdog_reset import may_hold_watchdog
from bot.cluster.health.pmxcfs import ALSO_ENABLE, hosts_fix
from bot.cluster.host.cluster_units import FIREWALL, LRM, QDEVICE, RRDCACHED, SCHEDULER, STARTABLE
from bot.cluster.host.crash_advice import advise_on_crashes
from bot.cluster.host.daemon_crashes import Crash, find_crash
from bot.cluster.host.file_systems import CHECK_DISK, FREE_SPACE, FileSystem, FileSystems, Need
from bot.cluster.host.logs.daemon_starts import DaemonStarts
from bot.cluster.host.repair_advice import THEN_RESTART_PMXCFS, THEN_START_UNITS, advise_start, start_command
from bot.cluster.host.root_disk import FULL_INODES, FULL_KIB
from bot.cluster.host.services import COROSYNC, HA_UNITS, PMXCFS, RESTARTABLE, WATCHDOG_MUX, Service
from bot.cluster.host.unit_faults import UnitFaults
from bot.cluster.quorum import qdevice_votes
from bot.core.action import Finding
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

_NAME_ERRORS = ("Unable to resolve node name", "Unable to get local IP address")
_SPACE_ERRORS = ("disk is full", "No space left")
# In these states, `systemctl start` alone does nothing, or waits.
_END_RRDCACHED = {"crashed": "systemctl stop rrdcached", "stopping": "systemctl kill -s KILL rrdcached"}


@dataclass(frozen=True)
class Repair:
    """The next step for a fault. `command` is empty if that step is manual, and `cause` extends the finding."""

    fix: Text
    command: str = ""
    cause: Text | None = None

    def apply(self, finding: Finding) -> Finding:
        finding = replace(finding, fix=self.fix, command=self.command)
        return with_sentence(finding, self.cause) if self.cause else finding


def down_units(facts: Facts, node: NodeName) -> list[str]:
    """Return the units that should run on the node, and that `daemon start` starts."""
    units = facts.read(UnitFaults).by_node.get(node, UnitFaults())
    down = {fault.name for fault in units.faults if fault.has_failed or fault.name != FIREWALL} - {QDEVICE}
    down |= units.stopped & {RRDCACHED}
    if units.rrdcached == "crashed":
        down.add(RRDCACHED)
    for unit, service in _services(facts, node).items():
        is_off_on_purpose = service.load != "loaded" or facts.causes.is_disabled(node, unit)
        if not (service.is_running or service.is_changing or is_off_on_purpose):
            down.add(unit)
    if _needs_qdevice(facts, node):
        down.add(QDEVICE)
    return [unit for unit in STARTABLE if unit in down]


def _services(facts: Facts, node: NodeName) -> dict[str, Service]:
    reads = (facts.services.by_node.get(node), facts.daemons.by_node.get(node))
    return {unit: service for read in reads if read for unit, service in read.by_name.items()}


def crash_of(facts: Facts, node: NodeName, unit: str) -> Crash | None:
    service = _services(facts, node).get(unit)
    log = facts.causes.errors.by_node.get(node)
    if service is None or log is None:
        return None
    return find_crash(unit, service, log, facts.causes.starts.by_node.get(node, DaemonStarts()))


def repair_crashes(facts: Facts, node: NodeName, unit: str) -> Repair | None:
    """Return what to check if the unit crashes at every start. A full disk can cause that, and has its own repair."""
    crash = crash_of(facts, node, unit)
    if crash is None or not crash.is_repeated or not can_run_repair(facts, node):
        return None
    then_start = _THEN_START_COROSYNC if unit == COROSYNC else THEN_START_UNITS.format(units=unit)
    return _manual(node, _START_IS_FUTILE, advise_on_crashes(node, crash), then_start)


def _needs_qdevice(facts: Facts, node: NodeName) -> bool:
    views = facts.views
    daemon = facts.daemon.by_node.get(node)
    if daemon is None or daemon.running or not daemon.installed or node not in qdevice_votes.nodes_to_restore(views):
        return False
    return not (views.lowered or qdevice_votes.is_suspended(views, views.ring[node]))


def start_unit(facts: Facts, node: NodeName, unit: str) -> Repair | None:
    """Return how to start a unit that is down, or None if the finding's own advice applies."""
    units = down_units(facts, node)
    if unit not in units or _is_unlisted(facts, node) or (unit in HA_UNITS and _lacks_watchdog(facts, node)):
        return None
    if node in facts.health.unavailable:
        return start_pmxcfs(facts, node) if PMXCFS in units else None
    resources = facts.from_member(facts.resources, node)
    unused = () if resources and resources.by_sid else HA_UNITS
    if unit in RESTARTABLE and set(units) <= {unit, *unused}:
        return None  # `daemon restart` does that without a second person
    if _is_disk_full(facts, node):
        return _manual(node, FREE, THEN_START_UNITS.format(units=" ".join(units)))
    log = facts.pmxcfs.by_node.get(node)
    if log and log.write_failure:
        return restart_pmxcfs(facts, node)
    protection = protect_newer_disks(facts, node, only_sends=True) if {LRM, SCHEDULER} & set(units) else None
    obstacle = protection or repair_crashes(facts, node, unit)
    return obstacle or _start(facts, node, units, QDEVICE if units == [QDEVICE] else "")


def _is_unlisted(facts: Facts, node: NodeName) -> bool:
    """Return whether the node has a corosync.conf although the cluster does not list it, as after its removal."""
    local = facts.local.by_node.get(node)
    is_clustered = node in facts.conf.by_node or (local is not None and local.text is not None)
    return is_clustered and bool(facts.views.ids) and node not in facts.views.ids


def _lacks_watchdog(facts: Facts, node: NodeName) -> bool:
    """Return whether watchdog-mux cannot start. It logs an error when it cannot set up the device."""
    service = _services(facts, node).get(WATCHDOG_MUX)
    log = facts.causes.daemon_log.by_node.get(node)
    if service is None or service.is_running:
        return False
    return service.load != "loaded" or (service.result == "exit-code" and log is not None and bool(log.error))


def start_pmxcfs(facts: Facts, node: NodeName) -> Repair:
    """Return the repair of an /etc/pve that is not mounted."""
    service = _services(facts, node).get(PMXCFS)
    inspect = Repair(_INSPECT.format(node=node))
    if service is None or service.load != "loaded" or _is_unlisted(facts, node):
        return inspect
    units = list(dict.fromkeys((PMXCFS, *down_units(facts, node))))
    repair = _start(facts, node, units, PMXCFS if facts.causes.is_disabled(node, PMXCFS) else "")
    if obstacle := _host_obstacle(facts, node) or _logged_obstacle(facts, node):
        then_start = THEN_START_UNITS.format(units=" ".join(units))
        repair = replace(_manual(node, obstacle.fix, then_start, _SEE_LOG.format(unit=PMXCFS)), cause=obstacle.cause)
    elif service.is_running or service.is_changing:
        return inspect
    elif after_crashes := repair_crashes(facts, node, PMXCFS):
        repair = after_crashes
    elif node in facts.views.by_node:
        repair = protect_newer_disks(facts, node) or repair
    if facts.causes.is_disabled(node, PMXCFS):
        return replace(repair, fix=join_texts((repair.fix, ALSO_ENABLE.format(node=node, unit=PMXCFS)), ". "))
    return repair


def restart_pmxcfs(facts: Facts, node: NodeName) -> Repair:
    """Return the repair of a pmxcfs that hangs or rejects writes."""
    if _is_unlisted(facts, node):
        return Repair(_INSPECT.format(node=node))
    if obstacle := _host_obstacle(facts, node):
        return _manual(node, obstacle.fix, THEN_RESTART_PMXCFS)
    if node in facts.members.errors and (repair := _repair_rrdcached(facts, node)):
        return replace(repair, cause=_NEEDS_RRDCACHED)
    if may_hold_watchdog(facts, node) or lrm_claims_watchdog(node, facts.ha, facts.lrm, facts.clocks):
        return Repair(_WATCHDOG_ARMED.format(node=node, seconds=Ha.WATCHDOG_S))
    return protect_newer_disks(facts, node) or Repair(
        _RESTART.format(node=node), f"daemon restart {PMXCFS} --node {node}"
    )


def _repair_rrdcached(facts: Facts, node: NodeName) -> Repair | None:
    units = facts.read(UnitFaults).by_node.get(node, UnitFaults())
    if units.rrdcached == "starting":
        return _manual(node, _RRDCACHED_STARTS, THEN_RESTART_PMXCFS)
    has_fault = any(fault.name == RRDCACHED for fault in units.faults)
    if units.rrdcached or has_fault or RRDCACHED in units.inactive:
        return _start(facts, node, [RRDCACHED], RRDCACHED)
    return None


def repair_hang_first(facts: Facts, node: NodeName) -> Repair | None:
    """Return the step that comes first if the node's return would let a hung member get the others reset."""
    fitness = facts.views.fitness
    hang = fitness.hang
    if hang is None or not any(risk.blocks for risk in fitness.check_membership_change(node)):
        return None
    repair = restart_pmxcfs(facts, min(hang.nodes)) if hang.is_within_reach else Repair(hang.advise())
    reason = _HANG_FIRST.format(node=node, hung=", ".join(sorted(hang.nodes - {node})))
    return Repair(join_texts((reason, repair.fix), ". "), repair.command)


def protect_newer_disks(facts: Facts, node: NodeName, *, only_sends: bool = False) -> Repair | None:
    """Return the step that comes first if the node's return would let replication overwrite newer disks."""
    for refusal in check_newer_disks(node, facts.views, ()):
        if refusal.fix is None or (only_sends and node in refusal.subject.nodes):
            continue
        command = f"replication disable {refusal.fix.values['jobs']}" if refusal.fix.is_from(KEEP_DATA) else ""
        return Repair(join_texts((refusal.text, refusal.fix), ". "), command)
    for ha_move in () if only_sends else explain_unkept(node, facts.views, facts.scheduler):
        if ha_move.fix:
            return Repair(join_texts((ha_move.text, ha_move.fix), ". "), ha_move.command)
    return None


def _host_obstacle(facts: Facts, node: NodeName) -> Repair | None:
    name = facts.own_name.by_node.get(node)
    if name and name.address is None:
        return Repair(hosts_fix(facts, node), cause=_NAME_UNRESOLVED)
    if file_system := _unwritable_file_system(facts, node):
        is_read_only = file_system.inodes.is_read_only
        return Repair(CHECK_DISK if is_read_only else FREE_SPACE.format(path=shlex.quote(file_system.mount)))
    return Repair(FREE) if _is_disk_full(facts, node) else None


def _logged_obstacle(facts: Facts, node: NodeName) -> Repair | None:
    """Return what stopped the last start of pmxcfs, unless it is seen to be repaired."""
    repaired: list[str] = []
    if node in facts.own_name.by_node:
        repaired += _NAME_ERRORS
    if node in facts.disks.by_node:
        repaired += _SPACE_ERRORS
    log = facts.pmxcfs.by_node.get(node)
    for line in log.errors if log else ():
        if any(error in line.text for error in repaired):
            return None  # the later errors follow from it
        if message := match_pmxcfs_message(line.text):
            return Repair(message.fix, cause=_CAUSE.format(meaning=message.meaning))
    return None


def _is_disk_full(facts: Facts, node: NodeName) -> bool:
    disk = facts.disks.by_node.get(node)
    inodes = facts.inodes.by_node.get(node)
    lacks_inodes = inodes is not None and inodes.total > 0 and inodes.available < FULL_INODES
    return lacks_inodes or (disk is not None and disk.available_kib < FULL_KIB)


def _unwritable_file_system(facts: Facts, node: NodeName) -> FileSystem | None:
    """Return one beside the root disk without which neither pmxcfs nor a step can run."""
    file_systems = facts.read(FileSystems).by_node.get(node)
    for file_system in file_systems.others if file_systems else ():
        if file_system.is_unwritable and Need.STEPS in file_system.needs:
            return file_system
    return None


def can_run_repair(facts: Facts, node: NodeName) -> bool:
    return node in facts.services.by_node and not (_is_disk_full(facts, node) or _unwritable_file_system(facts, node))


def _start(facts: Facts, node: NodeName, units: list[str], named: str) -> Repair:
    command = start_command(node, named)
    advice = advise_start(node, units, named)
    state = facts.read(UnitFaults).by_node.get(node, UnitFaults()).rrdcached
    if RRDCACHED in units and state in _END_RRDCACHED:
        advice = _END_AND_START.format(command=command, end=_END_RRDCACHED[state], units=" ".join(units))
    see_log = _SEE_LOG.format(node=node, unit=units[0])
    return Repair(join_texts((advice, see_log), ". "), command)


def _manual(node: NodeName, *steps: Text) -> Repair:
    return Repair(join_texts((step.format(node=node, target=node) for step in steps), ". "))


_HANG_FIRST = Text("{node} cannot safely rejoin while /etc/pve does not answer on {hung}")
_START_IS_FUTILE = Text("Another start is unlikely to help")
_THEN_START_COROSYNC = Text("Then run `{suggestion}`").suggest("corosync start --node {target}", has_button=False)
_CAUSE = Text("Cause: {meaning}")
_NAME_UNRESOLVED = Text("Its host name does not resolve to a non-loopback address")
_INSPECT = Text("On {node}: {log_command}").suggest_log("systemctl status pve-cluster")
_SEE_LOG = Text("For the cause, on {node}: {log_command}").suggest_log("journalctl -u {unit}")
_NEEDS_RRDCACHED = Text("rrdcached is not running there, and pmxcfs can block on its socket")
_RRDCACHED_STARTS = Text("Find what holds up its start, on {node}: `systemctl list-jobs; {log_command}`").suggest_log(
    "journalctl -u rrdcached"
)
_END_AND_START = Text("Run {suggestion} (in a shell: {end}; systemctl start {units})").suggest("{command:words}")
_RESTART = (
    Text("Run {suggestion} (in a shell: systemctl restart pve-cluster). For the cause: {log_command}")
    .suggest("daemon restart pve-cluster --node {node}")
    .suggest_log("journalctl -u pve-cluster")
)
_WATCHDOG_ARMED = Text(
    "HA is armed on {node}, so the bot does not restart pmxcfs there. After {seconds} s without /etc/pve, the "
    "watchdog resets the node and HA recovers its guests. For the cause: {log_command}"
).suggest_log("journalctl -u pve-cluster")
