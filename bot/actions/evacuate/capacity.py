"""Whether the targets have the memory for what goes there, and what is left of each afterwards."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.evacuate import refusals
from bot.actions.evacuate.spread import Spread
from bot.actions.evacuate.told import gib, guests
from bot.names import NodeName
from bot.text import Text


def check(plan: Spread) -> Iterator[Finding]:
    """By what is in use there now, and all that the guests that run may take."""
    for target in plan.evac.targets:
        if plan.free(target) < 0:
            room = plan.evac.resources.nodes[target]
            needed, free = gib(plan.needed(target)), gib(max(0, room.memory - room.used))
            yield no(refusals.TOO_LITTLE_MEMORY.fill(target=target, needed=needed, free=free), LEAVE_SOME)


def told(plan: Spread) -> Iterator[Finding]:
    """What each target gets, and has left."""
    for target in plan.evac.targets:
        if coming := plan.arriving(target):
            yield _headroom(plan, target, len(coming))


def _headroom(plan: Spread, target: NodeName, count: int) -> Finding:
    room, there = plan.evac.resources.nodes[target], [one for one in plan.evac.resources.on(target) if one.runs]
    coming = [guest for guest in plan.arriving(target) if guest.runs]
    promised = sum(one.memory for one in there) + sum(guest.memory for guest in coming)
    cpus = sum(one.cpus for one in there) + sum(guest.resource.cpus for guest in coming if guest.resource)
    text = OVERCOMMITTED if promised > room.memory else HEADROOM
    filled = text.fill(
        target=target,
        guests=guests(count),
        left=gib(plan.free(target)),
        memory=gib(room.memory),
        promised=gib(promised),
        given=cpus,
        cpus=room.cpus,
    )
    return Finding(Level.WARNING if promised > room.memory else Level.NOTE, filled)


LEAVE_SOME = Text(
    en="Stop guests there or here, give more targets with --to, or let some stay with --keep",
    fr="Arrêtez des machines là-bas ou ici, donnez plus de cibles avec --to, ou laissez-en avec --keep",
)
HEADROOM = Text(
    code="evacuate.target-capacity",
    en="{target} gets {guests} and has {left} of {memory} left (its guests were promised {promised}, and {given} CPUs of {cpus})",
    fr="{target} reçoit {guests} et il lui reste {left} sur {memory} (ses machines se sont vu promettre {promised}, et {given} CPU "
    "sur {cpus})",
)
OVERCOMMITTED = Text(
    code="evacuate.memory-overcommitted",
    en="{target} gets {guests}, and its guests were then promised {promised} of {memory}: it does if they do not all take it "
    "({left} left by what they take now; {given} CPUs of {cpus})",
    fr="{target} reçoit {guests}, et ses machines se seront vu promettre {promised} sur {memory} : cela tient si toutes ne prennent "
    "pas tout ({left} restants d'après l'usage actuel ; {given} CPU sur {cpus})",
)
