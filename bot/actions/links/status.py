"""`links status`: show the connectivity, latency and stability of each link between each pair of nodes."""

from collections.abc import Iterator

from bot.cluster.conf.model import CorosyncConf, newest_conf
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.links.checks import check_links, no_answer_findings, problem_pairs
from bot.cluster.links.state import LinkFacts, LinkPair, link_pairs, pairs_in_use, stopped_nodes
from bot.cluster.parsing.results import absent_hosts, worst_severity
from bot.cluster.pve.members import Members
from bot.cluster.quorum.standalone import report_cluster_only
from bot.core.action import Cell, Finding, FollowupReads, Json, NoArgs, Report, Severity, Table
from bot.core.i18n import Text, suggest, verbatim
from bot.core.times.parsing import format_timestamp

MAX_ROWS = 30  # more rows would hide the important ones, and Slack truncates them


def report(_args: NoArgs, facts: LinkFacts, _after: LinkFacts) -> Report:
    conf = newest_conf(facts.conf)
    if conf is None:
        return _report_unknown(facts)
    pairs = link_pairs(facts, conf)
    absent = {(node,) for node in absent_hosts(facts.stats, conf.nodes)}
    wrong = tuple(finding for finding in check_links(pairs, conf, facts) if finding.subject.nodes not in absent)
    running = [node for node, stats in facts.stats.by_node.items() if stats.links is not None]
    if conf.transport != "knet" and running and not any(pair.ends for pair in pairs):
        headline = NOT_KNET.format(nodes=", ".join(running), transport=conf.transport)
        level = worst_severity(finding.level for finding in wrong)
        return lead_with_cause(Report(level, headline, findings=wrong, data=_data(pairs, conf, facts)))
    level = _level(pairs, wrong)
    odd = pairs if len(pairs) <= MAX_ROWS else problem_pairs(pairs, facts)
    listed = odd[:MAX_ROWS]
    result = Report(
        level=level,
        headline=_headline(pairs, level, conf),
        pairs=(*_describe_links(pairs, conf), *_omitted_counts(pairs, odd)),
        findings=wrong,
        tables=(_table(listed),) if listed else (),
        next=(
            suggest("corosync log"),
            suggest("corosync show"),
            suggest("status"),
        ),
        data=_data(pairs, conf, facts),
    )
    names_cause = level is Severity.UNKNOWN or any(pair.connected is False for pair in pairs)
    return result if names_cause else lead_with_cause(result)


def followup_facts(_args: NoArgs, facts: LinkFacts) -> FollowupReads:
    """Read the interface MTUs of the nodes that have links or, without corosync.conf, whether they are standalone."""
    if not facts.conf.by_node and facts.stats.by_node:
        return {"members": dict.fromkeys(facts.stats.by_node, Members.ARGV)}
    return {"addresses": {node: Addresses.ARGV for node, stats in facts.stats.by_node.items() if stats.links}}


def _report_unknown(facts: LinkFacts) -> Report:
    standalone = {node for node, members in facts.members.by_node.items() if members.mounted and not members.cluster}
    if standalone and standalone == facts.conf.errors.keys():
        return report_cluster_only(_STANDALONE, {"pairs": [], "links": []})
    return Report(
        Severity.UNKNOWN, NO_NODE_ANSWERED, findings=no_answer_findings(facts), data={"pairs": [], "links": []}
    )


def _level(pairs: tuple[LinkPair, ...], wrong: tuple[Finding, ...]) -> Severity:
    if pairs and all(pair.connected is None for pair in pairs):
        return Severity.UNKNOWN
    return worst_severity(finding.level for finding in wrong)


def _headline(pairs: tuple[LinkPair, ...], level: Severity, conf: CorosyncConf) -> Text:
    if not pairs:
        return SINGLE_NODE
    if level is Severity.UNKNOWN:
        return UNKNOWN_STATE
    down = sum(pair.connected is False for pair in pairs)
    if down:
        return SOME_DOWN.format(down=down, all=len(pairs))
    unseen = sum(pair.connected is None for pair in pairs)
    if unseen:
        return SOME_UNKNOWN.format(unseen=unseen, all=len(pairs))
    return ALL_UP.format(links=len(conf.links), all=len(pairs))


def _describe_links(pairs: tuple[LinkPair, ...], conf: CorosyncConf) -> Iterator[tuple[Text, Cell]]:
    """Give each link's priority, and its share of the traffic between the nodes that are connected."""
    in_use = pairs_in_use(pairs, conf)
    connected_count = len({(pair.a, pair.b) for pair in in_use})
    for link in conf.links:
        carried_count = sum(pair.link == link for pair in in_use)
        if carried_count:
            text = _CARRIES_ALL if carried_count == connected_count else _CARRIES_SOME
        else:
            text = _STANDBY if any(pair.connected for pair in pairs if pair.link == link) else PRIORITY
        yield (
            LINK_N.format(link=link),
            text.format(priority=conf.priorities[link], n=carried_count, all=connected_count),
        )


