"""MERGED

Each node of the cluster: in the ring or not, what HA takes it for, in maintenance or not, and which services it has there.

What is told afterwards, and what is left where a step did not succeed: who is where, and what HA has yet to do.
"""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.maintenance import messages
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.impact import (
    UNMANAGED_GUESTS,
    MigrationForecast,
    evacuate_args,
    format_guest,
    format_list,
    may_run,
    no_failback_note,
    pinned_warning,
    suggest_evacuate,
)
from bot.core.action import Cell, Finding, Json, Report, Severity, Table
from bot.core.i18n import Text
from bot.core.names import NodeName


def node_table(facts: Facts) -> Table:
    columns = (
        messages.NODE,
        messages.RING,
        messages.HA_STATE,
        messages.MAINTENANCE,
        messages.SERVICES,
        messages.RETURNING,
    )
    return Table(columns, tuple(_row(node, facts) for node in facts.nodes))


def _row(node: NodeName, facts: Facts) -> tuple[Cell, ...]:
    online = facts.views.online(node)
    ring: Cell = messages.UNKNOWN if online is None else messages.YES if online else messages.NO
    says = facts.state.nodes.get(node, "–") if facts.state else "–"
    back = [sid for sid in facts.returning_services(node) if facts.node_of(sid) != node]
    return (
        node,
        ring,
        says,
        maintenance_label(node, facts),
        format_list(facts.services_on(node)) or "–",
        format_list(back) or "–",
    )


def maintenance_label(node: NodeName, facts: Facts) -> Text:
    """What is wished of it, and what its own part of HA says."""
    if facts.state is None or facts.lrm_statuses is None:
        return messages.UNKNOWN
    if facts.is_requested(node):
        return messages.YES if facts.is_in_maintenance(node) else messages.ENTERING
    return messages.LEAVING if facts.is_in_maintenance(node) else messages.NO


def report_data(facts: Facts) -> dict[str, Json]:
    asked = facts.state.asked if facts.state else frozenset[str]()
    return {
        "asked": [*sorted(asked)],
        "maintenance": {node: facts.is_in_maintenance(node) for node in facts.nodes},
        "services": {node: [*facts.services_on(node)] for node in facts.nodes},
        "to_come_back": {node: [*facts.returning_services(node)] for node in facts.nodes},
    }


SETTLE_S = 30  # HA's manager writes every 10 s


def report_enter(args: Args, before: Facts, after: Facts) -> Report:
    """*before*: where what has moved was."""
    level, text = _enter_outcome(args, after)
    return build_report(
        args, after, level, text, (*_moved_findings(args, before, after), *_remaining_findings(args, after))
    )


def _enter_outcome(args: Args, after: Facts) -> tuple[Severity, Text]:
    if after.state is None or after.lrm_statuses is None:
        return Severity.UNKNOWN, STATE_UNKNOWN
    if not after.is_in_maintenance(args.node):
        return (Severity.WARNING, ENTER_PENDING) if after.is_requested(args.node) else (Severity.BAD, NOT_ENTERED)
    room = MigrationForecast(args.node, after)
    if room.others and room.pinned_services() and not room.leaving:
        return Severity.WARNING, PINNED_REMAIN
    return (Severity.WARNING, NOT_EMPTY) if after.movable_services(args.node) else (Severity.GOOD, ENTERED)


