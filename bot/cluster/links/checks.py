"""Health checks for existing links: outages, latency, MTU and flapping."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.links.state import (
    MIN_MTU_V4,
    MIN_MTU_V6,
    SLOW_US,
    TOO_SLOW_US,
    LinkFacts,
    LinkPair,
    common_subject,
    isolated_nodes,
    most_common_mtus,
    spare_hosts,
    stopped_nodes,
)
from bot.cluster.parsing.results import no_answer_finding
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

# Clusters up to this size get one finding per pair. The limit counts nodes rather than failed pairs, so that the health
# monitor keeps recognizing a problem as it spreads.
MAX_UNGROUPED_NODES = 4
Partition = frozenset[NodeName]

_MTU_MARGIN = 100
_MAX_OVERHEAD = 200  # IP, UDP, knet and crypto headers; 103 bytes with Proxmox VE's defaults
_DISCOVERY_PINGS = 60  # about 50 s with the default token; on a healthy path discovery takes under a second
MAX_UNGROUPED_PAIRS = 3  # per link and kind of issue


@dataclass(frozen=True)
class Outage:
    """A failure of `link` between `nodes` and `others`. Both are empty if the link is down everywhere."""

    link: int
    pairs: tuple[LinkPair, ...]
    nodes: Partition = frozenset()
    others: Partition = frozenset()


def find_outages(found: tuple[LinkPair, ...], lost: Collection[NodeName]) -> Iterator[Outage]:
    """Group failed pairs into outages. The isolated nodes in `lost` are reported separately."""
    if len(_node_names(found)) <= MAX_UNGROUPED_NODES:
        return
    for link in sorted({pair.link for pair in found}):
        here = tuple(pair for pair in found if pair.link == link and not {pair.a, pair.b} & {*lost})
        partitions = _find_partitions(here)
        if here and len(partitions) == len(_node_names(here)):
            yield Outage(link, here)
            continue
        for partition in partitions[1:]:
            between = tuple(pair for pair in here if (pair.a in partition) is not (pair.b in partition))
            yield Outage(link, between, partition, _node_names(here) - partition)


def outage_finding(outage: Outage, carried: Collection[tuple[NodeName, NodeName]]) -> Finding:
    """Describe an outage. `carried` holds the node pairs that some link still connects."""
    is_carried = all((pair.a, pair.b) in carried for pair in outage.pairs)
    text, fix = _outage_texts(outage, is_carried=is_carried)
    nodes = outage.nodes if len(outage.nodes) == 1 else outage.nodes | outage.others
    subject = Subject(tuple(sorted(nodes)), link=outage.link)
    return Finding(
        Severity.WARNING if is_carried else Severity.BAD, text.format(link=outage.link), fix, subject=subject
    )


def _outage_texts(outage: Outage, *, is_carried: bool) -> tuple[Text, Text]:
    match sorted(outage.nodes):
        case []:
            return DOWN_EVERYWHERE if is_carried else CUT_EVERYWHERE, EVERYWHERE_FIX
        case [node]:
            return (DOWN_ON_NODE if is_carried else CUT_ON_NODE).format(node=node), DOWN_ON_NODE_FIX.format(node=node)
        case nodes:
            sides = {"nodes": ", ".join(nodes), "others": ", ".join(sorted(outage.others))}
            return (PARTITIONED if is_carried else PARTITIONED_CUT).format(**sides), PARTITIONED_FIX


def _node_names(pairs: tuple[LinkPair, ...]) -> Partition:
    return frozenset(name for pair in pairs for name in (pair.a, pair.b))


def _find_partitions(pairs: tuple[LinkPair, ...]) -> list[Partition]:
    """Return the connected components, largest first. Pairs in an unknown state count as connected."""
    partitions = [frozenset({name}) for name in _node_names(pairs)]
    for pair in pairs:
        if len(partitions) == 1:
            break  # all nodes are connected
        if pair.connected is not False or pair.one_sided:
            joined = [partition for partition in partitions if partition & {pair.a, pair.b}]
            partitions = [
                *(partition for partition in partitions if partition not in joined),
                frozenset().union(*joined),
            ]
    return sorted(partitions, key=lambda partition: (-len(partition), min(partition)))


@dataclass(frozen=True)
class QualityIssue:
    """A latency, MTU or flapping problem. Among issues of one kind, a larger `size` is worse."""

    pair: LinkPair
    size: int
    finding: Finding


def find_quality_issues(found: tuple[LinkPair, ...]) -> tuple[QualityIssue, ...]:
    mtus = most_common_mtus(found)
    return tuple(issue for pair in found for issue in _check_pair(pair, mtus.get(pair.link, 0)))


def check_quality(found: tuple[LinkPair, ...]) -> Iterator[Finding]:
    """Report quality issues. If many pairs of a link share one, report only the worst."""
    groups: dict[tuple[int, str], list[QualityIssue]] = {}
    for issue in find_quality_issues(found):
        groups.setdefault((issue.pair.link, issue.finding.code), []).append(issue)
    for (link, code), group in groups.items():
        if len(group) <= (1 if code in {MTU_STALLED.code, BELOW_INTERFACE.code} else MAX_UNGROUPED_PAIRS):
            yield from (issue.finding for issue in group)
            continue
        worst = max(group, key=lambda issue: issue.size).finding
        yield replace(
            worst,
            text=MORE_AFFECTED.format(link=link, worst=worst.text, more=len(group) - 1).with_code(worst.code),
            subject=common_subject([issue.pair for issue in group]),
        )


def _check_pair(pair: LinkPair, usual_mtu: int) -> Iterator[QualityIssue]:
    latency_us = pair.latency_us
    if latency_us is not None and latency_us >= SLOW_US and pair.connected:
        level = Severity.BAD if latency_us >= TOO_SLOW_US else Severity.WARNING
        yield QualityIssue(
            pair,
            latency_us,
            Finding(level, _format_pair(pair, SLOW).format(ms=latency_us / 1000), SLOW_FIX, subject=pair.subject),
        )
    yield from _check_mtu(pair, usual_mtu)
    failures = pair.downs - pair.orderly_downs
    if failures > (0 if pair.connected else 1):
        times = Text("{n} {n:time|times}").format(n=failures)
        yield QualityIssue(
            pair,
            failures,
            Finding(Severity.WARNING, _format_pair(pair, FLAPS).format(times=times), FLAPS_FIX, subject=pair.subject),
        )


def _check_mtu(pair: LinkPair, usual_mtu: int) -> Iterator[QualityIssue]:
    initial = MIN_MTU_V6 if pair.is_ipv6 else MIN_MTU_V4
    settled = [end.mtu for end in pair.ends if end.connected and (end.mtu > initial or end.samples >= _DISCOVERY_PINGS)]
    if not settled:
        return
    mtu, interface = min(settled), pair.interface_mtu
    is_narrow = interface is not None and mtu < interface - _MAX_OVERHEAD
    if mtu <= MIN_MTU_V4 and (interface is None or is_narrow):
        text = MTU_STALLED
    elif mtu < usual_mtu - _MTU_MARGIN:
        text = SMALL_MTU.format(usual=usual_mtu)
    elif is_narrow:
        text = BELOW_INTERFACE.format(interface=interface)
    else:
        return
    fix = MTU_FIX
    if interface and is_narrow:
        fix = PROBE_FIX.format(interface=interface, payload=interface - (48 if pair.is_ipv6 else 28))
    yield QualityIssue(
        pair, -mtu, Finding(Severity.WARNING, _format_pair(pair, text).format(mtu=mtu), fix, subject=pair.subject)
    )


def check_links(found: tuple[LinkPair, ...], conf: CorosyncConf, facts: LinkFacts) -> tuple[Finding, ...]:
    """Return one finding per cause, grouping the pairs that share an outage."""
    if all(pair.connected for pair in found):
        return (*check_quality(found), *_check_nodes(facts, ()), *_check_conf(conf))
    lost = isolated_nodes(found, facts)
    outages, reached = tuple(find_outages(found, lost)), _exclude_nodes(found, lost)
    down = _check_down_links(reached, outages)
    return (
        *_check_lost_nodes(lost, facts),
        *down,
        *check_quality(reached),
        *_check_nodes(facts, lost),
        *_check_conf(conf),
    )


def problem_pairs(found: tuple[LinkPair, ...], facts: LinkFacts) -> tuple[LinkPair, ...]:
    """Return the pairs that are down, unknown or degraded, with grouped outages last. Omit isolated nodes."""
    lost = isolated_nodes(found, facts)
    reached, outages = _exclude_nodes(found, lost), _outage_pairs(find_outages(found, lost))
    degraded = {issue.pair for issue in find_quality_issues(reached)}
    return tuple(sorted((pair for pair in reached if not pair.connected or pair in degraded), key=outages.__contains__))


def _exclude_nodes(pairs: tuple[LinkPair, ...], lost: tuple[NodeName, ...]) -> tuple[LinkPair, ...]:
    return tuple(pair for pair in pairs if pair.a not in lost and pair.b not in lost)


def _outage_pairs(of: Iterable[Outage]) -> frozenset[LinkPair]:
    return frozenset(pair for outage in of for pair in outage.pairs)


def no_answer_findings(facts: LinkFacts) -> tuple[Finding, ...]:
    """Report the failed reads when no node returned its link configuration."""
    return tuple(no_answer_finding(node, reason) for node, reason in facts.conf.errors.items())


def _check_lost_nodes(lost: tuple[NodeName, ...], facts: LinkFacts) -> Iterator[Finding]:
    """Report each isolated node once instead of per link. `_check_nodes` reports stopped ones."""
    for node in lost:
        if reason := facts.stats.errors.get(node):
            yield Finding(
                Severity.BAD,
                NODE_UNREACHABLE.format(node=node, why=reason),
                LOST_FIX.format(node=node),
                subject=Subject((node,)),
            )
        elif node not in stopped_nodes(facts):
            fix = ISOLATED_FIX if node in facts.stats.by_node else LOST_FIX
            yield Finding(Severity.BAD, ISOLATED.format(node=node), fix.format(node=node), subject=Subject((node,)))


def _check_down_links(pairs: tuple[LinkPair, ...], outages: tuple[Outage, ...]) -> Iterator[Finding]:
    carried = {(pair.a, pair.b) for pair in pairs if pair.connected}
    yield from (outage_finding(outage, carried) for outage in outages)
    reported = _outage_pairs(outages)
    for pair in pairs:
        if pair.one_sided:
            yield Finding(Severity.BAD, _format_pair(pair, ONE_SIDED), ONE_SIDED_FIX, subject=pair.subject)
        elif pair.connected is False and pair not in reported:
            is_carried = (pair.a, pair.b) in carried
            text = _format_pair(pair, DOWN if is_carried else CUT_OFF)
            are_both_up = is_carried or len(pair.ends) > 1
            fix = _CHECK_PATH if are_both_up else DOWN_FIX
            yield Finding(Severity.WARNING if is_carried else Severity.BAD, text, fix, subject=pair.subject)


def _check_nodes(facts: LinkFacts, lost: tuple[NodeName, ...]) -> Iterator[Finding]:
    for node in stopped_nodes(facts):
        yield Finding(Severity.BAD, STOPPED.format(node=node), STOPPED_FIX.format(node=node), subject=Subject((node,)))
    spare = spare_hosts(facts)
    for node, reason in {**facts.log.errors, **facts.conf.errors, **facts.stats.errors}.items():
        if node in spare or (node in lost and node in facts.stats.errors):
            continue
        yield no_answer_finding(node, reason)
    seen = {tuple(sorted(c.priorities.items())) for c in facts.conf.by_node.values()}
    if len(seen) > 1 or len({c.links for c in facts.conf.by_node.values()}) > 1:
        yield Finding(Severity.BAD, DISAGREE, DISAGREE_FIX)


def _check_conf(conf: CorosyncConf) -> Iterator[Finding]:
    if conf.transport != "knet":
        yield Finding(Severity.NOTE, NO_STATISTICS.format(transport=conf.transport), NO_STATISTICS_FIX)
    if len(conf.nodes) > 1 and len(conf.links) == 1:
        yield Finding(Severity.NOTE, ONE_LINK, ONE_LINK_FIX)


def _format_pair(pair: LinkPair, text: Text) -> Text:
    return text.format(link=pair.link, a=pair.a, b=pair.b)


DOWN_EVERYWHERE = Text(
    "Link {link} is down between all nodes; another link carries the traffic", code="link.down-everywhere"
)
CUT_EVERYWHERE = Text(
    "Link {link} is down between all nodes, and no other link connects them all",
    code="link.down-everywhere-no-fallback",
)
EVERYWHERE_FIX = Text("Check the switch of that network first, then the firewall of the nodes (UDP 5405 + link number)")
DOWN_ON_NODE = Text(
    "Link {link} of {node} is down to all other nodes; another link carries the traffic", code="link.down-on-node"
)
CUT_ON_NODE = Text(
    "Link {link} of {node} is down to all other nodes, and no other link connects it to all of them",
    code="link.down-on-node-no-fallback",
)
DOWN_ON_NODE_FIX = Text(
    "Check the cable of {node} on that network, its port on the switch and its firewall (UDP 5405 + link number)"
)
PARTITIONED = Text(
    "Link {link} is cut between {nodes} and {others}; another link carries the traffic", code="link.partitioned"
)
PARTITIONED_CUT = Text(
    "Link {link} is cut between {nodes} and {others}, and no other link connects them all",
    code="link.partitioned-no-fallback",
)
PARTITIONED_FIX = Text(
    "Check the switch uplinks, routers and firewalls between the two groups (UDP 5405 + link number)"
)

MORE_AFFECTED = Text(
    "{worst}. {more} more {more:connection|connections} on this link {more:is|are} affected, none worse"
)
SLOW = Text(
    "Link {link} between {a} and {b} has {ms} ms average latency: a stable cluster needs 5 ms or less",
    code="link.high-latency",
    traits=FindingTrait.CAN_FAIL_CHANGE,
)
SLOW_FIX = Text("Give corosync a dedicated network, without storage or migration traffic")
SMALL_MTU = Text(
    "Link {link} between {a} and {b} carries only {mtu} bytes where the others carry {usual}", code="link.mtu-low"
)
MTU_STALLED = Text(
    "MTU discovery does not finish on link {link} between {a} and {b}: the MTU is still the initial {mtu} bytes",
    code="link.mtu-discovery-stalled",
    traits=FindingTrait.CAN_FAIL_CHANGE,
)
BELOW_INTERFACE = Text(
    "Link {link} between {a} and {b} carries only {mtu} bytes although the interface MTU is {interface}",
    code="link.mtu-below-interface",
)
PROBE_FIX = Text(
    "Run ping -M do -s {payload} between all nodes to find the path with a smaller MTU. Allow MTU {interface} on every "
    "interface and switch port of this network, or lower it on all nodes"
)
MTU_FIX = Text("Look for a switch, bridge or tunnel with a smaller MTU on that path")
FLAPS = Text(
    "Link {link} between {a} and {b} went down {times} since corosync started",
    code="link.flapping",
    traits=FindingTrait.PAST,
)
FLAPS_FIX = Text(
    "See when in {suggestion}. A crash or reset of either node also counts; if there was none, look for a bad "
    "cable or an overloaded network"
).suggest("corosync log")

DOWN = Text("Link {link} between {a} and {b} is down; another link carries the traffic", code="link.down")
CUT_OFF = Text(
    "Link {link} between {a} and {b} is down, and no other link connects the two", code="link.down-no-fallback"
)
DOWN_FIX = Text(
    "Check cable, switch and firewall (UDP 5405 + link number), and whether the node is on; testing a UDP port with nc proves nothing"
)
_CHECK_PATH = Text("Both nodes are up. Check cable, switch and firewall (UDP 5405 + link number) between them")
NODE_UNREACHABLE = Text(
    "No link reaches {node}, and it does not respond: {why}",
    code="link.node-unreachable",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.RESTATES_ABSENCE,
)
ISOLATED = Text(
    "No link connects {node} to any other node",
    code="link.node-isolated",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.RESTATES_ABSENCE,
)
LOST_FIX = Text(
    "Check that {node} is powered on, then its cables, the switch and the firewall (UDP 5405 + link number)"
)
ISOLATED_FIX = Text(
    "{node} is up. Check its interfaces and cables, the switch and the firewall (UDP 5405 + link number)"
)
ONE_SIDED = Text("Link {link} between {a} and {b} is up for one side only", code="link.one-way")
ONE_SIDED_FIX = Text("Try again in a few seconds. If it persists, check the firewall in both directions")
STOPPED = Text(
    "corosync is not running on {node}", code="link.corosync-stopped", traits=FindingTrait.CAUSED_BY_SHUTDOWN
)
STOPPED_FIX = Text("See why with {suggestion}").suggest("corosync log {node}")
DISAGREE = Text("The nodes' files do not list the same links", code="link.config-differs")
DISAGREE_FIX = Text("Compare them with {suggestion}").suggest("corosync show")
ONE_LINK = Text(
    "Only one link is configured: if it fails, quorum is lost and HA nodes are fenced",
    code="link.no-redundancy",
    traits=FindingTrait.MINOR,
)
ONE_LINK_FIX = Text("Plan a second link on another network")
NO_STATISTICS = Text(
    "Link state, latency and MTU were not checked: transport {transport} has no link statistics",
    code="link.no-statistics",
    traits=FindingTrait.NOT_CHECKED,
)
NO_STATISTICS_FIX = Text("Check membership with {suggestion}").suggest("status")
