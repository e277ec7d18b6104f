"""The links of a diagnosis: which are down, and whether anything else passes where corosync does not."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level
from bot.actions.diagnose import bonds, link_causes
from bot.actions.diagnose.facts import Facts, down
from bot.cluster import corosync_log_report, corosync_show, link_findings, link_quality, silence
from bot.cluster.evidence import ORDER, seen
from bot.cluster.link_ends import Pair
from bot.cluster.link_ports import port_of
from bot.cluster.link_test_log import mark_link_tests
from bot.cluster.paths import Echo, Ping
from bot.names import NodeName
from bot.text import Text, joined

# Told by other chapters, or here with what a ping says of it.
ELSEWHERE = (link_findings.STOPPED, link_findings.OFF, silence.NO_ANSWER)
_WHILE_UP = {
    text.code
    for text in (link_quality.SLOW, link_quality.SMALL_MTU, link_quality.MTU_STALLED, link_quality.BELOW_INTERFACE)
}
_QUOTED = {
    link_causes.CRYPTO_MISMATCH.code: ("corosync.log-decrypt-failed",),
    link_causes.SOURCE_REJECTED.code: ("corosync.log-packet-rejected",),
    link_causes.RELOAD_REFUSED.code: ("corosync.log-packet-rejected", "corosync.log-reload-refused"),
}

FEW = 3  # connections
PINGS_MAX = 8


def look(facts: Facts) -> Iterator[Finding]:
    conf = facts.views.file
    if conf is None:
        return
    all_down = tuple(down(facts))
    causes = link_causes.find(facts, conf)
    yield from (cause.finding for cause in causes)
    explained = {pair for cause in causes for pair in cause.pairs}
    blocked = [pair for pair in all_down if pair not in explained and _is_filtered(facts, pair)]
    for link in sorted({pair.link for pair in blocked}):
        yield from _blocked(facts, [pair for pair in blocked if pair.link == link], port_of(conf.root, link))
    explained.update(blocked)
    elsewhere = {text.code for text in ELSEWHERE}
    for found in link_findings.findings(facts.pairs, conf, facts.links):
        own = [] if found.code in _WHILE_UP else [pair for pair in all_down if _is_of(found, pair)]
        if found.code not in elsewhere and not (own and set(own) <= explained):
            yield _pinged(facts, found, own)
    yield from bonds.look(facts)


def not_loaded(facts: Facts) -> Iterator[Finding]:
    """Report nodes that run an outdated configuration, except those for which `look` asks for a restart."""
    conf = facts.views.file
    stuck = link_causes.needing_restart(facts, conf) if conf else {}
    all_online = all(facts.views.online(node) for node in facts.views.ids)
    for found in corosync_show.not_loaded(facts.loaded, facts.local):
        if found.text.values["node"] not in stuck:
            yield found if all_online else replace(found, fix=RELOAD_LATER)


def logged(facts: Facts) -> Iterator[Finding]:
    """Report each kind of log message once, unless a cause quotes it. Where corosync runs again, an error is a warning."""
    conf = facts.views.file
    causes = link_causes.find(facts, conf) if conf else []
    quoted = {code for cause in causes for code in _QUOTED.get(cause.finding.code, ())}
    kinds: dict[str, list[Finding]] = {}
    for node, log in mark_link_tests(facts.log.by_node).items():
        for found in corosync_log_report.findings({node: log}):
            level = Level.WARNING if facts.runs(node) and found.level is Level.BAD else found.level
            kinds.setdefault(found.code, []).append(replace(found, level=level))
    for code, several in kinds.items():
        if code not in quoted:
            worst = min(several, key=lambda found: ORDER.index(found.level))
            text = LOGGED.fill(meaning=worst.text.values["meaning"]).with_code(code)
            yield seen(replace(worst, text=text), *(TIMES.fill(**one.text.values) for one in several))


def _is_filtered(facts: Facts, pair: Pair) -> bool:
    """Whether pings pass both ways, and both logs were read to rule out packets that arrive and are discarded."""
    return {pair.a, pair.b} <= facts.log.by_node.keys() and all(_passes(facts, *end) for end in _ends(facts, pair))


def _is_of(found: Finding, pair: Pair) -> bool:
    """Whether *found* says of *pair* that it is down: by its two ends, by one of them, by their sides, or by the whole link."""
    values = found.text.values
    if values.get("link", pair.link) != pair.link:
        return False
    if "others" in values:
        return len({pair.a, pair.b} & {*str(values["others"]).split(", ")}) == 1
    named = {str(values[name]) for name in ("a", "b", "node") if name in values}
    return bool(named or "link" in values) and named <= {pair.a, pair.b}


def _pinged(facts: Facts, found: Finding, own: list[Pair]) -> Finding:
    evidence = _evidence(facts, own)
    return seen(found, evidence) if evidence else found


def _blocked(facts: Facts, pairs: list[Pair], port: int) -> Iterator[Finding]:
    """One for the node that all of them have in common, and one for many that have none, else one for each."""
    common = sorted(set.intersection(*({pair.a, pair.b} for pair in pairs)))
    if common or len(pairs) > FEW:
        yield _finding(facts, pairs, common[-1] if common else pairs[0].a, port)
        return
    for pair in pairs:
        yield _finding(facts, [pair], pair.a, port)


def _finding(facts: Facts, pairs: list[Pair], node: NodeName, port: int) -> Finding:
    others = sorted({name for pair in pairs for name in (pair.a, pair.b)} - {node})
    link, ends = pairs[0].link, {(pair.a, pair.b) for pair in pairs}
    values = {"link": link, "node": node, "others": ", ".join(others), "port": port}
    alone = all(not other.connected for other in facts.pairs if (other.a, other.b) in ends)
    found = Finding(Level.BAD if alone else Level.WARNING, UDP_BLOCKED.fill(**values), UDP_FIX.fill(**values))
    return _pinged(facts, found, pairs)


def _evidence(facts: Facts, pairs: list[Pair]) -> Text | None:
    pings = [*_pings(facts, pairs)]
    more = len(pings[PINGS_MAX:])
    shown = [*pings[:PINGS_MAX], *([MORE.fill(more=more)] if more else [])]
    return PINGS.fill(pings=joined(shown, " · ")) if shown else None


def _pings(facts: Facts, pairs: list[Pair]) -> Iterator[Text]:
    for pair in pairs:
        for source, to in _ends(facts, pair):
            echo = _echo(facts, source, to)
            if echo:
                took = "–" if echo.latency_ms is None else MS.fill(ms=echo.latency_ms)
                yield PING.fill(source=source, to=to, received=echo.received, sent=echo.sent, took=took)


def _ends(facts: Facts, pair: Pair) -> Iterator[tuple[NodeName, str]]:
    for source, target in ((pair.a, pair.b), (pair.b, pair.a)):
        yield source, facts.address(target, pair.link)


def _echo(facts: Facts, source: NodeName, to: str) -> Echo | None:
    own = facts.paths.by_node.get(source)
    return own.echoes.get(Ping(to)) if own else None


def _passes(facts: Facts, source: NodeName, to: str) -> bool:
    echo = _echo(facts, source, to)
    return echo is not None and echo.received > 0


UDP_BLOCKED = Text(
    code="network.udp-blocked",
    en="Link {link}: a ping passes between {node} and {others}, corosync's UDP {port} does not: a firewall is in the way",
    fr="Lien {link} : un ping passe entre {node} et {others}, l'UDP {port} de corosync non : un pare-feu le bloque",
)
UDP_FIX = Text(
    en="Let UDP {port} pass both ways between {node} and {others}: Datacenter → Firewall, nft list ruleset on the nodes, and "
    "the switches between them",
    fr="Laissez passer UDP {port} dans les deux sens entre {node} et {others} : Datacenter → Firewall, nft list ruleset sur "
    "les nœuds, et les commutateurs entre eux",
)
MS = Text(en="{ms} ms", fr="{ms} ms")
PING = Text(en="{source} → {to}: {received}/{sent}, {took}", fr="{source} → {to} : {received}/{sent}, {took}")
MORE = Text(en="{more} more", fr="{more} {more:autre|autres}")
PINGS = Text(
    en="ping {pings}; on both sides corosync says disconnected", fr="ping {pings} ; des deux côtés corosync dit coupé"
)
LOGGED = Text(en="corosync's log: {meaning}", fr="Journal de corosync : {meaning}")
TIMES = Text(en="{node}, {times}, last {last}", fr="{node}, {times}, la dernière le {last}")
RELOAD_LATER = Text(
    en="Bring the missing nodes back first, then reload corosync",
    fr="Ramenez d'abord les nœuds absents, puis rechargez corosync",
)
