"""The checks, plan and reports of `return --all`."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from bot.actions.return_node import power
from bot.actions.return_node.left_out import LeftOut, StorageNames
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.operations.outage.facts import Facts, find_leftovers, followup_facts
from bot.cluster.operations.outage.record import Outage
from bot.cluster.operations.outage.steps import up_steps
from bot.cluster.operations.reboot import boot
from bot.cluster.operations.reboot.args import MAX_MINUTES, Minutes
from bot.cluster.operations.reboot.gates import boot_id, verdict_of
from bot.cluster.operations.reboot.leftovers import format_ids
from bot.cluster.operations.reboot.plan import BAD_MINUTES
from bot.cluster.operations.reboot.report import RETRY, SETTLE_S
from bot.cluster.pve.args import GuestIds, NodeNames
from bot.cluster.pveceph.down_daemons import check_daemons_up
from bot.cluster.pveceph.health import check_health
from bot.cluster.quorum.checks import check_qdevice_after_boot
from bot.core.action import Change, Finding, FollowupReads, Json, Report, Severity, Step, Subcommand, blocker
from bot.core.bmc import Power
from bot.core.i18n import Text, suggest
from bot.core.introspect import format_line
from bot.core.names import NodeName, format_list
from bot.core.step_intents import AwaitCeph
from bot.core.traits import Trait


@dataclass(frozen=True)
class _Args:
    """`skip` names the guests to leave stopped, and `minutes` limits each wait.

    `skip_nodes` and `skip_storages` are not awaited, and the guests that need them are not started.
    """

    all: bool = field(kw_only=True)
    skip: GuestIds | None = field(default=None, kw_only=True)
    skip_nodes: NodeNames | None = field(default=None, kw_only=True)
    skip_storages: StorageNames | None = field(default=None, kw_only=True)
    minutes: Minutes | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class _Facts(Facts, power.PowerFacts):
    def verdict(self, node: NodeName) -> NodeVerdict:
        return verdict_of(node, self, self.bmc)


def _left_out(args: _Args, facts: Facts) -> LeftOut:
    outage = Outage.of(facts.outage) or Outage()
    if args.skip:
        skipped_ids = args.skip.ids
        outage = replace(outage, guests=tuple(guest for guest in outage.guests if guest.id not in skipped_ids))
    nodes = args.skip_nodes.names if args.skip_nodes else ()
    storages = args.skip_storages.names if args.skip_storages else ()
    return LeftOut(outage, nodes, storages)


def _planned(args: _Args, facts: Facts) -> Outage:
    return _left_out(args, facts).rest


def _nodes(outage: Outage, facts: Facts) -> list[NodeName]:
    return [node for node in outage.boot_ids if node in facts.nodes]


def _down(outage: Outage, facts: _Facts) -> list[NodeName]:
    """Return the nodes that are silent, or that are still in the boot that the bot has told them to end."""
    return [
        node
        for node in _nodes(outage, facts)
        if facts.is_unreachable(node) or (facts.power_off_of(node) and boot_id(node, facts) == outage.boot_ids[node])
    ]


def _to_power_on(args: _Args, facts: _Facts) -> list[NodeName]:
    """Include a node that is still on, since it may be shutting down. An approved plan keeps its nodes."""
    if facts.rechecked:
        return [node for node in power.planned_nodes(facts.rechecked) if node in facts.bmcs]
    return [node for node in _down(_planned(args, facts), facts) if facts.power_off_of(node) and facts.power_of(node)]


def _plan(args: _Args, facts: _Facts) -> tuple[Step, ...]:
    outage = _planned(args, facts)
    switches = (replace(step, disrupts=tuple(outage.boot_ids)) for step in facts.steps(_to_power_on(args, facts)))
    return (*switches, *up_steps(outage, facts.nodes, args.minutes))


def _followups(args: _Args, facts: _Facts) -> FollowupReads:
    if facts.approved:
        outage = Outage.of(facts.approved) or Outage()
        return {**followup_facts(facts), **power.reads(_down(outage, facts))}
    if facts.rechecked:  # the approved plan names the nodes to power on
        return {}
    return power.reads(_down(_planned(args, facts), facts))


def _describe_power(args: _Args, facts: _Facts) -> Iterator[Finding]:
    if not facts.bmcs:
        return
    switched = _to_power_on(args, facts)
    if switched:
        yield Finding(Severity.WARNING, _POWERS_ON.format(nodes=format_list([*switched])), _STORAGE_FIRST)
    still_on = tuple(node for node in switched if not facts.verdict(node).is_off)
    if still_on:
        yield Finding(Severity.WARNING, _NOT_OFF.format(nodes=format_list(still_on)), _IF_OFF_LATER)

    down = _down(_planned(args, facts), facts)
    not_switched = [node for node in down if node not in switched and facts.is_unreachable(node)]
    without_bmc = tuple(node for node in not_switched if node not in facts.bmcs)
    if without_bmc:
        yield Finding(Severity.WARNING, _NO_BMC.format(nodes=format_list(without_bmc)))
    for node in not_switched:
        verdict = facts.verdict(node)
        if verdict.bmc_error or verdict.is_off:
            yield Finding(Severity.WARNING, *facts.why_not(node))


def _check(args: _Args, facts: _Facts) -> list[Finding]:
    outage = Outage.of(facts.outage)
    if outage is None or outage.boot_ids.keys().isdisjoint(facts.nodes):
        return [blocker(_NO_OUTAGE, _BY_HAND)]
    if args.minutes is not None and args.minutes > MAX_MINUTES:
        return [blocker(BAD_MINUTES.format(most=MAX_MINUTES))]
    if args.skip:
        unrecorded_ids = set(args.skip.ids).difference(guest.id for guest in outage.guests)
        if unrecorded_ids:
            return [blocker(_NOT_RECORDED.format(guests=format_ids([*unrecorded_ids])))]
    left_out = _left_out(args, facts)
    refusals = list(left_out.refusals(facts))
    if refusals:
        return refusals

    planned = left_out.rest
    findings = [Finding(Severity.NOTE, _UNDOES.format(id=facts.outage["request"]))]
    findings.extend(_describe_power(args, facts))
    # A silent node is no reason to refuse: the plan waits for it before it starts a guest.
    silent = tuple(node for node in _nodes(planned, facts) if facts.is_unreachable(node))
    if silent:
        findings.append(Finding(Severity.WARNING, _AWAITED.format(nodes=format_list(silent)), _IF_NOT_BACK))
    skips_guests = len(planned.guests) < len(outage.guests)
    if skips_guests and planned.disarmed:
        findings.append(Finding(Severity.WARNING, _HA_STARTS_SKIPPED))
    findings.extend(left_out.warnings(facts))
    return findings


def _preconditions(args: _Args, facts: _Facts) -> dict[str, Json]:
    """Take everything from the record: nothing that the nodes report is stable while they boot."""
    kept = {key: facts.outage[key] for key in ("cluster", "config_version", "request")}
    return {**kept, **_left_out(args, facts).preconditions(), **power.preconditions(_to_power_on(args, facts))}


def _result(_args: _Args, _before: Facts, after: Facts) -> Report:
    outage = Outage.of(after.approved) or Outage()
    leftovers = (*find_leftovers(outage, after), *check_qdevice_after_boot(after.views))
    inventory = after.inventory
    running = [guest.id for guest in outage.guests if guest.id in inventory and inventory[guest.id].is_running]
    ceph_status = after.ceph_retry if after.ceph_retry.any else after.ceph_status
    leftovers += tuple(check_daemons_up(_nodes(outage, after), ceph_status, after.ceph_down))
    ceph_findings = tuple(check_health(ceph_status))
    left_out = LeftOut.of(after.approved)
    omitted = tuple(left_out.findings(after))

    level = Severity.WARNING
    if leftovers or any(finding.level is Severity.BAD for finding in ceph_findings):
        headline = _NEEDS_ATTENTION
    elif omitted:
        headline = _PARTLY_BACK.format(n=len(running))
    else:
        level = Severity.GOOD
        headline = _BACK.format(n=len(running))
    findings = (*leftovers, *omitted, *ceph_findings)
    data: dict[str, Json] = {"running": [*running], **left_out.data(after)}
    return Report(level, headline, findings=findings, next=tuple(left_out.advice(after)), data=data)


def _failure(args: _Args, _before: Facts, after: _Facts, step: int) -> Report:
    outage = Outage.of(after.approved) or Outage()
    down = _down(outage, after)
    findings = list(find_leftovers(outage, after))

    # The plan begins with one step for each node that it powers on.
    switched = power.planned_nodes(after.approved)
    failed = [node for node in switched[step : step + 1] if node in down and after.power_of(node) is not Power.ON]
    if failed:
        node = failed[0]
        findings.append(Finding(Severity.BAD, _NOT_SWITCHED.format(node=node), _PRESS_BUTTON.format(node=node)))
        reduced_args: _Args | None = _without(args, failed)
    else:
        reduced_args = _way_out(args, outage, after, step - len(switched))

    off = tuple(node for node in down if node not in failed and after.verdict(node).is_off and after.power_off_of(node))
    if off:
        findings.append(Finding(Severity.WARNING, _OFF.format(nodes=format_list(off))))
    retry = RETRY.format(command=suggest(format_line("return", args)))
    way_out = _GO_ON.format(command=suggest(format_line("return", reduced_args))) if reduced_args else _WAYS_OUT
    return Report(Severity.BAD, _UNFINISHED, findings=tuple(findings), next=(retry, way_out))


def _without(args: _Args, nodes: list[NodeName]) -> _Args:
    return replace(args, skip_nodes=NodeNames(_extend_option(args.skip_nodes, *nodes)))


def _extend_option(value: str | None, *names: str) -> str:
    """Add names to the comma-separated value of an option that may not have been given."""
    return ",".join(filter(None, (value, *names)))


def _way_out(args: _Args, outage: Outage, facts: Facts, number: int) -> _Args | None:
    """Return the arguments that leave out what the run was waiting for, if the other nodes can do without it."""
    nodes = _nodes(outage, facts)
    if not (nodes and facts.is_quorate):
        return None
    missing = [node for node in nodes if not facts.in_ring(node)]
    if missing:
        return _without(args, missing)
    steps = up_steps(outage, facts.nodes, args.minutes)
    if not 0 <= number < len(steps):
        return None
    storages = _storages_to_skip(steps[number], outage, facts)
    if not storages:
        return None
    return replace(args, skip_storages=StorageNames(_extend_option(args.skip_storages, *storages)))


def _storages_to_skip(step: Step, outage: Outage, facts: Facts) -> list[str]:
    names: list[str] = []
    if isinstance(step.intent, AwaitCeph):
        names.extend(outage.ceph_storages)
    active_anywhere: set[str] = set()
    for node in _nodes(outage, facts):
        active_anywhere.update(boot.active_storages(node, facts))
    inactive = set(boot.awaited_storages(step)) - set(boot.active_storages(step.on, facts))
    for storage in sorted(inactive):
        if storage in active_anywhere:  # skip it on this node only, so that its guests on the others start
            names.append(f"{step.on}/{storage}")
        else:
            names.append(storage)
    return names


WHOLE_CLUSTER = Subcommand(
    name="return",
    summary=Text("Put the cluster back in service after `poweroff --all`"),
    form_title=Text("Return a node to service"),
    args=_Args,
    facts=_Facts,
    followup_reads=_followups,
    report=_result,
    traits=Trait.AWAITS_NODES,
    change=Change(
        summary=lambda args, facts: _SUMMARY.format(
            cluster=facts.outage["cluster"], n=len(_planned(args, facts).guests)
        ),
        check=_check,
        plan=_plan,
        preconditions=_preconditions,
        guests=lambda args, facts: [guest.id for guest in _planned(args, facts).guests],
        undo=lambda _args, _facts: _UNDO,
        settle_s=SETTLE_S,
        failure_report=_failure,
    ),
)
_SUMMARY: Text = Text("Return {cluster} to service, and start {n} {n:guest|guests}")
_UNDO: Text = Text("Run {suggestion}").suggest("poweroff --all")
_NO_OUTAGE = Text("The bot has no record of an unfinished `poweroff --all` on this cluster", code="return.no-outage")
_BY_HAND = Text("For one node, use `return NODE`. To see what is still stopped: {suggestion}").suggest("status")
_NOT_RECORDED = Text("--skip lists guests that were not shut down: {guests}", code="return.skip-not-recorded")
_UNDOES = Text("This undoes request {id}", code="return.undoes-outage")
_AWAITED = Text(
    "These nodes do not respond yet: {nodes}. The bot starts no guest before all are back", code="return.nodes-awaited"
)
_HA_STARTS_SKIPPED = Text(
    "Once armed, HA starts its own guests even if they are skipped", code="return.ha-starts-skipped"
)
_BACK = Text("The cluster is back in service, with {n} {n:guest|guests} running again")
_NEEDS_ATTENTION = Text("The cluster is back, but needs attention")
_UNFINISHED = Text("The cluster is not back in service")
_WAYS_OUT = Text(
    "To go on without a guest, node or storage, add `--skip ID`, `--skip-nodes NODE` or `--skip-storages STORAGE`"
)
_GO_ON = Text("To go on without the missing node or storage, and without its guests: {command}")
_IF_NOT_BACK = Text("If a node will not come back, repeat the command with `--skip-nodes NODE`")
_POWERS_ON = Text("The bot powers on these nodes through their BMCs: {nodes}", code="return.powers-on")
_STORAGE_FIRST = Text("Approve only once the switches, external storage and any QDevice host are up")
_NOT_OFF = Text(
    "These nodes have power but are not back, so they may be booting or still shutting down: {nodes}",
    code="return.nodes-not-off",
)
_IF_OFF_LATER = Text(
    "The bot powers on only those that are off when the run begins. If one goes off later, press Stop and repeat"
)
_NO_BMC = Text("These nodes have no BMC, so someone must power them on: {nodes}", code="return.no-bmc")
_OFF = Text("These nodes are off, and repeating the command powers them on: {nodes}", code="return.nodes-off")
_NOT_SWITCHED = Text("The BMC of {node} did not power it on", code="return.not-switched")
_PRESS_BUTTON = Text("Power on {node} by hand before you repeat the command")
_PARTLY_BACK = Text("A part of the cluster is back in service, with {n} {n:guest|guests} running again")
