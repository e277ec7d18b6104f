"""links status: which node reaches which over which network, how fast, and how steadily."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Asked, Cell, Finding, Json, Level, NoArgs, Report, Table
from bot.cluster.addresses import Addresses
from bot.cluster.corosync_conf import CorosyncConf, newest
from bot.cluster.link_ends import Facts, Pair, pairs, stopped
from bot.cluster.link_findings import findings, silent, unusual
from bot.cluster.worst import worst_of
from bot.moments import moment
from bot.text import Text, counted, same

LISTED_MAX = 30  # with more nobody finds the ones that matter, and Slack cuts


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    conf = newest(facts.conf)
    if conf is None:
        return _nothing(facts)
    found = pairs(facts, conf)
    wrong = findings(found, conf, facts)
    running = [node for node, stats in facts.stats.by_node.items() if stats.links is not None]
    if conf.transport != "knet" and running and not any(pair.ends for pair in found):
        headline = NOT_KNET.fill(nodes=", ".join(running), transport=conf.transport)
        return Report(worst_of(one.level for one in wrong), headline, findings=wrong, data=_data(found, conf, facts))
    level = _level(found, wrong)
    odd = found if len(found) <= LISTED_MAX else unusual(found, facts)
    listed = odd[:LISTED_MAX]
    return Report(
        level=level,
        headline=_headline(found, level, conf),
        pairs=(*_priorities(conf), *_unlisted(found, odd)),
        findings=wrong,
        tables=(_table(listed),) if listed else (),
        next=(same("/pve-cluster corosync log"), same("/pve-cluster corosync show"), same("/pve-cluster status")),
        data=_data(found, conf, facts),
    )


def further(_args: NoArgs, facts: Facts) -> Asked:
    """Read the interface MTUs of the nodes that have links."""
    return {"addresses": {node: Addresses.ARGV for node, stats in facts.stats.by_node.items() if stats.links}}


def _nothing(facts: Facts) -> Report:
    return Report(Level.UNKNOWN, NOBODY, findings=silent(facts), data={"pairs": [], "links": []})


def _level(found: tuple[Pair, ...], wrong: tuple[Finding, ...]) -> Level:
    if found and all(pair.connected is None for pair in found):
        return Level.UNKNOWN
    return worst_of(finding.level for finding in wrong)


def _headline(found: tuple[Pair, ...], level: Level, conf: CorosyncConf) -> Text:
    if not found:
        return LONE
    if level is Level.UNKNOWN:
        return UNKNOWN_STATE
    down = sum(pair.connected is False for pair in found)
    if down:
        return SOME_DOWN.fill(down=down, all=len(found))
    unseen = sum(pair.connected is None for pair in found)
    if unseen:
        return SOME_UNSEEN.fill(unseen=unseen, all=len(found))
    links = counted(len(conf.links), en=("link", "links"), fr=("lien", "liens"))
    return ALL_UP.fill(
        links=links, all=counted(len(found), en=("connection", "connections"), fr=("connexion", "connexions"))
    )


def _priorities(conf: CorosyncConf) -> Iterator[tuple[Text, Cell]]:
    for link in conf.links:
        yield LINK_N.fill(link=link), PRIORITY.fill(priority=conf.priorities[link])


def _unlisted(found: tuple[Pair, ...], odd: tuple[Pair, ...]) -> Iterator[tuple[Text, Cell]]:
    """How many more there are than rows, and why."""
    more = len(odd[LISTED_MAX:])
    normal = sum(bool(pair.connected) for pair in found) - sum(bool(pair.connected) for pair in odd)
    rest = len(found) - len(odd) - normal
    for count, en, fr in ((more, ODD_EN, ODD_FR), (normal, NORMAL_EN, NORMAL_FR), (rest, UNREACHED_EN, UNREACHED_FR)):
        if count:
            yield NOT_LISTED, counted(count, en=en, fr=fr)


def _table(found: tuple[Pair, ...]) -> Table:
    return Table((LINK, PAIR, STATE, SINCE, LATENCY, MTU, DOWNS), tuple(_row(pair) for pair in found))


def _row(pair: Pair) -> tuple[Cell, ...]:
    state = NOT_SEEN if pair.connected is None else HALF if pair.one_sided else UP if pair.connected else DISCONNECTED
    return (
        str(pair.link),
        f"{pair.a} ↔ {pair.b}",
        state,
        _when(pair.turned_us),
        _latency(pair),
        "–" if pair.mtu is None else str(pair.mtu),
        str(pair.downs) if pair.ends else "–",
    )


def _latency(pair: Pair) -> Cell:
    if pair.latency_us is None:
        return "–"
    return MEAN_MAX.fill(mean=pair.latency_us / 1000, max=(pair.latency_max_us or 0) / 1000)


def _when(at_us: int | None) -> Cell:
    return UNLOGGED if at_us is None else moment(at_us)


def _data(found: tuple[Pair, ...], conf: CorosyncConf, facts: Facts) -> dict[str, Json]:
    return {
        "links": [{"link": link, "priority": conf.priorities[link]} for link in conf.links],
        "pairs": [_pair_data(pair) for pair in found],
        "stopped": list(stopped(facts)),
        "silent": {node: why.to("en") for node, why in facts.stats.silent.items()},
    }


def _pair_data(pair: Pair) -> Json:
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
SOME_UNSEEN = Text(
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
LONE = Text(en="One node alone: it has no link to another", fr="Un seul nœud : il n'a de lien avec aucun autre")
NOBODY = Text(
    en="The links are unknown: no node showed a corosync.conf",
    fr="Les liens sont inconnus : aucun nœud n'a montré de corosync.conf",
)
LINK_N = Text(en="Link {link}", fr="Lien {link}")
PRIORITY = Text(en="priority {priority}", fr="priorité {priority}")
NOT_LISTED = Text(en="Not listed", fr="Hors du tableau")
ODD_EN = ("connection more, which is not well", "connections more, which are not well")
ODD_FR = ("autre connexion, qui ne va pas bien", "autres connexions, qui ne vont pas bien")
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
MTU = same("MTU")
DOWNS = Text(en="Times down", fr="Coupures")
UP = Text(en="connected", fr="connecté")
DISCONNECTED = Text(en="disconnected", fr="coupé")
HALF = Text(en="one way only", fr="un seul sens")
NOT_SEEN = Text(en="unknown", fr="inconnu")
UNLOGGED = Text(en="not in the log", fr="pas au journal")
