"""What is wrong with the links: nodes that nobody reaches, links that are down, slow, narrow or unsteady."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from bot.action import Finding, Level
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.link_ends import Facts, Pair, stopped, unreached
from bot.cluster.link_outages import Outage, finding, outages
from bot.cluster.link_quality import findings as of_quality
from bot.cluster.link_quality import flaws
from bot.cluster.silence import silent as no_answer
from bot.names import NodeName
from bot.text import Text


def findings(found: tuple[Pair, ...], conf: CorosyncConf, facts: Facts) -> tuple[Finding, ...]:
    """One for each cause: what is down between many nodes together is not told of each two of them."""
    lost = unreached(found, facts)
    together, reached = tuple(outages(found, lost)), _without(found, lost)
    down = _down(reached, together)
    return (*_lost(lost, facts), *down, *of_quality(reached), *_of_nodes(facts, lost), *_of_conf(conf))


def unusual(found: tuple[Pair, ...], facts: Facts) -> tuple[Pair, ...]:
    """Those that are down, unknown or have a finding, what is down together last; without those of a node that nobody reaches."""
    lost = unreached(found, facts)
    reached, together = _without(found, lost), _pairs(outages(found, lost))
    odd = {flaw.pair for flaw in flaws(reached)}
    return tuple(sorted((pair for pair in reached if not pair.connected or pair in odd), key=together.__contains__))


def _without(found: tuple[Pair, ...], lost: tuple[NodeName, ...]) -> tuple[Pair, ...]:
    return tuple(pair for pair in found if pair.a not in lost and pair.b not in lost)


def _pairs(of: Iterable[Outage]) -> frozenset[Pair]:
    return frozenset(pair for outage in of for pair in outage.pairs)


def silent(facts: Facts) -> tuple[Finding, ...]:
    """For when no node showed which links there are."""
    return tuple(no_answer(node, why) for node, why in facts.conf.silent.items())


def _lost(lost: tuple[NodeName, ...], facts: Facts) -> Iterator[Finding]:
    """One finding for a node that nobody reaches, in place of one for each of its links; `_of_nodes` has the stopped ones."""
    for node in lost:
        if why := facts.stats.silent.get(node):
            yield Finding(Level.BAD, OFF.fill(node=node, why=why), LOST_FIX.fill(node=node))
        elif node not in stopped(facts):
            yield Finding(Level.BAD, ISOLATED.fill(node=node), LOST_FIX.fill(node=node))


def _down(found: tuple[Pair, ...], together: tuple[Outage, ...]) -> Iterator[Finding]:
    carried = {(pair.a, pair.b) for pair in found if pair.connected}
    yield from (finding(outage, carried) for outage in together)
    told = _pairs(together)
    for pair in found:
        if pair.one_sided:
            yield Finding(Level.BAD, _of(pair, ONE_SIDED), ONE_SIDED_FIX)
        elif pair.connected is False and pair not in told:
            is_carried = (pair.a, pair.b) in carried
            text = _of(pair, DOWN if is_carried else CUT_OFF)
            yield Finding(Level.WARNING if is_carried else Level.BAD, text, DOWN_FIX)


def _of_nodes(facts: Facts, lost: tuple[NodeName, ...]) -> Iterator[Finding]:
    for node in stopped(facts):
        yield Finding(Level.BAD, STOPPED.fill(node=node), STOPPED_FIX.fill(node=node))
    for node, why in {**facts.log.silent, **facts.conf.silent, **facts.stats.silent}.items():
        if node in lost and node in facts.stats.silent:
            continue
        yield no_answer(node, why)
    seen = {tuple(sorted(c.priorities.items())) for c in facts.conf.by_node.values()}
    if len(seen) > 1 or len({c.links for c in facts.conf.by_node.values()}) > 1:
        yield Finding(Level.BAD, DISAGREE, DISAGREE_FIX)


def _of_conf(conf: CorosyncConf) -> Iterator[Finding]:
    if conf.transport != "knet":
        yield Finding(Level.NOTE, NO_STATISTICS.fill(transport=conf.transport), NO_STATISTICS_FIX)
    if len(conf.nodes) > 1 and len(conf.links) == 1:
        yield Finding(Level.NOTE, ONE_LINK, ONE_LINK_FIX)


def _of(pair: Pair, text: Text) -> Text:
    return text.fill(link=pair.link, a=pair.a, b=pair.b)


DOWN = Text(
    code="link.down",
    en="Link {link} between {a} and {b} is down; another link carries the traffic",
    fr="Le lien {link} entre {a} et {b} est coupé ; un autre porte le trafic",
)
CUT_OFF = Text(
    code="link.down-no-fallback",
    en="Link {link} between {a} and {b} is down, and no other link connects the two",
    fr="Le lien {link} entre {a} et {b} est coupé, et aucun autre ne relie les deux",
)
DOWN_FIX = Text(
    en="Check cable, switch and firewall (UDP 5405 + link number), and whether the node is on; testing a UDP port with nc proves nothing",
    fr="Vérifiez câble, commutateur et pare-feu (UDP 5405 + numéro du lien), et si le nœud est allumé ; tester un port UDP avec nc ne prouve rien",
)
OFF = Text(
    code="link.node-unreachable",
    en="No link reaches {node}, and it does not answer: {why}",
    fr="Aucun lien n'atteint {node}, et il ne répond pas : {why}",
)
ISOLATED = Text(
    code="link.node-isolated",
    en="No link connects {node} to any other node",
    fr="Aucun lien ne relie {node} à un autre nœud",
)
LOST_FIX = Text(
    en="See whether {node} is on; if it is, check its cables, the switch and the firewall (UDP 5405 + link number)",
    fr="Voyez si {node} est allumé ; s'il l'est, vérifiez ses câbles, le commutateur et le pare-feu (UDP 5405 + numéro du lien)",
)
ONE_SIDED = Text(
    code="link.one-way",
    en="Link {link} between {a} and {b} is up for one side only",
    fr="Le lien {link} entre {a} et {b} n'est établi que d'un côté",
)
ONE_SIDED_FIX = Text(
    en="Check the firewall in both directions; look again in a few seconds, it may be changing",
    fr="Vérifiez le pare-feu dans les deux sens ; regardez de nouveau dans quelques secondes, cela change peut-être",
)
STOPPED = Text(
    code="link.corosync-stopped", en="corosync does not run on {node}", fr="corosync ne tourne pas sur {node}"
)
STOPPED_FIX = Text(
    en="See why with /pve-cluster corosync log {node}", fr="Voyez pourquoi avec /pve-cluster corosync log {node}"
)
DISAGREE = Text(
    code="link.config-differs",
    en="The nodes' files do not list the same links",
    fr="Les fichiers des nœuds ne listent pas les mêmes liens",
)
DISAGREE_FIX = Text(
    en="Compare them with /pve-cluster corosync show", fr="Comparez-les avec /pve-cluster corosync show"
)
ONE_LINK = Text(
    code="link.no-redundancy",
    en="There is one link only: if its network fails, quorum is lost, and with HA the nodes reset",
    fr="Il n'y a qu'un lien : si son réseau tombe, le quorum est perdu, et avec HA les nœuds redémarrent",
)
ONE_LINK_FIX = Text(en="Plan a second link on another network", fr="Prévoyez un second lien sur un autre réseau")
NO_STATISTICS = Text(
    code="link.no-statistics",
    en="Link state, latency and MTU were not checked: transport {transport} has no link statistics",
    fr="L'état, la latence et le MTU des liens n'ont pas été vérifiés : le transport {transport} n'a pas de statistiques de lien",
)
NO_STATISTICS_FIX = Text(
    en="Check membership with /pve-cluster status", fr="Vérifiez les membres avec /pve-cluster status"
)
