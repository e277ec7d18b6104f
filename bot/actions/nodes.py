"""`/pve-cluster nodes`: compare the nodes' CPU, memory, guests, versions and clocks, and show one node's load."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property, partial

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.health import ceph_faults, failed_tasks, registry
from bot.cluster.health.coverage import not_checked
from bot.cluster.health.declaration import with_reads
from bot.cluster.health.evidence import rank_findings, without_evidence
from bot.cluster.health.facts import field_of, quick_followups
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.host.multipath import MultipathMaps
from bot.cluster.health.load import Load, LoadFacts, with_load
from bot.cluster.health.node_health import NodeHealth
from bot.cluster.health.node_problems import find_problems, with_node_problems
from bot.cluster.health.nodes import packages, shutdown
from bot.cluster.health.nodes.crashes import explain_crashes
from bot.cluster.health.nodes.packages import check_major_versions, check_support
from bot.cluster.health.nodes.power import PowerReading, with_power
from bot.cluster.health.nodes.watchdog_reset import announce_resets
from bot.cluster.health.overview import OverviewFacts
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.host.clock import Clock
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.cluster.host.pressure import GuestIo, Pressure
from bot.cluster.host.root_disk import RootDisk, RootInodes
from bot.cluster.host.services import Daemons
from bot.cluster.host.versions import Booted, CorosyncVersion, PveVersion
from bot.cluster.parsing.results import absent_hosts, worst_severity
from bot.cluster.pve.guests.counts import GuestCount, Guests
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.node_usage import NodeUsage, parse_node_usage
from bot.cluster.pve.rrd_history import RrdHistory
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.views import ClusterViews, errors_by_node, format_by_value, pmxcfs_outages
from bot.cluster.recent_evidence.subjects import NodeEvidence
from bot.cluster.task_failures.findings import describe_failures
from bot.cluster.task_failures.tasks import FailureFacts
from bot.cluster.usage_graph import graph_button, report_graph
from bot.core.action import (
    NOT_QUERIED,
    UNUSED,
    Action,
    Cell,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Subcommand,
    Subject,
    Table,
    followups_in,
)
from bot.core.attachments import WebTarget
from bot.core.bmc import Bmcs, BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Language, Text, UserError, per_language, suggest
from bot.core.names import NodeName
from bot.core.times.spans import format_duration
from bot.core.traits import Trait
from bot.core.wording.sizes import format_bytes

CLOCK_LIMIT_US = 1_000_000  # certificates, HA and Ceph need less than 1 s of skew between nodes
RECENT_S = 600
_HOST_CHECKS = (*registry.HOST_CHECKS, packages.ESSENTIALS_CHECK, packages.INSTALLATIONS_CHECK)
_STORAGE_CHECKS = registry.select("storage", "units", "ceph", "osds")  # their faults can explain why a node is slow


@dataclass(frozen=True)
class Args:
    node: NodeName | None = None
    graph: bool = field(default=False, kw_only=True)

    def __post_init__(self) -> None:
        if self.graph and self.node is None:
            raise UserError(_GRAPH_NEEDS_NODE)


@dataclass(frozen=True)
@with_reads(_HOST_CHECKS)
class _HealthFacts(OverviewFacts):
    """The facts of `status`, since a check of the host may use any of them."""


@dataclass(frozen=True)
class Facts(Membership):
    conf: PerNode[CorosyncConf] = field(metadata=UNUSED, kw_only=True)
    pve: PerNode[PveVersion]
    corosync: PerNode[CorosyncVersion]
    booted: PerNode[Booted]
    guests: PerNode[Guests]
    clock: PerNode[Clock]
    daemons: PerNode[Daemons] = NO_ANSWERS
    metrics: PerNode[NodeMetrics] = NO_ANSWERS
    disks: PerNode[RootDisk] = NO_ANSWERS
    inodes: PerNode[RootInodes] = NO_ANSWERS
    pmxcfs: PerNode[PmxcfsLog] = NO_ANSWERS
    peer_versions: PerNode[PveVersion] = NOT_QUERIED
    health: _HealthFacts = field(kw_only=True)
    pressure: PerNode[Pressure] = field(default=NO_ANSWERS, kw_only=True)
    guest_io: PerNode[GuestIo] = field(default=NOT_QUERIED, kw_only=True)
    bmcs: Bmcs = field(default_factory=Bmcs, kw_only=True)
    bmc: PerNode[BmcState] = field(default=NOT_QUERIED, kw_only=True)
    peer_quorum: PerNode[Quorum] = field(default=NOT_QUERIED, kw_only=True)
    peer_members: PerNode[Members] = field(default=NOT_QUERIED, kw_only=True)
    failures: FailureFacts = field(default_factory=FailureFacts, kw_only=True)
    peer_tasks: PerNode[TaskHistory] = field(default=NOT_QUERIED, kw_only=True)
    history: PerNode[RrdHistory] = field(default=NOT_QUERIED, kw_only=True)

    @cached_property
    def views(self) -> ClusterViews:
        """The peers' views are included, to tell whether a named node that is silent is still a member."""
        quorum = PerNode({**self.quorum.by_node, **self.peer_quorum.by_node}, self.quorum.errors)
        members = PerNode({**self.members.by_node, **self.peer_members.by_node}, self.members.errors)
        return replace(self.build_views(bmc=self.bmc, other_reads=(self.booted,)), quorum=quorum, members=members)


