"""Diagnose failed corosync links, using pings to tell a firewall from a network outage."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.conf.model import link_port
from bot.cluster.corosync import show
from bot.cluster.health.corosync import bonds, congestion, link_causes, link_ports
from bot.cluster.health.corosync import log_report as corosync_log
from bot.cluster.health.corosync.restarts import without_restart_losses
from bot.cluster.health.declaration import (
    EVERYWHERE,
    Alert,
    InRollout,
    InStatus,
    Topic,
    codes_in,
    declare,
    members,
)
from bot.cluster.health.evidence import ORDER, with_evidence
from bot.cluster.health.facts import Facts, failed_pairs
from bot.cluster.host.network.reachability import Ping, PingResult
from bot.cluster.links import checks
from bot.cluster.links.failover_log import mark_link_tests
from bot.cluster.links.state import LinkPair, common_subject
from bot.cluster.parsing import results
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

# Findings that other checks report, or that this module reports with ping evidence.
REPORTED_ELSEWHERE = (checks.STOPPED, checks.NODE_UNREACHABLE, results.NO_ANSWER)
_WHILE_UP = {text.code for text in (checks.SLOW, checks.SMALL_MTU, checks.MTU_STALLED, checks.BELOW_INTERFACE)}
_QUOTED = {
    link_causes.CRYPTO_MISMATCH.code: ("corosync.log-decrypt-failed",),
    link_causes.SOURCE_REJECTED.code: ("corosync.log-packet-rejected",),
    link_causes.RELOAD_REFUSED.code: ("corosync.log-packet-rejected", "corosync.log-reload-refused"),
}

MAX_SEPARATE_FINDINGS = 3  # connections
PINGS_MAX = 8


def check(facts: Facts) -> Iterator[Finding]:
    conf = facts.views.file
    if conf is None:
        return
    facts = without_restart_losses(facts)
    all_down = tuple(failed_pairs(facts))
    causes = link_causes.find(facts, conf)
    yield from (cause.finding for cause in causes)
    explained = {pair for cause in causes for pair in cause.pairs}
    blocked = [pair for pair in all_down if pair not in explained and _is_filtered(facts, pair)]
    for link in sorted({pair.link for pair in blocked}):
        yield from _firewall_findings(
            facts, [pair for pair in blocked if pair.link == link], link_port(conf.root, link)
        )
    explained.update(blocked)
    elsewhere = {text.code for text in REPORTED_ELSEWHERE}
    for finding in checks.check_links(facts.pairs, conf, facts.links):
        pairs = [] if finding.code in _WHILE_UP else [pair for pair in all_down if _concerns_pair(finding, pair)]
        if finding.code not in elsewhere and not (pairs and set(pairs) <= explained):
            yield _with_ping_evidence(facts, finding, pairs)
    yield from congestion.check(facts, conf)
    yield from bonds.check(facts)


def check_loaded_conf(facts: Facts) -> Iterator[Finding]:
    """Report nodes that run an outdated configuration, except those for which `check` advises a restart."""
    conf = facts.views.file
    stuck = link_causes.needing_restart(facts, conf) if conf else {}
    all_online = all(facts.views.online(node) for node in facts.views.ids)
    for finding in show.check_conf_loaded(facts.loaded, facts.local):
        if stuck.keys().isdisjoint(finding.subject.nodes):
            yield finding if all_online else replace(finding, fix=RELOAD_LATER)


def check_log(facts: Facts) -> Iterator[Finding]:
    """Report each kind of log message once, unless a cause quotes it.

    Errors become warnings where corosync is running again.
    """
    conf = facts.views.file
    causes = link_causes.find(facts, conf) if conf else []
    quoted = {code for cause in causes for code in _QUOTED.get(cause.finding.code, ())}
    kinds: dict[str, list[Finding]] = {}
    for node, log in mark_link_tests(without_restart_losses(facts).log.by_node).items():
        for finding in corosync_log.check_logs({node: log}):
            level = Severity.WARNING if facts.runs(node) and finding.level is Severity.BAD else finding.level
            kinds.setdefault(finding.code, []).append(replace(finding, level=level))
    for code, several in kinds.items():
        if code not in quoted:
            worst = min(several, key=lambda finding: ORDER.index(finding.level))
            nodes = tuple(sorted(node for finding in several for node in finding.subject.nodes))
            text = LOGGED.format(meaning=worst.text.values["meaning"]).with_code(code)
            yield with_evidence(
                replace(worst, text=text, subject=Subject(nodes)),
                *(TIMES.format(**finding.text.values) for finding in several),
            )


def _is_filtered(facts: Facts, pair: LinkPair) -> bool:
    """Return whether pings pass both ways and both logs were read to rule out packets that corosync discards."""
    return {pair.a, pair.b} <= facts.log.by_node.keys() and all(
        _ping_succeeds(facts, *end) for end in _ends(facts, pair)
    )


def _concerns_pair(finding: Finding, pair: LinkPair) -> bool:
    """Return whether a finding covers the connection by naming its nodes, their partitions or the whole link."""
    values = finding.text.values
    if values.get("link", pair.link) != pair.link:
        return False
    if "others" in values:
        return len({pair.a, pair.b} & {*str(values["others"]).split(", ")}) == 1
    named = {str(values[name]) for name in ("a", "b", "node") if name in values}
    return bool(named or "link" in values) and named <= {pair.a, pair.b}


def _with_ping_evidence(facts: Facts, finding: Finding, pairs: list[LinkPair]) -> Finding:
    evidence = _evidence(facts, pairs)
    return with_evidence(finding, evidence) if evidence else finding


def _firewall_findings(facts: Facts, pairs: list[LinkPair], port: int) -> Iterator[Finding]:
    """Yield one finding if the connections share a node or are numerous, otherwise one per connection."""
    common = sorted(set.intersection(*({pair.a, pair.b} for pair in pairs)))
    if common or len(pairs) > MAX_SEPARATE_FINDINGS:
        yield _firewall_finding(facts, pairs, common[-1] if common else pairs[0].a, port)
        return
    for pair in pairs:
        yield _firewall_finding(facts, [pair], pair.a, port)


def _firewall_finding(facts: Facts, pairs: list[LinkPair], node: NodeName, port: int) -> Finding:
    others = sorted({name for pair in pairs for name in (pair.a, pair.b)} - {node})
    link, ends = pairs[0].link, {(pair.a, pair.b) for pair in pairs}
    values = {"link": link, "node": node, "others": ", ".join(others), "port": port}
    alone = all(not other.connected for other in facts.pairs if (other.a, other.b) in ends)
    finding = Finding(
        Severity.BAD if alone else Severity.WARNING,
        UDP_BLOCKED.format(**values),
        UDP_FIX.format(**values),
        subject=common_subject(pairs),
    )
    return _with_ping_evidence(facts, finding, pairs)


def _evidence(facts: Facts, pairs: list[LinkPair]) -> Text | None:
    pings = [*_pings(facts, pairs)]
    more = len(pings[PINGS_MAX:])
    shown = [*pings[:PINGS_MAX], *([MORE.format(more=more)] if more else [])]
    return PINGS.format(pings=join_texts(shown, " · ")) if shown else None


def _pings(facts: Facts, pairs: list[LinkPair]) -> Iterator[Text]:
    for pair in pairs:
        for source, to in _ends(facts, pair):
            echo = _echo(facts, source, to)
            if echo:
                took = "–" if echo.latency_ms is None else MS.format(ms=echo.latency_ms)
                yield PING.format(source=source, to=to, received=echo.received, sent=echo.sent, took=took)


def _ends(facts: Facts, pair: LinkPair) -> Iterator[tuple[NodeName, str]]:
    for source, target in ((pair.a, pair.b), (pair.b, pair.a)):
        yield source, facts.address(target, pair.link)


def _echo(facts: Facts, source: NodeName, to: str) -> PingResult | None:
    paths = facts.paths.by_node.get(source)
    return paths.echoes.get(Ping(to)) if paths else None


def _ping_succeeds(facts: Facts, source: NodeName, to: str) -> bool:
    echo = _echo(facts, source, to)
    return echo is not None and echo.received > 0


def _unread_for_congestion(facts: Facts) -> Iterator[str]:
    if members(facts) & {*facts.stats.errors, *facts.addresses.errors, *facts.log.errors}:
        yield EVERYWHERE


UDP_BLOCKED = Text(
    "Link {link}: ping works between {node} and {others}, but a firewall blocks corosync's UDP {port}",
    code="network.udp-blocked",
)
UDP_FIX = Text(
    "Allow UDP {port} both ways between {node} and {others}. Check Datacenter → Firewall, nft list ruleset on "
    "the nodes, and the switches"
)
MS = Text("{ms} ms")
PING = Text("{source} → {to}: {received}/{sent}, {took}")
MORE = Text("{more} more")
PINGS = Text("ping {pings}; corosync reports disconnected on both sides")
LOGGED = Text("corosync's log: {meaning}")
TIMES = Text("{node}, {times}, last {last}")
RELOAD_LATER = Text("Bring the missing nodes back first, then reload corosync")

_LINK, _END, _PAIR = ("link",), ("link", "node"), ("link", "a", "b")
_SLOW = ("link.congested", "link.token-timeouts", "link.high-latency", "link.retransmitting")
CHECK = declare(
    "links",
    check,
    Topic(
        "links",
        Text("links and MTU"),
        lambda facts: (facts.stats, facts.addresses),
        unknown=lambda facts: facts.stats.errors,
    ),
    Topic("network", Text("network probes and bonds"), lambda facts: (facts.paths, facts.bonds, facts.lacp)),
    status=InStatus.CAUSES,
    rollout=InRollout.HALT,
    traits=FindingTrait.ABOUT_NETWORK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
    rollout_for=dict.fromkeys(_SLOW, InRollout.WAIT),
    is_on_cards=True,
    command="links status",
    alerts=(
        Alert(
            "link",
            {_PAIR: (checks.DOWN, checks.ONE_SIDED), _LINK: (checks.DOWN_EVERYWHERE,), _END: (checks.DOWN_ON_NODE,)},
            topic="links",
            worse="cut",
            resolved=(
                Text("Link {link} between {a} and {b} is no longer reported as down"),
                Text("Link {link} of {node} is no longer down to all other nodes"),
                Text("Link {link} is no longer down between all nodes"),
            ),
        ),
        Alert(
            "parted",
            {("link", "nodes"): (checks.PARTITIONED, checks.PARTITIONED_CUT)},
            topic="links",
            worse="link",
            resolved=Text("Link {link} no longer separates {nodes} from the other nodes"),
        ),
        Alert(
            "mtu",
            {_LINK: (checks.MTU_STALLED, checks.BELOW_INTERFACE, checks.SMALL_MTU)},
            topic="links",
            resolved=Text("No MTU problem is found on link {link}"),
        ),
        Alert(
            "cut",
            {_PAIR: (checks.CUT_OFF,), _LINK: (checks.CUT_EVERYWHERE,), _END: (checks.CUT_ON_NODE,)},
            topic="links",
            resolved=(
                Text("{a} and {b} are no longer cut off from each other"),
                Text("{node} is no longer cut off by link {link}"),
                Text("The nodes are no longer all cut off by link {link}"),
            ),
        ),
        Alert(
            "congested",
            {_LINK: (congestion.CONGESTED,)},
            near_limit=congestion.links_near_limit,
            unknown=_unread_for_congestion,
            resolved=Text("Link {link} is no longer congested"),
        ),
    ),
    without_alert=(UDP_BLOCKED.code,),
    passes_on=codes_in(checks, bonds, congestion, link_causes, link_ports),
    advice=(checks.FLAPS.code,),
)
