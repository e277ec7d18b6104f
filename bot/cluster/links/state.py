"""The state of each link between each pair of nodes, combined from the knet statistics of both ends."""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from itertools import combinations
from typing import ClassVar, Self

from bot.cluster.conf.model import PASSIVE, CorosyncConf, is_ip
from bot.cluster.corosync.cmap import parse_cmap
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.host.network.addresses import Addresses, is_on_link
from bot.cluster.links.failover_log import mark_link_tests
from bot.cluster.pve.members import Members
from bot.core.action import NOT_QUERIED, CommandResult, ParseError, PerNode, Subject
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName

_KEYS = "connected|enabled|latency_ave|latency_max|latency_samples|mtu|down_count|tx_total_errors"
_STAT = re.compile(rf"^stats\.knet\.node(\d{{1,10}}\.link\d{{1,9}})\.({_KEYS}) \(\w+\) = (\d{{1,20}})$", re.MULTILINE)
# The filter keeps about a fifth of the output.
_SCRIPT = f"all=$(corosync-cmapctl -m stats stats.knet) || exit; echo \"$all\" | grep -Ew '{_KEYS}'"
_NOT_A_NUMBER = re.compile(r"\) = (?<=\d\) = )[^\d-]")  # the value of an integer type such as (u64)

SLOW_US = 5000  # pvecm.adoc: below 5 ms between all nodes; above 10 ms it hardly works with more than three
TOO_SLOW_US = 10_000
MIN_MTU_V4, MIN_MTU_V6 = 576, 1280  # knet starts just below these until discovery ends (libknet 1.31, links.c)
_FIRST_DOWN = 1  # observed: a link counts one "down" before it first comes up


@dataclass(frozen=True)
class LinkStat:
    """One node's statistics for one link to one peer.

    Attributes:
        samples: The number of latency measurements; 0 if there was none.
        down_count: Counted since corosync started, including the initial down state.
    """

    connected: bool
    enabled: bool
    latency_us: int
    latency_max_us: int
    samples: int
    mtu: int
    down_count: int
    tx_errors: int


@dataclass(frozen=True)
class LinkStats:
    """Statistics by peer ID and link number, including the node itself; None if corosync is not running."""

    ARGV: ClassVar[tuple[str, ...]] = ("sh", "-c", _SCRIPT, "link-stats")
    MASKS: ClassVar[Masks] = NO_SECRETS

    links: Mapping[tuple[int, int], LinkStat] | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and not (output.stdout or output.stderr or output.truncated):
            return cls({})  # no key matched: corosync runs without knet (recorded from 3.1.7 with udpu)
        # A large cluster prints thousands of keys, so check them one by one only if the output looks wrong.
        is_regular = (
            output.exit == 0 and not output.truncated and 0 < output.stdout.count("\n") == output.stdout.count(") = ")
        )
        if (not is_regular or _NOT_A_NUMBER.search(output.stdout)) and parse_cmap(output) is None:
            return cls(None)
        by_prefix: dict[str, dict[str, int]] = defaultdict(dict)
        for prefix, key, value in _STAT.findall(output.stdout):
            by_prefix[prefix][key] = int(value)
        by_link = {}
        for prefix, values in by_prefix.items():
            peer, _, link = prefix.partition(".link")
            by_link[int(peer), int(link)] = values
        return cls({at: _parse_stat(at, by_link[at]) for at in sorted(by_link)})


def _parse_stat(at: tuple[int, int], values: Mapping[str, int]) -> LinkStat:
    try:
        return LinkStat(
            connected=values["connected"] == 1,
            enabled=values["enabled"] == 1,
            latency_us=values["latency_ave"],
            latency_max_us=values["latency_max"],
            samples=values["latency_samples"],
            mtu=values["mtu"],
            down_count=values["down_count"],
            tx_errors=values["tx_total_errors"],
        )
    except KeyError as missing:
        raise ParseError(f"stats.knet.node{at[0]}.link{at[1]} has no {missing}") from missing


@dataclass(frozen=True)
class LinkFacts:
    conf: PerNode[CorosyncConf]
    stats: PerNode[LinkStats]
    log: PerNode[CorosyncLog]
    addresses: PerNode[Addresses] = NOT_QUERIED
    members: PerNode[Members] = NOT_QUERIED