def nodes_to_query(args: Args) -> tuple[NodeName, ...] | None:
    return (args.node,) if args.node else None


def _followup_facts(args: Args, facts: Facts) -> FollowupReads:
    """Read what a named node is compared with on its peers, and its guests' disk traffic if it waits for I/O."""
    if node := _node_to_graph(args, facts):
        return {"history": {node: RrdHistory.argv("node", node)}}
    members = facts.members.by_node.get(args.node) if args.node else None
    peers = [node for node, peer in members.nodes.items() if peer.online and node != args.node] if members else []
    health = {**quick_followups(facts.health)}
    if args.node and any(multipath.maps for multipath in facts.health.read(MultipathMaps).by_node.values()):
        health[field_of(MultipathMaps)] = dict.fromkeys((args.node, *peers), MultipathMaps.ARGV)
    bmc_reads = facts.views.bmc_reads(BmcState.DETAILS)
    witnesses = [node for node in facts.bmcs if node != args.node] if args.node in bmc_reads else []
    return {
        **(facts.failures.followup_reads() if args.node else {}),
        "peer_tasks": dict.fromkeys(peers if facts.failures.unresolved else (), TaskHistory.ARGV),
        "bmc": bmc_reads,
        "peer_quorum": dict.fromkeys(witnesses, Quorum.ARGV),
        "peer_members": dict.fromkeys(witnesses, Members.ARGV),
        "peer_versions": dict.fromkeys(peers, PveVersion.ARGV),
        "guest_io": {args.node: GuestIo.ARGV} if args.node and _load(args.node, facts).waits_for_io else {},
        **followups_in("health", health),
    }


def _node_to_graph(args: Args, facts: Facts) -> NodeName | None:
    """Return None for a silent node. It gets the usual report, which says what is known of it."""
    return args.node if args.graph and args.node in facts.booted.by_node else None


def _load(node: NodeName, facts: Facts) -> Load:
    return LoadFacts(facts.pressure, facts.guest_io).of(node, facts.health, facts.failures.history)


