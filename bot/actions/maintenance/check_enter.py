"""What forbids `maintenance enter`, all of it at once, and what who asks must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.maintenance import consequences, standing, words
from bot.actions.maintenance.facts import IN, ONLINE, Args, Facts
from bot.actions.maintenance.refusals_enter import ALREADY, DISARMED, FENCED, NOBODY_ELSE, OFFLINE
from bot.actions.maintenance.room import Room
from bot.text import Text, same


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := standing.ground(args, facts):
        return bad
    room = Room(args.node, facts)
    found = [*standing.told(args, facts), *facts.offerable(_node(args, facts)), *_others(args, room)]
    # Of a cluster that cannot do it, nothing follows.
    return found if any(one.blocks for one in found) else [*found, *standing.managed(facts), *consequences.of(room)]


def _node(args: Args, facts: Facts) -> Iterator[Finding]:
    node, state = args.node, facts.state
    if not facts.views.online(node):
        yield no(OFFLINE.fill(node=node), POWER_ON)
    if state is not None and state.disarm:
        yield no(DISARMED.fill(state=state.disarm), words.ARM if facts.accepts_commands else None)
    known = state.nodes.get(node, ONLINE) if state else ONLINE
    if facts.is_asked(node):
        yield no(ALREADY.fill(node=node), LEAVE, ask=words.leave(node))
    elif facts.is_in(node):
        yield no(ALREADY.fill(node=node))
    elif facts.views.online(node) and known not in {ONLINE, IN}:
        yield no(FENCED.fill(node=node, state=known), WAIT)


def _others(args: Args, room: Room) -> Iterator[Finding]:
    """Who else is in maintenance, and that somebody is left."""
    facts = room.facts
    others = [node for node in facts.others_in if node != args.node]
    if not room.others:
        why = " · ".join(f"{node}: {_why(node, facts)}" for node in facts.nodes if node != args.node) or "–"
        yield no(NOBODY_ELSE.fill(others=same(why)), BRING_BACK)
    elif others:
        yield Finding(Level.WARNING, OTHERS_IN.fill(nodes=", ".join(others), left=", ".join(room.others)), ONE_BY_ONE)


def _why(node: str, facts: Facts) -> str:
    if node in facts.others_in:
        return IN
    state = facts.state.nodes.get(node, "") if facts.state else ""
    return state if state and state != ONLINE else "offline"


LEAVE = Text(en="To take it out again:", fr="Pour l'en sortir :")
POWER_ON = Text(
    en="See whether it has power and network; what HA does meanwhile: /pve-cluster status",
    fr="Voyez s'il a du courant et du réseau ; ce que fait la HA entre-temps : /pve-cluster status",
)
WAIT = Text(
    en="HA recovers its services first, which takes minutes: /pve-cluster ha status",
    fr="La HA récupère d'abord ses services, en quelques minutes : /pve-cluster ha status",
)
BRING_BACK = Text(
    en="Bring another node back, or out of its maintenance: /pve-cluster maintenance",
    fr="Ramenez un autre nœud, ou sortez-le de sa maintenance : /pve-cluster maintenance",
)
OTHERS_IN = Text(
    code="maintenance.other-nodes",
    en="In maintenance already: {nodes}. Only {left} would take services",
    fr="Déjà en maintenance : {nodes}. Seuls {left} prendraient des services",
)
ONE_BY_ONE = Text(
    en="One node at a time is the safe way: see /pve-cluster maintenance",
    fr="Un nœud à la fois est le plus sûr : voir /pve-cluster maintenance",
)
