"""Helpers that run `diagnose` on a simulated cluster with injected faults."""

import json
from collections.abc import Callable
from dataclasses import dataclass, field

from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, Finding, NodeUnreachableError, RemoteCommand, Report
from bot.core.i18n import Text
from bot.demo.cluster.model.defects import NONE, Defects
from bot.demo.cluster.model.state import ClusterState, Layout, Service
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.healthy_cluster import THREE, HealthyNodes, gather_facts
from tests.support.in_process import ACTIONS

Fault = Callable[[ClusterState], ClusterState]
MINOR_FAULTS = Defects(clock_off_s={"pve02": 3.5}, custom=frozenset({"pve01"}))
TWO_LINKS_OUT: Fault = lambda now: now.with_link("pve03", 0, up=False).with_link("pve03", 1, up=False)  # noqa: E731 - a value of a table
STOPPED: Fault = lambda now: now.with_service("pve03", Service.COROSYNC, runs=False)  # noqa: E731 - likewise


@dataclass
class OverriddenNodes(HealthyNodes):
    """Simulated nodes with overrides. `said` maps (node, command prefix) to (exit code, output)."""

    said: dict[tuple[str, str], tuple[int, str]] = field(default_factory=dict)

    def _answer(self, call: RemoteCommand) -> CommandResult | NodeUnreachableError:
        answer = super()._answer(call)
        for (node, start), (exit_, text) in self.said.items():
            if isinstance(answer, CommandResult) and node == call.node and " ".join(call.argv).startswith(start):
                return CommandResult(call.node, exit_, text, text if exit_ else "", sent_at_us=answer.sent_at_us)
        return answer


def run_diagnosis(
    line: str,
    *changes: Fault,
    said: dict[tuple[str, str], tuple[int, str]] | None = None,
    silent: tuple[str, ...] = (),
    defects: Defects = NONE,
    layout: Layout = THREE,
) -> Report:
    nodes = OverriddenNodes(SimulatedCluster(ClusterState(layout), defects=defects), frozenset(silent), said=said or {})
    for change in changes:
        nodes.cluster.change(change)
    return validated_report(line, gather_facts(line, nodes))


def validated_report(line: str, facts: object) -> Report:
    """Build the report and assert that it renders in both languages and as JSON, and suggests only valid commands."""
    command = parse(line, ACTIONS)
    report: Report = command.subcommand.report(command.args, facts, facts)
    texts = [report.headline, *(f.text for f in report.findings), *(f.fix for f in report.findings if f.fix)]
    assert all(text.render("en") and text.render("fr") and "{" not in text.render("en") for text in texts)
    assert json.loads(json.dumps(report.data)) == report.data
    for one in report.findings:
        assert not one.command or parse(one.command, ACTIONS)
    return report


def first_finding(report: Report) -> Finding:
    return report.findings[0]


def en(text: Text | None) -> str:
    assert text is not None
    return text.render("en")


def findings_text(report: Report) -> str:
    return "\n".join(en(one.text) for one in report.findings)