def report(args: Args, facts: Facts, _after: Facts) -> Report:
    if graphed := _node_to_graph(args, facts):
        return report_graph(graphed, f"nodes {graphed}", facts.history)
    absent = set() if args.node else _absent_hosts(facts)
    nodes = [node for node in _node_names(args, facts) if node not in absent]
    answered = [node for node in nodes if node in facts.booted.by_node or node in facts.members.by_node]
    differences = _check_versions(facts)
    health = NodeHealth(
        facts.members, facts.daemons, facts.metrics, facts.disks, facts.pmxcfs, facts.clock, facts.inodes
    )
    outages = pmxcfs_outages(facts.build_views())
    explained = {*outages, *absent}
    silent = [finding for finding in _failed_read_findings(facts) if finding.text.values["node"] not in explained]
    findings: tuple[Finding, ...] = (
        *explain_crashes(facts.health, (*outages.values(), *announce_resets(facts.health, health.findings()))),
        *rank_findings(_check_hosts(args, facts, answered)),
        *differences,
        *check_support(facts.pve, facts.clock),
        *_check_clocks(facts),
        *_check_recent_boots(facts),
        *(_with_verdict(finding, facts) for finding in silent),
        *not_checked(health.reads, health.unavailable),
    )
    stopping = [node for node in shutdown.find_stopping(facts.health) if node in nodes]
    findings = (*shutdown.describe_shutdowns(stopping), *shutdown.without_symptoms(stopping, findings))
    usage = {node: _usage(node, facts) for node in _node_names(args, facts)}
    result = Report(
        level=_level(answered, findings),
        headline=_headline(nodes, answered, differences),
        pairs=tuple(_describe_nodes(facts)),
        findings=findings,
        findings_first=True,
        tables=(Table(COLUMNS, tuple(_row(node, facts, usage[node]) for node in nodes)),),
        next=tuple(suggest(command) for command in ("status", "links status", "certs status")),
        data={"nodes": [_data(node, facts, usage[node]) for node in usage]},
        web_target=_web_target(args.node, facts) if args.node else None,
    )
    if args.node and not answered and (verdict := facts.views.verdict(args.node)).bmc and not verdict.is_running:
        finding = _with_verdict(replace(silent[0], level=Severity.BAD), facts)
        if verdict.is_on_but_silent:  # the reply about a named node gets the power cuts themselves
            finding = replace(finding, fix=None)
        headline = without_evidence(finding.text)
        result = Report(Severity.BAD, headline, findings=(finding,), next=result.next[:1], data=result.data)
        return replace(result, web_target=WebTarget(node=args.node))
    if args.node and answered:
        result = with_load(result, _load(args.node, facts))
        pairs = (*result.pairs, *_describe_node(args.node, facts))
        result = replace(result, pairs=pairs, buttons=(graph_button(f"nodes {args.node}"),))
        result = replace(result, evidence_request=_request_evidence(args.node, facts))
        result = with_node_problems(lead_with_cause(result), args.node, find_problems(facts.health, args.node))
        return replace(result, findings=tuple(failed_tasks.without_restated(result.findings)))
    return lead_with_cause(result) if answered else result


def _web_target(node: NodeName, facts: Facts) -> WebTarget:
    """Without /etc/pve, the node's own web interface does not work, so another node has to be found."""
    members = facts.members.by_node.get(node)
    if members is None or not members.mounted:
        return WebTarget(node=node)
    return WebTarget(node=node, via=node, is_standalone=not members.cluster)


def _absent_hosts(facts: Facts) -> set[NodeName]:
    """Return the hosts outside the cluster that show no sign of running, as is expected after `remove`."""
    views = facts.views
    return {node for node in absent_hosts(facts.booted, views.ids) if not views.verdict(node).is_on_but_silent}


def _with_verdict(finding: Finding, facts: Facts) -> Finding:
    """Lead the finding about a silent node with its power state, as `status` does."""
    verdict = facts.views.verdict(NodeName(str(finding.text.values["node"])))
    if verdict.is_running or not (verdict.bmc or verdict.bmc_error):
        return finding
    stated = with_power(finding, PowerReading(verdict.node, verdict.bmc, verdict.bmc_error))
    # A power cut is offered only after its checks, which `power status` runs.
    command = f"power status {verdict.node}" if verdict.is_on_but_silent else verdict.next_command
    return replace(stated, fix=_NEXT.format(command=command))


def _is_slow_ceph(finding: Finding) -> bool:
    """Go by Ceph's own name and message of a health check, such as SLOW_OPS."""
    quotes = (str(part.values.get(name, "")) for part in finding.text.parts() for name in ("check", "message"))
    return finding.has(FindingTrait.ABOUT_CEPH) and any("slow" in quote.lower() for quote in quotes)


def _check_hosts(args: Args, facts: Facts, answered: list[NodeName]) -> Iterator[Finding]:
    """Yield the faults of the machines that answered, and for a named node also its storage's and what was not checked."""
    checks = (*_HOST_CHECKS, *(_STORAGE_CHECKS if args.node else ()))
    advice = {code for check in checks for code in check.advice}
    for finding in registry.run(checks, facts.health):
        hosts = ceph_faults.hosts_of(finding) if finding.has(FindingTrait.ABOUT_CEPH) else ()
        is_here = any(node in answered for node in (*finding.subject.nodes, *hosts))
        is_other_unit = finding.has(FindingTrait.ABOUT_UNIT) and not ceph_faults.is_about_ceph(finding)
        if finding.code not in advice and not is_other_unit and (is_here or _is_slow_ceph(finding)):
            yield finding
    if args.node in answered:
        yield from _check_tasks(args, facts)
        reads = {
            **registry.reads_of(checks, facts.health),
            failed_tasks.TOPIC: (facts.failures.history, facts.failures.logs),
        }
        yield from not_checked(reads, facts.health.health.unavailable)


