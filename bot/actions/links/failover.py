"""`links test N --node NODE`: block one link temporarily and verify that another takes over.

A single step on the node blocks the link, observes corosync and unblocks it. The report combines that step's record
with the log of every node.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from ipaddress import ip_address
from typing import Self

from bot.cluster.changes import guards
from bot.cluster.changes.conf_update import RELOAD
from bot.cluster.conf.model import PASSIVE, CorosyncConf, is_ip, link_port, link_transport
from bot.cluster.corosync.cmap import RunningConfig, stale_ping_timeouts
from bot.cluster.corosync.log import CorosyncLog, LinkEvent
from bot.cluster.ha import watchdog
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.ha.watchdog import HA_UNKNOWN
from bot.cluster.host.clock import Clock
from bot.cluster.links.args import LinkNumber
from bot.cluster.links.failover_test import (
    DELETE,
    GRACE_S,
    QUORUM_HELD,
    TABLE,
    FailoverTest,
    LinkRecord,
    NftTables,
    RevertTimer,
)
from bot.cluster.links.state import LinkStats
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews, errors_by_node
from bot.cluster.quorum.votes import as_votes
from bot.core.action import (
    Cell,
    CodeBlock,
    Finding,
    Json,
    PerNode,
    Report,
    Severity,
    Step,
    Table,
    Votes,
    blocker,
    inconclusive_blocker,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, suggest
from bot.core.names import NodeName
from bot.core.times.parsing import count_of, format_timestamp
from bot.core.wording.suggestion import Suggestion

MIN_SECONDS, MAX_SECONDS = (
    3,
    30,
)  # including the grace period, well below HA's 60 s watchdog timeout

_CLOCK_TOLERANCE_US = 300_000  # clock offsets are only as accurate as a round trip

SETTLE_S = 10


class Seconds(int):
    """The duration of the test. Anything but an integer from 3 to 30 raises `UserError`."""

    def __new__(cls, typed: str | int) -> Self:
        digits = count_of(str(typed), 1)
        if not (
            digits.isascii()
            and digits.isdecimal()
            and len(digits) <= len("30")
            and MIN_SECONDS <= int(digits) <= MAX_SECONDS
        ):
            raise UserError(INVALID_SECONDS.format(least=MIN_SECONDS, most=MAX_SECONDS))
        return super().__new__(cls, digits)


@dataclass(frozen=True)
class Args:
    link: LinkNumber
    node: NodeName = field(kw_only=True)
    seconds: Seconds = field(default=Seconds(15), kw_only=True)


@dataclass(frozen=True)
class Facts(Membership):
    stats: PerNode[LinkStats]
    running: PerNode[RunningConfig]
    log: PerNode[CorosyncLog]
    clock: PerNode[Clock]
    ha: PerNode[Ha]
    lrm: PerNode[Lrms]
    tables: PerNode[NftTables]
    timer: PerNode[RevertTimer]
    record: PerNode[LinkRecord]

    @property
    def views(self) -> ClusterViews:
        return self.build_views()


@dataclass(frozen=True)
class Failover:
    """The facts about the tested link of one node. `check` refuses if `conf` or `view` is unavailable."""

    facts: Facts
    node: NodeName
    link: int

    @classmethod
    def of(cls, args: Args, facts: Facts) -> Self:
        return cls(facts, args.node, int(args.link))

    @cached_property
    def known_conf(self) -> CorosyncConf | None:
        return self.facts.views.file

    @property
    def conf(self) -> CorosyncConf:
        if self.known_conf is None:
            raise ValueError("no node has a corosync.conf")
        return self.known_conf

    @property
    def view(self) -> QuorumView:
        """The quorum view of the tested node."""
        return self.facts.views.by_node[self.node]

    @property
    def peers(self) -> tuple[NodeName, ...]:
        """The other members of the tested node's partition."""
        return tuple(
            name for name, member in self.conf.nodes.items() if member.id in self.view.member_ids and name != self.node
        )

    @property
    def token_ms(self) -> int:
        """The runtime token timeout, or the configured one if the node does not report it."""
        return self._runtime_value(self.node, "token") or self.conf.timeouts.effective_token_ms

    @property
    def stale_timers(self) -> dict[NodeName, int]:
        """The link timeout in ms of each node that would not detect the failure before the token times out."""
        running = self.facts.running.by_node
        timeouts_by_node = {
            node: stale_ping_timeouts(running[node], self.token_ms)
            for node in (self.node, *self.peers)
            if node in running
        }
        return {node: links[self.link] for node, links in timeouts_by_node.items() if self.link in links}

    def _runtime_value(self, node: NodeName, key: str) -> int | None:
        running = self.facts.running.by_node.get(node)
        setting = (running.totem or {}).get(key) if running else None
        return setting if isinstance(setting, int) else None

    @property
    def addresses(self) -> dict[NodeName, str]:
        """The configured address of each node on the link."""
        nodes = self.conf.nodes.items()
        return {name: member.addresses[self.link] for name, member in nodes if self.link in member.addresses}

    @property
    def has_ip_addresses(self) -> bool:
        """Whether every node has an IP address on the link, all of the same family."""
        addresses = self.addresses
        ips = [ip_address(address) for address in addresses.values() if is_ip(address)]
        return len(ips) == len(self.conf.nodes) and len({ip.version for ip in ips}) == 1

    @property
    def transport(self) -> str:
        """The link's transport; knet defaults to `udp`."""
        return link_transport(self.conf.root, self.link)

    @property
    def port(self) -> int:
        return link_port(self.conf.root, self.link)

    def cut(self, seconds: int) -> FailoverTest:
        ids = (self.conf.nodes[peer].id for peer in self.peers)
        others = (address for name, address in self.addresses.items() if name != self.node)
        return FailoverTest(self.link, seconds, self.addresses[self.node], tuple(others), self.port, tuple(ids))

    def connected(self, one: NodeName, other: NodeName, link: int) -> bool | None:
        """Return whether node `one` reports the link to `other` as connected, or None if unknown."""
        stats = self.facts.stats.by_node.get(one)
        if stats is None or stats.links is None:
            return None
        stat = stats.links.get((self.conf.nodes[other].id, link))
        return stat is not None and stat.connected

    def is_connected_both_ways(self, peer: NodeName, link: int) -> bool:
        """Return whether neither end reports the link as down."""
        return all(self.connected(*ends, link) is not False for ends in ((self.node, peer), (peer, self.node)))

    def disconnected_peers(self) -> list[NodeName]:
        """Return the peers to which the tested link is down."""
        return [peer for peer in self.peers if not self.is_connected_both_ways(peer, self.link)]

    def peers_without_fallback(self) -> list[NodeName]:
        """Return the peers that no other link reaches."""
        others = [link for link in self.conf.links if link != self.link]
        return [peer for peer in self.peers if not any(self.is_connected_both_ways(peer, link) for link in others)]


