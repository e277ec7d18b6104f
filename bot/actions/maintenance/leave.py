"""`maintenance leave NODE`: make a node available to HA again and wait for its services to return."""

from collections.abc import Iterator

from bot.actions.maintenance.reporting import STATE_UNKNOWN, build_report
from bot.cluster.fitness import Part
from bot.cluster.operations.disk_copies import plan_copies
from bot.cluster.operations.maintenance import checks, impact, messages, steps
from bot.cluster.operations.maintenance.facts import Args, Facts
from bot.cluster.operations.maintenance.impact import arriving_services, no_failback_note
from bot.cluster.placement.ha_moves import check_arrivals
from bot.cluster.placement.transfer import copied_disks
from bot.cluster.pve.guests import protected
from bot.core import overrides
from bot.core.action import Finding, Json, Report, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import format_list


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := checks.check_prerequisites(args, facts):
        return bad
    findings = [
        *checks.check_ha_ready(args, facts),
        *_check_requested(args, facts),
        *_check_fitness(args, facts),
        *protected.check_migration(facts.protected, arriving_services(args.node, facts)),
    ]
    if any(finding.blocks for finding in findings):
        return findings
    return overrides.with_offer(
        [*findings, *checks.manager_notes(facts), *_impact(args, facts)], "maintenance leave", args
    )


