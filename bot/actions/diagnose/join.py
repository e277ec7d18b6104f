"""diagnose join NODE: what keeps a node from joining, or what an attempt at it has left half done."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.action import Asked, Finding, Level, Report
from bot.actions.diagnose.facts import Node
from bot.actions.diagnose.report import told
from bot.cluster.evidence import ranked
from bot.cluster.joining import further as joining_further
from bot.cluster.joining import words
from bot.cluster.joining.facts import Args, Facts
from bot.cluster.joining.joining import Joining
from bot.cluster.joining.obstacles import obstacles, unsure
from bot.cluster.joining.typed import Peer
from bot.names import NodeName
from bot.text import Text, same

# What a fix of a join is, as a command of ours.
ASKS: Mapping[str, str] = {words.RESET.code: "reset {node}", words.RESTORE.code: "diagnose quorum"}


def further(args: Node, facts: Facts) -> Asked:
    return joining_further.further(_joining(args.node, facts).args, facts)


def report(args: Node, facts: Facts, _after: Facts) -> Report:
    joining = _joining(args.node, facts)
    found = ranked(_asking(finding, args.node) for finding in _found(joining))
    done = joining.new in joining.views.ids or any(finding.blocks for finding in found)
    command = f"/pve-cluster join {joining.args.member} --node {args.node}"
    made = told("join", found, NOTHING.fill(node=args.node))
    return made if done else replace(made, next=(same(command),))


def _found(joining: Joining) -> Iterator[Finding]:
    if joining.new in joining.views.ids:
        yield from _listed(joining)
        return
    yield from unsure(joining) or obstacles(joining)


def _listed(joining: Joining) -> Iterator[Finding]:
    """A member already, by the cluster's list: then its corosync is what is to be looked at."""
    node, quorum = joining.new, joining.facts.quorum
    own, values = quorum.by_node.get(node), {"node": node, "cluster": joining.views.name}
    if own and own.view and own.view.quorate and joining.views.online(node):
        yield Finding(Level.GOOD, MEMBER.fill(**values))
        return
    why = quorum.silent.get(node, NO_VIEW)
    yield Finding(Level.BAD, HALF.fill(why=why, **values), HALF_FIX.fill(node=node), True, f"diagnose corosync {node}")


def _joining(node: NodeName, facts: Facts) -> Joining:
    """Through the first member with quorum; where there is none, what is missing is said of the first that is there."""
    joining = Joining(Args(Peer(str(node)), node=node), facts)
    able = [one for one in joining.members if (view := joining.views.seen.get(one)) and view.quorate]
    member = next(iter([*able, *joining.members]), node)
    return Joining(Args(Peer(str(member)), node=node), facts)


def _asking(found: Finding, node: NodeName) -> Finding:
    ask = ASKS.get(found.fix.code, "").format(node=node) if found.fix else ""
    return replace(found, ask=found.ask or ask)


NOTHING = Text(
    en="Nothing that was seen keeps {node} from joining", fr="Rien de ce qui a été vu n'empêche {node} de joindre"
)
MEMBER = Text(
    code="diagnose.already-member",
    en="{node} is a member of {cluster} already, in its ring and with quorum",
    fr="{node} est déjà membre de {cluster}, dans son anneau et avec quorum",
)
HALF = Text(
    code="diagnose.join-incomplete",
    en="{cluster} lists {node} as a member, but it is not in its ring with quorum ({why}): a join that broke half-way, or its "
    "corosync is down",
    fr="{cluster} liste {node} comme membre, mais il n'est pas dans son anneau avec quorum ({why}) : jonction interrompue, ou "
    "corosync arrêté",
)
HALF_FIX = Text(
    en="First why its corosync is not there: /pve-cluster diagnose corosync {node}. If that join is to be undone: "
    "/pve-cluster remove {node} with it off, then /pve-cluster reset {node}",
    fr="D'abord pourquoi son corosync n'y est pas : /pve-cluster diagnose corosync {node}. Pour annuler cette jonction : "
    "/pve-cluster remove {node} une fois éteint, puis /pve-cluster reset {node}",
)
NO_VIEW = Text(en="its own corosync says so", fr="son propre corosync le dit")