def _check_tasks(args: Args, facts: Facts) -> Iterator[Finding]:
    failures = failed_tasks.find_persistent(facts.health, _with_peer_tasks(facts))
    return describe_failures(failure for failure in failures if args.node in {failure.node, failure.target})


def _with_peer_tasks(facts: Facts) -> FailureFacts:
    """Include the peers' tasks, because a guest's task may have succeeded there since."""
    history = PerNode({**facts.peer_tasks.by_node, **facts.failures.history.by_node}, facts.failures.history.errors)
    return replace(facts.failures, history=history)


def _request_evidence(node: NodeName, facts: Facts) -> NodeEvidence:
    request = NodeEvidence(Subject((node,)), facts.health, _with_peer_tasks(facts))
    booted = facts.booted.by_node.get(node)
    return replace(request, uptime_s=booted.uptime_s) if booted else request


def _node_names(args: Args, facts: Facts) -> list[NodeName]:
    """Return the queried nodes and, unless one was named, all that the cluster lists."""
    queried = [*facts.booted.by_node, *facts.booted.errors]
    if args.node:
        return queried
    listed = {name for members in facts.members.by_node.values() for name in members.nodes}
    return sorted({*queried, *listed})


def _headline(nodes: list[NodeName], answered: list[NodeName], differences: list[Finding]) -> Text:
    if not answered:
        return NO_NODE_ANSWERED
    verdict = DIFFER if differences else SAME_VERSIONS
    return verdict.format(answered=len(answered), nodes=len(nodes))


def _level(answered: list[NodeName], findings: tuple[Finding, ...]) -> Severity:
    if not answered:
        return Severity.UNKNOWN
    return worst_severity(finding.level for finding in findings if finding.level is not Severity.NOTE)


def _check_versions(facts: Facts) -> list[Finding]:
    pve = dict(sorted({**facts.peer_versions.by_node, **facts.pve.by_node}.items()))
    mixed = next(check_major_versions(PerNode(pve, {})), None)
    compared: list[tuple[Text, Mapping[NodeName, object], Text | None]] = [
        (PVE, {node: release.version for node, release in pve.items()}, mixed.fix if mixed else UPGRADE),
        (COROSYNC, {node: corosync.version for node, corosync in facts.corosync.by_node.items()}, NO_RELOAD),
        (CONFIG, {node: m.version for node, m in facts.members.by_node.items() if m.cluster}, SEE_STATUS),
    ]
    return [
        Finding(Severity.WARNING, DIFFERENT.format(what=what, views=format_by_value(versions)), fix)
        for what, versions, fix in compared
        if len(set(versions.values())) > 1
    ]


def _check_clocks(facts: Facts) -> list[Finding]:
    return [
        Finding(Severity.WARNING, CLOCK_OFF.format(node=node, offset=_format_offset(clock)), SYNC.format(node=node))
        for node, clock in facts.clock.by_node.items()
        if clock.is_off_by_more_than(CLOCK_LIMIT_US)
    ]


def _check_recent_boots(facts: Facts) -> list[Finding]:
    findings = []
    for node, booted in facts.booted.by_node.items():
        if booted.uptime_s >= RECENT_S:
            continue
        previous = facts.health.read(PreviousBoot).by_node.get(node)
        text = RESTARTED.format(node=node, since=format_duration(booted.uptime_s))
        findings.append(Finding(Severity.NOTE, text, _advise_on_boot(node, previous)))
    return findings


def _advise_on_boot(node: NodeName, previous: PreviousBoot | None) -> Text | None:
    """Suspect fencing only if the previous boot's journal ends without a shutdown."""
    if previous is None or previous.last_entry_us is None:
        return _FIND_CAUSE.format(node=node)
    return SEE_LOG.format(node=node) if previous.is_unclean else None