def _check_requested(args: Args, facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and not facts.is_requested(args.node):
        yield blocker(
            NOT_IN_MAINTENANCE.format(node=args.node), SHUTDOWN_POLICY if facts.is_in_maintenance(args.node) else None
        )


def _check_fitness(args: Args, facts: Facts) -> Iterator[Finding]:
    """Require the node's LRM, which ends the mode, and those that migrate the guests back."""
    fitness = facts.views.fitness.without(Part.SYNC)
    if not facts.views.online(args.node):
        return
    sources = {facts.node_of(sid) for sid in arriving_services(args.node, facts)} - {args.node}
    yield from (fitness.check_target if sources else fitness.check_source)(args.node, by_ha=True)
    for source in sorted(sources):
        yield from fitness.check_source(source, by_ha=True)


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
    arriving = arriving_services(node, facts)
    yield from impact.check_way_back(node, facts, arriving)
    if facts.views.online(node):  # otherwise, the boot check follows
        yield from check_arrivals(facts.model, node, [*filter(facts.views.online, facts.nodes)], arriving)


def find_moved_guests(args: Args, facts: Facts) -> list[int]:
    names = (sid.partition(":")[2] for sid in arriving_services(args.node, facts))
    return [int(name) for name in names if name.isdecimal()]


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """End maintenance. Skip the wait if the node is offline or HA is disarmed, as HA then acts later."""
    guests = [*filter(None, map(facts.guest_of, sorted(arriving_services(args.node, facts))))]
    copies = plan_copies(facts.model, {args.node: guests}, args.accept)
    request = steps.request_step(args, facts, steps.LEAVE, steps.LEAVE_TITLE, copies)
    if not facts.views.online(args.node) or (facts.state and facts.state.disarm):
        return (request,)
    # The pools are checked once the disks have arrived, also those of the guests that a rule draws to the node.
    copied = (guest.sid for guest in guests if copied_disks(facts.model, guest, args.node))
    sids = tuple(sorted({*facts.returning_services(args.node), *copied}))
    return request, steps.wait_step(args, facts, steps.LEAVE, sids), *copies.check_steps(request.on)


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    return {**steps.preconditions(args, facts), "back": [*facts.returning_services(args.node)]}


def describe_undo(args: Args, _facts: Facts) -> Text:
    return steps.undo_command(messages.enter_command(args.node))


def failure_report(args: Args, before: Facts, after: Facts) -> Report:
    """Report the state after a failed step, and offer a retry if HA did not get the request."""
    level, text = _leave_outcome(args, before, after)
    findings = (*after.explain_moves(after.approved_services("back")), *_failback_findings(args, before, after))
    if level is Severity.BAD:
        findings = (
            Finding(
                Severity.NOTE, LEAVE_NOT_REQUESTED.format(node=args.node), command=messages.leave_command(args.node)
            ),
            *findings,
        )
    return build_report(args, after, Severity.WARNING if level is Severity.GOOD else level, text, findings)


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
    if _down_services(args, before, after):
        return Severity.WARNING, LEFT_WITH_GUESTS_DOWN
    return Severity.GOOD, ENDED if after.staying_away(args.node) else LEFT


def _down_services(args: Args, before: Facts, after: Facts) -> list[str]:
    sids = (*before.returning_services(args.node), *after.approved_services("back"))
    return impact.down_services(before, after, sids)


def _not_returned(args: Args, before: Facts, after: Facts) -> list[str]:
    """Return the services that should be back but are not. After a bot restart, `before` is `after`."""
    known = after.state.services if after.state else {}
    wanted = sorted({*before.returning_services(args.node), *after.returning_services(args.node)})
    return [sid for sid in wanted if sid in known and after.node_of(sid) != args.node]


def _failback_findings(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    missing = _not_returned(args, before, after)
    were_away = (sid for sid in before.returning_services(args.node) if before.node_of(sid) != args.node)
    if back := [sid for sid in were_away if after.node_of(sid) == args.node]:
        yield Finding(Severity.GOOD, RETURNED.format(services=format_list(back)))
    yield from no_failback_note(
        {sid: reason for sid, reason in after.staying_away(args.node).items() if sid not in missing}, args.node
    )
    if down := _down_services(args, before, after):
        yield Finding(Severity.WARNING, impact.NOT_RUNNING.format(services=format_list(down)), impact.SEE_HA_STATUS)
    if missing:
        locations = [f"{sid} ({after.node_of(sid)}, {after.state_label(sid)})" for sid in missing]
        yield Finding(Severity.WARNING, NOT_RETURNED.format(services=format_list(locations), node=args.node), SEE_RULES)


NOT_IN_MAINTENANCE = Text("{node} is not in maintenance", code="maintenance.not-enabled")

SHUTDOWN_POLICY = Text("The node is shutting down with policy `migrate`. That state clears when it is back online")
NODE_OFFLINE = Text(
    "{node} is offline. It leaves maintenance when it is back online; nothing migrates until then",
    code="maintenance.leave-deferred",
)
DISARMED = Text("HA is {state}: nothing migrates back until it is rearmed", code="maintenance.return-deferred")
WILL_RETURN = Text(
    "HA migrates {services} back to {node}", code="maintenance.services-return", traits=FindingTrait.CAUTION
)
NOTHING_RETURNS = Text(
    "No HA resources migrate back, but HA can place guests on the node again", code="maintenance.nothing-returns"
)
DOWNTIME = Text(
    "Containers restart and are down while they migrate: {services}",
    code="maintenance.return-restarts-containers",
    traits=FindingTrait.DOWNTIME,
)

SUMMARY = Text("Take {node} ({cluster}) out of HA maintenance mode")
LEAVE_NOT_REQUESTED = Text(
    "HA did not receive the command: {node} is still in maintenance. You can try again",
    code="maintenance.still-enabled",
)
LEFT = Text("{node} is out of maintenance, and its HA resources are back")
LEFT_WITH_GUESTS_DOWN = Text("{node} is out of maintenance, but some of its HA resources are not running")
NOT_LEFT = Text("{node} is still in maintenance")
LEAVE_PENDING = Text("{node} is still leaving maintenance")
LEAVES_AT_BOOT = Text("{node} is offline and leaves maintenance when it is back online")
FAILBACK_INCOMPLETE = Text("{node} is out of maintenance, but some HA resources are not back")
RETURNED = Text("Migrated back: {services}", code="maintenance.services-returned")
NOT_RETURNED = Text("Not back on {node}: {services}", code="maintenance.return-pending")
SEE_RULES = Text(
    "HA migrates them back when it can, unless a rule or an admin has placed them elsewhere: {suggestion}"
).suggest("ha status")
ENDED = Text("{node} is out of maintenance")
