"""The checks, plan and reports of `return`."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from bot.cluster.operations.overrides import AcceptedRisks
from bot.cluster.operations.reboot import boot, gates, phases, record, report
from bot.cluster.operations.reboot.facts import RECORD_KEY, Facts, followup_facts
from bot.cluster.operations.reboot.leftovers import Leftovers, check_node, format_ids
from bot.cluster.operations.reboot.phases import in_phase
from bot.cluster.operations.reboot.plan import UNDO_RETURN
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.run_record import RunRecord
from bot.cluster.pveceph.health import check_health
from bot.cluster.pveceph.steps import unset_noout
from bot.core.action import Change, Finding, Json, Report, Severity, Step, Subcommand, Votes, blocker
from bot.core.i18n import Text
from bot.core.introspect import format_command
from bot.core.names import NodeName


@dataclass(frozen=True)
class Args:
    """Arguments of `return`. `guests` replaces the guests that an unfinished run recorded."""

    node: NodeName
    guests: GuestIds | None = field(default=None, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


def _leftovers(args: Args, facts: Facts, changes: RunRecord | None = None) -> Leftovers:
    changes = changes or facts.record_of(args.node) or RunRecord()
    if args.guests:
        ids = tuple(sorted(args.guests.ids))
        changes = replace(changes, moved=ids, stopped=tuple(vmid for vmid in ids if vmid in changes.stopped))
    return Leftovers(args.node, facts, changes)


def _check(args: Args, facts: Facts) -> list[Finding]:
    if refused := check_node(args.node, facts):
        return refused
    left, recorded = _leftovers(args, facts), facts.record_of(args.node)
    if recorded is None and args.guests is None:
        return [blocker(NO_RUN.format(node=args.node), NAME_GUESTS)]
    found = [*left.check_return()]
    if any(finding.blocks for finding in found):
        return found
    if args.guests and left.displaced.missing:
        return [blocker(NO_SUCH_GUESTS.format(guests=format_ids([*left.displaced.missing])))]
    if recorded is None:
        text = NONE_CAN_RETURN if left.is_drained else ALREADY_BACK
        return found if left.displaced.steps() else [blocker(text.format(node=args.node)), *found]
    displaced = Leftovers(args.node, facts, recorded).displaced
    if omitted := {*displaced.away, *displaced.down} - {*left.record.moved, *left.record.stopped}:
        found.append(Finding(Severity.WARNING, OMITTED.format(guests=format_ids([*omitted]))))
    return [*found, *_warn_ceph(left)]


def _warn_ceph(left: Leftovers) -> Iterator[Finding]:
    for finding in check_health(left.facts.ceph_status):
        is_own_flag = bool(left.osds) and finding.text.values.get("check") == "OSD_FLAGS"
        if finding.level is not Severity.NOTE and not is_own_flag:
            yield finding


def _plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """Undo without waiting for Ceph: one failed disk must not keep the node out of service for good."""
    node, left = args.node, _leftovers(args, facts)
    if facts.record_of(node) is None:
        return left.displaced.steps()
    recovery = (boot.recovery_step(node, facts),) if left.is_drained else ()
    steps = (*unset_noout(node, facts.for_ceph, left.osds), *left.displaced.steps(), record.remove_step(node))
    return (*in_phase(phases.RECOVER, *recovery), *in_phase(phases.RETURN, *steps))


def _preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    recorded = facts.record_of(args.node)
    return {
        **_leftovers(args, facts).displaced.preconditions(),
        **gates.preconditions(args.node, facts),
        RECORD_KEY: recorded.to_json() if recorded else None,
    }


def _summarize(args: Args, facts: Facts) -> Text:
    if facts.record_of(args.node):
        return RETURN_NODE.format(node=args.node)
    return RETURN_GUESTS.format(node=args.node, n=len(_leftovers(args, facts).displaced.away))


def _predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now, _ = gates.predict_votes(args.node, facts)
    return now, now


def _result(args: Args, before: Facts, after: Facts) -> Report:
    """Offer no next node: whoever abandons a run should choose how to go on."""
    result = report.result(_leftovers(args, after, after.approved_record(args.node)), before, is_undo=True)
    if after.approved.get(RECORD_KEY):
        return result
    if result.level is Severity.GOOD:  # after a plain `evacuate`, updates are beside the point
        result = replace(result, headline=GUESTS_BACK.format(node=args.node))
    return replace(result, tables=())


def _failure(args: Args, _before: Facts, after: Facts, _step: int) -> Report:
    left = _leftovers(args, after, after.approved_record(args.node))
    return report.failure(left, format_command("return", args), can_undo=False)


RETURN = Subcommand(
    name="return",
    summary=Text("Put a node back in service"),
    args=Args,
    facts=Facts,
    further=lambda args, facts: followup_facts(args.node, facts, drains=False),
    report=_result,
    change=Change(
        words=_summarize,
        check=_check,
        plan=_plan,
        rests_on=_preconditions,
        undo=lambda args, _facts: UNDO_RETURN.format(node=args.node),
        votes=_predict_votes,
        settle_s=report.SETTLE_S,
        left=_failure,
    ),
)
NO_RUN = Text("{node} has no unfinished update or reboot", code="return.no-run")
NAME_GUESTS = Text("After `evacuate`, name the guests with --guests. To end maintenance mode, use `maintenance leave`")
NO_SUCH_GUESTS = Text("No such guests in this cluster: {guests}", code="return.no-such-guests")
ALREADY_BACK = Text("These guests are already on {node}", code="return.already-back")
NONE_CAN_RETURN = Text("None of these guests can return to {node} now", code="return.none-can-return")
OMITTED = Text("Guests not named in --guests stay away or shut down: {guests}", code="return.guests-omitted")
RETURN_NODE = Text("Return {node} to service")
RETURN_GUESTS = Text("Migrate {n} {n:guest|guests} back to {node}")
GUESTS_BACK = Text("The guests are back on {node}")
