"""What forbids `maintenance leave`, all of it at once, and what who asks must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.maintenance import standing, words
from bot.actions.maintenance.consequences import named, stay_away
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.refusals_leave import NOT_IN
from bot.text import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := standing.ground(args, facts):
        return bad
    found = [*standing.told(args, facts), *_is_in(args, facts)]
    return (
        found if any(one.blocks for one in found) else [*found, *standing.managed(facts), *_consequences(args, facts)]
    )


def _is_in(args: Args, facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and not facts.is_asked(args.node):
        yield no(NOT_IN.fill(node=args.node), BY_ITSELF if facts.is_in(args.node) else None)


def _consequences(args: Args, facts: Facts) -> Iterator[Finding]:
    node, back = args.node, facts.at_home(args.node)
    if not facts.views.online(node):
        yield Finding(Level.WARNING, OFF.fill(node=node))
    if facts.state is not None and facts.state.disarm:
        yield Finding(Level.WARNING, DISARMED.fill(state=facts.state.disarm), words.ARM)
    staying = facts.staying_away(node)
    yield from stay_away(staying, node)
    if back:
        yield Finding(Level.NOTE, BACK.fill(services=named(back), node=node))
    elif not staying:
        yield Finding(Level.NOTE, NOTHING_BACK)
    if containers := [sid for sid in back if sid.startswith("ct:")]:
        yield Finding(Level.WARNING, DOWNTIME.fill(services=named(containers)))


BY_ITSELF = Text(
    en="HA moves its services away because it shuts down (policy `migrate`): that ends by itself when it is back",
    fr="La HA en déplace les services parce qu'il s'arrête (politique `migrate`) : cela finit de soi-même à son retour",
)
OFF = Text(
    code="maintenance.leave-deferred",
    en="{node} is not in the ring: it is taken out as soon as it is back, and nothing moves before",
    fr="{node} n'est pas dans l'anneau : il en sort dès son retour, et rien ne bouge avant",
)
DISARMED = Text(
    code="maintenance.return-deferred",
    en="HA is {state}: nothing moves back before it is armed again",
    fr="La HA est {state} : rien ne revient avant qu'elle soit réarmée",
)
BACK = Text(
    code="maintenance.services-return",
    en="HA moves these back to {node} by itself: {services}",
    fr="La HA ramène elle-même ceux-ci sur {node} : {services}",
)
NOTHING_BACK = Text(
    code="maintenance.nothing-returns",
    en="HA has nothing that it moved away from there: nothing moves back, but it may be chosen again",
    fr="La HA n'a rien qu'elle en ait déplacé : rien ne revient, mais il peut de nouveau être choisi",
)
DOWNTIME = Text(
    code="maintenance.return-restarts-containers",
    en="Containers are shut down, moved and started again: {services}",
    fr="Les conteneurs sont arrêtés, déplacés et redémarrés : {services}",
)