def check(args: Args, facts: Facts) -> list[Finding]:
    test = Failover.of(args, facts)
    return [*_check_args(args, test)] or [*_check_node(args, test)] or [*_check_safety(args, test), *_notes(args, test)]


def _check_args(args: Args, test: Failover) -> Iterator[Finding]:
    """Check that the cluster, node and link exist. All other checks depend on this."""
    conf = test.known_conf
    if conf is None:
        yield inconclusive_blocker(NO_CLUSTER)
        return
    if args.node not in conf.nodes:
        yield blocker(NO_SUCH_NODE.format(node=args.node, cluster=conf.name, known=", ".join(conf.nodes)))
    if args.link not in conf.links:
        yield blocker(NO_SUCH_LINK.format(link=args.link, known=", ".join(map(str, conf.links))))


def _check_node(args: Args, test: Failover) -> Iterator[Finding]:
    facts = test.facts
    required = (facts.quorum, facts.conf, facts.stats, facts.tables, facts.running, facts.ha, facts.lrm)
    for reason in errors_by_node(*required).get(args.node, ()):
        yield blocker(UNREACHABLE.format(node=args.node, why=reason))
    known = facts.quorum.by_node.get(args.node)
    if known is None and args.node not in facts.quorum.errors:
        yield blocker(NOT_CONFIGURED.format(node=args.node), facts.views.enrollment_fix(args.node))
    if known is not None and known.view is None:
        yield blocker(NOT_RUNNING.format(node=args.node), START.format(node=args.node))


