"""What forbids `links test`, all of it at once, and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.links import refusals_failover as refusals
from bot.actions.links.failover_facts import PASSIVE, Args, Facts, Failover
from bot.cluster import ha_standing
from bot.cluster.conf_rewrite import RELOAD
from bot.cluster.ha import Ha
from bot.cluster.ha_standing import HA_UNKNOWN
from bot.cluster.link_cut import DELETE, TABLE
from bot.cluster.views import CONFIGURE, silences
from bot.text import Text, same


def check(args: Args, facts: Facts) -> list[Finding]:
    test = Failover.of(args, facts)
    return [*_of_file(args, test)] or [*_of_node(args, test)] or [*_standing(args, test), *_told(args, test)]


def _of_file(args: Args, test: Failover) -> Iterator[Finding]:
    """What makes every other question moot."""
    conf = test.known
    if conf is None:
        yield no(refusals.NO_CLUSTER)
        return
    if args.node not in conf.nodes:
        yield no(refusals.NO_SUCH_NODE.fill(node=args.node, cluster=conf.name, known=", ".join(conf.nodes)))
    if args.link not in conf.links:
        yield no(refusals.NO_SUCH_LINK.fill(link=args.link, known=", ".join(map(str, conf.links))))


def _of_node(args: Args, test: Failover) -> Iterator[Finding]:
    facts = test.facts
    asked = (facts.quorum, facts.conf, facts.stats, facts.tables, facts.running, facts.ha, facts.lrm)
    for why in silences(*asked).get(args.node, ()):
        yield no(refusals.SILENT.fill(node=args.node, why=why))
    known = facts.quorum.by_node.get(args.node)
    if known is None and args.node not in facts.quorum.silent:
        yield no(refusals.NOT_CONFIGURED.fill(node=args.node), CONFIGURE.fill(node=args.node))
    if known is not None and known.view is None:
        yield no(refusals.NOT_RUNNING.fill(node=args.node), START.fill(node=args.node))


def _standing(args: Args, test: Failover) -> Iterator[Finding]:
    yield from _of_links(args, test)
    yield from _of_quorum(args, test)
    yield from _of_tools(args, test)
    yield from _of_ha(args, test)
    if args.seconds * 1000 <= test.token_ms:
        yield no(refusals.TOO_SHORT.fill(seconds=args.seconds, token=test.token_ms), LONGER)
    for node, ping in test.late.items():
        yield no(refusals.LATE_TIMERS.fill(node=node, ping=ping, token=test.token_ms), RELOAD)


def _of_links(args: Args, test: Failover) -> Iterator[Finding]:
    if len(test.conf.links) == 1:
        yield no(refusals.ONE_LINK.fill(link=args.link, node=args.node), ADD)
    elif alone := test.alone_with():
        yield no(refusals.OTHERS_DOWN.fill(node=args.node, peers=", ".join(alone)), LOOK)
    if down := test.down_to():
        yield no(refusals.LINK_DOWN.fill(link=args.link, node=args.node, peers=", ".join(down)), LOOK)
    if test.transport != "udp":
        yield no(refusals.OTHER_TRANSPORT.fill(link=args.link, transport=test.transport))
    elif not test.is_plain:
        yield no(refusals.NO_ADDRESS.fill(link=args.link))


def _of_quorum(args: Args, test: Failover) -> Iterator[Finding]:
    view = test.view
    if not view.quorate:
        yield no(refusals.NO_QUORUM.fill(node=args.node))
        return
    rest = view.total - sum(member.votes for member in view.members if member.id == view.node_id)
    device = view.qdevice.cast if view.qdevice else 0
    if rest < view.needed:
        yield no(refusals.NO_MARGIN.fill(link=args.link, node=args.node, rest=rest, needed=view.needed))
    elif rest - device < view.needed:
        yield Finding(Level.WARNING, DEVICE_DECIDES.fill(node=args.node))


def _of_tools(args: Args, test: Failover) -> Iterator[Finding]:
    tables = test.facts.tables.by_node[args.node]
    if tables.names is None:
        yield no(refusals.NO_NFT.fill(node=args.node), INSTALL.fill(node=args.node))
    elif tables.has_test:
        yield no(refusals.LEFT_OVER.fill(node=args.node, table=TABLE), REMOVE.fill(node=args.node, command=DELETE))


def _of_ha(args: Args, test: Failover) -> Iterator[Finding]:
    if not test.facts.ha.by_node:
        yield Finding(Level.WARNING, HA_UNKNOWN)
    armed = ha_standing.armed(test.facts.ha, test.facts.lrm, test.facts.clock)
    if args.node in armed:
        yield no(refusals.FENCED.fill(node=args.node), DISARM)
    elif armed:
        nodes = ", ".join(sorted(armed))
        yield Finding(Level.WARNING, ARMED.fill(nodes=nodes, seconds=Ha.WATCHDOG_S))


def _told(args: Args, test: Failover) -> Iterator[Finding]:
    if test.is_plain:
        cut = test.cut(args.seconds)
        ends = {"own": cut.own, "others": ", ".join(cut.others), "port": cut.port}
        yield Finding(Level.NOTE, CUTS.fill(node=args.node, **ends))
    if test.link_mode != PASSIVE:
        yield Finding(Level.WARNING, NO_TIME.fill(mode=test.link_mode))
    unseen = [peer for peer in test.peers if test.connected(peer, args.node, args.link) is None]
    if unseen:
        yield Finding(Level.WARNING, UNSEEN.fill(peers=", ".join(unseen)))


START = Text(en="/pve-cluster corosync start --node {node}", fr="/pve-cluster corosync start --node {node}")
ADD = Text(
    en="A second link makes a cluster outlive a dead switch: /pve-cluster help network",
    fr="Un second lien fait survivre un cluster à un commutateur mort : /pve-cluster help network",
)
LOOK = same("/pve-cluster links status")
LONGER = Text(en="Give it more: --seconds", fr="Donnez-lui plus : --seconds")
INSTALL = Text(en="On {node}: apt-get install nftables", fr="Sur {node} : apt-get install nftables")
REMOVE = Text(
    en="It goes by itself as soon as its test ends; if none runs, on {node}: {command}",
    fr="Elle part d'elle-même dès que son test finit ; si aucun ne tourne, sur {node} : {command}",
)
DISARM = Text(
    en="Disarm HA meanwhile: /pve-cluster ha disarm; afterwards: /pve-cluster ha arm",
    fr="Désarmez la HA le temps du test : /pve-cluster ha disarm ; ensuite : /pve-cluster ha arm",
)
ARMED = Text(
    code="links.test-ha-armed",
    en="HA is armed on {nodes}: if more goes wrong than one node, they reset themselves {seconds} s after the quorum is lost",
    fr="La HA est armée sur {nodes} : s'il arrive pire que la perte d'un nœud, ils se réinitialisent {seconds} s après la perte du quorum",
)
DEVICE_DECIDES = Text(
    code="links.test-depends-on-qdevice",
    en="If the test cuts {node} off, the QDevice decides which side keeps the quorum",
    fr="Si le test isole {node}, le QDevice décide quel côté garde le quorum",
)
CUTS = Text(
    code="links.test-scope",
    en="Only UDP port {port} between {own} ({node}) and {others} is cut, both ways; SSH, storage, migration and guests on that network are not",
    fr="Seul le port UDP {port} entre {own} ({node}) et {others} est coupé, dans les deux sens ; pas SSH, le stockage, la migration ni les machines de ce réseau",
)
NO_TIME = Text(
    code="links.test-not-timed",
    en="With link_mode {mode} several links carry at once: whether the others carry on is seen, and no time of a switch-over",
    fr="Avec link_mode {mode} plusieurs liens portent à la fois : on verra si les autres continuent, et aucune durée de bascule",
)
UNSEEN = Text(
    code="links.test-peers-unknown",
    en="How the links look from {peers} is not known: nothing was heard from there",
    fr="On ne sait pas comment {peers} voit les liens : rien n'en est parvenu",
)