def _failed_read_findings(facts: Facts) -> list[Finding]:
    queried = (facts.members, facts.pve, facts.corosync, facts.booted, facts.guests, facts.clock)
    return [
        Finding(
            Severity.WARNING,
            (READ_FAILED if any(node in each.by_node for each in queried) else UNREACHABLE).format(
                node=node, why=reason
            ),
        )
        for node, reasons in errors_by_node(*queried).items()
        for reason in reasons
    ]


def _usage(node: NodeName, facts: Facts) -> NodeUsage | None:
    """Return the figures that the web interface shows, if they are current.

    For a node that the bot cannot reach, use the copy of a member that sees it: an entry outlives its node.
    """
    clock = facts.clock.by_node.get(node)
    peers = [peer for peer, view in facts.members.by_node.items() if node in view.nodes and view.nodes[node].online]
    for reader in (node, *peers):
        metrics = facts.metrics.by_node.get(reader)
        if metrics and metrics.is_current(node, clock.offset_us if clock else 0):
            return parse_node_usage(metrics).get(node)
    return None


def _row(node: NodeName, facts: Facts, usage: NodeUsage | None) -> tuple[Cell, ...]:
    return (
        node,
        _PERCENT.format(percent=round(100 * usage.cpu)) if usage else "?",
        _format_memory(usage) if usage else UNKNOWN,
        _format_guests(_guest_count(node, facts)),
    )


def _format_memory(usage: NodeUsage) -> Text:
    free = format_bytes(usage.memory_total - usage.memory_used)
    return _MEMORY.format(percent=round(100 * usage.memory_used / usage.memory_total), free=free)


def _describe_nodes(facts: Facts) -> Iterator[tuple[Text, Cell]]:
    """Versions and clocks that differ are findings, which name each node."""
    versions = {pve.version for pve in facts.pve.by_node.values()}
    if len(versions) == 1:
        yield _PVE_LABEL, versions.pop()
    if uptimes := {node: format_duration(booted.uptime_s) for node, booted in facts.booted.by_node.items()}:
        yield _UPTIME_LABEL, per_language(partial(_format_uptimes, uptimes))


def _format_uptimes(uptimes: Mapping[NodeName, Text], language: Language) -> str:
    return format_by_value({node: uptime.render(language) for node, uptime in uptimes.items()})


def _describe_node(node: NodeName, facts: Facts) -> Iterator[tuple[Text, Cell]]:
    if (pressure := facts.pressure.by_node.get(node)) and pressure.arc:
        yield _ARC_LABEL, _ARC.format(size=format_bytes(pressure.arc))
    if booted := facts.booted.by_node.get(node):
        yield _UPTIME_LABEL, format_duration(booted.uptime_s)
    if pve := facts.pve.by_node.get(node):
        yield _PVE_LABEL, pve.version
    if corosync := facts.corosync.by_node.get(node):
        yield _COROSYNC_LABEL, corosync.version
    if clock := facts.clock.by_node.get(node):
        yield _CLOCK_LABEL, _format_offset(clock)


def _guest_count(node: NodeName, facts: Facts) -> GuestCount | None:
    """Return the node's own guest count, falling back to another node's count for it.

    The last status of an offline node's guests stays in .rrd for five minutes, and says nothing about them now.
    """
    if own_guests := facts.guests.by_node.get(node):
        return own_guests.on(node)
    reader, guests = next(iter(facts.guests.by_node.items()), (None, None))
    if reader is None or guests is None:
        return None
    members, count = facts.members.by_node.get(reader), guests.on(node)
    is_online = members is not None and node in members.nodes and members.nodes[node].online
    return count if is_online else replace(count, running=0, unknown=count.total)


def _format_guests(count: GuestCount | None) -> Cell:
    if count is None or count.unknown:
        return UNKNOWN if count is None else f"?/{count.total}"
    return f"{count.running}/{count.total}"


def _format_offset(clock: Clock) -> str:
    """Format a signed offset to the millisecond, using integer arithmetic."""
    sign = "-" if clock.offset_us < 0 else "+"
    thousandths = (abs(clock.offset_us) + 500) // 1000
    return f"{sign}{thousandths // 1000}.{thousandths % 1000:03} s ± {(clock.error_us + 999) // 1000} ms"