def _check_safety(args: Args, test: Failover) -> Iterator[Finding]:
    yield from _check_links(args, test)
    yield from _check_quorum(args, test)
    yield from _check_nftables(args, test)
    yield from _check_ha(args, test)
    if args.seconds * 1000 <= test.token_ms:
        yield blocker(TOO_SHORT.format(seconds=args.seconds, token=test.token_ms), LONGER)
    for node, ping in test.stale_timers.items():
        yield blocker(STALE_TIMERS.format(node=node, ping=ping, token=test.token_ms), RELOAD)


def _check_links(args: Args, test: Failover) -> Iterator[Finding]:
    if len(test.conf.links) == 1:
        yield blocker(ONE_LINK.format(link=args.link, node=args.node), ADD)
    elif alone := test.peers_without_fallback():
        yield blocker(OTHERS_DOWN.format(node=args.node, peers=", ".join(alone)), STATUS)
    if down := test.disconnected_peers():
        yield blocker(LINK_DOWN.format(link=args.link, node=args.node, peers=", ".join(down)), STATUS)
    if test.transport != "udp":
        yield blocker(OTHER_TRANSPORT.format(link=args.link, transport=test.transport))
    elif not test.has_ip_addresses:
        yield blocker(NO_ADDRESS.format(link=args.link))


def _check_quorum(args: Args, test: Failover) -> Iterator[Finding]:
    view = test.view
    if not view.quorate:
        yield blocker(NO_QUORUM.format(node=args.node))
        return
    rest = view.total - sum(member.votes for member in view.members if member.id == view.node_id)
    device = view.qdevice.cast if view.qdevice else 0
    if rest < view.needed:
        yield blocker(NO_MARGIN.format(link=args.link, node=args.node, rest=rest, needed=view.needed))
    elif rest - device < view.needed:
        yield Finding(Severity.WARNING, QDEVICE_DECIDES.format(node=args.node))


def _check_nftables(args: Args, test: Failover) -> Iterator[Finding]:
    tables = test.facts.tables.by_node[args.node]
    if tables.names is None:
        yield blocker(NO_NFT.format(node=args.node), INSTALL.format(node=args.node))
    elif tables.has_test:
        yield blocker(LEFT_OVER.format(node=args.node, table=TABLE), REMOVE.format(node=args.node, command=DELETE))


def _check_ha(args: Args, test: Failover) -> Iterator[Finding]:
    if not test.facts.ha.by_node:
        yield Finding(Severity.WARNING, HA_UNKNOWN)
    armed = watchdog.armed_nodes(test.facts.ha, test.facts.lrm, test.facts.clock)
    if args.node in armed:
        yield blocker(FENCED.format(node=args.node), DISARM)
    elif armed:
        nodes = ", ".join(sorted(armed))
        yield Finding(Severity.WARNING, ARMED.format(nodes=nodes, seconds=Ha.WATCHDOG_S))


def _notes(args: Args, test: Failover) -> Iterator[Finding]:
    if test.has_ip_addresses:
        cut = test.cut(args.seconds)
        ends = {"own": cut.own, "others": ", ".join(cut.others), "port": cut.port}
        yield Finding(Severity.NOTE, CUT_SCOPE.format(node=args.node, **ends))
    if test.conf.link_mode != PASSIVE:
        yield Finding(Severity.WARNING, NO_SWITCHOVER_TIME.format(mode=test.conf.link_mode))
    unseen = [peer for peer in test.peers if test.connected(peer, args.node, args.link) is None]
    if unseen:
        yield Finding(Severity.WARNING, PEERS_UNKNOWN.format(peers=", ".join(unseen)))


