"""The checks, plan and reports of `return`."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from bot.actions.return_node import messages, power, while_off
from bot.actions.return_node.after_boot import boot_wait, returning_vms
from bot.actions.return_node.while_off import ReturnFacts
from bot.cluster.ha.checks import from_main_partition
from bot.cluster.operations.boot_check import with_split
from bot.cluster.operations.outage.steps import ceph_active_step, is_hyperconverged
from bot.cluster.operations.reboot import boot, gates, phases, record, report
from bot.cluster.operations.reboot.args import Minutes
from bot.cluster.operations.reboot.facts import RECORD_KEY, Facts, followup_facts
from bot.cluster.operations.reboot.leftovers import Leftovers, check_node, format_ids
from bot.cluster.operations.reboot.phases import in_phase
from bot.cluster.operations.reboot.plan import UNDO_RETURN, UNDO_SINGLE_NODE
from bot.cluster.placement.arrival_notes import describe_arrivals
from bot.cluster.placement.live_fit import comparison_steps
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.run_record import RunRecord
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pveceph.followups import with_retry
from bot.cluster.pveceph.health import UNRESPONSIVE, check_health, cluster_status
from bot.cluster.pveceph.steps import unset_noout, wait_for_daemons
from bot.cluster.quorum.votes import likely_votes_with
from bot.core import overrides
from bot.core.action import Change, Finding, FollowupReads, Json, Report, Severity, Step, Subcommand, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.introspect import format_command, format_line
from bot.core.names import NodeName
from bot.core.overrides import AcceptedRisks

_RUNNING_KEY = "guests_running"


@dataclass(frozen=True)
class Args:
    """Arguments of `return`.

    Attributes:
        guests: Replaces the guests that an unfinished run recorded.
        skip: The guests to leave where and as they are.
        keep_disks: Names the default. Only `--accept replication` overwrites the node's newer disks.
        no_migrate: After a recovery, leaves the guests where they are, unless HA moves them.
        minutes: The time limit of each wait, or None for its default.
    """

    node: NodeName
    guests: GuestIds | None = field(default=None, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)
    skip: GuestIds | None = field(default=None, kw_only=True)
    keep_disks: bool = field(default=False, kw_only=True)
    no_migrate: bool = field(default=False, kw_only=True)
    minutes: Minutes | None = field(default=None, kw_only=True)

    @property
    def gives_up_disks(self) -> bool:
        return overrides.accepts(self.accept, overrides.REPLICATION)


def _recorded_guests(changes: RunRecord) -> set[int]:
    return {*changes.moved, *changes.stopped, *changes.kept}


def _leftovers(args: Args, facts: Facts, recorded: RunRecord | None) -> Leftovers:
    changes = recorded or RunRecord()
    ids = set(args.guests.ids if args.guests else _recorded_guests(changes)) - set(args.skip.ids if args.skip else ())
    moved = ids if args.guests else ids.intersection(changes.moved)
    narrowed = replace(changes, moved=tuple(sorted(moved)), stopped=tuple(sorted(ids.intersection(changes.stopped))))
    ran = tuple(sorted(ids & {*changes.moved, *changes.kept}))
    return Leftovers(args.node, facts, narrowed, ran, is_recorded=recorded is not None, accept=args.accept)


def _record(args: Args, facts: ReturnFacts) -> RunRecord | None:
    return facts.current_record(args.node) if facts.powers_on(args.node) else facts.record_of(args.node)


def _planned(args: Args, facts: ReturnFacts) -> Leftovers:
    return _leftovers(args, facts, _record(args, facts))


def _approved(args: Args, facts: Facts) -> Leftovers:
    """Return what the approved plan was to undo. Every guest that ran before counts, even if it was left out."""
    recorded = facts.approved_record(args.node) if facts.approved.get(RECORD_KEY) else None
    running = facts.approved.get(_RUNNING_KEY)
    named = [vmid for vmid in running if isinstance(vmid, int)] if isinstance(running, list) else []
    return replace(_leftovers(args, facts, recorded), ran=(*_recorded_guests(recorded or RunRecord()), *named))


def _followups(args: Args, facts: ReturnFacts) -> FollowupReads:
    asks_bmc = facts.lacks_output(args.node) and not facts.approved
    measures = facts.views.measures
    offers_next_node = facts.approved and (measures.missed or measures.fences)
    return {
        **followup_facts(args.node, facts, drains=False),
        **(power.reads(facts.views.bmc_reads()) if offers_next_node else {}),
        **(power.reads([args.node, *facts.views.bmc_reads()]) if asks_bmc else {}),
    }


def _check(args: Args, facts: ReturnFacts) -> list[Finding]:
    if refused := [*while_off.refusals(args.node, facts)]:
        return refused
    if facts.powers_on(args.node) and facts.is_unseen(args.node):
        return _check_unseen(args, facts)
    return _check_seen(args, facts)


def _check_unseen(args: Args, facts: ReturnFacts) -> list[Finding]:
    recorded = _recorded_guests(_record(args, facts) or RunRecord())
    named = {*(args.guests.ids if args.guests else ()), *(args.skip.ids if args.skip else ())}
    if unknown := named - recorded:
        return [blocker(_NOT_RECORDED.format(node=args.node, guests=format_ids([*unknown])))]
    left = _planned(args, facts)
    omitted = () if facts.only_powers_on(args.node) else recorded.difference(left.record.stopped)
    warnings = [Finding(Severity.WARNING, OMITTED.format(guests=format_ids([*omitted])))] if omitted else []
    return [*while_off.check(left, facts), *warnings]


def _refuse_without_run(node: NodeName, facts: ReturnFacts) -> Finding:
    if facts.may_miss_record(node):
        return blocker(_RUN_UNKNOWN.format(node=node), _RETRY_WITH_QUORUM, command="diagnose")
    if facts.views.verdict(node).is_silent:  # the processor adds the way out
        return blocker(_NOTHING_TO_UNDO.format(node=node))
    return blocker(NO_RUN.format(node=node), None if facts.views.is_unjoined(node) else NAME_GUESTS)


def _check_seen(args: Args, facts: ReturnFacts) -> list[Finding]:
    if refused := check_node(args.node, facts):
        is_unread = args.node in facts.boots.errors and args.node in facts.records.errors
        return [*refused, *([Finding(Severity.NOTE, _IF_OFF.format(node=args.node))] if is_unread else [])]
    left, recorded = _planned(args, facts), facts.record_of(args.node)
    if recorded is None and args.guests is None:
        return [_refuse_without_run(args.node, facts)]
    checks = while_off.check(left, facts) if facts.powers_on(args.node) else left.check_return()
    findings = [*overrides.apply(checks, args.accept)]
    if any(finding.blocks and not finding.override for finding in findings):
        return findings
    if refused := [*_check_ids(args, left, recorded)]:
        return refused
    if recorded is None:
        text = NONE_CAN_RETURN if left.is_drained else ALREADY_BACK
        warnings = (*_warn_maintenance(left), *_warn_ceph(left))
        return [*findings, *warnings] if left.displaced.steps() else [blocker(text.format(node=args.node)), *findings]
    if recorded.powers_off and recorded.osds and facts.for_ceph.is_unknown:
        is_off, text = facts.powers_on(args.node), _CEPH_UNKNOWN.format(node=args.node)
        advice, command = (_POWER_ON_FIRST, f"power on {args.node}") if is_off else (_RETRY_SOON, "ceph")
        findings.append(blocker(text, advice.format(node=args.node), command=command))
    displaced = Leftovers(args.node, facts, recorded).displaced
    if omitted := {*displaced.away, *displaced.down} - {*left.record.moved, *left.record.stopped, *left.displaced.ran}:
        findings.append(Finding(Severity.WARNING, OMITTED.format(guests=displaced.describe(omitted))))
    return [
        *findings,
        *_describe_arrivals(left, facts),
        *_suggest_skip(args, left, findings),
        *_warn_ceph(left),
    ]


def _describe_arrivals(left: Leftovers, facts: ReturnFacts) -> Iterator[Finding]:
    """Name what HA moves besides the planned guests, once the run has ended the maintenance or booted the node."""
    displaced = left.displaced
    if displaced.in_maintenance or facts.powers_on(left.node):
        online = [left.node, *filter(facts.views.online, facts.views.ids)]
        yield from describe_arrivals(displaced.facts.model, left.node, online, facts.protected, left.record.moved)


def _check_ids(args: Args, left: Leftovers, recorded: RunRecord | None) -> Iterator[Finding]:
    if args.guests and left.displaced.missing:
        yield blocker(NO_SUCH_GUESTS.format(guests=format_ids([*left.displaced.missing])))
    listed = args.guests.ids if args.guests else _recorded_guests(recorded or RunRecord())
    if args.skip and (unknown := set(args.skip.ids).difference(listed)):
        yield blocker(NOT_LISTED.format(guests=format_ids([*unknown])))


def _suggest_skip(args: Args, left: Leftovers, findings: list[Finding]) -> Iterator[Finding]:
    """Offer to leave away the guests that do not fit. HA would bring its own back all the same."""
    ids = {vmid for finding in findings if finding.blocks for vmid in finding.subject.guests}
    known = left.displaced.facts
    if ids and not any(known.is_ha(known.inventory.guests[vmid]) for vmid in ids):
        skip = GuestIds(",".join(map(str, sorted(ids.union(args.skip.ids if args.skip else ())))))
        yield Finding(Severity.NOTE, CAN_SKIP, suggest(format_line("return", replace(args, skip=skip))))


def _warn_maintenance(left: Leftovers) -> Iterator[Finding]:
    node = left.node
    if left.facts.for_guests.ha_facts.is_requested(node):
        yield Finding(Severity.WARNING, _STAYS_IN_MAINTENANCE.format(node=node), command=f"maintenance leave {node}")


def _warn_ceph(left: Leftovers) -> Iterator[Finding]:
    if left.facts.views.is_unjoined(left.node):
        return
    for finding in check_health(with_retry(left.facts.ceph_status, left.facts.ceph_down.retry)):
        is_own_flag = bool(left.osds) and finding.text.values.get("check") == "OSD_FLAGS"
        was_only_slow = finding.code == UNRESPONSIVE.code and left.facts.ceph_down.osd_map.any is not None
        if finding.level is not Severity.NOTE and not (is_own_flag or was_only_slow):
            yield finding


def _plan(args: Args, facts: ReturnFacts) -> tuple[Step, ...]:
    """Undo without waiting for Ceph: one failed disk must not keep the node out of service for good."""
    node, left = args.node, _planned(args, facts)
    minutes = args.minutes
    if facts.powers_on(node):
        power_on = (replace(step, disrupts=(node,)) for step in facts.steps([node]))
        if facts.is_unseen(node):
            rest = while_off.unseen_steps(left, facts, minutes)
        else:
            checks = comparison_steps(left.displaced.facts.model, returning_vms(left), node)
            rest = _plan_after_power_off(left, minutes, *checks)
        return (*power_on, *in_phase(phases.RECOVER, boot_wait(node, minutes)), *rest)
    if left.record.powers_off:
        return _plan_after_power_off(left, minutes)
    guests = left.restore(minutes=minutes).steps()
    if not left.is_recorded:
        return (*_await_ceph(left, minutes), *guests)
    waits = left.recovery_steps(minutes) if guests else ()
    steps = (*unset_noout(node, facts.for_ceph, left.record.osds), *guests, record.remove_step(node))
    return (*in_phase(phases.RECOVER, *waits), *in_phase(phases.RETURN, *steps))


def _await_ceph(left: Leftovers, minutes: int | None) -> Iterator[Step]:
    """Wait for active placement groups if a guest needs them: its migration would hang, and keep it locked."""
    facts, ids = left.facts, left.displaced.away.keys()
    configs, storages = facts.placement.configs.by_node.values(), _storage_config(left)
    used = {
        disk.storage for on_node in configs for vmid in ids & on_node.by_id.keys() for disk in on_node.by_id[vmid].disks
    }
    on_ceph = storages and any(is_hyperconverged(storage) for id_, storage in storages.by_id.items() if id_ in used)
    if on_ceph and cluster_status(facts.ceph_status):
        yield ceph_active_step(facts.for_ceph.executor(left.node), minutes or gates.DEFAULT_WAIT_MINUTES)


def _plan_after_power_off(left: Leftovers, minutes: int | None, *before_moves: Step) -> tuple[Step, ...]:
    """Guests start before the storages are awaited, because one of them may serve a storage."""
    node, ceph, storages = left.node, left.facts.for_ceph, _awaited_storages(left)
    restore = left.restore(minutes=minutes)
    recovery = (
        *left.recovery_steps(minutes),
        *wait_for_daemons(node, ceph, minutes or gates.DEFAULT_WAIT_MINUTES, without=left.unawaited_osds),
        *restore.early_steps(),
        *((boot.storage_step(node, storages, minutes),) if storages else ()),
    )
    steps = (*unset_noout(node, ceph, left.record.osds), *before_moves, *restore.late_steps(), record.remove_step(node))
    awaited = (replace(step, disrupts=(node,)) for step in recovery)
    return (*in_phase(phases.RECOVER, *awaited), *in_phase(phases.RETURN, *steps))


def _storage_config(left: Leftovers) -> Storages | None:
    return from_main_partition(left.facts.views, left.facts.storages) or left.facts.storages.any


def _awaited_storages(left: Leftovers) -> list[str]:
    """Leave out the storages that were removed, disabled or restricted to other nodes meanwhile."""
    config = _storage_config(left)
    if config is None:
        return [*left.record.storages]
    usable = {
        id_
        for id_, storage in config.by_id.items()
        if not storage.is_disabled and left.node in (storage.nodes or [left.node])
    }
    return [id_ for id_ in left.record.storages if id_ in usable]


def _preconditions(args: Args, facts: ReturnFacts) -> dict[str, Json]:
    left, recorded = _planned(args, facts), _record(args, facts)
    known = left.displaced.facts.inventory.guests
    unrecorded = (vmid for vmid in left.record.moved if vmid not in left.displaced.ran and vmid in known)
    return {
        **left.displaced.preconditions(),
        **left.preconditions(),
        _RUNNING_KEY: [vmid for vmid in unrecorded if known[vmid].is_running and vmid not in left.record.stopped],
        RECORD_KEY: recorded.to_json() if recorded else None,
        **(_power_preconditions(args.node, facts) if facts.powers_on(args.node) else {}),
    }


def _power_preconditions(node: NodeName, facts: ReturnFacts) -> dict[str, Json]:
    return {**power.preconditions([node]), "replication": [*while_off.overwriting_jobs(node, facts)]}


def _summarize(args: Args, facts: ReturnFacts) -> Text:
    if facts.powers_on(args.node):
        return (messages.ONLY_POWER_ON if facts.only_powers_on(args.node) else messages.POWER_ON_AND_RETURN).format(
            node=args.node
        )
    if facts.record_of(args.node):
        return RETURN_NODE.format(node=args.node)
    return RETURN_GUESTS.format(node=args.node, n=len(_planned(args, facts).displaced.away))


def _describe_undo(args: Args, facts: Facts) -> Text:
    return UNDO_RETURN.format(node=args.node) if facts.peers(args.node) else UNDO_SINGLE_NODE


def _predict_votes(args: Args, facts: ReturnFacts) -> tuple[Votes | None, Votes | None]:
    now, _ = gates.predict_votes(args.node, facts)
    return now, likely_votes_with(facts.views, args.node) if now and facts.powers_on(args.node) else now


def _result(args: Args, before: Facts, after: Facts) -> Report:
    """Offer no next node: whoever abandons a run should choose how to go on."""
    result = report.result(_approved(args, after), before, is_undo=True)
    if power.planned_nodes(after.approved) and after.record_of(args.node):
        advice = (while_off.REPEAT.format(node=args.node),)
        return replace(result, level=Severity.WARNING, headline=_ONLY_ON.format(node=args.node), next=advice)
    if not after.approved.get(RECORD_KEY):  # after a plain `evacuate`, updates are beside the point
        headline = GUESTS_BACK.format(node=args.node) if result.level is Severity.GOOD else result.headline
        result = replace(result, headline=headline, tables=())
    ceph = tuple(_warn_ceph(_approved(args, after)))
    if result.level is Severity.GOOD and any(finding.level is Severity.BAD for finding in ceph):
        result = replace(result, level=Severity.WARNING)
    return replace(result, findings=(*result.findings, *ceph))


def _failure(args: Args, _before: Facts, after: Facts, _step: int) -> Report:
    left = _approved(args, after)
    failure = report.failure(left, format_command("return", args), can_undo=False)
    if not (left.record.powers_off and left.is_online and after.record_of(args.node)):
        return failure
    ways_out = (*([_IF_OSD_LOST] if left.osds else []), *([_IF_STORAGE_LOST] if _lacks_storage(left) else []))
    return replace(failure, next=(*failure.next, *ways_out))


def _lacks_storage(left: Leftovers) -> bool:
    return not set(_awaited_storages(left)) <= set(boot.active_storages(left.node, left.facts))


RETURN = Subcommand(
    name="return",
    summary=Text("Put a node back in service"),
    form_title=Text("Return a node to service"),
    examples=("return pve02", "return pve02 --guests 200,201"),
    args=Args,
    facts=ReturnFacts,
    followup_reads=_followups,
    report=lambda args, before, after: with_split(_result(args, before, after), after.views),
    change=Change(
        summary=_summarize,
        check=lambda args, facts: overrides.with_offer(_check(args, facts), "return", args),
        plan=_plan,
        moved_guests=lambda args, facts: _planned(args, facts).record.moved,
        guests=lambda args, facts: _recorded_guests(_planned(args, facts).record),
        preconditions=_preconditions,
        undo=_describe_undo,
        votes=_predict_votes,
        settle_s=report.SETTLE_S,
        failure_report=lambda args, before, after, step: with_split(_failure(args, before, after, step), after.views),
    ),
)
NO_RUN = Text(
    "{node} has no unfinished update or reboot", code="return.no-run", traits=FindingTrait.WRONG_IF_REINSTALLED
)
_NOTHING_TO_UNDO = Text(
    "{node} does not respond, and no recovery, update or reboot of it is left to finish", code=NO_RUN.code
)
_RUN_UNKNOWN = Text(
    "Cannot tell whether {node} has an unfinished update, reboot or power-off: without quorum, /etc/pve may be outdated",
    code="return.run-unknown",
)
_RETRY_WITH_QUORUM = Text("Try again once the cluster has quorum")
NAME_GUESTS = Text("After `evacuate`, name the guests with --guests. To end maintenance mode, use `maintenance leave`")
NO_SUCH_GUESTS = Text("No such guests in this cluster: {guests}", code="return.no-such-guests")
NOT_LISTED = Text("--skip lists guests that this request would not restore: {guests}", code="return.skip-unknown")
CAN_SKIP = Text("The node can return to service without these guests", code="return.skip-possible")
ALREADY_BACK = Text("These guests are already on {node}", code="return.already-back")
NONE_CAN_RETURN = Text("None of these guests can return to {node} now", code="return.none-can-return")
OMITTED = Text(
    "These guests are left out, and stay away or stopped unless HA moves them: {guests}", code="return.guests-omitted"
)
RETURN_NODE = Text("Return {node} to service")
RETURN_GUESTS = Text("Migrate {n} {n:guest|guests} back to {node}")
GUESTS_BACK = Text("The guests are back on {node}")
_STAYS_IN_MAINTENANCE = Text(
    "{node} stays in HA maintenance mode, so HA keeps its own guests away", code="return.stays-in-maintenance"
)
_CEPH_UNKNOWN = Text("Cannot check the Ceph daemons of {node}", code="return.ceph-unknown")
_RETRY_SOON = Text("Try again once Ceph responds")
_POWER_ON_FIRST = Text("Ceph may need {node}. Run `power on {node}` first, and then `return {node}`")
_IF_OSD_LOST = Text("If an OSD is lost for good, first let Ceph rebuild its data: `ceph osd out ID`")
_IF_STORAGE_LOST = Text("If a storage is lost for good, first disable it or remove this node from its node list")
_ONLY_ON = Text("{node} is on, but not yet back in service")
_NOT_RECORDED = Text(
    "The power-off of {node} did not move or stop these guests: {guests}", code="return.guests-not-recorded"
)
_IF_OFF = Text("If {node} is powered off, someone must power it on first", code="return.may-be-off")
