"""`guest migrate`: an evacuation of one guest, with the same placement, checks and steps."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property

from bot.actions.guest import binding, checks, claims, outcome
from bot.actions.guest.facts import Args as GuestArgs
from bot.actions.guest.facts import Facts, MigrateArgs, Selected, select, state_reads
from bot.actions.guest.reads import STOPPED
from bot.actions.guest.subjects import name_guests
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.operations import failed_moves
from bot.cluster.operations.evacuate import checks as evacuate
from bot.cluster.operations.evacuate import refusals
from bot.cluster.operations.evacuate.facts import Args, Evacuation, Guest, all_followup_facts
from bot.cluster.operations.evacuate.messages import format_guests
from bot.cluster.operations.evacuate.obstacles import affinity_group, would_fail_back
from bot.cluster.operations.evacuate.placement import Placement, place_guests
from bot.cluster.operations.evacuate.plan import RUN, migration_steps
from bot.cluster.placement.guest import is_seen_running
from bot.cluster.placement.refusals import CDROM_IN_SNAPSHOT, DEVICES, TOO_LITTLE_MEMORY
from bot.cluster.placement.transfer import copied_disks
from bot.cluster.pve.args import NodeNames
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.usage import FAILED_STATES
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Json, Report, Severity, Step, Subcommand, Subject, blocker
from bot.core.alternatives import Alternative
from bot.core.claims import Claims
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.parsed_command import GuestEffect

_Moves = tuple[tuple[Guest, NodeName], ...]


@dataclass(frozen=True)
class _Migration(Evacuation):
    """An evacuation in which only guest `vmid` leaves, with those that HA keeps together with it."""

    vmid: int = 0

    @cached_property
    def leaving(self) -> tuple[Guest, ...]:
        return next((affinity_group(self, guest) for guest in self.guests if guest.id == self.vmid), ())


def _migration(args: MigrateArgs, guest: Selected, earlier: _Moves = ()) -> _Migration:
    to = NodeNames(args.node) if args.node else None
    # A recheck keeps the approved target while it is as safe as any: other requests shift the load meanwhile.
    approved_target = guest.facts.rechecked_guests.find(guest.id).target
    preferred = frozenset([NodeName(approved_target)] if approved_target else [])
    return _Migration(
        Args(guest.node, to=to, accept=args.accept), guest.facts, preferred, vmid=guest.id, earlier=earlier
    )


def select_and_place(args: MigrateArgs, facts: Facts, earlier: _Moves = ()) -> tuple[Selected, Placement]:
    guest = select(args, facts)
    return guest, place_guests(_migration(args, guest, earlier))


def followup_reads(args: MigrateArgs, facts: Facts) -> FollowupReads:
    guest, reads = select(args, facts), state_reads(args, facts)
    if not facts.approved:
        return {**reads, **all_followup_facts(Args(guest.node), facts)}
    if not reads:
        return {}
    return {**reads, "resources": {guest.node: Resources.ARGV}, **failed_moves.followup_reads(guest.views)}


def check(args: MigrateArgs, facts: Facts, earlier: _Moves = ()) -> list[Finding]:
    guest = select(args, facts)
    evac = _migration(args, guest, earlier)
    if refused := (
        checks.check_node(guest)
        or [*_check_route(args, guest)]
        or evacuate.check_source(evac)
        or [*evacuate.check_args(evac), *evacuate.check_targets(evac)]
        or [*checks.check_lock(guest)]
    ):
        return refused
    if not evac.leaving:
        return [blocker(JUST_MOVED.format(guest=guest.label, node=guest.node))]
    plan = place_guests(evac)
    ids = tuple(mover.id for mover in evac.leaving)
    findings = name_guests([*_check_placement(guest, plan), *_describe(guest, plan)], ids)
    needs = Dependencies(guest.node, guests=ids, storages=plan.storages, targets=plan.receivers)
    return overrides.with_offer(
        [*findings, *check_dependencies(facts.health, needs, said=findings)], "guest migrate", args
    )


def _check_route(args: MigrateArgs, guest: Selected) -> Iterator[Finding]:
    if guest.is_standalone:
        yield blocker(STANDALONE.format(node=guest.node))
    elif args.node == guest.node:
        yield blocker(ALREADY_THERE.format(guest=guest.label, node=guest.node))


def _check_placement(guest: Selected, plan: Placement) -> Iterator[Finding]:
    evac = plan.evac
    for finding in (*evacuate.blocked_findings(evac, evacuate.blocked_guests(plan)), *evacuate.check_memory(plan)):
        yield replace(finding, fix=_FIXES.get(finding.code, finding.fix))
    if guest.is_ha:
        yield from guest.facts.ha_facts.require_master()
        yield from guest.views.fitness.check_source(guest.node, by_ha=True)
    if back := [mover for mover, target in plan.moves if would_fail_back(evac, mover, target)]:
        yield blocker(refusals.HA_FAILS_BACK.format(node=guest.node, guests=format_guests(back)), CHANGE_RULE)


def _describe(guest: Selected, plan: Placement) -> Iterator[Finding]:
    if partners := [mover for mover, _ in plan.moves if mover.id != guest.id]:
        subject = Subject(guests=tuple(partner.id for partner in partners))
        yield Finding(Severity.WARNING, MOVES_ALONG.format(guests=format_guests(partners)), subject=subject)
    if live := [mover for mover, _ in plan.moves if mover.migrates_live]:
        yield Finding(Severity.NOTE, LIVE.format(guests=format_guests(live)))
    yield from evacuate.describe_impact(plan)
    yield from evacuate.headroom_findings(plan)


def _list_other_targets(args: MigrateArgs, facts: Facts) -> Iterator[Alternative]:
    """Name the target that the bot would choose. Several guests may fit only if they go to different ones."""
    guests = [select(GuestArgs(selector), facts) for selector in args.guest.selectors]
    if args.node is None or any(guest.node == args.node or checks.check_node(guest) for guest in guests):
        return
    unrestricted = replace(args, node=None, accept=None)
    first = _migration(unrestricted, guests[0])
    if evacuate.check_source(first):
        return
    target = place_guests(first).homes.get(guests[0].id)
    if target and target != args.node:
        yield Alternative(_OTHER_TARGET.format(target=target), replace(args, node=target))
    if len(guests) > 1:
        yield Alternative(evacuate.OTHER_TARGETS, unrestricted)


def plan(args: MigrateArgs, facts: Facts, earlier: _Moves = ()) -> tuple[Step, ...]:
    guest, placed = select_and_place(args, facts, earlier)
    ((group, target),) = placed.steps
    return migration_steps(placed, group, target, [binding.identity_guard(guest)])


def preconditions(args: MigrateArgs, facts: Facts, earlier: _Moves = ()) -> dict[str, Json]:
    """Add the target, and for each guest that moves along whether it runs."""
    guest, placed = select_and_place(args, facts, earlier)
    partners: dict[str, Json] = {str(mover.id): mover.runs for mover, _ in placed.moves if mover.id != guest.id}
    avoided = facts.placement.preconditions(placed.homes)
    return (
        binding.preconditions(args, facts) | avoided | {"target": placed.homes.get(guest.id), "moves_along": partners}
    )


def claim(args: MigrateArgs, facts: Facts, steps: tuple[Step, ...], earlier: _Moves = ()) -> Claims:
    guest, placed = select_and_place(args, facts, earlier)
    model = placed.evac.model
    parts = []
    for mover, target in placed.moves:
        selected = replace(guest, entry=GuestEntry(mover.id, mover.kind, mover.node))
        part = claims.claim_guest(selected, steps, resources=claims.balancer_keys(guest))
        storages = {disk.storage for disk in copied_disks(model, mover, target)}
        part = claims.with_space(part, model, model.pools, target, fills=storages)
        parts.append(replace(part, nodes=part.nodes | {target}))
    arrivals = [(target, mover.id) for mover, target in placed.moves if mover.runs]
    return claims.with_arrivals(claims.merge(parts), facts, arrivals)


def summarize(args: MigrateArgs, facts: Facts) -> Text:
    guest, placed = select_and_place(args, facts)
    return SUMMARY.format(guest=guest.label, node=guest.node, target=placed.homes[guest.id])


def describe_undo(args: MigrateArgs, facts: Facts) -> Text:
    guest = select(args, facts)
    return RUN.format(line=suggest(f"{guest.command('migrate')} {guest.node}"))


def report(args: MigrateArgs, before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    result = _conclude(guest, before)
    return result if result.level is Severity.GOOD else _with_causes(result, guest)


def _failure_report(args: MigrateArgs, before: Facts, after: Facts, number: int) -> Report:
    return _with_causes(outcome.failure_report(args, before, after, number), select(args, after))


def _with_causes(result: Report, guest: Selected) -> Report:
    facts = guest.facts
    vmids = _guests_that_ran(guest)
    if failed_moves.may_be_damaged(facts.model, facts.task_history, guest.id):
        result = replace(result, findings=tuple(map(_without_start, result.findings)))
    result = outcome.with_causes(result, [*failed_moves.explain(facts.model, facts.task_history, vmids)])
    target = facts.approved_guest.target
    for vmid in vmids:
        failure = failed_moves.failed_start(facts.task_history, vmid)
        if failure and target in failure.subject.nodes and guest.state:
            values = {"guest": guest.label, "node": guest.node, "status": guest.status}
            is_stranded = (vmid, target, STOPPED) == (guest.id, guest.node, guest.status)
            headline = _MOVED_AND_STOPPED if is_stranded else _START_FAILED
            return replace(result, headline=headline.format(**values, vmid=vmid, target=str(target)))
    return result


def _without_start(finding: Finding) -> Finding:
    return replace(finding, fix=None, command="") if finding.code == outcome.DOWN.code else finding


def _guests_that_ran(guest: Selected) -> list[int]:
    approved = guest.facts.approved_guest
    vmids = [] if approved.status == STOPPED else [guest.id]
    return vmids + [vmid for vmid, ran in approved.partners.items() if ran]


def _conclude(guest: Selected, before: Facts) -> Report:
    after = guest.facts
    if guest.node != after.approved_guest.target:
        return outcome.conclude(guest, DONE, is_done=False, failure=NOT_MOVED)
    if guest.status in {STOPPED, *FAILED_STATES} and after.approved_guest.status != STOPPED:
        return outcome.conclude(guest, DONE, is_done=False)
    return outcome.conclude(guest, DONE, is_done=_partners_arrived(guest, before), failure=PARTNERS_MISSING)


def _partners_arrived(guest: Selected, before: Facts) -> bool:
    model = guest.facts.model
    placed = [(model.guest(vmid), ran) for vmid, ran in guest.facts.approved_guest.partners.items()]
    return all(
        partner
        and partner.node == guest.node
        and (not ran or is_seen_running(partner, before.model.ha.status, model.ha.status))
        for partner, ran in placed
    )


SUMMARY = Text("Migrate {guest} from {node} to {target}")
DONE = Text("{guest} has migrated to {node}")
NOT_MOVED = Text("{guest} did not reach its target: it is on {node}")
_START_FAILED = Text("Guest {vmid} failed to start on {target}. {guest} is on {node} with status {status}")
_MOVED_AND_STOPPED = Text("{guest} has moved to {node}, but failed to start there and is stopped")
PARTNERS_MISSING = Text("{guest} is on {node}, but not all guests of its HA affinity rule are running there")
ALREADY_THERE = Text(
    "{guest} is already on {node}", code="guest.already-on-node", traits=FindingTrait.SHOWN_TO_DELEGATES
)
STANDALONE = Text(
    "{node} is not in a cluster, so its guests cannot migrate",
    code="guest.standalone",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
JUST_MOVED = Text(
    "{guest} has just left {node}. Try again", code="guest.just-moved", traits=FindingTrait.SHOWN_TO_DELEGATES
)
MOVES_ALONG = Text(
    "An HA affinity rule makes these guests migrate too: {guests}",
    code="guest.moves-along",
    traits=FindingTrait.MOVES_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
LIVE = Text(
    "Live migration pauses these VMs briefly at the switchover: {guests}",
    code="guest.live-migration",
    traits=FindingTrait.DESCRIBES_RUN | FindingTrait.SHOWN_TO_DELEGATES,
)
_OTHER_TARGET = Text("a migration to {target}")
CHANGE_RULE = Text("Change the HA rule or group in Datacenter > HA first")
# These replace the fixes that name options of `evacuate`.
_FIXES = {
    refusals.HA_PINNED.code: CHANGE_RULE,
    CDROM_IN_SNAPSHOT.code: Text("Delete the snapshot in Proxmox VE").with_web_link(),
    DEVICES.code: Text("Remove the devices, or use resource mappings"),
    refusals.NO_ELIGIBLE_TARGET.code: Text("Fix this on the target, or choose another node"),
    TOO_LITTLE_MEMORY.code: Text("Free memory on the target, or choose another node"),
}

SUBCOMMAND = Subcommand(
    name="migrate",
    effect=GuestEffect.MOVES,
    summary=Text("Migrate a guest to another node"),
    form_title=Text("Migrate a guest"),
    help=Text(
        "A running VM moves live, and a running container restarts. An HA resource migrates through HA. Without "
        "NODE, the bot chooses the target as `evacuate` does."
    ),
    examples=("guest migrate 101,web01 pve02",),
    args=MigrateArgs,
    facts=Facts,
    followup_reads=followup_reads,
    report=report,
    change=outcome.guest_change(
        summary=summarize,
        check=check,
        plan=plan,
        preconditions=preconditions,
        claims=claim,
        undo=describe_undo,
        failure_report=_failure_report,
        alternatives=_list_other_targets,
        receivers=lambda args, facts: place_guests(_migration(args, select(args, facts))).receivers,
    ),
)