def summarize(args: Args, facts: Facts) -> Text:
    cluster = Failover.of(args, facts).conf.name
    return SUMMARY.format(link=args.link, node=args.node, seconds=args.seconds, cluster=cluster)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    test = Failover.of(args, facts)
    cut = test.cut(args.seconds)
    lines = (
        guards.require_hostname(args.node),
        *guards.require_conf(test.conf.name, test.conf.version),
        *guards.require_ring(test.view),
    )
    title = CUT.format(link=args.link, node=args.node, seconds=args.seconds, ends=args.seconds + GRACE_S)
    return (
        Step(
            args.node,
            title,
            cut.argv,
            guards.build_guard(*lines),
            timeout_s=cut.timeout_s,
            marker=QUORUM_HELD,
            key_commands=("nft -f -", f"create table inet {TABLE}", f"udp sport {cut.port} udp dport {cut.port} drop"),
        ),
    )


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    test = Failover.of(args, facts)
    view = test.view
    return {
        "cluster": test.conf.name,
        "config_version": test.conf.version,
        "node": args.node,
        "link": int(args.link),
        "addresses": dict(sorted(test.addresses.items())),
        "port": test.port,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "expected": view.expected,
        "quorate": view.quorate,
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes, Votes]:
    """Return unchanged votes: a successful test loses no member."""
    view = Failover.of(args, facts).view
    now = as_votes(view)
    return now, now


def describe_undo(args: Args, _facts: Facts) -> Text:
    return UNDO.format(node=args.node, command=DELETE, ends=args.seconds + GRACE_S)


@dataclass(frozen=True)
class NodeObservation:
    """One node's observation of a link test.

    Attributes:
        down_ms: Time from the cut until the link went down, on the tested node's clock. None if not logged.
        up_ms: Time from the cut until the link came up, measured the same way.
        held: Whether the node kept quorum and its ring ID, so that no member was lost. None if unknown.
    """

    node: NodeName
    down_ms: int | None
    up_ms: int | None
    held: bool | None


def observe_nodes(test: Failover, record: LinkRecord) -> tuple[NodeObservation, ...]:
    """Collect the observations of the tested node and its peers."""
    return tuple(_observe_node(test, record, node) for node in (test.node, *test.peers))


def _observe_node(test: Failover, record: LinkRecord, node: NodeName) -> NodeObservation:
    view = test.facts.views.by_node.get(node)
    turns = list(_link_events(test, record, node))
    downs = [at for at, up in turns if not up]
    ups = [at for at, up in turns if up]
    held = None if view is None else view.quorate and view.ring == record.ring
    return NodeObservation(node, max(downs, default=None), max(ups, default=None), held)


def _link_events(test: Failover, record: LinkRecord, node: NodeName) -> Iterator[tuple[int, bool]]:
    """Yield (ms since the cut, is up) for each logged state change of the tested link."""
    log, clocks = test.facts.log.by_node.get(node), test.facts.clock.by_node
    if log is None or record.cut_us is None or not {node, test.node} <= clocks.keys():
        return
    since_us = record.cut_us + clocks[node].offset_us - clocks[test.node].offset_us
    for turn in log.link_events:
        if _is_tested_link(test, node, turn) and turn.at_us >= since_us - _CLOCK_TOLERANCE_US:
            yield max(turn.at_us - since_us, 0) // 1000, turn.up


def _is_tested_link(test: Failover, node: NodeName, turn: LinkEvent) -> bool:
    return turn.link == test.link and (node == test.node or turn.peer_id == test.conf.nodes[test.node].id)


def report(args: Args, before: Facts, after: Facts) -> Report:
    test, record = Failover.of(args, after), _current_record(args, before, after)
    if record is None or not record.held or args.node not in after.views.by_node:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN.format(node=args.node), next=(STATUS,))
    views = observe_nodes(test, record)
    level, text = _outcome(test, record, views)
    return Report(
        level,
        text.format(
            link=args.link, node=args.node, time=_seconds_cell(record.switched_ms), down=_seconds_cell(record.down_ms)
        ),
        pairs=_times(test, record),
        findings=_warn_unobserved(views),
        tables=(_table(views),),
        next=(STATUS,),
        data=_data(test, record, views),
    )


def _current_record(args: Args, before: Facts, after: Facts) -> LinkRecord | None:
    """Return the record written by this test, or None.

    After a bot restart `before` is `after`, so an older record for the same link cannot be told apart.
    """
    record = after.record.by_node.get(args.node)
    if record is None or record.link != args.link:
        return None
    return record if before is after or record != before.record.by_node.get(args.node) else None