def _moved_findings(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    moved = [
        f"{sid} → {after.node_of(sid)}" for sid in before.movable_services(args.node) if after.node_of(sid) != args.node
    ]
    if moved:
        yield Finding(Severity.GOOD, MOVED.format(services=format_list(moved)))


def _remaining_findings(args: Args, after: Facts) -> Iterator[Finding]:
    """What is still on the node: what HA has yet to move, and what it does not."""
    room = MigrationForecast(args.node, after)
    stuck = room.pinned_services() if room.others else ()
    if stuck:
        yield pinned_warning(room, stuck)
    if still := [f"{sid} ({after.state_label(sid)})" for sid in room.moving if sid not in stuck]:
        yield Finding(
            Severity.WARNING, MOVES_PENDING.format(services=format_list(still)), SEE_TASKS.format(node=args.node)
        )
    if running := [format_guest(guest) for guest in room.staying() if may_run(guest)]:
        text = UNMANAGED_GUESTS.format(node=args.node, guests=format_list(running))
        yield Finding(Severity.WARNING, text, suggest_evacuate(room), ask=f"evacuate {evacuate_args(room)}")


def report_enter_failure(args: Args, before: Facts, after: Facts) -> Report:
    """After `maintenance enter`: nothing goes back by itself, and HA goes on with what it was told."""
    level, text = _enter_outcome(args, after)
    found = (*_moved_findings(args, before, after), *_remaining_findings(args, after))
    if after.is_requested(args.node) or after.is_in_maintenance(args.node):
        found = (
            Finding(
                Severity.NOTE, HA_CONTINUES.format(node=args.node), BACK_OUT, ask=messages.leave_command(args.node)
            ),
            *found,
        )
    elif level is Severity.BAD:
        found = (
            Finding(Severity.NOTE, ENTER_NOT_REQUESTED.format(node=args.node), ask=messages.enter_command(args.node)),
            *found,
        )
    return build_report(args, after, Severity.WARNING if level is Severity.GOOD else level, text, found)


def report_leave_failure(args: Args, before: Facts, after: Facts) -> Report:
    """After `maintenance leave`."""
    level, text = _leave_outcome(args, before, after)
    found = tuple(_failback_findings(args, before, after))
    if level is Severity.BAD:
        found = (
            Finding(Severity.NOTE, LEAVE_NOT_REQUESTED.format(node=args.node), ask=messages.leave_command(args.node)),
            *found,
        )
    return build_report(args, after, Severity.WARNING if level is Severity.GOOD else level, text, found)


def report_leave(args: Args, before: Facts, after: Facts) -> Report:
    level, text = _leave_outcome(args, before, after)
    return build_report(args, after, level, text, tuple(_failback_findings(args, before, after)))


def _leave_outcome(args: Args, before: Facts, after: Facts) -> tuple[Severity, Text]:
    if after.state is None or after.lrm_statuses is None:
        return Severity.UNKNOWN, STATE_UNKNOWN
    if after.is_requested(args.node):
        return Severity.BAD, NOT_LEFT
    if after.is_in_maintenance(args.node):
        return Severity.WARNING, LEAVES_AT_BOOT if not after.views.online(args.node) else LEAVE_PENDING
    if _not_returned(args, before, after):
        return Severity.WARNING, FAILBACK_INCOMPLETE
    return Severity.GOOD, ENDED if after.staying_away(args.node) else LEFT


def _not_returned(args: Args, before: Facts, after: Facts) -> list[str]:
    """What was to come back and is elsewhere; *before* is the same as *after* where that look was lost."""
    known = after.state.services if after.state else {}
    wanted = sorted({*before.returning_services(args.node), *after.returning_services(args.node)})
    return [sid for sid in wanted if sid in known and after.node_of(sid) != args.node]


def _failback_findings(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    missing = _not_returned(args, before, after)
    if back := [sid for sid in before.returning_services(args.node) if after.node_of(sid) == args.node]:
        yield Finding(Severity.GOOD, RETURNED.format(services=format_list(back)))
    yield from no_failback_note(
        {sid: why for sid, why in after.staying_away(args.node).items() if sid not in missing}, args.node
    )
    if missing:
        there = [f"{sid} ({after.node_of(sid)}, {after.state_label(sid)})" for sid in missing]
        yield Finding(Severity.WARNING, NOT_RETURNED.format(services=format_list(there), node=args.node), SEE_RULES)


def build_report(args: Args, after: Facts, level: Severity, text: Text, found: tuple[Finding, ...]) -> Report:
    next_ = (messages.slash_command(messages.leave_command(args.node)),) if after.is_requested(args.node) else ()
    if master := after.master_problem:
        found, next_ = (master, *after.offerable(found)), ()
    return Report(
        level,
        text.format(node=args.node),
        findings=found,
        tables=(node_table(after),),
        next=(*next_, messages.STATUS),
        data={"node": args.node, "in_maintenance": after.is_in_maintenance(args.node), **report_data(after)},
    )


STATE_UNKNOWN = Text(en="No node says now what HA does", fr="Aucun nœud ne dit maintenant ce que fait la HA")
ENTERED = Text(
    en="{node} is in maintenance, and HA has nothing left there to move",
    fr="{node} est en maintenance, et la HA n'a plus rien à y déplacer",
)
NOT_EMPTY = Text(
    en="{node} is in maintenance, and not everything has moved away yet",
    fr="{node} est en maintenance, et tout n'en est pas encore parti",
)
ENTER_PENDING = Text(
    en="HA was told, and {node} is not in maintenance yet",
    fr="La HA est prévenue, et {node} n'est pas encore en maintenance",
)
NOT_ENTERED = Text(en="{node} is not in maintenance", fr="{node} n'est pas en maintenance")
MOVED = Text(code="maintenance.services-moved", en="Moved: {services}", fr="Déplacés : {services}")
MOVES_PENDING = Text(
    code="maintenance.migration-pending",
    en="HA has yet to move: {services}",
    fr="La HA doit encore déplacer : {services}",
)
SEE_TASKS = Text(
    en="It tries again by itself. Why it takes long: the tasks of {node} in the web interface, or journalctl -u pve-ha-lrm there",
    fr="Elle réessaie d'elle-même. Pourquoi c'est long : les tâches de {node} dans l'interface web, ou journalctl -u pve-ha-lrm là-bas",
)
HA_CONTINUES = Text(
    code="maintenance.continues",
    en="HA was told and goes on by itself: {node} stays in maintenance until that is ended",
    fr="La HA est prévenue et continue d'elle-même : {node} reste en maintenance jusqu'à ce qu'on y mette fin",
)
BACK_OUT = Text(en="To take it back:", fr="Pour revenir en arrière :")
ENTER_NOT_REQUESTED = Text(
    code="maintenance.not-requested",
    en="HA was not told: nothing has moved, and {node} may be asked for again",
    fr="La HA n'a pas été prévenue : rien n'a bougé, et on peut redemander {node}",
)
LEAVE_NOT_REQUESTED = Text(
    code="maintenance.still-enabled",
    en="HA was not told that it is over: {node} is still in maintenance; asking again is safe",
    fr="La HA n'a pas été prévenue de la fin : {node} est encore en maintenance ; redemander est sans danger",
)
LEFT = Text(
    en="{node} is out of maintenance, and what HA had moved away is back",
    fr="{node} n'est plus en maintenance, et ce que la HA avait déplacé est revenu",
)
NOT_LEFT = Text(en="{node} is still in maintenance", fr="{node} est encore en maintenance")
LEAVE_PENDING = Text(
    en="HA was told, and {node} is still on its way out of maintenance",
    fr="La HA est prévenue, et {node} n'est pas encore sorti de maintenance",
)
LEAVES_AT_BOOT = Text(
    en="HA was told: {node}, which is off, is out of maintenance as soon as it is back",
    fr="La HA est prévenue : {node}, éteint, sortira de maintenance dès son retour",
)
FAILBACK_INCOMPLETE = Text(
    en="{node} is out of maintenance, and not everything is back there",
    fr="{node} n'est plus en maintenance, et tout n'y est pas revenu",
)
RETURNED = Text(code="maintenance.services-returned", en="Back: {services}", fr="Revenus : {services}")
NOT_RETURNED = Text(
    code="maintenance.return-pending", en="Not back on {node}: {services}", fr="Pas revenus sur {node} : {services}"
)
SEE_RULES = Text(
    en="HA moves them when it can, unless a rule or somebody placed them anew meanwhile: /pve-cluster ha status",
    fr="La HA les déplace dès qu'elle peut, sauf si une règle ou quelqu'un les a placés autrement : /pve-cluster ha status",
)
ENDED = Text(en="{node} is out of maintenance", fr="{node} n'est plus en maintenance")
PINNED_REMAIN = Text(
    en="{node} is in maintenance, but HA rules keep services running on it",
    fr="{node} est en maintenance, mais des règles HA y maintiennent des services",
)
