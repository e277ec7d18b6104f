"""What is told afterwards, and what is left where a step did not succeed: who is where, and what HA has yet to do."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, Report
from bot.actions.maintenance import words
from bot.actions.maintenance.consequences import STAY, described, evacuate, evacuate_args, named, pinned, stay_away
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.room import Room, may_run
from bot.actions.maintenance.table import data, table
from bot.text import Text

SETTLE_S = 30  # HA's manager writes every 10 s


def entered(args: Args, before: Facts, after: Facts) -> Report:
    """*before*: where what has moved was."""
    level, text = _entering(args, after)
    return _report(args, after, level, text, (*_moved(args, before, after), *_there(args, after)))


def _entering(args: Args, after: Facts) -> tuple[Level, Text]:
    if after.state is None or after.managers is None:
        return Level.UNKNOWN, NOT_SEEN
    if not after.is_in(args.node):
        return (Level.WARNING, ON_ITS_WAY) if after.is_asked(args.node) else (Level.BAD, NOT_IN)
    room = Room(args.node, after)
    if room.others and room.stuck() and not room.leaving:
        return Level.WARNING, PINNED_REMAIN
    return (Level.WARNING, NOT_EMPTY) if after.moving(args.node) else (Level.GOOD, ENTERED)


def _moved(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    moved = [f"{sid} → {after.where(sid)}" for sid in before.moving(args.node) if after.where(sid) != args.node]
    if moved:
        yield Finding(Level.GOOD, MOVED.fill(services=named(moved)))


def _there(args: Args, after: Facts) -> Iterator[Finding]:
    """What is still on the node: what HA has yet to move, and what it does not."""
    room = Room(args.node, after)
    stuck = room.stuck() if room.others else ()
    if stuck:
        yield pinned(room, stuck)
    if still := [f"{sid} ({after.told_state(sid)})" for sid in room.moving if sid not in stuck]:
        yield Finding(Level.WARNING, STILL.fill(services=named(still)), LOOK_TASKS.fill(node=args.node))
    if running := [described(guest) for guest in room.staying() if may_run(guest)]:
        text = STAY.fill(node=args.node, guests=named(running))
        yield Finding(Level.WARNING, text, evacuate(room), ask=f"evacuate {evacuate_args(room)}")


def left(args: Args, before: Facts, after: Facts) -> Report:
    """After `maintenance enter`: nothing goes back by itself, and HA goes on with what it was told."""
    level, text = _entering(args, after)
    found = (*_moved(args, before, after), *_there(args, after))
    if after.is_asked(args.node) or after.is_in(args.node):
        found = (Finding(Level.NOTE, GOES_ON.fill(node=args.node), BACK_OUT, ask=words.leave(args.node)), *found)
    elif level is Level.BAD:
        found = (Finding(Level.NOTE, UNTOUCHED.fill(node=args.node), ask=words.enter(args.node)), *found)
    return _report(args, after, Level.WARNING if level is Level.GOOD else level, text, found)


def left_over(args: Args, before: Facts, after: Facts) -> Report:
    """After `maintenance leave`."""
    level, text = _leaving(args, before, after)
    found = tuple(_away(args, before, after))
    if level is Level.BAD:
        found = (Finding(Level.NOTE, STILL_IN.fill(node=args.node), ask=words.leave(args.node)), *found)
    return _report(args, after, Level.WARNING if level is Level.GOOD else level, text, found)


def gone(args: Args, before: Facts, after: Facts) -> Report:
    level, text = _leaving(args, before, after)
    return _report(args, after, level, text, tuple(_away(args, before, after)))


def _leaving(args: Args, before: Facts, after: Facts) -> tuple[Level, Text]:
    if after.state is None or after.managers is None:
        return Level.UNKNOWN, NOT_SEEN
    if after.is_asked(args.node):
        return Level.BAD, NOT_OUT
    if after.is_in(args.node):
        return Level.WARNING, WHEN_BACK if not after.views.online(args.node) else ON_ITS_WAY_OUT
    if _missing(args, before, after):
        return Level.WARNING, NOT_BACK
    return Level.GOOD, ENDED if after.staying_away(args.node) else LEFT


def _missing(args: Args, before: Facts, after: Facts) -> list[str]:
    """What was to come back and is elsewhere; *before* is the same as *after* where that look was lost."""
    known = after.state.services if after.state else {}
    wanted = sorted({*before.at_home(args.node), *after.at_home(args.node)})
    return [sid for sid in wanted if sid in known and after.where(sid) != args.node]


def _away(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    missing = _missing(args, before, after)
    if back := [sid for sid in before.at_home(args.node) if after.where(sid) == args.node]:
        yield Finding(Level.GOOD, BACK.fill(services=named(back)))
    yield from stay_away(
        {sid: why for sid, why in after.staying_away(args.node).items() if sid not in missing}, args.node
    )
    if missing:
        there = [f"{sid} ({after.where(sid)}, {after.told_state(sid)})" for sid in missing]
        yield Finding(Level.WARNING, AWAY.fill(services=named(there), node=args.node), LOOK_RULES)


def _report(args: Args, after: Facts, level: Level, text: Text, found: tuple[Finding, ...]) -> Report:
    next_ = (words.typed(words.leave(args.node)),) if after.is_asked(args.node) else ()
    if master := after.master_problem:
        found, next_ = (master, *after.offerable(found)), ()
    return Report(
        level,
        text.fill(node=args.node),
        findings=found,
        tables=(table(after),),
        next=(*next_, words.STATUS),
        data={"node": args.node, "in_maintenance": after.is_in(args.node), **data(after)},
    )


NOT_SEEN = Text(en="No node says now what HA does", fr="Aucun nœud ne dit maintenant ce que fait la HA")
ENTERED = Text(
    en="{node} is in maintenance, and HA has nothing left there to move",
    fr="{node} est en maintenance, et la HA n'a plus rien à y déplacer",
)
NOT_EMPTY = Text(
    en="{node} is in maintenance, and not everything has moved away yet",
    fr="{node} est en maintenance, et tout n'en est pas encore parti",
)
ON_ITS_WAY = Text(
    en="HA was told, and {node} is not in maintenance yet",
    fr="La HA est prévenue, et {node} n'est pas encore en maintenance",
)
NOT_IN = Text(en="{node} is not in maintenance", fr="{node} n'est pas en maintenance")
MOVED = Text(code="maintenance.services-moved", en="Moved: {services}", fr="Déplacés : {services}")
STILL = Text(
    code="maintenance.migration-pending",
    en="HA has yet to move: {services}",
    fr="La HA doit encore déplacer : {services}",
)
LOOK_TASKS = Text(
    en="It tries again by itself. Why it takes long: the tasks of {node} in the web interface, or journalctl -u pve-ha-lrm there",
    fr="Elle réessaie d'elle-même. Pourquoi c'est long : les tâches de {node} dans l'interface web, ou journalctl -u pve-ha-lrm là-bas",
)
GOES_ON = Text(
    code="maintenance.continues",
    en="HA was told and goes on by itself: {node} stays in maintenance until that is ended",
    fr="La HA est prévenue et continue d'elle-même : {node} reste en maintenance jusqu'à ce qu'on y mette fin",
)
BACK_OUT = Text(en="To take it back:", fr="Pour revenir en arrière :")
UNTOUCHED = Text(
    code="maintenance.not-requested",
    en="HA was not told: nothing has moved, and {node} may be asked for again",
    fr="La HA n'a pas été prévenue : rien n'a bougé, et on peut redemander {node}",
)
STILL_IN = Text(
    code="maintenance.still-enabled",
    en="HA was not told that it is over: {node} is still in maintenance; asking again is safe",
    fr="La HA n'a pas été prévenue de la fin : {node} est encore en maintenance ; redemander est sans danger",
)
LEFT = Text(
    en="{node} is out of maintenance, and what HA had moved away is back",
    fr="{node} n'est plus en maintenance, et ce que la HA avait déplacé est revenu",
)
NOT_OUT = Text(en="{node} is still in maintenance", fr="{node} est encore en maintenance")
ON_ITS_WAY_OUT = Text(
    en="HA was told, and {node} is still on its way out of maintenance",
    fr="La HA est prévenue, et {node} n'est pas encore sorti de maintenance",
)
WHEN_BACK = Text(
    en="HA was told: {node}, which is off, is out of maintenance as soon as it is back",
    fr="La HA est prévenue : {node}, éteint, sortira de maintenance dès son retour",
)
NOT_BACK = Text(
    en="{node} is out of maintenance, and not everything is back there",
    fr="{node} n'est plus en maintenance, et tout n'y est pas revenu",
)
BACK = Text(code="maintenance.services-returned", en="Back: {services}", fr="Revenus : {services}")
AWAY = Text(
    code="maintenance.return-pending", en="Not back on {node}: {services}", fr="Pas revenus sur {node} : {services}"
)
LOOK_RULES = Text(
    en="HA moves them when it can, unless a rule or somebody placed them anew meanwhile: /pve-cluster ha status",
    fr="La HA les déplace dès qu'elle peut, sauf si une règle ou quelqu'un les a placés autrement : /pve-cluster ha status",
)
ENDED = Text(en="{node} is out of maintenance", fr="{node} n'est plus en maintenance")
PINNED_REMAIN = Text(
    en="{node} is in maintenance, but HA rules keep services running on it",
    fr="{node} est en maintenance, mais des règles HA y maintiennent des services",
)