def _outcome(test: Failover, record: LinkRecord, views: tuple[NodeObservation, ...]) -> tuple[Severity, Text]:
    if any(observation.held is False for observation in views):
        return Severity.BAD, MEMBERSHIP_CHANGED
    if test.disconnected_peers():
        return Severity.WARNING, NOT_RECONNECTED
    level = Severity.WARNING if any(observation.held is None for observation in views) else Severity.GOOD
    if not record.carried:
        return level, WAS_STANDBY
    return level, SWITCHED if _has_switchover_time(test, record) else TRAFFIC_WAS_SHARED


def _has_switchover_time(test: Failover, record: LinkRecord) -> bool:
    """Return whether the other links were idle before, so that their first packet marks the switchover."""
    return record.carried and not record.shared and test.conf.link_mode == PASSIVE


def _times(test: Failover, record: LinkRecord) -> tuple[tuple[Text, Cell], ...]:
    switched = ((SWITCHED_AFTER, _seconds_cell(record.switched_ms)),) if _has_switchover_time(test, record) else ()
    return (*switched, (DOWN_AFTER, _seconds_cell(record.down_ms)), (BACK_AFTER, _seconds_cell(record.back_ms)))


def _warn_unobserved(views: tuple[NodeObservation, ...]) -> tuple[Finding, ...]:
    silent = ", ".join(observation.node for observation in views if observation.held is None)
    return (Finding(Severity.WARNING, NODES_UNOBSERVED.format(nodes=silent)),) if silent else ()


def _table(views: tuple[NodeObservation, ...]) -> Table:
    rows = tuple(
        (
            observation.node,
            _seconds_cell(observation.down_ms),
            _seconds_cell(observation.up_ms),
            HELD_LABELS[observation.held],
        )
        for observation in views
    )
    return Table((NODE, DOWN_AT, UP_AT, QUORUM), rows, BY_NODE)


def _seconds_cell(ms: int | None) -> Cell:
    return "–" if ms is None else SECONDS.format(seconds=ms / 1000)


def _data(test: Failover, record: LinkRecord, views: tuple[NodeObservation, ...]) -> dict[str, Json]:
    return {
        "link": record.link,
        "carried_before": record.carried,
        "shared_before": record.shared,
        "switched_ms": record.switched_ms if _has_switchover_time(test, record) else None,
        "down_ms": record.down_ms,
        "back_ms": record.back_ms,
        "nodes": [
            {
                "node": observation.node,
                "down_ms": observation.down_ms,
                "up_ms": observation.up_ms,
                "held": observation.held,
            }
            for observation in views
        ],
    }


def failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """Report whether the link is still blocked. The script unblocks it on exit; after SIGKILL a timer does."""
    tables = after.tables.by_node.get(args.node)
    ends = args.seconds + GRACE_S
    command = CodeBlock(END_MANUALLY.format(node=args.node), DELETE)
    if tables is None:
        return Report(Severity.UNKNOWN, CUT_UNKNOWN.format(node=args.node, ends=ends), code=(command,), next=(STATUS,))
    if tables.has_test:
        return _report_still_cut(args, after, command)
    record = _current_record(args, before, after) if before is not after else None
    return Report(
        *_failure_outcome(record),
        findings=_membership_findings(after),
        next=(STATUS,),
        data={"table": False, "lost": record.lost if record else ""},
    )


def _report_still_cut(args: Args, after: Facts, command: CodeBlock) -> Report:
    timer = after.timer.by_node.get(args.node)
    if timer is None:
        text = TIMER_UNKNOWN.format(table=TABLE, node=args.node, ends=args.seconds + GRACE_S)
        return Report(Severity.UNKNOWN, text, findings=_membership_findings(after), code=(command,), next=(STATUS,))
    if timer.at_us is None:
        text = NO_TIMER.format(table=TABLE, node=args.node, ends=args.seconds + GRACE_S)
        return Report(Severity.BAD, text, findings=_membership_findings(after), code=(command,), next=(STATUS,))
    text = STILL_CUT.format(link=args.link, node=args.node, at=format_timestamp(timer.at_us))
    return Report(Severity.WARNING, text, findings=_membership_findings(after), code=(command,), next=(STATUS,))


