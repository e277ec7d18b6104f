"""The checks and plan of `daemon restart`. It needs no quorum."""

from collections.abc import Iterator
from typing import Any

from bot.actions.daemon import rejoin, report, script, selection, start_report, start_step
from bot.actions.daemon.facts import IS_HA, IS_PMXCFS, Args, Facts
from bot.actions.daemon.rejoin import DIAGNOSE, check_rejoin
from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.fitness import AWAIT_RESET
from bot.cluster.ha.watchdog import lrm_claims_watchdog
from bot.cluster.host.bystanders import Bystander
from bot.cluster.host.cluster_units import RRDCACHED
from bot.cluster.host.daemon_probe import PORTS
from bot.cluster.host.services import HA_UNITS, PMXCFS, PVESTATD, RESTARTABLE, Service
from bot.cluster.host.shell_retry import RETRY_FOR
from bot.cluster.quorum.votes import unchanged_votes
from bot.core import overrides
from bot.core.action import Change, Finding, Json, PerNode, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, truncate
from bot.core.script_files import load_script

_SPARE_SCRIPT = load_script(__name__, "spare.sh", RETRY_FOR=RETRY_FOR)


def check(args: Args, facts: Facts) -> list[Finding]:
    is_daemon = args.unit in RESTARTABLE
    if refusal := refuse_node(args.node, args.unit, facts, facts.daemons if is_daemon else facts.units):
        return [refusal]
    return _check_unit(args, facts) if is_daemon else _check_cluster_service(args, facts)


def refuse_node(node: NodeName, unit: str | Text, facts: Facts, states: PerNode[Any]) -> Finding | None:
    if why := facts.identity.errors.get(node) or states.errors.get(node):
        return blocker(UNREADABLE.format(node=node, unit=unit, why=why))
    if node not in facts.identity.by_node:
        known = sorted({*facts.identity.by_node, *facts.identity.errors})
        return blocker(_NO_SUCH_NODE.format(node=node, known=", ".join(known)))
    if (host := facts.identity.by_node[node].host) != node:
        return blocker(OTHER_HOST.format(node=node, host=host))
    if node in facts.jobs.by_node and facts.jobs.by_node[node].is_stopping:
        return blocker(_SHUTS_DOWN.format(node=node))
    return None


def _check_cluster_service(args: Args, facts: Facts) -> list[Finding]:
    service = facts.service(args)
    values = {"node": args.node, "unit": args.unit}
    if service is None:
        return [blocker(NOT_INSTALLED.format(**values))]
    if service.load == "masked":
        return [blocker(selection.MASKED.format(**values), selection.UNMASK.format(**values))]
    is_stuck = args.unit == RRDCACHED and facts.is_rrdcached_stuck(args.node)
    if service.is_changing and not is_stuck:
        return [blocker(selection.CHANGING.format(**values))]
    if not service.is_running:
        return [blocker(_NOT_RUNNING.format(**values), _START.format(**values))]
    if args.unit != PMXCFS:
        return [blocker((IS_HA if args.unit in HA_UNITS else _ONLY_STARTED).format(**values), rejoin.DIAGNOSE)]
    findings = [*_check_pmxcfs(args.node, facts), *_check_bystanders(args, facts)]
    return overrides.with_offer(findings, "daemon restart", args)


def _check_unit(args: Args, facts: Facts) -> list[Finding]:
    service, members = facts.service(args), facts.members.by_node.get(args.node)
    values = {"node": args.node, "unit": args.unit}
    if service is None:
        return [blocker(NOT_INSTALLED.format(**values))]
    if service.load == "masked":
        return [blocker(selection.MASKED.format(**values), UNMASK.format(**values))]
    if service.is_changing:
        return [blocker(selection.CHANGING.format(**values))]
    if members is None or not members.mounted:
        states = facts.units.by_node.get(args.node)
        fix = start_report.START_ALL.format(node=args.node) if states and states.is_down(PMXCFS) else rejoin.DIAGNOSE
        return [blocker(NO_PMXCFS.format(**values), fix)]
    if args.unit == "pvescheduler" and not service.is_running and _sends_to_newer_disks(args.node, facts):
        return [blocker(_MAY_OVERWRITE.format(**values), _START.format(**values))]
    return [*_check_bystanders(args, facts), *_notes(args, facts, service)]


def _sends_to_newer_disks(node: NodeName, facts: Facts) -> bool:
    return any(disk.home == node and disk.due_jobs for disk in facts.views.measures.newer_disks)


