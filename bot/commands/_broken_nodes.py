"""Apply `Fitness` to every change: check the nodes of its steps, and add the repair to its own refusals."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from bot.cluster.fitness import Fitness, NodeFault, Part
from bot.cluster.ha.watchdog import WILL_DISARM
from bot.commands.parser import Command
from bot.core.action import Finding, Step
from bot.core.i18n import Text
from bot.core.overrides import BROKEN_NODE

# Repairs, emergency commands and a team's own commands. Each checks /etc/pve itself, as far as it needs it.
_WITHOUT_PMXCFS = frozenset(
    {
        *("daemon", "expected", "pmxcfs", "reset", "run", "updates"),
        *("corosync restore", "corosync start", "corosync stop"),
    }
)
# Each member's pmxcfs copies a new corosync.conf to its root disk. One that misses it cannot rejoin after a restart.
_ON_EVERY_MEMBER = frozenset(
    {"corosync replace", "corosync set", "join", "links add", "links priority", "links remove", "qdevice setup"}
)


def check_steps(
    command: Command, steps: Iterable[Step], findings: Sequence[Finding], fitness: Fitness
) -> Iterator[Finding]:
    """Check that the nodes can run the steps of a change whose own checks have passed with `findings`."""
    if any(finding.override == BROKEN_NODE for finding in findings):
        return
    lasting = fitness.without(Part.SYNC)  # `return` and `build` wait for a node that has just started
    writing = {step.on for step in steps if not (step.wait or step.on_bmc)}
    if _is_among(command, _ON_EVERY_MEMBER):
        writing.update(fitness.members)
    for node in sorted(writing):
        if fault := lasting.step_fault(node, needs_pmxcfs=_needs_pmxcfs(command)):
            yield fault.refuse(_CANNOT_RUN)
        elif fault := fitness.find(node, Part.SPACE):
            yield fault.warn(_MAY_FAIL)
    if any(finding.code == WILL_DISARM.code for finding in findings):
        yield from fitness.without(Part.DISK, Part.NAME, Part.PMXCFS).check_disarming()


def with_causes(command: Command, findings: Sequence[Finding], fitness: Fitness) -> tuple[Finding, ...]:
    """Complete a refusal with the faults behind it. Most checks see only a symptom, such as a read that failed."""
    completed = list(findings)
    for fault in fitness.without(Part.SYNC).faults:
        if any(_reports(finding, fault) for finding in findings):
            continue
        stops_steps = fault == fitness.step_fault(fault.node, needs_pmxcfs=_needs_pmxcfs(command))
        is_subject = stops_steps and any(_is_about(finding, command, fault) for finding in findings)
        if is_subject or any(finding.text.includes(fault.text) for finding in findings):
            completed = [_without_wrong_advice(finding, fault) for finding in completed]
            completed.append(fault.warn(_CAUSE))
    return tuple(completed)


def _needs_pmxcfs(command: Command) -> bool:
    return not _is_among(command, _WITHOUT_PMXCFS)


def _is_among(command: Command, names: frozenset[str]) -> bool:
    return not names.isdisjoint({command.action.name, f"{command.action.name} {command.verb.name}"})


def _reports(finding: Finding, fault: NodeFault) -> bool:
    is_accepted = finding.override == BROKEN_NODE and finding.subject.nodes == (fault.node,)
    return is_accepted or finding.fix == fault.fix or bool(fault.command and finding.command == fault.command)


def _is_about(finding: Finding, command: Command, fault: NodeFault) -> bool:
    if fault.part is Part.PMXCFS:  # it also fails every check that compares the nodes
        return True
    return finding.blocks and fault.node in (getattr(command.args, "node", None), *finding.text.values.values())


def _without_wrong_advice(finding: Finding, fault: NodeFault) -> Finding:
    """Drop the advice of a check that blames config.toml for the host name of a renamed member."""
    has_new_name = fault.part is Part.NAME and fault.text.values["name"] in finding.text.values.values()
    return replace(finding, fix=None, command="") if has_new_name else finding


_CANNOT_RUN = Text("{fault}. This change cannot run there", code="node.cannot-run-step")
_MAY_FAIL = Text("{fault}. Root can still write to it, but this change may fail", code="node.step-may-fail")
_CAUSE = Text("{node} needs repair. {fault}", code="node.needs-repair")
