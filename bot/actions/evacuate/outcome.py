"""What is told after `evacuate`: where each guest is now, what is still on the node, and what comes next."""

from __future__ import annotations

from bot.action import Finding, Json, Level, Report, Table
from bot.actions.evacuate.consequences import STAYS, maintenance
from bot.actions.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.actions.evacuate.spread import spread
from bot.actions.evacuate.told import guests, names
from bot.cluster.resources import Resource
from bot.names import NodeName
from bot.text import Text, same

SETTLE_S = 40  # each node says every ten seconds what runs there (pvestatd)
Moves = tuple[tuple[Guest, NodeName], ...]


def report(args: Args, before: Facts, after: Facts) -> Report:
    evac = after.of(args)
    if not after.resources.by_node or not after.conditions.by_node:
        return Report(Level.UNKNOWN, NOT_SEEN.fill(node=args.node), next=(same("/pve-cluster nodes"),))
    moves = spread(before.of(args)).moves
    level, headline = _verdict(evac, moves)
    return Report(
        level,
        headline.fill(
            node=args.node,
            moved=guests(len(moves)),
            stopped=names(_stopped(evac, moves)),
            left=names(_left(evac, moves)),
        ),
        findings=(*_still_there(evac, moves), *maintenance(evac)),
        tables=(table(evac, moves),) if moves else (),
        next=(same("/pve-cluster nodes"),),
        data=data(evac, moves),
    )


def _verdict(evac: Evacuation, moves: Moves) -> tuple[Level, Text]:
    if _left(evac, moves):
        return Level.BAD, NOT_GONE
    if _stopped(evac, moves):
        return Level.WARNING, NOT_RUNNING
    if not moves:  # who saw it before has died; it is what is there that counts
        return (Level.WARNING, STILL_SOME) if evac.guests else (Level.GOOD, NONE_THERE)
    return Level.GOOD, (EMPTY if not evac.guests else MOVED)


def _left(evac: Evacuation, moves: Moves) -> list[Guest]:
    here = {guest.id for guest in evac.guests}
    return [guest for guest, _ in moves if guest.id in here]


def _stopped(evac: Evacuation, moves: Moves) -> list[Guest]:
    """They ran before, and are not seen to run now."""
    return [guest for guest, _ in moves if guest.runs and not _runs(evac.resources.guests.get(guest.id))]


def _runs(now: Resource | None) -> bool:
    return now is not None and now.runs


def _still_there(evac: Evacuation, moves: Moves) -> list[Finding]:
    ids = {guest.id for guest, _ in moves}
    others = [guest for guest in evac.guests if guest.id not in ids]
    return [Finding(Level.WARNING, STAYS.fill(node=evac.node, guests=names(others)))] if others else []


def table(evac: Evacuation, moves: Moves) -> Table:
    rows = tuple((guest.named, evac.node, *_now(evac.resources.guests.get(guest.id))) for guest, _ in moves)
    return Table((GUEST, FROM, TO, STATE), rows, title=WHERE)


def _now(now: Resource | None) -> tuple[str, str]:
    return (now.node, now.status) if now else ("?", "?")


def data(evac: Evacuation, moves: Moves) -> dict[str, Json]:
    known = evac.resources.guests
    return {
        "moved": {str(guest.id): known[guest.id].node for guest, _ in moves if guest.id in known},
        "on_node": [guest.id for guest in evac.guests],
    }


NOT_SEEN = Text(en="{node} does not say which guests are where", fr="{node} ne dit pas quelles machines sont où")
NOT_GONE = Text(en="Still on {node}: {left}", fr="Encore sur {node} : {left}")
NOT_RUNNING = Text(
    en="All have left {node}, but these ran before and are not seen to run now: {stopped}",
    fr="Toutes ont quitté {node}, mais celles-ci tournaient et ne sont pas vues en marche : {stopped}",
)
MOVED = Text(en="{moved} left {node}", fr="{moved} : départ de {node} accompli")
EMPTY = Text(
    en="{moved} left {node}; it has none any more", fr="{moved} : départ de {node} accompli ; il n'en a plus aucune"
)
NONE_THERE = Text(en="{node} has no guest any more", fr="{node} n'a plus aucune machine")
STILL_SOME = Text(en="{node} still has guests, as is said below", fr="{node} a encore des machines, dites plus bas")
WHERE = Text(en="Guests", fr="Machines")
GUEST = Text(en="Guest", fr="Machine")
FROM = Text(en="Was on", fr="Était sur")
TO = Text(en="Is on", fr="Est sur")
STATE = Text(en="State", fr="État")
