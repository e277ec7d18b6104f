"""Whether the cluster can spare a node: checked when planning, and again by a wait and a guard during the run."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property
from shlex import join
from typing import Any

from bot.cluster.changes import guards
from bot.cluster.fitness import Part
from bot.cluster.ha import live_status
from bot.cluster.ha.checks import master_problem
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import ERROR, FENCE, RECOVERY, Ha
from bot.cluster.host import repair_advice
from bot.cluster.host.boot_state import BOOT_ID, NEW_INTERFACES, SCHEDULED_SHUTDOWN, BootState
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.services import Daemons
from bot.cluster.host.shutdown_jobs import ShutdownJobs
from bot.cluster.host.ssh_client import SshClient, SshLogin
from bot.cluster.links.state import LinkFacts, LinkPair, LinkStats, link_pairs
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.operations.corosync_service import checks as corosync
from bot.cluster.operations.corosync_service import messages
from bot.cluster.operations.corosync_service.facts import Facts as CorosyncFacts
from bot.cluster.operations.corosync_service.guards import before_restart
from bot.cluster.operations.maintenance.impact import LOSES_QUORUM
from bot.cluster.pve.guests.counts import Guests
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.tasks.running import HARMLESS_TYPES, TRANSFER_TYPES, BackupJobs, Tasks
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.rival_check import require_no_rivals
from bot.cluster.quorum.votes import as_votes, predict_reload, votes_without
from bot.core.action import (
    NOT_QUERIED,
    NOT_YET,
    UNUSED,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Severity,
    Step,
    Votes,
    blocker,
)
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.preconditions import precondition
from bot.core.step_ticket import START_WITHIN_S
from bot.core.units import HOUR_S, SECOND_US
from bot.core.wording.suggestion import Suggestion

DEFAULT_WAIT_MINUTES = 10
BACKUP_SOON_S = HOUR_S
MAX_CLOCK_SKEW_S = START_WITHIN_S // 2
STOPPING_MODES = ("shutdown", "restart")  # an LRM's modes while it or its node stops (pve-ha-manager 5.2.0, LRM.pm)
_NEEDS_NO_FENCING = Ha.AT_REST | {"freeze", ERROR, RECOVERY}  # service states on an offline node
RETRY_ON_FAILURE = f"""exec 2>&1; trap '[ "$?" -eq 0 ] || exit {NOT_YET}' EXIT"""
"""Turns the guard lines that follow into a probe."""


@dataclass(frozen=True)
class Facts(CorosyncFacts):
    guests: PerNode[Guests] = field(metadata=UNUSED)
    services: PerNode[HaResources]
    boots: PerNode[BootState]
    links: PerNode[LinkStats]
    daemons: PerNode[Daemons]
    addresses: PerNode[Addresses]
    clients: PerNode[SshClient]
    resources: PerNode[Resources] = NOT_QUERIED
    tasks: PerNode[Tasks] = NOT_QUERIED
    backups: PerNode[BackupJobs] = NOT_QUERIED
    logins: PerNode[SshLogin] = field(default=NOT_QUERIED, kw_only=True)
    jobs: PerNode[ShutdownJobs] = field(default=NOT_QUERIED, kw_only=True)

    def peers(self, node: NodeName) -> tuple[NodeName, ...]:
        return tuple(peer for peer in self.ids if peer != node) if node in self.ids else ()

    def online_peers(self, node: NodeName) -> tuple[NodeName, ...]:
        return tuple(filter(self.in_ring, self.peers(node)))

    def offline_peers(self, node: NodeName) -> tuple[NodeName, ...]:
        return tuple(peer for peer in self.peers(node) if not self.in_ring(peer))

    @property
    def uses_ha(self) -> bool:
        return any(config.by_sid for node, config in self.services.by_node.items() if node in self.ids)

    @cached_property
    def link_pairs(self) -> tuple[LinkPair, ...]:
        """The links between online nodes."""
        file, online = self.views.file, set(filter(self.in_ring, self.ids))
        pairs = link_pairs(LinkFacts(self.conf, self.links, NOT_QUERIED), file) if file else ()
        return tuple(pair for pair in pairs if pair.a in online and pair.b in online)

    @cached_property
    def _corosync_findings(self) -> dict[object, tuple[Finding, ...]]:
        return {}

    def _check_once(self, check: Callable[[Facts], Iterator[Finding]]) -> tuple[Finding, ...]:
        """Run a check that uses only corosync's facts. Those are the same for all nodes in a rollout's plan."""
        if check not in self._corosync_findings:
            self._corosync_findings[check] = tuple(check(self))
        return self._corosync_findings[check]

    def working_links(self, node: NodeName) -> list[int]:
        """Return the links on which the node reaches all online peers."""
        pairs = [pair for pair in self.link_pairs if node in (pair.a, pair.b)]
        return sorted({pair.link for pair in pairs} - {pair.link for pair in pairs if not pair.connected})


def followup_facts(node: NodeName, facts: Facts) -> FollowupReads:
    if node not in facts.identity.by_node:
        return {}
    own_reads = {"resources": {node: Resources.ARGV}, "tasks": {node: Tasks.ARGV}, "backups": {node: BackupJobs.ARGV}}
    return {**own_reads, **followup_logins(facts)}


def followup_logins(facts: Facts) -> FollowupReads:
    """Request what `is_jump_host` needs under a sudo login."""
    unset = [node for node, client in facts.clients.by_node.items() if client.is_unset]
    return {"logins": dict.fromkeys(unset, SshLogin.ARGV)} if unset else {}


def verdict_of(node: NodeName, facts: Facts, bmc: PerNode[BmcState] = NOT_QUERIED) -> NodeVerdict:
    """Return the node's state, also from the reads that still work while it shuts down."""
    return replace(facts.views, bmc=bmc, other_reads=(facts.identity, facts.boots)).verdict(node)