def _omitted_counts(pairs: tuple[LinkPair, ...], odd: tuple[LinkPair, ...]) -> Iterator[tuple[Text, Cell]]:
    """Count the connections left out of the table, by reason."""
    more = len(odd[MAX_ROWS:])
    normal = sum(bool(pair.connected) for pair in pairs) - sum(bool(pair.connected) for pair in odd)
    rest = len(pairs) - len(odd) - normal
    for count, text in ((more, MORE_UNHEALTHY), (normal, HEALTHY), (rest, UNREACHABLE)):
        if count:
            yield NOT_LISTED, text.format(count=count)


def _table(pairs: tuple[LinkPair, ...]) -> Table:
    return Table((PAIR, STATE, SINCE, LATENCY, MTU, DOWNS), tuple(_row(pair) for pair in pairs))


def _row(pair: LinkPair) -> tuple[Cell, ...]:
    state = UNKNOWN if pair.connected is None else ONE_WAY if pair.one_sided else UP if pair.connected else DISCONNECTED
    return (
        _CONNECTION.format(a=pair.a, b=pair.b, link=pair.link),
        state,
        _time_cell(pair.turned_us),
        _latency(pair),
        "–" if pair.mtu is None else str(pair.mtu),
        str(pair.downs) if pair.ends else "–",
    )


def _latency(pair: LinkPair) -> Cell:
    if pair.latency_us is None:
        return "–"
    return MEAN_MAX.format(mean=pair.latency_us / 1000, max=(pair.latency_max_us or 0) / 1000)


def _time_cell(at_us: int | None) -> Cell:
    return UNLOGGED if at_us is None else format_timestamp(at_us)


def _data(pairs: tuple[LinkPair, ...], conf: CorosyncConf, facts: LinkFacts) -> dict[str, Json]:
    return {
        "links": [{"link": link, "priority": conf.priorities[link]} for link in conf.links],
        "pairs": [_pair_data(pair) for pair in pairs],
        "stopped": list(stopped_nodes(facts)),
        "silent": {node: reason.render("en") for node, reason in facts.stats.errors.items()},
    }


def _pair_data(pair: LinkPair) -> Json:
    return {
        "link": pair.link,
        "nodes": [pair.a, pair.b],
        "connected": pair.connected,
        "one_sided": pair.one_sided,
        "turned_us": pair.turned_us,
        "latency_us": pair.latency_us,
        "latency_max_us": pair.latency_max_us,
        "mtu": pair.mtu,
        "downs": pair.downs,
        "orderly_downs": pair.orderly_downs,
        "errors": pair.errors,
    }


ALL_UP = Text("All connected: {all} {all:connection|connections} over {links} {links:link|links}")
SOME_DOWN = Text("{down} of {all} connections {down:is|are} down")
SOME_UNKNOWN = Text("{unseen} of {all} connections could not be checked; the rest are up")
UNKNOWN_STATE = Text("Link status is unknown: corosync did not respond on any node")
NOT_KNET = Text("corosync runs on {nodes} with transport {transport}, which has no link statistics")
SINGLE_NODE = Text("A single-node cluster has no connections to check")
_STANDALONE = Text("Not in a cluster, so there are no corosync links")
NO_NODE_ANSWERED = Text("Link status is unknown: no node returned a corosync.conf")
LINK_N = Text("Link {link}")
PRIORITY = Text("priority {priority}")
_CARRIES_ALL = Text("carries the traffic, priority {priority}")
_CARRIES_SOME = Text("carries the traffic of {n} of {all} node pairs, priority {priority}")
_STANDBY = Text("standby, priority {priority}")
NOT_LISTED = Text("Not listed")
MORE_UNHEALTHY = Text("{count} more {count:connection|connections} with problems")
HEALTHY = Text("{count} healthy {count:connection|connections}")
UNREACHABLE = Text("{count} {count:connection|connections} to unreachable nodes")
PAIR = Text("Between")
_CONNECTION = Text("{a} ↔ {b}, link {link}")
STATE = Text("State")
SINCE = Text("Since")
MEAN_MAX = Text("{mean} / {max}")
LATENCY = Text("Latency mean / max (ms)")
MTU = verbatim("MTU")
DOWNS = Text("Times down")
UP = Text("connected")
DISCONNECTED = Text("disconnected")
ONE_WAY = Text("one way only")
UNKNOWN = Text("unknown")
UNLOGGED = Text("not in the log")
