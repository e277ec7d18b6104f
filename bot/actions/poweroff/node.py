"""`poweroff NODE`: the run of `reboot` without the boot, its warnings and its result."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from bot.actions.poweroff import confirmation
from bot.cluster.operations.reboot import gates, report
from bot.cluster.operations.reboot.args import Args
from bot.cluster.operations.reboot.facts import Facts, FactsWithoutUpdates, run_reads
from bot.cluster.operations.reboot.guests.drain import SHUT_DOWN
from bot.cluster.operations.reboot.leftovers import AWAY, DOWN, IN_MAINTENANCE, NOOUT, Leftovers
from bot.cluster.operations.reboot.plan import NodeRun, declare_change
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, Json, PerNode, Report, Severity, Subcommand
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.introspect import format_command

_INTENDED = frozenset({AWAY.code, DOWN.code, IN_MAINTENANCE.code, NOOUT.code})


@dataclass(frozen=True, kw_only=True)
class _Facts(FactsWithoutUpdates):
    bmc: PerNode[BmcState] = field(default=NOT_QUERIED, kw_only=True)


def _followup_reads(args: Args, facts: _Facts) -> FollowupReads:
    lacks_output = bool(facts.approved) and not gates.verdict_of(args.node, facts).has_output
    return {**run_reads(args, facts), "bmc": {args.node: BmcState.POWER} if lacks_output else {}}


def _run(args: Args, facts: Facts) -> NodeRun:
    return NodeRun("poweroff", args, facts, powers_off=True)


def _find_guests(args: Args, facts: Facts) -> set[int]:
    changes = _run(args, facts).changes
    return {*changes.moved, *changes.stopped, *changes.kept}


def _check(args: Args, facts: Facts) -> list[Finding]:
    run = _run(args, facts)
    findings = run.check()
    if any(finding.blocks for finding in findings):
        return findings
    return [*_warn_of_absence(run), *(finding for finding in findings if finding.code != SHUT_DOWN.code)]


def _warn_of_absence(run: NodeRun) -> Iterator[Finding]:
    node, facts = run.node, run.facts
    if run.earlier.has_rebooted and run.earlier.record.powers_off:
        yield Finding(Severity.WARNING, _AGAIN.format(node=node), _RETURN_INSTEAD.format(node=node))
    if stopped := run.restore.describe(run.changes.stopped):
        yield Finding(Severity.WARNING, _STAY_DOWN.format(node=node, guests=stopped))
    if facts.for_ceph.flagged or facts.for_ceph.unflagged:
        yield Finding(Severity.WARNING, _NO_REBUILD.format(node=node))
    _, votes = run.predict_votes()
    if votes and not votes.survives:
        text = _NO_MARGIN_WITH_HA if facts.uses_ha else _NO_MARGIN
        yield Finding(Severity.WARNING, text.format(node=node))


def _result(args: Args, before: _Facts, after: _Facts) -> Report:
    """Say that the node is off only if its BMC does. Without a peer, nothing else can be read."""
    node, left = args.node, report.approved_changes(args.node, after)
    data: dict[str, Json] = {"node": node, "responds": bool(left.boot_id), "left": left.data()}
    data |= confirmation.power_data([node], after.bmc)
    verdict = gates.verdict_of(node, after, after.bmc)
    if verdict.is_running:
        headline = _BOOTED if left.has_rebooted else _STILL_PRESENT
        return replace(_failure(args, before, after, 0), headline=headline.format(node=node), data=data)
    members = after.approved.get("ring")
    findings = [*_check_remaining_nodes(left)] if isinstance(members, list) and len(members) > 1 else []
    if verdict.is_on_but_silent:
        advice = (_CHECK_CONSOLE.format(node=node), _RETURN_IF_BACK.format(node=node))
        return Report(Severity.BAD, _STILL_ON.format(node=node), findings=tuple(findings), next=advice, data=data)
    levels = {finding.level for finding in findings}
    if node in after.bmc.errors:
        findings.insert(0, Finding(Severity.NOTE, confirmation.describe_error(node, after.bmc)))
    return Report(
        next((level for level in (Severity.BAD, Severity.UNKNOWN, Severity.WARNING) if level in levels), Severity.GOOD),
        (_IS_OFF if verdict.is_off else _SILENT).format(node=node),
        findings=tuple(findings),
        next=tuple(
            text.format(node=node) for text in ((_RETURN,) if verdict.is_off else (_NO_PROOF, report.RETURN_ONCE_ON))
        ),
        data=data,
    )


def _check_remaining_nodes(left: Leftovers) -> Iterator[Finding]:
    best = left.facts.views.best
    if best is None or not best.quorate:
        yield Finding(Severity.BAD if best else Severity.UNKNOWN, _NO_QUORUM, command="diagnose quorum")
    for finding in left.findings():
        yield replace(finding, level=Severity.NOTE) if finding.code in _INTENDED else finding


def _failure(args: Args, _before: Facts, after: Facts, _step: int) -> Report:
    left = report.approved_changes(args.node, after)
    failure = report.failure(left, format_command("poweroff", args))
    return failure if left.boot_id else replace(failure, next=(_NO_PROOF.format(node=args.node), *failure.next))


ONE_NODE: Subcommand[Args, Any] = Subcommand(
    name="poweroff",
    summary=Text("Drain and power off a node"),
    form_title=Text("Power off a node"),
    examples=("poweroff pve02 --dry-run", "poweroff pve02 --shutdown 201", "poweroff --all --dry-run"),
    args=Args,
    facts=_Facts,
    followup_reads=_followup_reads,
    report=_result,
    change=replace(
        declare_change("poweroff", _run, _failure),
        check=_check,
        guests=_find_guests,
        bmc_settle_s=confirmation.SETTLE_S,
    ),
)

_AGAIN = Text("{node} has booted since the last request. This powers it off again", code="poweroff.again")
_RETURN_INSTEAD = Text("To put it back in service instead: {suggestion}").suggest("return {node}")
_STAY_DOWN = Text(
    "These guests are shut down, and stay down until {node} is powered on and returned to service: {guests}",
    code="poweroff.guests-stay-down",
    traits=FindingTrait.DOWNTIME,
)
_NO_REBUILD = Text(
    "With noout, Ceph does not rebuild the data of {node}. It has less redundancy until the node is back, and another "
    "failure may block I/O",
    code="poweroff.no-rebuild",
)
_NO_MARGIN = Text("While {node} is off, one more failure can cost the cluster its quorum", code="poweroff.no-margin")
_NO_MARGIN_WITH_HA = Text(
    "While {node} is off, one more failure can cost the cluster its quorum. Nodes with HA guests then reset themselves",
    code="poweroff.no-margin-with-ha",
)
_SILENT = Text("{node} no longer responds")
_NO_PROOF = Text("Silence is not proof that {node} is off. Check its power light or BMC before touching it")
_IS_OFF = Text("{node} is off, as its BMC confirms")
_RETURN = Text("To power it on and put it back in service: {suggestion}").suggest("return {node}")
_STILL_ON = Text("{node} no longer responds, but its BMC does not report it as off")
_CHECK_CONSOLE = Text(
    "Do not touch {node} yet. Check its console: its shutdown may be slow or stuck. To cut its power, see {suggestion}"
).suggest("help power")
_RETURN_IF_BACK = Text("To put it back in service once it is off, or responds again: {suggestion}").suggest(
    "return {node}"
)
_BOOTED = Text("{node} did not stay off")
_STILL_PRESENT = Text("{node} still responds, or is still a cluster member")
_NO_QUORUM = Text("Cannot confirm that the remaining nodes have quorum", code="poweroff.quorum-unconfirmed")
