"""MERGED

What forbids `maintenance enter`.

What forbids `maintenance enter`, all of it at once, and what who asks must know.

maintenance enter NODE: HA moves its services away from NODE, and places none there until somebody ends it.

Whether a node that was put into maintenance still is, asked of the cluster: what the reminder says.
"""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.maintenance import checks, impact, messages, steps
from bot.actions.maintenance.checks import (
    ASLEEP,
    DISARMED,
    NO_QUORUM,
    NO_SUCH_NODE,
    NO_TELLER,
    NO_VIEW,
    NOT_KNOWN,
    TOO_OLD,
)
from bot.actions.maintenance.facts import MAINTENANCE, ONLINE, Args, Facts
from bot.actions.maintenance.impact import MigrationForecast, format_list
from bot.core.action import Finding, Json, ReminderSpec, Report, Severity, Step, blocker
from bot.core.i18n import Text, UserError, verbatim

__all__ = [
    "ALREADY",
    "ASLEEP",
    "DISARMED",
    "FENCED",
    "NOBODY_ELSE",
    "NOT_KNOWN",
    "NO_QUORUM",
    "NO_SUCH_NODE",
    "NO_TELLER",
    "NO_VIEW",
    "OFFLINE",
    "TOO_OLD",
]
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
ALREADY = Text(
    code="maintenance.already-enabled",
    en="{node} is in maintenance already, or about to be",
    fr="{node} est déjà en maintenance, ou en train d'y entrer",
)
NOBODY_ELSE = Text(
    code="maintenance.no-target",
    en="No other node could take its services: {others}",
    fr="Aucun autre nœud ne pourrait prendre ses services : {others}",
)


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := checks.check_prerequisites(args, facts):
        return bad
    room = MigrationForecast(args.node, facts)
    found = [
        *checks.check_ha_ready(args, facts),
        *facts.offerable(_check_node(args, facts)),
        *_check_targets(args, room),
    ]
    # Of a cluster that cannot do it, nothing follows.
    return (
        found
        if any(one.blocks for one in found)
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
        yield blocker(ALREADY.format(node=node), LEAVE, ask=messages.leave_command(node))
    elif facts.is_in_maintenance(node):
        yield blocker(ALREADY.format(node=node))
    elif facts.views.online(node) and known not in {ONLINE, MAINTENANCE}:
        yield blocker(FENCED.format(node=node, state=known), WAIT)


def _check_targets(args: Args, room: MigrationForecast) -> Iterator[Finding]:
    """Who else is in maintenance, and that somebody is left."""
    facts = room.facts
    others = [node for node in facts.maintenance_nodes if node != args.node]
    if not room.others:
        why = (
            " · ".join(f"{node}: {_unavailable_reason(node, facts)}" for node in facts.nodes if node != args.node)
            or "–"
        )
        yield blocker(NOBODY_ELSE.format(others=verbatim(why)), BRING_BACK)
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


predict_votes = steps.predict_votes


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """What HA's rules keep there is not waited for."""
    sids = MigrationForecast(args.node, facts).leaving
    return steps.request_step(args, facts, steps.ENTER, REQUEST_TITLE), steps.wait_step(args, facts, steps.ENTER, sids)


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    return steps.preconditions(args, facts)


def describe_undo(args: Args, _facts: Facts) -> Text:
    return steps.undo_command(messages.leave_command(args.node))


SUMMARY = Text(
    en="Put {node}, of {cluster}, into HA's maintenance mode",
    fr="Mettre {node}, de {cluster}, en mode maintenance de la HA",
)
REQUEST_TITLE = Text(
    en="Tell HA that {node} goes into maintenance: it moves its services away",
    fr="Dire à la HA que {node} entre en maintenance : elle en déplace ses services",
)


def remind(args: Args, facts: Facts) -> Report | None:
    """None: it is over. Raise `Refused` where nobody can say."""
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
