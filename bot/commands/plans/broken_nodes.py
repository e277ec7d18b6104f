"""Apply `Fitness` to every change: check the nodes of its steps, and add the repair to its own refusals."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.cluster.fitness import Fitness, NodeFault, Part, PmxcfsHang
from bot.cluster.ha.watchdog import WILL_DISARM
from bot.cluster.operations.corosync_service.checks import NOT_KNOWN
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Step
from bot.core.bmc import powered_on
from bot.core.delegate_findings import for_delegates
from bot.core.i18n import Text
from bot.core.introspect import argument_value
from bot.core.names import NodeName
from bot.core.overrides import BROKEN_NODE
from bot.core.step_intents import RebootNode
from bot.core.traits import Trait


def check_steps(
    command: Command, steps: Sequence[Step], findings: Sequence[Finding], fitness: Fitness
) -> Iterator[Finding]:
    """Check that the nodes can run the steps of a change whose own checks have passed with `findings`."""
    yield from _check_membership(command, steps, fitness)
    if any(finding.override == BROKEN_NODE for finding in findings):
        return
    lasting = fitness.without(Part.SYNC)  # `return` and `build` wait for a node that has just started
    writing = {step.on for step in steps if not (step.wait or step.on_bmc)}
    if command.has(Trait.WRITES_ON_EVERY_MEMBER):
        writing.update(fitness.members)
    for node in sorted(writing):
        if fault := lasting.step_fault(node, needs_pmxcfs=_needs_pmxcfs(command)):
            yield fault.refuse(_CANNOT_RUN)
        elif fault := fitness.find(node, Part.TASKS, Part.FILES):
            yield fault.warn(_MAY_NEED_FILES)
        elif fault := fitness.find(node, Part.SPACE):
            yield fault.warn(_MAY_FAIL)
    if any(finding.code == WILL_DISARM.code for finding in findings):
        yield from fitness.without(Part.DISK, Part.NAME, Part.PMXCFS).check_disarming()


def _check_membership(command: Command, steps: Sequence[Step], fitness: Fitness) -> list[Finding]:
    """Return only the worst finding: those of further nodes would name the same hang."""
    if fitness.hang is None:
        return []
    nodes = _joining_or_leaving(command, steps, fitness.members, fitness.hang)
    findings = [finding for node in sorted(nodes) for finding in fitness.check_membership_change(node)]
    return sorted(findings, key=lambda finding: not finding.blocks)[:1]


def _joining_or_leaving(
    command: Command, steps: Sequence[Step], members: Sequence[NodeName], hang: PmxcfsHang
) -> set[NodeName]:
    """Return the nodes whose pmxcfs the steps take into or out of the main partition. `daemon` checks its own."""
    with_pmxcfs = {step.on for step in steps if not step.wait} - hang.stopped
    match command.action.name, command.subcommand.name:
        case "join", _:
            return {command.args.node}
        case "corosync", "start" | "restore":
            return with_pmxcfs.difference(members)
        case "corosync", "stop" | "restart":
            return with_pmxcfs.intersection(members)
    booting = powered_on(steps) | {step.on for step in steps if isinstance(step.intent, RebootNode)}
    going_down = {step.on for step in steps if step.on_bmc or step.until_silent}
    return (booting - hang.strangers) | going_down.intersection(with_pmxcfs, members)


def with_causes(command: Command, findings: Sequence[Finding], fitness: Fitness) -> tuple[Finding, ...]:
    """Complete a refusal with the faults behind it. Most checks see only a symptom, such as a read that failed."""
    completed = list(findings)
    for fault in fitness.without(Part.SYNC).faults:
        if any(_reports(finding, fault) for finding in findings):
            continue
        stops_steps = fault == fitness.step_fault(fault.node, needs_pmxcfs=_needs_pmxcfs(command))
        is_subject = stops_steps and any(_is_about(finding, command, fault) for finding in findings)
        if is_subject or any(_is_symptom(finding, fault) for finding in findings):
            completed = [_without_wrong_advice(finding, fault) for finding in completed]
            completed.append(fault.warn(_CAUSE))
    return tuple(completed)


def _needs_pmxcfs(command: Command) -> bool:
    return not command.has(Trait.WORKS_WITHOUT_PMXCFS)


def _reports(finding: Finding, fault: NodeFault) -> bool:
    is_accepted = finding.override == BROKEN_NODE and finding.subject.nodes == (fault.node,)
    return is_accepted or finding.fix == fault.fix or bool(fault.command and finding.command == fault.command)


def _is_symptom(finding: Finding, fault: NodeFault) -> bool:
    is_unread = finding.code == NOT_KNOWN.code and finding.text.values.get("node") == fault.node
    return finding.text.includes(fault.text) or (is_unread and fault.part is Part.PMXCFS)


def _is_about(finding: Finding, command: Command, fault: NodeFault) -> bool:
    if fault.part is Part.PMXCFS:  # it also fails every check that compares the nodes
        return True
    return finding.blocks and fault.node in (argument_value(command.args, "node"), *finding.text.values.values())


def _without_wrong_advice(finding: Finding, fault: NodeFault) -> Finding:
    """Drop the advice of a check that blames config.toml for the host name of a renamed member."""
    has_new_name = fault.part is Part.NAME and fault.text.values["name"] in finding.text.values.values()
    return replace(finding, fix=None, command="") if has_new_name else finding


_CANNOT_RUN = for_delegates(
    Text("{fault}. This change cannot run there", code="node.cannot-run-step"),
    Text("The guest's node has a fault that keeps this change from running safely. An operator can see which"),
)
_MAY_FAIL = for_delegates(
    Text("{fault}. Root can still write to it, but this change may fail", code="node.step-may-fail"),
    Text("The guest's node has a fault that keeps this change from running safely. An operator can see which"),
)
_MAY_NEED_FILES = Text("{fault}. This change may fail").with_code(_MAY_FAIL.code)
_CAUSE = for_delegates(
    Text("{node} needs repair. {fault}", code="node.needs-repair"),
    Text("The guest's node has a fault that keeps this change from running safely. An operator can see which"),
)