@dataclass(frozen=True)
class LinkPair:
    """One link between two nodes.

    Attributes:
        from_a, from_b: Each end's statistics; None if unavailable.
        turned_us: When the link last went up or down.
        orderly_downs: How many of `downs` a link test, shutdown or restart explains.
        interface_mtu: The larger MTU of the two interfaces, or `knet_mtu` if set; None if unknown.
    """

    link: int
    a: NodeName
    b: NodeName
    from_a: LinkStat | None
    from_b: LinkStat | None
    turned_us: int | None
    orderly_downs: int = 0
    interface_mtu: int | None = None
    is_ipv6: bool = False

    @property
    def subject(self) -> Subject:
        return Subject((self.a, self.b), link=self.link)

    @property
    def ends(self) -> tuple[LinkStat, ...]:
        if self.from_a and self.from_b:
            return self.from_a, self.from_b
        end = self.from_a or self.from_b
        return (end,) if end else ()

    @property
    def connected(self) -> bool | None:
        """Whether all responding ends report a connection; None if neither responded."""
        if self.from_a and self.from_b:
            return self.from_a.connected and self.from_b.connected
        end = self.from_a or self.from_b
        return end.connected if end else None

    @property
    def one_sided(self) -> bool:
        return self.from_a is not None and self.from_b is not None and self.from_a.connected != self.from_b.connected

    @property
    def latency_us(self) -> int | None:
        """The higher average of both ends. None if unmeasured or down, since a dead link keeps its last value."""
        averages = [end.latency_us for end in self._measured]
        return max(averages) if averages else None

    @property
    def latency_max_us(self) -> int | None:
        return max((end.latency_max_us for end in self._measured), default=None)

    @property
    def _measured(self) -> list[LinkStat]:
        return [end for end in self.ends if end.connected and end.samples]

    @property
    def mtu(self) -> int | None:
        """The smaller MTU of both ends. None if down, since a dead link keeps its last value."""
        mtus = [end.mtu for end in self.ends if end.connected]
        return min(mtus) if mtus else None

    @property
    def downs(self) -> int:
        """The number of times the link went down since corosync started, using the higher count of both ends."""
        count_a = self.from_a.down_count if self.from_a else 0
        count_b = self.from_b.down_count if self.from_b else 0
        return max(count_a, count_b, _FIRST_DOWN) - _FIRST_DOWN

    @property
    def errors(self) -> int:
        return sum(end.tx_errors for end in self.ends)


def common_subject(pairs: Collection[LinkPair]) -> Subject:
    """Return the ends of all `pairs`, and their link if they share one."""
    links = {pair.link for pair in pairs}
    nodes = sorted({node for pair in pairs for node in (pair.a, pair.b)})
    return Subject(tuple(nodes), link=links.pop() if len(links) == 1 else None)


def link_pairs(facts: LinkFacts, conf: CorosyncConf) -> tuple[LinkPair, ...]:
    """Return a pair for each link and each two nodes in `conf`, even without statistics."""
    facts = replace(facts, log=replace(facts.log, by_node=mark_link_tests(facts.log.by_node)))
    names, event_times = sorted(conf.nodes), _last_event_times(facts)
    ips = {(name, link): link_ip(facts, conf, name, link) for name in names for link in conf.links}
    mtus = {(name, link): _interface_mtu(facts, conf, name, ip) for (name, link), ip in ips.items()}
    ids = {name: node.id for name, node in conf.nodes.items()}
    stats = {name: facts.stats.by_node.get(name, LinkStats(None)).links or {} for name in names}
    pairs = []
    for link in conf.links:
        for a, b in combinations(names, 2):
            from_a = stats[a].get((ids[b], link))
            from_b = stats[b].get((ids[a], link))
            turned_on_a_us = event_times.get((a, ids[b], link), 0)
            turned_on_b_us = event_times.get((b, ids[a], link), 0)
            has_gone_down = _has_gone_down(from_a) or _has_gone_down(from_b)
            pair = LinkPair(
                link,
                a,
                b,
                from_a,
                from_b,
                turned_us=max(turned_on_a_us, turned_on_b_us) or None,
                orderly_downs=_orderly_downs(facts, conf, a, b, link) if has_gone_down else 0,
                interface_mtu=max(mtus[a, link], mtus[b, link]) or None,
                is_ipv6=":" in ips[a, link],
            )
            pairs.append(pair)
    return tuple(pairs)


def link_ip(facts: LinkFacts, conf: CorosyncConf, node: NodeName, link: int) -> str:
    """Return a node's IP address on a link, or "" if unknown. Host names are resolved from corosync's log."""
    listed = conf.nodes[node].addresses.get(link, "") if node in conf.nodes else ""
    if not listed or is_ip(listed):
        return listed
    log = facts.log.by_node.get(node)
    bound = log.local_addresses.get(link, "") if log else ""
    return bound if is_ip(bound) else ""


def isolated_nodes(found: tuple[LinkPair, ...], facts: LinkFacts) -> tuple[NodeName, ...]:
    """Return the nodes that no link reaches. If all running nodes are cut off, blame none of them."""
    pairs_by_node: dict[NodeName, list[LinkPair]] = defaultdict(list)
    for pair in found:
        pairs_by_node[pair.a].append(pair)
        pairs_by_node[pair.b].append(pair)
    names = sorted(pairs_by_node)
    lost = [name for name in names if _is_lost(pairs_by_node[name])]
    running = [name for name in names if _is_running(facts, name)]
    apart = set(running) <= set(lost)
    return tuple(name for name in lost if name not in running or not apart)


