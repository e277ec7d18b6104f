"""A simulated two-node cluster for tests of `qdevice setup` and `qdevice remove`."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from bot.actions import load_actions
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, Finding, NodeUnreachableError, RemoteCommand, Step
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.healthy_cluster import HealthyNodes
from tests.support.in_process import ACTIONS

PAIR = Layout("pve-lab", ("pve01", "pve02"), has_qdevice=False, version=3)
WITH_QDEVICE = replace(PAIR, has_qdevice=True)
ADDRESS, QNETD = PAIR.qnetd, NodeName("qnetd")
SETUP, REMOVE = f"qdevice setup {ADDRESS}", "qdevice remove"
StateChange = Callable[[ClusterState], ClusterState]
RawAnswer = tuple[int, str, str]


@dataclass
class OverriddenNodes(HealthyNodes):
    """Simulated nodes with overridden answers.

    `instead` maps (host, word) to the exit code, stdout and stderr of commands that contain the word. With a leading
    `=`, the word must match a whole argument.
    """

    instead: dict[tuple[str, str], RawAnswer] = field(default_factory=dict)

    def _answer(self, call: RemoteCommand) -> CommandResult | NodeUnreachableError:
        for (node, word), (code, stdout, stderr) in self.instead.items():
            if call.node == node and any(word in each or word == f"={each}" for each in call.argv):
                return CommandResult(call.node, code, stdout, stderr)
        if call.node == QNETD:
            return NodeUnreachableError(verbatim("no route"))
        return super()._answer(call)


def pair(layout: Layout = PAIR, change: StateChange = lambda now: now, **more: Any) -> OverriddenNodes:
    names = tuple(map(NodeName, layout.nodes))
    return OverriddenNodes(cluster=SimulatedCluster(change(ClusterState(layout))), names=names, **more)


def gather_facts(line: str, nodes: OverriddenNodes | None = None, *, beside: bool = False) -> Any:
    command = parse(line, ACTIONS)
    one = FactCollector(nodes or pair(), beside=(QNETD,) if beside else ())
    return one.gather(command.subcommand.facts, partial(command.subcommand.followup_reads, command.args))


def findings(line: str, nodes: OverriddenNodes | None = None, *, beside: bool = False) -> list[Finding]:
    command = parse(line, ACTIONS)
    assert command.subcommand.change is not None
    return list(command.subcommand.change.check(command.args, gather_facts(line, nodes, beside=beside)))


def blocker_texts(line: str, nodes: OverriddenNodes | None = None, *, beside: bool = False) -> list[str]:
    return [found.text.render("en") for found in findings(line, nodes, beside=beside) if found.blocks]


Answers = dict[tuple[str, str], RawAnswer]


def plan(line: str, answers: Answers, layout: Any = PAIR) -> tuple[Step, ...]:
    command = parse(line, load_actions())
    assert command.subcommand.change is not None
    facts = gather_facts(line, pair(layout, instead=answers), beside=True)
    assert [found for found in command.subcommand.change.check(command.args, facts) if found.blocks] == []
    return tuple(command.subcommand.change.plan(command.args, facts))


def seen(line: str, answers: Answers, layout: Any = PAIR) -> Any:
    return gather_facts(line, pair(layout, instead=answers), beside=True)
