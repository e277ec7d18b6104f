"""The read-only login has every read, and a report that lacks one is never OK.

tests/support/reader_coverage.py checks the arguments of the follow-up reads in all other tests.
"""

from dataclasses import make_dataclass, replace
from itertools import permutations
from pathlib import Path
from typing import get_args

import pytest

from bot.actions import load_actions
from bot.app.factories.base import node_reader
from bot.cluster.health.nodes.time_sync import TimeSync
from bot.commands.reads.allowed_reads import list_allowed_reads
from bot.commands.reads.fact_fields import declared_fields
from bot.commands.reads.gather import FactCollector
from bot.connectors.ssh import messages
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.reader import Reader
from bot.core.action import NOT_QUERIED, PerNode, Severity
from bot.core.bmc import BmcState
from bot.core.command_patterns import NUMBER, CommandPattern
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from bot.services.monitoring import snapshot
from tests.field.states import healthy
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

ACTIONS = load_actions()


class HealthyNodes:
    """A healthy cluster whose readers lack one read."""

    def __init__(self, lacks=()):
        self.state, self.lacks, self.asked = healthy(), lacks, {}
        self.names = self.state.names

    def ask(self, calls):
        self.asked |= dict.fromkeys(call.argv for call in calls)
        return [
            messages.reader_error(
                messages.READER_OUTDATED, Login(call.node, 22, "pvebot", Path(), reader=node_reader())
            )
            if call.argv == self.lacks
            else answer
            for call, answer in zip(calls, self.state.ask(calls), strict=True)
        ]


def test_every_follow_up_fact_has_a_read():
    forms = [form for action in ACTIONS.values() for each in action.subcommands for form in each.forms]
    facts = {get_args(kind)[0] for form in forms for _, kind, is_followup in declared_fields(form.facts) if is_followup}
    variable = {fact for fact in facts if not hasattr(fact, "ARGV") and not hasattr(fact, "PATH")}
    assert variable - {read.fact for read in list_allowed_reads(ACTIONS)} == {BmcState}  # not read on a node


class Outlet:
    ALLOWED_COMMANDS = (CommandPattern(("upsc",), once=(NUMBER,)),)


class OtherOutlet(Outlet):
    pass


@pytest.mark.parametrize(("fact", "is_allowed"), [(Outlet, True), (OtherOutlet, False)])
def test_reader_runs_only_the_commands_that_a_fact_itself_declares(fact, is_allowed):
    facts = make_dataclass("Facts", [("outlets", PerNode[fact], NOT_QUERIED)])
    subcommand = replace(ACTIONS["status"].subcommands[0], facts=facts)
    reader = Reader(list_allowed_reads({"ups": replace(ACTIONS["status"], subcommands=(subcommand,))}))
    assert (reader.command(("upsc", "1"), 20) is not None) is is_allowed
    assert reader.command(("upsc", "--help"), 20) is None


def test_no_command_belongs_to_two_facts():
    """Otherwise the order of the actions would decide whose masks apply."""
    for first, second in permutations(list_allowed_reads(ACTIONS), 2):
        if first.fact is not second.fact:
            assert not first.matches(second.command), (first.fact, second.fact)
            if first.command == second.command:
                assert (first.once, first.repeated) != (second.once, second.repeated), (first.fact, second.fact)


@pytest.mark.parametrize("line", ["backups", "impact pve02", "evacuate pve03 --dry-run", "reboot --all --dry-run"])
def test_reader_runs_all_reads_of(line):
    nodes = SimulatedNodes(SimulatedCluster(pve_prod(ceph=True)))
    run(nodes, line)
    assert nodes.asked
    assert [call.argv for call in nodes.asked if not node_reader().command(call.argv, call.timeout_s)] == []


@pytest.mark.integration
@pytest.mark.parametrize("line", ["status", "guests", "storage", "tasks", "ha", "certs", "links", "nodes"])
def test_report_is_not_ok_if_the_reader_lacks_any_of_its_reads(line):
    complete = HealthyNodes()
    assert run(complete, line).report.level in {Severity.GOOD, Severity.NOTE}
    for argv in complete.asked:
        result = run(HealthyNodes(lacks=argv), line)
        assert result.report.level not in {Severity.GOOD, Severity.NOTE}, argv
        assert "init root@pve0" in result.finding("node.reader-outdated").fix.render("en")


def test_status_names_the_check_and_the_remedy():
    result = run(HealthyNodes(lacks=TimeSync.ARGV), "status")
    assert result.report.level is Severity.UNKNOWN
    assert result.report.headline.render("en").endswith("missing or outdated: time synchronization")
    assert "`sudo pve-cluster-bot init root@pve01`" in result.text


def test_home_tab_is_not_ok_with_an_outdated_reader():
    collector = FactCollector(HealthyNodes(lacks=TimeSync.ARGV))
    built = snapshot.build_snapshot(collector.gather(snapshot.Facts, snapshot.followup_reads), 0)
    verdict = snapshot.with_reader_errors(built, collector.reader_errors).verdicts[snapshot.STATUS]
    assert (verdict.level, verdict.text.code) == (Severity.WARNING, "node.reader-outdated")
