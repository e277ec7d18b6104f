"""`maintenance leave NODE`: make a node available to HA again and wait for its services to return."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.maintenance import checks, messages, steps
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.impact import format_list, no_failback_note
from bot.actions.maintenance.reporting import STATE_UNKNOWN, build_report
from bot.core.action import Finding, Json, Report, Severity, Step, blocker
from bot.core.i18n import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := checks.check_prerequisites(args, facts):
        return bad
    found = [*checks.check_ha_ready(args, facts), *_check_requested(args, facts)]
    return (
        found
        if any(finding.blocks for finding in found)
        else [*found, *checks.manager_notes(facts), *_impact(args, facts)]
    )


def _check_requested(args: Args, facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and not facts.is_requested(args.node):
        yield blocker(
            NOT_IN_MAINTENANCE.format(node=args.node), SHUTDOWN_POLICY if facts.is_in_maintenance(args.node) else None
        )


def _impact(args: Args, facts: Facts) -> Iterator[Finding]:
    node, back = args.node, facts.returning_services(args.node)
    if not facts.views.online(node):
        yield Finding(Severity.WARNING, NODE_OFFLINE.format(node=node))
    if facts.state is not None and facts.state.disarm:
        yield Finding(Severity.WARNING, DISARMED.format(state=facts.state.disarm), messages.ARM)
    staying = facts.staying_away(node)
    yield from no_failback_note(staying, node)
    if back:
        yield Finding(Severity.NOTE, WILL_RETURN.format(services=format_list(back), node=node))
    elif not staying:
        yield Finding(Severity.NOTE, NOTHING_RETURNS)
    if containers := [sid for sid in back if sid.startswith("ct:")]:
        yield Finding(Severity.WARNING, DOWNTIME.format(services=format_list(containers)))


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """End maintenance. Skip the wait if the node is offline or HA is disarmed, as HA then acts later."""
    request = steps.request_step(args, facts, steps.LEAVE, REQUEST_TITLE)
    if not facts.views.online(args.node) or (facts.state and facts.state.disarm):
        return (request,)
    return request, steps.wait_step(args, facts, steps.LEAVE, facts.returning_services(args.node))


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    return {**steps.preconditions(args, facts), "back": [*facts.returning_services(args.node)]}


def describe_undo(args: Args, _facts: Facts) -> Text:
    return steps.undo_command(messages.enter_command(args.node))


def failure_report(args: Args, before: Facts, after: Facts) -> Report:
    """Report the state after a failed step, and offer a retry if HA did not get the request."""
    level, text = _leave_outcome(args, before, after)
    found = tuple(_failback_findings(args, before, after))
    if level is Severity.BAD:
        found = (
            Finding(Severity.NOTE, LEAVE_NOT_REQUESTED.format(node=args.node), ask=messages.leave_command(args.node)),
            *found,
        )
    return build_report(args, after, Severity.WARNING if level is Severity.GOOD else level, text, found)


def report(args: Args, before: Facts, after: Facts) -> Report:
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
    """Return the services that should be back but are not. After a bot restart, `before` is `after`."""
    known = after.state.services if after.state else {}
    wanted = sorted({*before.returning_services(args.node), *after.returning_services(args.node)})
    return [sid for sid in wanted if sid in known and after.node_of(sid) != args.node]


def _failback_findings(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    missing = _not_returned(args, before, after)
    if back := [sid for sid in before.returning_services(args.node) if after.node_of(sid) == args.node]:
        yield Finding(Severity.GOOD, RETURNED.format(services=format_list(back)))
    yield from no_failback_note(
        {sid: reason for sid, reason in after.staying_away(args.node).items() if sid not in missing}, args.node
    )
    if missing:
        locations = [f"{sid} ({after.node_of(sid)}, {after.state_label(sid)})" for sid in missing]
        yield Finding(Severity.WARNING, NOT_RETURNED.format(services=format_list(locations), node=args.node), SEE_RULES)


NOT_IN_MAINTENANCE = Text(
    code="maintenance.not-enabled", en="{node} is not in maintenance", fr="{node} n'est pas en maintenance"
)

SHUTDOWN_POLICY = Text(
    en="HA moves its services away because it shuts down (policy `migrate`): that ends by itself when it is back",
    fr="La HA en déplace les services parce qu'il s'arrête (politique `migrate`) : cela finit de soi-même à son retour",
)
NODE_OFFLINE = Text(
    code="maintenance.leave-deferred",
    en="{node} is not in the ring: it is taken out as soon as it is back, and nothing moves before",
    fr="{node} n'est pas dans l'anneau : il en sort dès son retour, et rien ne bouge avant",
)
DISARMED = Text(
    code="maintenance.return-deferred",
    en="HA is {state}: nothing moves back before it is armed again",
    fr="La HA est {state} : rien ne revient avant qu'elle soit réarmée",
)
WILL_RETURN = Text(
    code="maintenance.services-return",
    en="HA moves these back to {node} by itself: {services}",
    fr="La HA ramène elle-même ceux-ci sur {node} : {services}",
)
NOTHING_RETURNS = Text(
    code="maintenance.nothing-returns",
    en="HA has nothing that it moved away from there: nothing moves back, but it may be chosen again",
    fr="La HA n'a rien qu'elle en ait déplacé : rien ne revient, mais il peut de nouveau être choisi",
)
DOWNTIME = Text(
    code="maintenance.return-restarts-containers",
    en="Containers are shut down, moved and started again: {services}",
    fr="Les conteneurs sont arrêtés, déplacés et redémarrés : {services}",
)

SUMMARY = Text(
    en="Take {node}, of {cluster}, out of HA's maintenance mode",
    fr="Sortir {node}, de {cluster}, du mode maintenance de la HA",
)
REQUEST_TITLE = Text(
    en="Tell HA that the maintenance of {node} is over",
    fr="Dire à la HA que la maintenance de {node} est finie",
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
