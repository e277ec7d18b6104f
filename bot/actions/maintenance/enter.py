"""`maintenance enter NODE`: have HA move its services off a node and keep them off."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.maintenance import checks, impact, messages, steps
from bot.actions.maintenance.checks import (
    DISARMED,
)
from bot.actions.maintenance.facts import MAINTENANCE, ONLINE, Args, Facts
from bot.actions.maintenance.impact import (
    UNMANAGED_GUESTS,
    MigrationForecast,
    evacuate_args,
    format_guest,
    format_list,
    may_run,
    pinned_warning,
    suggest_evacuate,
)
from bot.actions.maintenance.reporting import STATE_UNKNOWN, build_report
from bot.core.action import Finding, ReminderSpec, Report, Severity, Step, blocker
from bot.core.i18n import Text, UserError, verbatim


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := checks.check_prerequisites(args, facts):
        return bad
    room = MigrationForecast(args.node, facts)
    found = [
        *checks.check_ha_ready(args, facts),
        *facts.offerable(_check_node(args, facts)),
        *_check_targets(args, room),
    ]
    # The impact is irrelevant if the request is refused.
    return (
        found
        if any(finding.blocks for finding in found)
        else [*found, *checks.manager_notes(facts), *impact.describe_impact(room)]
    )


def _check_node(args: Args, facts: Facts) -> Iterator[Finding]:
    node, state = args.node, facts.state
    if not facts.views.online(node):
        yield blocker(OFFLINE.format(node=node), POWER_ON)
    if state is not None and state.disarm:
        yield blocker(DISARMED.format(state=state.disarm), messages.ARM if facts.accepts_commands else None)
    known = state.nodes.get(node, ONLINE) if state else ONLINE
    if facts.is_requested(node):
        yield blocker(ALREADY_IN_MAINTENANCE.format(node=node), LEAVE, ask=messages.leave_command(node))
    elif facts.is_in_maintenance(node):
        yield blocker(ALREADY_IN_MAINTENANCE.format(node=node))
    elif facts.views.online(node) and known not in {ONLINE, MAINTENANCE}:
        yield blocker(FENCED.format(node=node, state=known), WAIT)


def _check_targets(args: Args, room: MigrationForecast) -> Iterator[Finding]:
    """Require a node that can take the services, and warn about other nodes in maintenance."""
    facts = room.facts
    others = [node for node in facts.maintenance_nodes if node != args.node]
    if not room.others:
        reason = (
            " · ".join(f"{node}: {_unavailable_reason(node, facts)}" for node in facts.nodes if node != args.node)
            or "–"
        )
        yield blocker(NO_TARGETS.format(others=verbatim(reason)), BRING_BACK)
    elif others:
        yield Finding(
            Severity.WARNING,
            OTHERS_IN_MAINTENANCE.format(nodes=", ".join(others), left=", ".join(room.others)),
            ONE_BY_ONE,
        )


def _unavailable_reason(node: str, facts: Facts) -> str:
    if node in facts.maintenance_nodes:
        return MAINTENANCE
    state = facts.state.nodes.get(node, "") if facts.state else ""
    return state if state and state != ONLINE else "offline"


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """Request maintenance and wait for the services to leave, except those pinned by HA rules."""
    sids = MigrationForecast(args.node, facts).leaving
    return steps.request_step(args, facts, steps.ENTER, REQUEST_TITLE), steps.wait_step(args, facts, steps.ENTER, sids)


def describe_undo(args: Args, _facts: Facts) -> Text:
    return steps.undo_command(messages.leave_command(args.node))


def remind(args: Args, facts: Facts) -> Report | None:
    """Return a reminder while the node is in maintenance, or None once it has left.

    Raises:
        UserError: The current state cannot be read.
    """
    if facts.views.best is None or not facts.views.best.quorate or facts.state is None or facts.lrm_statuses is None:
        raise UserError(MAINTENANCE_UNKNOWN.format(node=args.node))
    if args.node not in facts.views.ids or not facts.is_requested(args.node):
        return None
    away = [sid for sid in facts.returning_services(args.node) if facts.node_of(sid) != args.node]
    found = [Finding(Severity.WARNING, DISPLACED.format(services=format_list(away), node=args.node))] if away else []
    master = facts.master_problem
    end = master or Finding(Severity.NOTE, END_MAINTENANCE, ask=messages.leave_command(args.node))
    return Report(
        Severity.WARNING,
        STILL_IN_MAINTENANCE.format(node=args.node, cluster=facts.views.name),
        findings=(*found, end),
        next=(messages.STATUS,)
        if master
        else (messages.slash_command(messages.leave_command(args.node)), messages.STATUS),
    )


REMINDER = ReminderSpec(of=lambda args: args.node, remind=remind)


def report(args: Args, before: Facts, after: Facts) -> Report:
    """Report which services moved and which guests remain on the node."""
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
    """Report pending migrations and the guests that HA will not move."""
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


def failure_report(args: Args, before: Facts, after: Facts) -> Report:
    """Report the state after a failed step. Nothing is rolled back, and HA carries out any queued request."""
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


OFFLINE = Text(
    code="maintenance.node-offline",
    en="{node} is not in the ring: nothing can be moved away from it, and HA recovers its services by itself",
    fr="{node} n'est pas dans l'anneau : rien ne peut en être déplacé, et la HA récupère ses services d'elle-même",
)
FENCED = Text(
    code="maintenance.node-unavailable",
    en="HA takes {node} for “{state}”, not for online: it would not go into maintenance",
    fr="La HA tient {node} pour « {state} », pas en ligne : il n'entrerait pas en maintenance",
)
ALREADY_IN_MAINTENANCE = Text(
    code="maintenance.already-enabled",
    en="{node} is in maintenance already, or about to be",
    fr="{node} est déjà en maintenance, ou en train d'y entrer",
)
NO_TARGETS = Text(
    code="maintenance.no-target",
    en="No other node could take its services: {others}",
    fr="Aucun autre nœud ne pourrait prendre ses services : {others}",
)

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
OTHERS_IN_MAINTENANCE = Text(
    code="maintenance.other-nodes",
    en="In maintenance already: {nodes}. Only {left} would take services",
    fr="Déjà en maintenance : {nodes}. Seuls {left} prendraient des services",
)
ONE_BY_ONE = Text(
    en="One node at a time is the safe way: see /pve-cluster maintenance",
    fr="Un nœud à la fois est le plus sûr : voir /pve-cluster maintenance",
)

SUMMARY = Text(
    en="Put {node}, of {cluster}, into HA's maintenance mode",
    fr="Mettre {node}, de {cluster}, en mode maintenance de la HA",
)
REQUEST_TITLE = Text(
    en="Tell HA that {node} goes into maintenance: it moves its services away",
    fr="Dire à la HA que {node} entre en maintenance : elle en déplace ses services",
)
MAINTENANCE_UNKNOWN = Text(
    en="Whether {node} is still in maintenance cannot be seen now",
    fr="On ne voit pas si {node} est encore en maintenance",
)
STILL_IN_MAINTENANCE = Text(
    en="{node}, of {cluster}, is still in maintenance: HA places nothing there",
    fr="{node}, de {cluster}, est encore en maintenance : la HA n'y place rien",
)
DISPLACED = Text(
    code="maintenance.services-away",
    en="Away from {node} meanwhile, and back when it ends: {services}",
    fr="Hors de {node} entre-temps, et de retour à la fin : {services}",
)
END_MAINTENANCE = Text(
    code="maintenance.reminder", en="If the work there is done, end it:", fr="Si le travail y est fini, mettez-y fin :"
)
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
PINNED_REMAIN = Text(
    en="{node} is in maintenance, but HA rules keep services running on it",
    fr="{node} est en maintenance, mais des règles HA y maintiennent des services",
)