def _data(node: NodeName, facts: Facts, usage: NodeUsage | None) -> dict[str, Json]:
    pve, corosync = facts.pve.by_node.get(node), facts.corosync.by_node.get(node)
    booted, clock = facts.booted.by_node.get(node), facts.clock.by_node.get(node)
    members = facts.members.by_node.get(node)
    count = _guest_count(node, facts)
    return {
        "name": node,
        "pve_version": pve.version if pve else None,
        "kernel": booted.kernel if booted else None,
        "corosync_version": corosync.version if corosync else None,
        "uptime_s": booted.uptime_s if booted else None,
        "guests_running": count.running if count and not count.unknown else None,
        "guests_total": count.total if count else None,
        "templates": count.templates if count else None,
        "config_version": members.version if members and members.cluster else None,
        "clock_offset_us": clock.offset_us if clock else None,
        "clock_error_us": clock.error_us if clock else None,
        "cpus": usage.cpus if usage else None,
        "cpu_percent": round(100 * usage.cpu) if usage else None,
        "memory_total_bytes": usage.memory_total if usage else None,
        "memory_used_bytes": usage.memory_used if usage else None,
        "memory_free_bytes": usage.memory_total - usage.memory_used if usage else None,
    }


SAME_VERSIONS = Text("{answered} of {nodes} {nodes:node|nodes} responded; versions match")
DIFFER = Text("{answered} of {nodes} {nodes:node|nodes} responded; versions differ")
NO_NODE_ANSWERED = Text("No node responded")
DIFFERENT = Text("{what} differs: {views}", code="nodes.versions-differ")
PVE = Text("The Proxmox VE version")
COROSYNC = Text("The corosync version")
CONFIG = Text("The config version")
UPGRADE = Text("Upgrade all nodes to the same version soon")
NO_RELOAD = Text("Do not reload corosync.conf before the versions are equal (corosync-cfgtool(8))")
SEE_STATUS = Text("See: {suggestion}").suggest("status")
CLOCK_OFF = Text("The clock of {node} differs from the bot's by {offset}", code="nodes.clock-offset")
SYNC = Text("On {node}: chronyc tracking, then repair the time source")
RESTARTED = Text("{node} booted {since} ago", code="nodes.recently-booted")
SEE_LOG = Text("If the reboot was unplanned, the node may have been fenced: {suggestion}").suggest(
    "corosync log {node}"
)
_FIND_CAUSE = Text("If the reboot was unplanned, look for its cause: {suggestion}").suggest("corosync log {node}")
UNREACHABLE = Text("{node} does not respond: {why}", code="nodes.no-answer")
READ_FAILED = Text("{node} returned incomplete data: {why}", code="nodes.read-failed")
UNKNOWN = Text("unknown")
COLUMNS = (Text("Node"), Text("CPU"), Text("Memory"), Text("Guests"))
_PERCENT = Text("{percent}%")
_MEMORY = Text("{percent}%, {free} free")
_UPTIME_LABEL = Text("Uptime")
_PVE_LABEL = Text("PVE")
_COROSYNC_LABEL = Text("corosync")
_CLOCK_LABEL = Text("Clock offset")
_ARC_LABEL = Text("ZFS cache")
_ARC = Text("{size}, which the table counts as used")
_GRAPH_NEEDS_NODE = Text("--graph needs a node: /pve-cluster nodes NODE --graph")

ACTION = Action(
    name="nodes",
    group="health",
    summary=Text("CPU, memory, guests and uptime of each node"),
    traits=Trait.EXPLAINS_REINSTALLED_NODES | Trait.BUTTONS_NAME_CLUSTER,
    subcommands=(
        Subcommand(
            name="nodes",
            summary=Text("Show all nodes side by side, or one of them"),
            examples=("nodes", "nodes pve01"),
            args=Args,
            facts=Facts,
            report=report,
            on=nodes_to_query,
            followup_reads=_followup_facts,
        ),
    ),
    help=Text(
        "Shows each node's CPU, memory, guests and uptime, and any versions or clocks that differ. "
        "Works without quorum.\n"
        "\n"
        "Guests are shown as running/total, excluding templates. The clock offset is relative to the bot and "
        "accurate to half the round-trip time.\n"
        "\n"
        "With a node's name, it also shows why that node is slow: CPU, memory, swap, I/O and the busiest guests."
    ),
)
_NEXT = Text("Next: {suggestion}").suggest("{command:words}")
