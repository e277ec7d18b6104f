"""`maintenance enter NODE`: have HA move its services off a node and keep them off."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.actions.maintenance.reporting import STATE_UNKNOWN, build_report
from bot.cluster.fitness import Part
from bot.cluster.health import changes
from bot.cluster.health.changes import CardFacts
from bot.cluster.health.ha.migrations import keeps_guest_down
from bot.cluster.operations.disk_copies import plan_copies
from bot.cluster.operations.maintenance import checks, impact, messages, steps
from bot.cluster.operations.maintenance.checks import (
    DISARMED,
)
from bot.cluster.operations.maintenance.facts import MAINTENANCE, ONLINE, Args, Facts, followup_facts
from bot.cluster.operations.maintenance.impact import (
    UNMANAGED_GUESTS,
    MigrationForecast,
    evacuate_args,
    format_guest,
    may_run,
    pinned_warning,
    suggest_evacuate,
)
from bot.cluster.pve.guests import protected
from bot.cluster.quorum.qnetd_choice import rival_power_reads
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import (
    NOT_QUERIED,
    Finding,
    FollowupReads,
    PerNode,
    ReminderSpec,
    Report,
    Severity,
    Step,
    blocker,
    followups_in,
)
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName, format_list


def check(args: Args, facts: Facts) -> list[Finding]:
    if bad := checks.check_prerequisites(args, facts):
        return bad
    room = MigrationForecast(args.node, facts)
    findings = [
        *checks.check_ha_ready(args, facts),
        *facts.offerable(_check_node(args, facts)),
        *_check_targets(args, room),
        *facts.views.fitness.without(Part.SYNC).check_source(args.node, by_ha=True),
        *facts.views.fitness.check_ha_targets({sid: room.allowed_targets(sid) for sid in room.leaving}),
        *protected.check_migration(facts.protected, room.leaving),
    ]
    if any(finding.blocks for finding in findings):  # the impact is then irrelevant
        return findings
    findings += (*checks.manager_notes(facts), *impact.describe_impact(room), *impact.check_ceph(room))
    return overrides.with_offer(findings, "maintenance enter", args)


@dataclass(frozen=True)
class EnterFacts(Facts):
    dependencies: CardFacts = field(kw_only=True)
    rival_power: PerNode[BmcState] = field(default=NOT_QUERIED, kw_only=True)

    @cached_property
    def views(self) -> ClusterViews:
        return replace(super().views, bmc=self.rival_power)


def followup_with_health(args: Args, facts: EnterFacts) -> FollowupReads:
    is_planning = not facts.approved and not facts.is_requested(args.node)
    health = changes.followup_facts(facts.dependencies) if is_planning else {}
    return {**followup_facts(args, facts), **followups_in("dependencies", health), **rival_power_reads(facts.views)}


def check_with_health(args: Args, facts: EnterFacts) -> list[Finding]:
    """Add the health findings on the guests that move, their storages and the nodes that may receive them."""
    findings = check(args, facts)
    if checks.check_prerequisites(args, facts):
        return findings
    room = MigrationForecast(args.node, facts)
    needs = changes.Dependencies(
        args.node,
        guests=tuple(guest.id for guest in room.guests),
        storages=tuple(sorted({storage for guest in room.guests for storage in guest.storages})),
        targets=_allowed_targets(room),
    )
    return [*findings, *changes.check_dependencies(facts.dependencies, needs, said=findings)]


def _allowed_targets(room: MigrationForecast) -> tuple[NodeName, ...]:
    return tuple(sorted({node for sid in room.leaving for node in room.allowed_targets(sid)}))


def find_receivers(args: Args, facts: Facts) -> tuple[NodeName, ...]:
    return _allowed_targets(MigrationForecast(args.node, facts))


def find_guests(args: Args, facts: Facts) -> list[int]:
    return [guest.id for guest in MigrationForecast(args.node, facts).guests]


def _check_node(args: Args, facts: Facts) -> Iterator[Finding]:
    node, state = args.node, facts.state
    if not facts.views.online(node):
        yield blocker(OFFLINE.format(node=node), POWER_ON)
    if state is not None and state.disarm:
        yield blocker(DISARMED.format(state=state.disarm), messages.ARM if facts.accepts_commands else None)
    known = state.nodes.get(node, ONLINE) if state else ONLINE
    if facts.is_requested(node):
        yield blocker(
            ALREADY_IN_MAINTENANCE.format(node=node), LEAVE.format(node=node), command=messages.leave_command(node)
        )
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
    forecast = MigrationForecast(args.node, facts)
    copies = plan_copies(facts.model, forecast.arrivals, args.accept)
    request = steps.request_step(args, facts, steps.ENTER, steps.ENTER_TITLE, copies)
    return request, steps.wait_step(args, facts, steps.ENTER, forecast.leaving), *copies.check_steps(request.on)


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
    warnings = [Finding(Severity.WARNING, DISPLACED.format(services=format_list(away), node=args.node))] if away else []
    master = facts.master_problem
    end = master or Finding(Severity.NOTE, END_MAINTENANCE, command=messages.leave_command(args.node))
    return Report(
        Severity.WARNING,
        STILL_IN_MAINTENANCE.format(node=args.node, cluster=facts.views.name),
        findings=(*warnings, end),
        next=(messages.STATUS,)
        if master
        else (messages.slash_command(messages.leave_command(args.node)), messages.STATUS),
    )


REMINDER: ReminderSpec[Args, EnterFacts] = ReminderSpec(of=lambda args: args.node, remind=remind)


def report(args: Args, before: Facts, after: Facts) -> Report:
    """Report which services moved and which guests remain on the node."""
    level, text = _enter_outcome(args, after)
    if level is Severity.GOOD and _down_services(args, before, after):
        level, text = Severity.WARNING, ENTERED_WITH_GUESTS_DOWN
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


def _down_services(args: Args, before: Facts, after: Facts) -> list[str]:
    sids = (*before.movable_services(args.node), *after.approved_services("services"))
    return impact.down_services(before, after, (sid for sid in sids if after.node_of(sid) != args.node))


def _moved_findings(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    moved = [
        f"{sid} → {after.node_of(sid)}" for sid in before.movable_services(args.node) if after.node_of(sid) != args.node
    ]
    if moved:
        yield Finding(Severity.GOOD, MOVED.format(services=format_list(moved)))
    if down := _down_services(args, before, after):
        yield Finding(Severity.WARNING, impact.NOT_RUNNING.format(services=format_list(down)), impact.SEE_HA_STATUS)


def _remaining_findings(args: Args, after: Facts) -> Iterator[Finding]:
    """Report pending migrations and the guests that HA will not move."""
    room = MigrationForecast(args.node, after)
    stuck = room.pinned_services() if room.others else ()
    if stuck:
        yield pinned_warning(room, stuck)
    if still := [f"{sid} ({after.state_label(sid)})" for sid in room.moving if sid not in stuck]:
        yield Finding(
            Severity.WARNING,
            MOVES_PENDING.format(services=format_list(still)),
            SEE_TASKS.format(node=args.node),
            command=f"tasks --node {args.node}",
        )
    if running := [format_guest(guest) for guest in room.staying() if may_run(guest)]:
        text = UNMANAGED_GUESTS.format(node=args.node, guests=format_list(running))
        yield Finding(Severity.WARNING, text, suggest_evacuate(room), command=f"evacuate {evacuate_args(room)}")


def failure_report(args: Args, before: Facts, after: Facts) -> Report:
    """Report the state after a failed step. Nothing is rolled back, and HA carries out any queued request."""
    level, text = _enter_outcome(args, after)
    if level is Severity.GOOD and _down_services(args, before, after):
        text = ENTERED_WITH_GUESTS_DOWN
    moved = (sid for sid in after.approved_services("services") if after.node_of(sid) != args.node)
    causes = after.explain_moves((*before.movable_services(args.node), *moved))
    findings = (*causes, *_moved_findings(args, before, after), *_remaining_findings(args, after))
    if any(map(keeps_guest_down, causes)):  # that finding has the way back
        level = Severity.BAD
    elif after.is_requested(args.node) or after.is_in_maintenance(args.node):
        findings = (
            Finding(
                Severity.NOTE,
                HA_CONTINUES.format(node=args.node),
                BACK_OUT.format(node=args.node),
                command=messages.leave_command(args.node),
            ),
            *findings,
        )
    elif level is Severity.BAD:
        findings = (
            Finding(
                Severity.NOTE, ENTER_NOT_REQUESTED.format(node=args.node), command=messages.enter_command(args.node)
            ),
            *findings,
        )
    return build_report(args, after, Severity.WARNING if level is Severity.GOOD else level, text, findings)


OFFLINE = Text(
    "{node} is offline, so its guests cannot migrate. HA recovers its resources automatically",
    code="maintenance.node-offline",
    traits=FindingTrait.NODE_ABSENT,
)
FENCED = Text(
    "{node} cannot enter maintenance: its HA state is “{state}”, not online", code="maintenance.node-unavailable"
)
ALREADY_IN_MAINTENANCE = Text("{node} is already in maintenance or entering it", code="maintenance.already-enabled")
NO_TARGETS = Text("No other node can take the HA resources: {others}", code="maintenance.no-target")

LEAVE = Text("To end maintenance: {suggestion}").suggest("maintenance leave {node}")
POWER_ON = Text("Check the node's power and network, then {suggestion}").suggest("status")
WAIT = Text("Wait a few minutes for HA recovery: {suggestion}").suggest("ha status")
BRING_BACK = Text("Bring another node online or out of maintenance: {suggestion}").suggest("maintenance")
OTHERS_IN_MAINTENANCE = Text(
    "Already in maintenance: {nodes}. Only {left} can take HA resources", code="maintenance.other-nodes"
)
ONE_BY_ONE = Text("Work on one node at a time. Check {suggestion}").suggest("maintenance")

SUMMARY = Text("Put {node} ({cluster}) into HA maintenance mode")
MAINTENANCE_UNKNOWN = Text("Cannot check whether {node} is still in maintenance")
STILL_IN_MAINTENANCE = Text("{node} ({cluster}) is still in maintenance: HA places no guests on it")
DISPLACED = Text("These HA resources return to {node} after maintenance: {services}", code="maintenance.services-away")
END_MAINTENANCE = Text("If the work is done, end maintenance:", code="maintenance.reminder")
ENTERED = Text("{node} is in maintenance, with no HA resources left to migrate")
ENTERED_WITH_GUESTS_DOWN = Text("{node} is in maintenance, but some migrated HA resources are not running")
NOT_EMPTY = Text("{node} is in maintenance, but some HA resources have not migrated yet")
ENTER_PENDING = Text("Maintenance was requested, but {node} is not in maintenance yet")
NOT_ENTERED = Text("{node} is not in maintenance")
MOVED = Text("Migrated: {services}", code="maintenance.services-moved")
MOVES_PENDING = Text("Not migrated yet: {services}", code="maintenance.migration-pending")
SEE_TASKS = Text("HA retries automatically. Check the task log or {log_command} on {node}").suggest_log(
    "journalctl -u pve-ha-lrm"
)
HA_CONTINUES = Text(
    "HA continues in the background. {node} stays in maintenance until you end it", code="maintenance.continues"
)
BACK_OUT = Text("To undo: {suggestion}").suggest("maintenance leave {node}")
ENTER_NOT_REQUESTED = Text(
    "HA did not receive the command for {node}, and nothing migrated. You can try again",
    code="maintenance.not-requested",
)
PINNED_REMAIN = Text("{node} is in maintenance, but HA rules keep services running on it")
