"""`links status`: show the connectivity, latency and stability of each link between each pair of nodes."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.conf.model import CorosyncConf, newest_conf
from bot.cluster.host.addresses import Addresses
from bot.cluster.links.checks import check_links, no_answer_findings, problem_pairs
from bot.cluster.links.state import LinkFacts, LinkPair, link_pairs, stopped_nodes
from bot.cluster.parsing.results import worst_severity
from bot.core.action import Cell, Finding, FollowupReads, Json, NoArgs, Report, Severity, Table
from bot.core.i18n import Text, pluralize, verbatim
from bot.core.timeparse import format_timestamp

MAX_ROWS = 30  # more rows would hide the important ones, and Slack truncates them


def report(_args: NoArgs, facts: LinkFacts, _after: LinkFacts) -> Report:
    conf = newest_conf(facts.conf)
    if conf is None:
        return _report_unknown(facts)
    found = link_pairs(facts, conf)
    wrong = check_links(found, conf, facts)
    running = [node for node, stats in facts.stats.by_node.items() if stats.links is not None]
    if conf.transport != "knet" and running and not any(pair.ends for pair in found):
        headline = NOT_KNET.format(nodes=", ".join(running), transport=conf.transport)
        return Report(
            worst_severity(finding.level for finding in wrong), headline, findings=wrong, data=_data(found, conf, facts)
        )
    level = _level(found, wrong)
    odd = found if len(found) <= MAX_ROWS else problem_pairs(found, facts)
    listed = odd[:MAX_ROWS]
    return Report(
        level=level,
        headline=_headline(found, level, conf),
        pairs=(*_priorities(conf), *_omitted_counts(found, odd)),
        findings=wrong,
        tables=(_table(listed),) if listed else (),
        next=(
            verbatim("/pve-cluster corosync log"),
            verbatim("/pve-cluster corosync show"),
            verbatim("/pve-cluster status"),
        ),
        data=_data(found, conf, facts),
    )


def followup_facts(_args: NoArgs, facts: LinkFacts) -> FollowupReads:
    """Read the interface MTUs of the nodes that have links."""
    return {"addresses": {node: Addresses.ARGV for node, stats in facts.stats.by_node.items() if stats.links}}


def _report_unknown(facts: LinkFacts) -> Report:
    return Report(
        Severity.UNKNOWN, NO_NODE_ANSWERED, findings=no_answer_findings(facts), data={"pairs": [], "links": []}
    )


def _level(found: tuple[LinkPair, ...], wrong: tuple[Finding, ...]) -> Severity:
    if found and all(pair.connected is None for pair in found):
        return Severity.UNKNOWN
    return worst_severity(finding.level for finding in wrong)


def _headline(found: tuple[LinkPair, ...], level: Severity, conf: CorosyncConf) -> Text:
    if not found:
        return SINGLE_NODE
    if level is Severity.UNKNOWN:
        return UNKNOWN_STATE
    down = sum(pair.connected is False for pair in found)
    if down:
        return SOME_DOWN.format(down=down, all=len(found))
    unseen = sum(pair.connected is None for pair in found)
    if unseen:
        return SOME_UNKNOWN.format(unseen=unseen, all=len(found))
    links = pluralize(len(conf.links), en=("link", "links"), fr=("lien", "liens"))
    return ALL_UP.format(
        links=links, all=pluralize(len(found), en=("connection", "connections"), fr=("connexion", "connexions"))
    )


def _priorities(conf: CorosyncConf) -> Iterator[tuple[Text, Cell]]:
    for link in conf.links:
        yield LINK_N.format(link=link), PRIORITY.format(priority=conf.priorities[link])


def _omitted_counts(found: tuple[LinkPair, ...], odd: tuple[LinkPair, ...]) -> Iterator[tuple[Text, Cell]]:
    """Count the connections left out of the table, by reason."""
    more = len(odd[MAX_ROWS:])
    normal = sum(bool(pair.connected) for pair in found) - sum(bool(pair.connected) for pair in odd)
    rest = len(found) - len(odd) - normal
    for count, en, fr in (
        (more, UNHEALTHY_EN, UNHEALTHY_FR),
        (normal, NORMAL_EN, NORMAL_FR),
        (rest, UNREACHED_EN, UNREACHED_FR),
    ):
        if count:
            yield NOT_LISTED, pluralize(count, en=en, fr=fr)


def _table(found: tuple[LinkPair, ...]) -> Table:
    return Table((LINK, PAIR, STATE, SINCE, LATENCY, MTU, DOWNS), tuple(_row(pair) for pair in found))


def _row(pair: LinkPair) -> tuple[Cell, ...]:
    state = UNKNOWN if pair.connected is None else ONE_WAY if pair.one_sided else UP if pair.connected else DISCONNECTED
    return (
        str(pair.link),
        f"{pair.a} ↔ {pair.b}",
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


def _data(found: tuple[LinkPair, ...], conf: CorosyncConf, facts: LinkFacts) -> dict[str, Json]:
    return {
        "links": [{"link": link, "priority": conf.priorities[link]} for link in conf.links],
        "pairs": [_pair_data(pair) for pair in found],
        "stopped": list(stopped_nodes(facts)),
        "silent": {node: reason.render("en") for node, reason in facts.stats.silent.items()},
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


ALL_UP = Text(
    en="All connected: {all} over {links}",
    fr="Tout est connecté : {all} sur {links}",
)
SOME_DOWN = Text(
    en="{down} of {all} connections {down:is|are} down",
    fr="{down} {down:connexion|connexions} sur {all} {down:est coupée|sont coupées}",
)
SOME_UNKNOWN = Text(
    en="What was seen is connected; nobody could be asked about {unseen} of {all} connections",
    fr="Ce qui a été vu est connecté ; personne n'a pu parler de {unseen} connexions sur {all}",
)
UNKNOWN_STATE = Text(
    en="The state of the links is unknown: no running corosync answered",
    fr="L'état des liens est inconnu : aucun corosync en marche n'a répondu",
)
NOT_KNET = Text(
    en="corosync runs on {nodes} with transport {transport}, which has no link statistics",
    fr="corosync tourne sur {nodes} avec le transport {transport}, qui n'a pas de statistiques de lien",
)
SINGLE_NODE = Text(en="One node alone: it has no link to another", fr="Un seul nœud : il n'a de lien avec aucun autre")
NO_NODE_ANSWERED = Text(
    en="The links are unknown: no node showed a corosync.conf",
    fr="Les liens sont inconnus : aucun nœud n'a montré de corosync.conf",
)
LINK_N = Text(en="Link {link}", fr="Lien {link}")
PRIORITY = Text(en="priority {priority}", fr="priorité {priority}")
NOT_LISTED = Text(en="Not listed", fr="Hors du tableau")
UNHEALTHY_EN = ("connection more, which is not well", "connections more, which are not well")
UNHEALTHY_FR = ("autre connexion, qui ne va pas bien", "autres connexions, qui ne vont pas bien")
NORMAL_EN = ("connection, which is well", "connections, which are well")
NORMAL_FR = ("connexion en bon état", "connexions en bon état")
UNREACHED_EN = ("connection of a node that nobody reaches", "connections of nodes that nobody reaches")
UNREACHED_FR = ("connexion d'un nœud que personne n'atteint", "connexions de nœuds que personne n'atteint")
LINK = Text(en="Link", fr="Lien")
PAIR = Text(en="Between", fr="Entre")
STATE = Text(en="State", fr="État")
SINCE = Text(en="Since", fr="Depuis")
MEAN_MAX = Text(en="{mean} / {max}", fr="{mean} / {max}")
LATENCY = Text(en="Latency mean / max (ms)", fr="Latence moyenne / max (ms)")
MTU = verbatim("MTU")
DOWNS = Text(en="Times down", fr="Coupures")
UP = Text(en="connected", fr="connecté")
DISCONNECTED = Text(en="disconnected", fr="coupé")
ONE_WAY = Text(en="one way only", fr="un seul sens")
UNKNOWN = Text(en="unknown", fr="inconnu")
UNLOGGED = Text(en="not in the log", fr="pas au journal")