def _failure_outcome(record: LinkRecord | None) -> tuple[Severity, Text]:
    if record is None or not record.lost:
        return Severity.WARNING, NOTHING_CUT.format(table=TABLE)
    return Severity.BAD, FAILURE_MESSAGES.get(record.lost, NOTHING_CUT).format(table=TABLE, link=record.link)


def _membership_findings(after: Facts) -> tuple[Finding, ...]:
    """Report lost quorum or offline nodes after the test."""
    views = after.views
    if views.best is None or not views.best.quorate:
        return (Finding(Severity.BAD, NO_QUORUM_NOW),)
    away = [name for name in views.ids if views.online(name) is False]
    return tuple(Finding(Severity.BAD, NODE_OFFLINE.format(node=name)) for name in away)


INVALID_SECONDS = Text("--seconds takes a number from {least} to {most}")

NO_CLUSTER = Text("No reachable node has a corosync.conf, so there is no link to test", code="links.test-no-cluster")
NO_SUCH_NODE = Text(
    "{node} is not in {cluster}. Nodes: {known}", code="links.test-unknown-node", traits=FindingTrait.UNKNOWN_NODE
)
NOT_CONFIGURED = Text(
    "{node} is a cluster member but is missing from the bot's config", code="links.test-node-not-configured"
)
NO_SUCH_LINK = Text("There is no link {link}. Links: {known}", code="links.test-unknown-link")
ONE_LINK = Text("Link {link} is the only link: blocking it would isolate {node}", code="links.test-single-link")
UNREACHABLE = Text(
    "Cannot check {node}, where the test would run: {why}",
    code="links.test-node-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
NOT_RUNNING = Text("corosync is not running on {node}", code="links.test-corosync-stopped")
NO_QUORUM = Text("{node} has no quorum now", code="links.test-no-quorum")
NO_MARGIN = Text(
    "If failover from link {link} fails, the cluster loses quorum without {node}: {rest} {rest:vote|votes} "
    "left, {needed} needed",
    code="links.test-no-quorum-margin",
)
LINK_DOWN = Text(
    "Link {link} of {node} is not connected to {peers}, so failover cannot be tested", code="links.test-link-down"
)
OTHERS_DOWN = Text(
    "No other link connects {node} and {peers}, so the test would disconnect them", code="links.test-no-fallback"
)
FENCED = Text(
    "HA is armed on {node}: if the test isolates the node, it is fenced and all its guests stop",
    code="links.test-node-ha-armed",
)
TOO_SHORT = Text(
    "{seconds} s is too short: with a token timeout of {token} ms, corosync may not detect the outage",
    code="links.test-too-short",
)
STALE_TIMERS = Text(
    "{node} has outdated timers: it needs {ping} ms to detect a link failure, but the token times out after "
    "{token} ms. A member would drop out before failover.",
    code="links.test-stale-timers",
)
NO_NFT = Text("nft is not installed on {node}", code="links.test-nft-missing")
LEFT_OVER = Text("{node} still has the nftables table {table} from another test", code="links.test-leftover-table")
NO_ADDRESS = Text(
    "To test link {link}, corosync.conf must give every node an IP address of the same family on it",
    code="links.test-address-unknown",
)
OTHER_TRANSPORT = Text("Link {link} uses {transport}, but the test supports only UDP", code="links.test-udp-required")

START = Text("{suggestion}").suggest("corosync start --node {node}")
ADD = Text("Add a second link to tolerate a switch failure: {suggestion}").suggest("help network")
LONGER = Text("Increase --seconds")
INSTALL = Text("On {node}: apt-get install nftables")
REMOVE = Text("The table is removed when that test ends. If no test is running, run on {node}: {command}")
DISARM = (
    Text("Run {suggestion} before the test and {ha_command} after it")
    .suggest("ha disarm")
    .format(ha_command=Suggestion("ha arm", has_button=False))
)
ARMED = Text(
    "HA is armed on {nodes}: if a wider failure costs quorum, fencing follows after {seconds} s",
    code="links.test-ha-armed",
)
QDEVICE_DECIDES = Text(
    "If the test isolates {node}, the QDevice decides which partition keeps quorum",
    code="links.test-depends-on-qdevice",
)
CUT_SCOPE = Text(
    "Only UDP port {port} between {own} ({node}) and {others} is blocked, both ways. SSH, storage, migration "
    "and guests are unaffected.",
    code="links.test-scope",
)
NO_SWITCHOVER_TIME = Text(
    "With link_mode {mode}, several links are active at once, so the test cannot measure failover time",
    code="links.test-not-timed",
)
PEERS_UNKNOWN = Text("Cannot read the link status on {peers}", code="links.test-peers-unknown")

SUMMARY = Text("Test failover in {cluster}: block link {link} of {node} for {seconds} s")
CUT = Text("Block corosync on link {link} of {node} for {seconds} s ({ends} s at most); abort if a member is lost")
UNDO = Text("The block expires within {ends} s. To remove it sooner, run on {node}: {command}")
STATUS = suggest("links status")

SWITCHED = Text(
    "Failover works: another link took over {time} after link {link} of {node} was blocked, and no member was lost"
)
WAS_STANDBY = Text(
    "Link {link} of {node} was on standby, so no failover was needed (detected down after {down}), and no "
    "member was lost"
)
TRAFFIC_WAS_SHARED = Text(
    "Traffic continued with link {link} of {node} blocked (detected down after {down}), and no member was "
    "lost. Other links were already active, so failover time was not measured"
)
MEMBERSHIP_CHANGED = Text("Another link took over, but the membership has since changed: a node left, at least briefly")
NOT_RECONNECTED = Text("Another link took over, but link {link} of {node} has not reconnected to all nodes")
STATE_UNKNOWN = Text("Cannot read the test result on {node}; see the step output")
NODES_UNOBSERVED = Text("The test's effect is unknown on {nodes}", code="links.test-result-unknown")
SECONDS = Text("{seconds} s")
SWITCHED_AFTER = Text("Failover time")
DOWN_AFTER = Text("Detected down to all peers after")
BACK_AFTER = Text("Time to reconnect")
BY_NODE = Text("Time since the block began, from each node's log")
NODE = Text("Node")
DOWN_AT = Text("Link down after")
UP_AT = Text("Link up after")
QUORUM = Text("Quorum held")
HELD_LABELS: dict[bool | None, Cell] = {True: Text("yes"), False: Text("no"), None: "–"}
END_MANUALLY = Text("To remove the block now, run on {node}")
CUT_UNKNOWN = Text(
    "Cannot check whether the link is still blocked on {node}; the block expires within {ends} s of its start"
)
STILL_CUT = Text("Link {link} of {node} is still blocked; the node's timer unblocks it at {at}")
TIMER_UNKNOWN = Text(
    "The table {table} is still on {node}, and its cleanup timer could not be checked; it stops blocking "
    "traffic {ends} s after its creation"
)
NO_TIMER = Text(
    "The table {table} is still on {node} and has no cleanup timer; it stops blocking traffic {ends} s after "
    "its creation"
)
NOTHING_CUT = Text(
    "Nothing is blocked (the table {table} does not exist); see the step output for why the test stopped"
)
FAILURE_MESSAGES = {
    "ring": Text(
        "Failover does NOT work: a member or quorum was lost with link {link} blocked. The block was removed "
        "immediately"
    ),
    "ring-after": Text(
        "Another link took over and link {link} reconnected, but a member or quorum was lost after the block was "
        "removed"
    ),
    "unreached": Text("With link {link} blocked, no other link reached every node. The block was removed immediately"),
    "never-down": Text(
        "The test is inconclusive: link {link} never went down. Traffic bypassed the block, or the test was too short"
    ),
    "not-carried": Text("Link {link} went down, but no traffic was seen on another link. The block was removed"),
    "not-back": Text("Another link took over, but link {link} did not reconnect after the block was removed"),
}
NO_QUORUM_NOW = Text("There is no quorum now", code="links.test-quorum-lost")
NODE_OFFLINE = Text("{node} is now offline", code="links.test-member-lost")