def boot_id(node: NodeName, facts: Facts) -> str:
    """Return the node's boot ID, or "" if it is unknown."""
    boot = facts.boots.by_node.get(node)
    return boot.boot_id if boot else ""


def preconditions(node: NodeName, facts: Facts) -> dict[str, Json]:
    view, file = facts.view(node), facts.views.file
    return {
        "cluster": facts.views.name,
        "config_version": file.version if file else None,
        "node": node,
        "boot_id": boot_id(node, facts),
        "ring": [*sorted(view.member_ids)] if view else None,
        "votes": view.total if view else None,
    }


def predict_votes(node: NodeName, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return the votes now and while the node is down, unless it has no peers."""
    best = facts.views.best
    return (as_votes(best), votes_without(facts.views, node)) if best and facts.peers(node) else (None, None)


def has_margin(node: NodeName, facts: Facts) -> bool:
    """Return whether the votes allow the node to go down."""
    best = facts.views.best
    return best is None or not any(finding.blocks for finding in _check_margin(node, best, facts))


def check(node: NodeName, facts: Facts, *, reboots: bool = True, goes_down: bool = True) -> list[Finding]:
    """Check that the node may be taken out of service.

    `goes_down` means that it may leave the cluster for a while, so that the others need quorum without it.
    """
    return _check_reachable(node, facts) or [
        *(() if facts.views.is_unjoined(node) else _check_cluster(node, facts, goes_down=goes_down)),
        *(finding for name in (node, *facts.peers(node)) for finding in check_not_rebooting(name, facts)),
        *_check_reads(node, facts),
        *_check_tasks(node, facts),
        *check_clock(node, facts),
        *(_reboot_warnings(node, facts) if reboots else ()),
    ]


def check_in_place(node: NodeName, facts: Facts) -> list[Finding]:
    """Check for an installation that leaves the node in service. It needs quorum only for the run's record."""
    return _check_reachable(node, facts) or [
        *(() if facts.views.is_unjoined(node) else _check_quorum(node, facts, goes_down=False)),
        *check_not_rebooting(node, facts),
        *_require_reads(node, facts.boots, facts.resources),
        *check_clock(node, facts),
    ]


def check_without_drain(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check that the cluster can spare a broken member, without relying on that member's /etc/pve."""
    view = facts.views.ring[node]
    if view.quorate:
        yield from _check_margin(node, view, facts)
    else:
        yield blocker(messages.NO_QUORUM.format(present=view.total, needed=view.needed), messages.STATUS)
    yield from _require_reads(node, facts.identity, facts.boots)
    for member in (node, *facts.peers(node)):
        yield from check_not_rebooting(member, facts)
    yield from corosync.check_can_start(node, facts)
    yield from check_clock(node, facts)
    # A task on a broken node may never end, so waiting for it is no way out.
    for finding in _check_tasks(node, facts):
        yield Finding(Severity.WARNING, finding.text)
    yield from _reboot_warnings(node, facts)


def _check_reachable(node: NodeName, facts: Facts) -> list[Finding]:
    unknown = [] if facts.views.is_unjoined(node) else [*corosync.check_member(node, facts)]
    broken = facts.views.fitness.without(Part.SYNC).check_source(node, by_ha=False)
    return unknown or [*broken] or [*corosync.check_host(node, facts)]


def check_not_rebooting(node: NodeName, facts: Facts) -> list[Finding]:
    boot = facts.boots.by_node.get(node)
    if boot and boot.is_rebooting:
        return [blocker(REBOOTING.format(node=node), RETRY_WHEN_BACK)]
    if boot and boot.has_scheduled_shutdown:
        return [blocker(SHUTDOWN_SCHEDULED.format(node=node), CANCEL_SHUTDOWN.format(node=node))]
    return []


def _check_cluster(node: NodeName, facts: Facts, *, goes_down: bool) -> Iterator[Finding]:
    yield from _check_quorum(node, facts, goes_down=goes_down)
    if facts.views.best is None:
        return
    yield from _check_ha(node, facts)
    yield from facts._check_once(_check_links)
    yield from corosync.check_can_start(node, facts)
    yield from corosync.require_fact(node, facts.quorum, messages.FACT_RING)
    yield from corosync.require_fact(node, facts.writable, messages.FACT_WRITES)
    yield from corosync.require_conf_facts(node, facts.shared, facts.local, facts.conf, facts.change)
    yield from facts._check_once(_check_configuration)
    yield from corosync.check_no_pending_change(facts)
    yield from corosync.pending_setting_notes((node,), facts)


def _check_quorum(node: NodeName, facts: Facts, *, goes_down: bool) -> Iterator[Finding]:
    best = facts.views.best
    stopped = {name for name, quorum in facts.quorum.by_node.items() if quorum.view is None}
    # A stopped corosync that the others still list means that their votes are about to change.
    leaving = [name for name in facts.ids if name in stopped and facts.in_ring(name)]
    if best is None:
        yield blocker(messages.NO_VIEW, messages.STATUS)
    elif leaving or not facts.in_ring(node):
        yield blocker(NODES_OFFLINE.format(nodes=format_list([*leaving] or [node])), RESTORE_NODES, command="diagnose")
    elif not best.quorate:
        yield blocker(messages.NO_QUORUM.format(present=best.total, needed=best.needed), messages.STATUS)
    elif node in facts.writable.by_node and not facts.is_writable(node):
        yield blocker(messages.PMXCFS_READ_ONLY.format(node=node), repair_advice.RESTART_IF_READ_ONLY.format(node=node))
    elif goes_down:
        yield from _check_margin(node, best, facts)


def _check_margin(node: NodeName, best: QuorumView, facts: Facts) -> Iterator[Finding]:
    """Require quorum without the node. Lowered expected votes are no margin: a reload of corosync.conf undoes them."""
    (_, after), file = predict_votes(node, facts), facts.views.file
    if after is None:
        return
    if contested := require_no_rivals(facts.views, node):
        yield from contested
    elif offline := format_list([*facts.offline_peers(node)]):
        needed = max(after.needed, predict_reload(best, file).needed if file else 0)
        if after.quorate and after.present >= needed:
            text = OFFLINE_TOLERATED.format(nodes=offline, node=node, after=after.present, needed=needed)
            yield Finding(Severity.WARNING, text)
        else:
            yield blocker(NODES_OFFLINE.format(nodes=offline), RESTORE_NODES, command="diagnose")
    elif not after.quorate:
        text = LOSES_QUORUM.format(node=node, now=best.total, after=after.present, needed=after.needed)
        yield blocker(text, REPAIR_QDEVICE if file and file.device else ADD_VOTE)


def _check_configuration(facts: Facts) -> Iterator[Finding]:
    yield from corosync.check_conf(facts)
    yield from corosync.check_loaded_conf(filter(facts.in_ring, facts.ids), facts)


def _check_ha(node: NodeName, facts: Facts) -> Iterator[Finding]:
    if problem := master_problem(facts.views, facts.ha, facts.lrm, facts.clocks, resources=facts.services):
        yield replace(problem, blocks=True)
    ha, lrms = facts.ha.by_node.get(node), facts.lrm.by_node.get(node)
    if ha is None or lrms is None:
        return
    lrms = lrms.with_clocks(facts.clocks)
    for peer in facts.peers(node):
        if not facts.in_ring(peer) and awaits_fencing(peer, ha):
            yield blocker(FENCING.format(node=peer), AWAIT_FENCING, command="ha")
        elif facts.in_ring(peer) and (peer in ha.asked or lrms.in_maintenance(peer)):
            yield blocker(PEER_IN_MAINTENANCE.format(node=peer), END_MAINTENANCE.format(node=peer))
        elif lrms.is_current(peer) and lrms.by_node[peer].mode in STOPPING_MODES:
            yield blocker(PEER_STOPPING.format(node=peer), RETRY_WHEN_BACK)


def awaits_fencing(offline: NodeName, ha: Ha) -> bool:
    states = {state for node, state in ha.services.values() if node == offline}
    return not ha.disarm and (ha.nodes.get(offline) == FENCE or not states <= _NEEDS_NO_FENCING)


def _check_links(facts: Facts) -> Iterator[Finding]:
    """Warn of lost redundancy. The nodes are members, so another link connects them."""
    down = [pair for pair in facts.link_pairs if pair.connected is False]
    for link in sorted({pair.link for pair in down}):
        pairs = format_list([f"{pair.a}–{pair.b}" for pair in down if pair.link == link])
        yield Finding(Severity.WARNING, LINK_DOWN.format(link=link, pairs=pairs), messages.LINKS)


def _check_reads(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Refuse if a gate, or the state that the node must return to, is unknown."""
    required: tuple[PerNode[Any], ...] = (
        *(facts.boots, facts.tasks, facts.daemons, facts.resources),
        *((facts.ha, facts.lrm, facts.services, facts.links) if node in facts.ids else ()),
    )
    yield from _require_reads(node, *required)
    if node in facts.backups.errors:
        yield Finding(Severity.UNKNOWN, BACKUPS_UNKNOWN.format(why=facts.backups.errors[node]))


def _require_reads(node: NodeName, *required: PerNode[Any]) -> Iterator[Finding]:
    if why := next((fact.errors[node] for fact in required if node in fact.errors), None):
        yield blocker(READ_FAILED.format(node=node, why=why), messages.RETRY)


def _check_tasks(node: NodeName, facts: Facts) -> Iterator[Finding]:
    if running := (facts.tasks.any or Tasks()).holding_up(node, facts.offline_peers(node)):
        names = [f"{task.type} {task.id}".rstrip() + f" ({task.node})" for task in running]
        hours = max(task.age_s for task in running) // 3600
        advice = _CHECK_OLD_TASKS.format(hours=hours) if hours else AWAIT_TASKS
        yield blocker(TASKS_RUNNING.format(tasks=format_list(names)), advice)
    jobs = (facts.backups.any or BackupJobs()).jobs
    if soon := [f"{job.id} ({job.schedule})" for job in jobs if job.starts_in_s <= BACKUP_SOON_S]:
        yield Finding(Severity.WARNING, BACKUP_SOON.format(jobs=format_list(soon)))


def check_clock(node: NodeName, facts: Facts) -> Iterator[Finding]:
    clock = facts.clocks.by_node.get(node)
    if clock and clock.is_off_by_more_than(MAX_CLOCK_SKEW_S * SECOND_US):
        yield blocker(CLOCK_SKEW.format(node=node, seconds=abs(clock.offset_us) // SECOND_US), SYNC_CLOCKS)


def _reboot_warnings(node: NodeName, facts: Facts) -> Iterator[Finding]:
    boot = facts.boots.by_node.get(node)
    if boot and boot.has_new_interfaces:
        yield Finding(Severity.WARNING, NETWORK_PENDING.format(node=node, path=NEW_INTERFACES), APPLY_NETWORK)
    if is_jump_host(node, facts):
        yield Finding(Severity.WARNING, JUMP_HOST.format(node=node))


def is_jump_host(node: NodeName, facts: Facts) -> bool:
    """Return whether the bot connects to other nodes from or through this one."""
    addresses = facts.addresses.by_node.get(node)
    clients = {**facts.clients.by_node, **facts.logins.by_node}
    sources = (client.address for name, client in clients.items() if name != node and client.address)
    return addresses is not None and any(map(addresses.has, sources))


def guard_lines(node: NodeName, facts: Facts, *before_votes: str) -> tuple[str, ...]:
    """Return the guard for a step on the node, valid until it reboots."""
    return (*identity_lines(node, facts), *_transient_lines(node, facts, *before_votes))


def guard_lines_without_drain(node: NodeName, facts: Facts) -> tuple[str, ...]:
    """Return the guard for `check_without_drain`. The boot ID identifies the host, whose name may be wrong."""
    _, same_boot = identity_lines(node, facts)
    view = facts.views.ring[node]
    return same_boot, *guards.require_ring(view), guards.require_qdevice_flags(view)


def wait_step(node: NodeName, facts: Facts, minutes: int | None = None) -> Step:
    """Return a wait until `guard_lines` hold. It fails at once if the node has rebooted."""
    script = guards.build_guard(*identity_lines(node, facts), RETRY_ON_FAILURE, *_transient_lines(node, facts))
    timeout_s = (minutes or DEFAULT_WAIT_MINUTES) * 60
    title = _WAIT_STANDALONE if facts.views.is_unjoined(node) else WAIT
    return Step(node, title.format(node=node), ("sh", "-c", str(script), "wait-gates"), timeout_s=timeout_s, wait=True)


def tasks_wait_step(node: NodeName, facts: Facts, minutes: int) -> Step:
    """Return a wait for backups and other tasks that lock guests. It is also valid after the reboot."""
    script = guards.build_guard(guards.require_hostname(node), RETRY_ON_FAILURE, _require_no_tasks(node, facts))
    return Step(node, WAIT_FOR_TASKS, ("sh", "-c", str(script), "wait-gates"), timeout_s=minutes * 60, wait=True)


def identity_lines(node: NodeName, facts: Facts) -> tuple[str, ...]:
    """Require the same host and boot, and that no shutdown is scheduled."""
    same_boot = guards.require_output("boot ID", f"cat {BOOT_ID}", boot_id(node, facts))
    return guards.require_hostname(node), precondition(NO_OTHER_REBOOT, same_boot, _NOT_SCHEDULED)


def _transient_lines(node: NodeName, facts: Facts, *before_votes: str) -> Iterator[str]:
    """Yield the conditions that may clear by themselves. Votes come last, so that they are the freshest."""
    peers, offline = facts.online_peers(node), facts.offline_peers(node)
    yield _require_no_tasks(node, facts)
    yield from before_votes
    if facts.views.is_unjoined(node):
        return
    peers_in_service = _PEERS_IN_SERVICE.replace("@PEERS@", "|".join(peers))
    yield precondition(HA_READY, live_status.READ_HA, *([MASTER_ACTIVE] if facts.uses_ha else ()), peers_in_service)
    links = (_require_link(link, len(peers), may_grow=bool(offline)) for link in facts.working_links(node))
    ring = before_restart(node, facts, facts.views.by_node[node], may_rejoin=offline)
    yield precondition(COROSYNC_UNCHANGED, ring, *links)


def _require_no_tasks(node: NodeName, facts: Facts) -> str:
    offline = "|".join(facts.offline_peers(node))
    return precondition(NO_TRANSFERS, _NO_TASKS.replace("@NODE@", node).replace("@OFFLINE@", offline))


def _require_link(link: int, peers: int, *, may_grow: bool) -> str:
    if not may_grow:
        return guards.require_link_peers(link, peers)
    count = f"corosync-cfgtool -n | grep 'LINK: {link} .* connected ' | head -n {peers} | grep -c ."
    return guards.require_output(f"peers connected on link {link}", count, peers)


_NOT_SCHEDULED = f'! cat {SCHEDULED_SHUTDOWN} >/dev/null 2>&1 || {{ echo "a shutdown is scheduled" >&2; exit 1; }}'
# A UPID is UPID:node:pid:pstart:starttime:type:id:user:.
_NO_TASKS = rf"""tasks=$({join(Tasks.ARGV)})
case $tasks in '['*']') ;; *) echo "cannot read the task list" >&2; exit 1 ;; esac
tasks=$(printf '%s\n' "$tasks" | sed 's/}}, *{{"/\n"/g' | grep -v '"endtime":' |
  sed -nE 's/.*"UPID:([^:]*)(:[^:]*){{3}}:([^:]*):([^:]*):.*/\3 \4 (\1)/p' |
  sed -nE '/^({"|".join(HARMLESS_TYPES)}) | \((@OFFLINE@)\)$/d; /^({"|".join(TRANSFER_TYPES)}) | \(@NODE@\)$/p')
[ -z "$tasks" ] || {{ echo "tasks are running:" $tasks >&2; exit 1; }}"""
MASTER_ACTIVE = (
    r"""printf '%s\n' "$ha" | grep -q '^master [^ ]* (active' || { echo "HA has no active master" >&2; exit 1; }"""
)
_PEERS_IN_SERVICE = rf"""away=$(printf '%s\n' "$ha" |
  sed -nE 's/^lrm (@PEERS@) \((maintenance|{"|".join(STOPPING_MODES)}) mode.*/\1 is in HA \2 mode/p
    s/^service [^ ]* \(([^,]*), {FENCE}\).*/HA is fencing \1/p' | sort -u)
[ -z "$away" ] || {{ echo "$away" >&2; exit 1; }}"""

NODES_OFFLINE = Text(
    "The cluster cannot spare a node while these are offline: {nodes}",
    code="reboot.nodes-offline",
    traits=FindingTrait.NODE_ABSENT,
)
RESTORE_NODES = Text("Bring the offline nodes back, or remove them from the cluster")
OFFLINE_TOLERATED = Text(
    "Offline: {nodes}. Quorum holds without {node} too, with {after} {after:vote|votes} and {needed} needed",
    code="reboot.offline-tolerated",
)
FENCING = Text("HA has not finished fencing {node} and recovering its guests", code="reboot.fencing-pending")
AWAIT_FENCING = Text("Try again in a few minutes")
ADD_VOTE = Text("Add a node or a QDevice first: {suggestion}").suggest("help qdevice")
REPAIR_QDEVICE = Text("Check that the QDevice votes: {suggestion}").suggest("qdevice status")
REBOOTING = Text("{node} is about to reboot for an earlier request", code="reboot.already-pending")
RETRY_WHEN_BACK = Text("Try again when the node is back")
SHUTDOWN_SCHEDULED = Text("A shutdown or reboot is scheduled on {node}", code="reboot.shutdown-scheduled")
CANCEL_SHUTDOWN = Text("Wait for it, or cancel it on {node}: shutdown -c")
PEER_IN_MAINTENANCE = Text(
    "{node} is in maintenance, and only one node may be out of service at a time", code="reboot.peer-in-maintenance"
)
END_MAINTENANCE = (
    Text("Run {suggestion} after an unfinished reboot or update, otherwise {maintenance_command}")
    .suggest("return {node}")
    .format(maintenance_command=Suggestion("maintenance leave {node}", has_button=False))
)
PEER_STOPPING = Text(
    "{node} is shutting down or restarting its HA services", code="reboot.peer-stopping", traits=FindingTrait.SETTLES
)
LINK_DOWN = Text(
    "Link {link} is down, which reduces redundancy: {pairs}", code="reboot.link-down", traits=FindingTrait.SETTLES
)
READ_FAILED = Text(
    "Cannot check whether {node} can be taken out of service: {why}",
    code="reboot.read-failed",
    traits=FindingTrait.READ_FAILED,
)
BACKUPS_UNKNOWN = Text("The backup schedule was not checked: {why}", code="reboot.backup-schedule-unknown")
TASKS_RUNNING = Text(
    "Tasks are running that must not be interrupted: {tasks}",
    code="reboot.tasks-running",
    traits=FindingTrait.OTHER_WORK,
)
AWAIT_TASKS = Text("Try again when these tasks have finished")
_CHECK_OLD_TASKS = Text(
    "The oldest has run for {hours} h. Before you wait, see whether it is stuck: {suggestion}"
).suggest("tasks")
BACKUP_SOON = Text(
    "A backup starts within an hour and may hold up this run or miss guests: {jobs}", code="reboot.backup-soon"
)
CLOCK_SKEW = Text(
    "The clock of {node} differs from the bot's by {seconds} s", code="reboot.clock-skew", traits=FindingTrait.SETTLES
)
SYNC_CLOCKS = Text("Check time synchronization on both hosts")
NETWORK_PENDING = Text(
    "The reboot applies pending network changes ({path}), which may cut {node} off",
    code="reboot.network-changes-pending",
)
APPLY_NETWORK = Text("Apply or revert them first, under System → Network")
JUMP_HOST = Text(
    "The bot connects to other nodes from or through {node}, and cannot reach them while it is down",
    code="reboot.jump-host",
)
WAIT = Text("Wait until the cluster can spare {node}")
_WAIT_STANDALONE = Text("Wait until {node} can be taken out of service")
WAIT_FOR_TASKS = Text("Wait for backups and migrations to finish")
NO_OTHER_REBOOT = Text("no other reboot intervenes")
NO_TRANSFERS = Text("no backup, migration or other task interferes")
HA_READY = Text("HA is ready")
COROSYNC_UNCHANGED = Text("votes, links and corosync.conf are unchanged")