def pairs_in_use(pairs: Collection[LinkPair], conf: CorosyncConf) -> list[LinkPair]:
    """Return the connections that carry traffic. In passive mode, that is the best one between each two nodes."""
    connected = [pair for pair in pairs if pair.connected]
    if conf.link_mode != PASSIVE:
        return connected
    best_last = sorted(connected, key=lambda pair: (conf.priorities.get(pair.link, 0), -pair.link))
    return [*{(pair.a, pair.b): pair for pair in best_last}.values()]


def stopped_nodes(facts: LinkFacts) -> tuple[NodeName, ...]:
    spare = spare_hosts(facts)
    return tuple(node for node, stats in facts.stats.by_node.items() if stats.links is None and node not in spare)


def spare_hosts(facts: LinkFacts) -> set[NodeName]:
    """Return the enrolled hosts that have yet to join: no corosync.conf lists them, and they run no corosync."""
    listed = {node for conf in facts.conf.by_node.values() for node in conf.nodes}
    idle = {node for node, stats in facts.stats.by_node.items() if stats.links is None and node in facts.conf.errors}
    return idle - listed if listed else set()


def most_common_mtus(found: tuple[LinkPair, ...]) -> Mapping[int, int]:
    """Return the most common MTU of each link, preferring the larger on a tie."""
    by_link: dict[int, list[int]] = {}
    for pair in found:
        mtu = pair.mtu
        if mtu is not None:
            by_link.setdefault(pair.link, []).append(mtu)
    return {link: most_common_mtu(mtus) for link, mtus in by_link.items()}


def most_common_mtu(mtus: list[int]) -> int:
    return max(set(mtus), key=lambda mtu: (mtus.count(mtu), mtu))


def _is_lost(pairs: list[LinkPair]) -> bool:
    seen = {pair.connected for pair in pairs}
    return False in seen and True not in seen and not any(pair.one_sided for pair in pairs)


def _is_running(facts: LinkFacts, node: NodeName) -> bool:
    stats = facts.stats.by_node.get(node)
    return stats is not None and stats.links is not None


def _find_stat(facts: LinkFacts, conf: CorosyncConf, on: NodeName, peer: NodeName, link: int) -> LinkStat | None:
    stats = facts.stats.by_node.get(on)
    return None if stats is None or stats.links is None else stats.links.get((conf.nodes[peer].id, link))


def _interface_mtu(facts: LinkFacts, conf: CorosyncConf, node: NodeName, ip: str) -> int:
    manual = conf.root.last("totem", "knet_mtu")
    if manual and manual.int_value:
        return manual.int_value
    addresses = facts.addresses.by_node.get(node)
    interface = addresses.interface_of(ip) if addresses and ip else None
    network = addresses.network_of(ip) if addresses and ip else None
    return interface.mtu if interface and network and is_on_link(network) else 0


def _has_gone_down(stat: LinkStat | None) -> bool:
    return stat is not None and stat.down_count > _FIRST_DOWN


def _orderly_downs(facts: LinkFacts, conf: CorosyncConf, a: NodeName, b: NodeName, link: int) -> int:
    counts = {
        (node, peer): max(0, stat.down_count - _FIRST_DOWN)
        for node, peer in ((a, b), (b, a))
        if (stat := _find_stat(facts, conf, node, peer, link))
    }
    failures = 0
    for (node, peer), count in counts.items():
        log = facts.log.by_node.get(node)
        downs = log.downs.get((conf.nodes[peer].id, link), []) if log else []
        routine = [line in log.routine for line in downs] if log else []
        # The journal can lack the loss that the peer's restart caused, as after its rotation.
        may_lack_restart = len(downs) < count and _run_start_us(facts, peer) > _run_start_us(facts, node)
        if log and not log.is_partial and not may_lack_restart:
            failures = max(failures, count - sum(routine))
        else:  # both ends count a failure, whereas a restart resets the counter of one end
            tested = len(log.tested.intersection(downs)) if log else 0
            failures = max(failures, min(counts.values()) - tested, min(count, routine.count(False)))
    return max(counts.values()) - failures


def _run_start_us(facts: LinkFacts, node: NodeName) -> int:
    log = facts.log.by_node.get(node)
    return log.current_run[0].at_us if log and log.current_run else 0


def _last_event_times(facts: LinkFacts) -> Mapping[tuple[NodeName, int, int], int]:
    """Index the last up or down event by node, peer ID and link, in one pass because logs can be long."""
    times_us: dict[tuple[NodeName, int, int], int] = {}
    for node, log in facts.log.by_node.items():
        for event in log.link_events:
            at = node, event.peer_id, event.link
            times_us[at] = max(event.at_us, times_us.get(at, 0))
    return times_us