def _notes(args: Args, facts: Facts, service: Service) -> Iterator[Finding]:
    values = {"node": args.node, "unit": args.unit}
    yield from facts.crashes.warn(args.node, {args.unit: service})
    yield from report.check_disabled(args, facts)
    if (log := facts.log.by_node.get(args.node)) and log.error and service.failed:
        yield Finding(Severity.NOTE, LAST_ERROR.format(**values, line=log.error))
    if facts.is_hung(args) and args.unit in _FULL_RESTART_COSTS:
        yield Finding(Severity.WARNING, _MAY_RESTART.format(**values, cost=_FULL_RESTART_COSTS[args.unit]))
    elif facts.is_hung(args):
        yield Finding(Severity.NOTE, _RESUMES.format(**values))
    elif service.is_running and args.unit != PVESTATD:
        yield Finding(Severity.NOTE, RELOADS.format(**values))
    if not service.is_running and args.unit == "pvescheduler":
        yield Finding(Severity.NOTE, JOBS_RESUME.format(**values))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    if args.unit == PMXCFS:
        return (*_spare_bystanders(args, facts), start_step.restart_pmxcfs(args.node, facts))
    is_hung = facts.is_hung(args)
    step = Step(
        args.node,
        (STEP_PVESTATD if args.unit == PVESTATD else _STEP_HUNG if is_hung else STEP).format(unit=args.unit),
        script.restart_argv(args.unit, args.node, is_hung=is_hung),
        build_guard(require_hostname(args.node)),
        timeout_s=script.HUNG_TIMEOUT_S if is_hung else script.TIMEOUT_S,
        key_commands=script.key_commands(args.unit, is_hung=is_hung),
    )
    return (*_spare_bystanders(args, facts), step)


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    identity = facts.identity.by_node[args.node].preconditions(args.node)
    return {**identity, "units": [PMXCFS]} if args.unit == PMXCFS else identity


def _check_bystanders(args: Args, facts: Facts) -> Iterator[Finding]:
    values = {"node": args.node, "unit": args.unit}
    if _may_kill(args, facts) and (why := facts.bystanders.errors.get(args.node)):
        yield Finding(Severity.WARNING, _UNCHECKED.format(**values, why=why))
    if processes := _endangered(args, facts):
        text = _SPARES_MOUNT if any(process.serves_mount for process in processes) else _SPARES
        yield Finding(Severity.WARNING, text.format(**values, processes=_format_processes(processes), n=len(processes)))


def _spare_bystanders(args: Args, facts: Facts) -> Iterator[Step]:
    """Keep the restart from ending other programs, such as the one that serves a storage which pvestatd has mounted."""
    if processes := _endangered(args, facts):
        yield Step(
            args.node,
            _STEP.format(processes=_format_processes(processes), unit=args.unit),
            ("sh", "-c", _SPARE_SCRIPT, "daemon-spare", args.unit, *(str(process.pid) for process in processes)),
            build_guard(require_hostname(args.node)),
            key_commands=("busctl call",),
        )


def _may_kill(args: Args, facts: Facts) -> bool:
    """Return whether the step can stop the unit. A reload ends no other process."""
    return args.unit in {PVESTATD, PMXCFS} or (args.unit in PORTS and facts.is_hung(args))


def _endangered(args: Args, facts: Facts) -> tuple[Bystander, ...]:
    bystanders = facts.bystanders.by_node.get(args.node)
    return bystanders.processes if bystanders and _may_kill(args, facts) else ()


def _format_processes(processes: tuple[Bystander, ...]) -> str:
    mounts_first = sorted(processes, key=lambda process: not process.serves_mount)
    return truncate(", ".join(f"{process.name} (PID {process.pid})" for process in mounts_first), 300)


def _check_pmxcfs(node: NodeName, facts: Facts) -> list[Finding]:
    """Decide whether a running pve-cluster may be restarted."""
    if refusal := next(_pmxcfs_refusals(node, facts), None):
        return [refusal]
    return [*check_rejoin(node, [PMXCFS], facts), Finding(Severity.WARNING, _INTERRUPTS.format(node=node))]


def _pmxcfs_refusals(node: NodeName, facts: Facts) -> Iterator[Finding]:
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
    if facts.may_hold_watchdog(node) or lrm_claims_watchdog(node, facts.ha, facts.lrm, facts.clocks):
        yield blocker(_ARMED.format(node=node), AWAIT_RESET.format(node=node) if cannot_write else DIAGNOSE)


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


