"""What forbids `build NAME`: all of every host at once; and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from bot.action import Finding, no
from bot.actions.build import refusals
from bot.actions.build.building import Building
from bot.actions.build.facts import Args, Facts
from bot.actions.build.outcome import outcome
from bot.actions.build.typed import NodeLinks
from bot.cluster.creating import check as creating
from bot.cluster.joining import check as joining
from bot.cluster.joining.check_node import of_node
from bot.cluster.joining.consequences import EVEN, ODD
from bot.cluster.joining.joining import Joining
from bot.cluster.joining.obstacles import unsure_of_new
from bot.text import Text, counted


def check(args: Args, facts: Facts) -> list[Finding]:
    building = Building(args, facts)
    return [*_typed(args)] or _once(_found(building))


def _typed(args: Args) -> Iterator[Finding]:
    first, *others = args.nodes
    names = [each.node for each in args.nodes]
    for node in sorted({name for name in names if names.count(name) > 1}):
        yield no(refusals.TWICE.fill(node=node), NAME_ONCE)
    for other in others:
        if len(other.links) != len(first.links):
            values = {"node": other.node, "links": _count(other), "first": first.node, "wanted": _count(first)}
            yield no(refusals.OTHER_LINKS.fill(**values), SAME_NUMBER)


def _count(of: NodeLinks) -> Text:
    return counted(len(of.links), en=("address", "addresses"), fr=("adresse", "adresses"))


def _found(building: Building) -> Iterator[Finding]:
    yield from _there(building)
    if not building.there:
        yield from creating.check(*building.creating)
    for each in building.joinings:
        yield from _joins(building, each)
    yield from outcome(building)


def _there(building: Building) -> Iterator[Finding]:
    name = building.args.name
    if building.there and not building.coming:
        nodes = ", ".join(each.node for each in building.there)
        yield no(refusals.ALL_THERE.fill(name=name, nodes=nodes), SEE_STATUS)
    for each in building.there:
        conf = building.facts.conf.by_node.get(each.node)
        own = conf.nodes[each.node].addresses if conf and each.node in conf.nodes else each.links
        if dict(own) != dict(each.links):
            values = {"node": each.node, "name": name, "own": ",".join(own.values())}
            fix = AS_IT_IS.fill(node=each.node, own=values["own"])
            yield no(refusals.OTHER_ADDRESSES.fill(**values, typed=",".join(each.links.values())), fix)


def _joins(building: Building, joining_: Joining) -> Iterator[Finding]:
    """Of who joins a host that does not answer, only what it says itself."""
    if building.first.node not in building.facts.identity.by_node:
        yield from unsure_of_new(joining_) or of_node(joining_)
        return
    for found in joining.check(joining_.args, joining_.facts):
        if found.text.code not in {EVEN.code, ODD.code}:  # of a cluster that is not whole yet
            yield found


def _once(found: Iterable[Finding]) -> list[Finding]:
    """Each sentence once, whichever host it was found on; what forbids before what does not."""
    kept: dict[str, Finding] = {}
    for each in sorted(found, key=lambda finding: not finding.blocks):
        kept.setdefault(each.text.to("en"), each)
    return [*kept.values()]


NAME_ONCE = Text(en="Name each host once", fr="Nommez chaque hôte une seule fois")
SAME_NUMBER = Text(
    en="Give all of them as many addresses, in the order of the links",
    fr="Donnez à tous autant d'adresses, dans l'ordre des liens",
)
SEE_STATUS = Text(en="See how they are: /pve-cluster status", fr="Voyez leur état : /pve-cluster status")
AS_IT_IS = Text(en="Type it as it is: {node}={own}", fr="Tapez-le tel qu'il est : {node}={own}")
