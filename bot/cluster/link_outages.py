"""Links that are down between many nodes for one reason: between all of them, or between some and all others. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from bot.action import Finding, Level
from bot.cluster.link_ends import Pair
from bot.names import NodeName
from bot.text import Text

# Of so many each connection is told. By the nodes of the cluster, and not by what is down: the watch knows a thing by how it is told.
FEW_NODES = 4
Island = frozenset[NodeName]


@dataclass(frozen=True)
class Outage:
    """*nodes* reach none of *others* over *link*; neither are named where no two nodes reach each other."""

    link: int
    pairs: tuple[Pair, ...]
    nodes: Island = frozenset()
    others: Island = frozenset()


def outages(found: tuple[Pair, ...], lost: Collection[NodeName]) -> Iterator[Outage]:
    """*lost*: the nodes that nobody reaches, of which something else is told."""
    if len(_names(found)) <= FEW_NODES:
        return
    for link in sorted({pair.link for pair in found}):
        here = tuple(pair for pair in found if pair.link == link and not {pair.a, pair.b} & {*lost})
        islands = _islands(here)
        if here and len(islands) == len(_names(here)):
            yield Outage(link, here)
            continue
        for island in islands[1:]:
            between = tuple(pair for pair in here if (pair.a in island) is not (pair.b in island))
            yield Outage(link, between, island, _names(here) - island)


def finding(outage: Outage, carried: Collection[tuple[NodeName, NodeName]]) -> Finding:
    """*carried*: the nodes that any link connects, two by two."""
    is_carried = all((pair.a, pair.b) in carried for pair in outage.pairs)
    said, fix = _words(outage, is_carried=is_carried)
    return Finding(Level.WARNING if is_carried else Level.BAD, said.fill(link=outage.link), fix)


def _words(outage: Outage, *, is_carried: bool) -> tuple[Text, Text]:
    match sorted(outage.nodes):
        case []:
            return EVERYWHERE if is_carried else EVERYWHERE_CUT, EVERYWHERE_FIX
        case [node]:
            return (OF_NODE if is_carried else OF_NODE_CUT).fill(node=node), OF_NODE_FIX.fill(node=node)
        case nodes:
            sides = {"nodes": ", ".join(nodes), "others": ", ".join(sorted(outage.others))}
            return (PARTED if is_carried else PARTED_CUT).fill(**sides), PARTED_FIX


def _names(pairs: tuple[Pair, ...]) -> Island:
    return frozenset(name for pair in pairs for name in (pair.a, pair.b))


def _islands(pairs: tuple[Pair, ...]) -> list[Island]:
    """The nodes that reach each other, maybe over others, the most first. What nobody could say counts as connected."""
    islands = [frozenset({name}) for name in _names(pairs)]
    for pair in pairs:
        if pair.connected is not False or pair.one_sided:
            joined = [island for island in islands if island & {pair.a, pair.b}]
            islands = [*(island for island in islands if island not in joined), frozenset().union(*joined)]
    return sorted(islands, key=lambda island: (-len(island), min(island)))


EVERYWHERE = Text(
    code="link.down-everywhere",
    en="Link {link} is down between all nodes; another link carries the traffic",
    fr="Le lien {link} est coupé entre tous les nœuds ; un autre porte le trafic",
)
EVERYWHERE_CUT = Text(
    code="link.down-everywhere-no-fallback",
    en="Link {link} is down between all nodes, and no other link connects them all",
    fr="Le lien {link} est coupé entre tous les nœuds, et aucun autre ne les relie tous",
)
EVERYWHERE_FIX = Text(
    en="Check the switch of that network first, then the firewall of the nodes (UDP 5405 + link number)",
    fr="Vérifiez d'abord le commutateur de ce réseau, puis le pare-feu des nœuds (UDP 5405 + numéro du lien)",
)
OF_NODE = Text(
    code="link.down-on-node",
    en="Link {link} of {node} is down to all other nodes; another link carries the traffic",
    fr="Le lien {link} de {node} est coupé vers tous les autres nœuds ; un autre porte le trafic",
)
OF_NODE_CUT = Text(
    code="link.down-on-node-no-fallback",
    en="Link {link} of {node} is down to all other nodes, and no other link connects it to all of them",
    fr="Le lien {link} de {node} est coupé vers tous les autres nœuds, et aucun autre ne le relie à tous",
)
OF_NODE_FIX = Text(
    en="Check the cable of {node} on that network, its port on the switch and its firewall (UDP 5405 + link number)",
    fr="Vérifiez le câble de {node} sur ce réseau, son port du commutateur et son pare-feu (UDP 5405 + numéro du lien)",
)
PARTED = Text(
    code="link.partitioned",
    en="Link {link} is cut between {nodes} and {others}; another link carries the traffic",
    fr="Le lien {link} est coupé entre {nodes} et {others} ; un autre porte le trafic",
)
PARTED_CUT = Text(
    code="link.partitioned-no-fallback",
    en="Link {link} is cut between {nodes} and {others}, and no other link connects them all",
    fr="Le lien {link} est coupé entre {nodes} et {others}, et aucun autre ne les relie tous",
)
PARTED_FIX = Text(
    en="Check what is between the two on that network: the line between their switches, a router, a firewall (UDP 5405 + link number)",
    fr="Vérifiez ce qui sépare les deux sur ce réseau : la liaison entre leurs commutateurs, un routeur, un pare-feu (UDP 5405 + numéro du lien)",
)