SUMMARY = Text("Restart {unit} on {node}")
STEP = Text("Restart {unit} and check that it keeps running")
STEP_PVESTATD = Text("Restart {unit} and wait for two status updates")
_STEP_HUNG = Text("Resume and restart {unit}, and check that it no longer hangs")
UNDO = Text("Nothing to undo: no setting changes, and guests keep running")
UNREADABLE = Text("Cannot read the state of {unit} on {node}: {why}", code="daemon.state-unknown")
OTHER_HOST = Text(
    "The host at the address of {node} is named {host}. Check the nodes in config.toml", code="daemon.other-host"
)
NOT_INSTALLED = Text("{unit} is not installed on {node}", code="daemon.not-installed")
UNMASK = Text("On {node}: systemctl unmask {unit}; systemctl enable --now {unit}")
NO_PMXCFS = Text("/etc/pve is not available on {node}, and {unit} cannot work without it", code="daemon.no-pmxcfs")
_NO_SUCH_NODE = Text(
    "This cluster has no node “{node}”. Nodes: {known}", code="daemon.no-such-node", traits=FindingTrait.UNKNOWN_NODE
)
_SHUTS_DOWN = Text("{node} is shutting down", code="daemon.node-shuts-down")
_NOT_RUNNING = Text("{unit} is not running on {node}", code="daemon.not-running")
_START = Text("Start it instead: {suggestion}").suggest("daemon start {unit} --node {node}")
_ONLY_STARTED = Text(
    "{unit} is running on {node}. The bot can start it, but not restart it", code="daemon.only-started"
)
_MAY_OVERWRITE = Text(
    "{unit} on {node} would resume replication that can overwrite newer disks. That needs further checks and an approval",
    code="daemon.may-overwrite",
    traits=FindingTrait.LOSES_DATA,
)
LAST_ERROR = Text("{unit} last failed with “{line}”. It may fail again", code="daemon.last-error")
RELOADS = Text(
    "{unit} is running, so it is reloaded. Its running tasks and consoles continue",
    code="daemon.reloads",
    traits=FindingTrait.INFORMATIONAL,
)
JOBS_RESUME = Text("Scheduled backups and replication resume on {node}", code="daemon.jobs-resume")
_RESUMES = Text(
    "{unit} is suspended, so it is resumed and reloaded. Running jobs continue, and overdue jobs start",
    code="daemon.resumes",
)
_MAY_RESTART = Text(
    "{unit} is hung. It is resumed and reloaded first. If it still does not answer, it is fully restarted, which {cost}",
    code="daemon.may-restart",
)
# A full restart ends the unit's control group, and a task's worker stays in that of the daemon that forked it.
_FULL_RESTART_COSTS = {
    "pvedaemon": Text(
        "aborts the backups, migrations and other tasks started on this node through the web interface or the API, "
        "and closes its consoles. Their guests may stay locked"
    ),
    "pveproxy": Text("closes the consoles, uploads and downloads that pass through this node"),
    "spiceproxy": Text("closes the SPICE consoles that pass through this node"),
}

CHANGE: Change[Args, Facts] = Change(
    summary=lambda args, _facts: SUMMARY.format(unit=args.unit, node=args.node),
    check=check,
    plan=plan,
    preconditions=preconditions,
    undo=lambda _args, _facts: UNDO,
    votes=lambda _args, facts: unchanged_votes(facts.quorum),
    failure_report=report.failure_report,
)


_STEP = Text("Move {processes} out of the control group of {unit}")
_SPARES = Text(
    "Restarting {unit} would also kill {processes}. The bot first moves {n:it|them} out of the unit, to keep running",
    code="daemon.spares-processes",
)
_SPARES_MOUNT = Text(
    "Restarting {unit} would also kill {processes}, and cut off a mounted FUSE storage. The bot first moves "
    "{n:that process|those processes} out of the unit, so the storage stays mounted",
    code="daemon.spares-mount",
)
_UNCHECKED = Text(
    "Not checked whether restarting {unit} also kills other programs, such as one that serves a FUSE storage: {why}",
    code="daemon.processes-unchecked",
)


_INTERRUPTS = Text(
    "/etc/pve is unavailable on {node} during the restart. Guests keep running, but logins, backups and migrations "
    "there can fail",
    code="daemon.pmxcfs-interrupts",
    traits=FindingTrait.DOWNTIME,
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
