"""The reader of 0.10.0 leaves checks open, says how to update it, and suggests no fault of the cluster."""

from pathlib import Path

import pytest

from bot.actions import load_actions
from bot.app.factories.base import node_reader
from bot.cli.check import check_reads
from bot.commands.reads.gather import FactCollector
from bot.commands.reads.node_reads import list_node_reads
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.reader import sudoers_rule
from bot.core.action import RemoteCommand, Severity
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.monitoring import snapshot
from tests.release.installed_reader import INSTALLED, NodesWithReader
from tests.support.in_process import run

OUTDATED = "node.reader-outdated"
FAULTS = {Severity.WARNING, Severity.BAD}
READS = [
    "status",
    "diagnose",
    "nodes",
    "guests",
    "storage",
    "tasks",
    "ha",
    "links",
    "replication",
    "corosync",
    "qdevice",
]


@pytest.fixture
def nodes():
    return NodesWithReader(SimulatedCluster(ClusterState(Layout(has_qdevice=False)), defects=NONE))


def update_reader(nodes):
    nodes.program = node_reader().program


def faults(result):
    return [finding.code for finding in result.findings if finding.level in FAULTS]


def blockers(result):
    return [finding.code for finding in result.findings if finding.blocks]


def alerts(nodes):
    collector = FactCollector(nodes)
    polled = snapshot.build_snapshot(collector.gather(snapshot.Facts, snapshot.followup_reads), 0)
    return [issue.code for issue in snapshot.with_reader_errors(polled, collector.reader_errors).troubles]


@pytest.mark.parametrize("line", READS)
def test_report_is_unknown_until_the_update(nodes, line):
    before = run(nodes, line)
    assert (before.report.level, faults(before)) == (Severity.UNKNOWN, [])
    assert OUTDATED in before.codes
    assert "pve-cluster-bot init root@" in before.text

    update_reader(nodes)
    after = run(nodes, line)
    assert after.report.level in {Severity.GOOD, Severity.NOTE}
    assert OUTDATED not in after.codes


@pytest.mark.parametrize("line", ["reboot pve02", "evacuate pve03", "update --all", "certs renew pve01"])
def test_dry_run_is_refused_only_for_the_reader_until_the_update(nodes, line):
    assert blockers(run(nodes, f"{line} --dry-run")) == [OUTDATED]
    update_reader(nodes)
    assert not run(nodes, f"{line} --dry-run").refused


def test_watch_alerts_only_on_the_reader(nodes):
    assert alerts(nodes) == [OUTDATED]
    update_reader(nodes)
    assert alerts(nodes) == []


def test_check_warns_once_and_does_not_fail(nodes):
    reads = list_node_reads(load_actions())
    answers = nodes.ask([RemoteCommand("pve01", read.argv) for read in reads])
    login = Login("pve01", 22, "pvebot", Path(), reader=node_reader())
    (finding,) = check_reads("pve01", login, dict(zip(reads, answers, strict=True)))
    assert finding.level is Severity.WARNING
    assert "pve-cluster-bot init root@" in finding.text.render("en")


def test_installed_sudo_rule_is_current():
    assert sudoers_rule("pvebot") == INSTALLED["sudoers"]
