"""The reader of an earlier release leaves checks open, says how to update it, and suggests no fault of the cluster."""

import re
from pathlib import Path

import pytest

from bot.actions import load_actions
from bot.actions.tasks import dismiss
from bot.actions.tasks.facts import Facts as TaskFacts
from bot.app.factories.base import node_reader
from bot.cli.check.command import check_reads
from bot.commands.reads.gather import FactCollector
from bot.commands.reads.node_reads import list_node_reads
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.reader import sudoers_rule
from bot.core.action import NodeUnreachableError, RemoteCommand, Severity
from bot.core.silence import is_reader_error
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import QNETD, ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from bot.services.monitoring import snapshot
from tests.release.installed_reader import READERS, NodesWithReader
from tests.slack.demo_plans import SCENARIOS, demo_request, set_up
from tests.support.help_examples import unlisted_examples
from tests.support.in_process import NO_BACKUPS_NEEDED, run
from tests.support.simulated_nodes import SimulatedNodes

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
EXAMPLE_READS = [line for line, command in unlisted_examples([]).items() if not command.subcommand.change]
EVERY_READ = sorted({*READS, *(line for line in EXAMPLE_READS if "--cluster" not in line)})
EVERY_CHANGE = [scenario for scenario in SCENARIOS if not scenario[0].startswith("32")]
SILENCE = re.compile(r"respon[ds]|unreachable", re.IGNORECASE)


@pytest.fixture
def nodes():
    return NodesWithReader(SimulatedCluster(ClusterState(Layout(has_qdevice=False)), defects=NONE))


@pytest.fixture(params=READERS)
def released(request):
    return READERS[request.param]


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
    after = run(nodes, line, backup_exemptions=NO_BACKUPS_NEEDED)
    assert after.report.level in {Severity.GOOD, Severity.NOTE}
    assert OUTDATED not in after.codes


@pytest.mark.parametrize("line", ["reboot pve02", "evacuate pve03", "update --all", "certs renew pve01"])
def test_dry_run_is_refused_only_for_the_reader_until_the_update(nodes, line):
    assert blockers(run(nodes, f"{line} --dry-run")) == [OUTDATED]
    update_reader(nodes)
    assert not run(nodes, f"{line} --dry-run").refused


@pytest.mark.parametrize("line", ["recover pve03", "return pve02", "maintenance leave pve03"])
def test_dry_run_shows_its_true_blockers_before_the_reader(nodes, line):
    before = run(nodes, f"{line} --dry-run")
    assert_names_the_update(before)
    update_reader(nodes)
    true_blockers = blockers(run(nodes, f"{line} --dry-run"))
    assert true_blockers
    assert blockers(before) == [*true_blockers, OUTDATED]


def test_dry_run_without_any_read_blames_only_the_reader(nodes):
    nodes.program = ""
    assert blockers(run(nodes, "evacuate pve03 --dry-run")) == [OUTDATED]


def assert_names_the_update(result):
    assert "pve-cluster-bot init root@" in result.text


@pytest.mark.parametrize("outdated", [None, "pve02"], ids=["all", "one"])
@pytest.mark.parametrize("line", EVERY_READ)
def test_read_gives_no_false_cause(released, line, outdated):
    cluster = SimulatedCluster(pve_prod(ceph=True), defects=NONE)
    cluster.power("pve04", "on")
    nodes = NodesWithReader(cluster, program=released["program"], only=outdated)
    before, after = run(nodes, line), run(SimulatedNodes(cluster), line)

    assert set(faults(before)) <= set(faults(after))
    assert [shown for shown in before.text.splitlines() if SILENCE.search(shown) and shown not in after.text] == []
    if nodes.has_refused and (before.report or before.text != after.text):
        assert_names_the_update(before)
    if before.report and before.report.level in FAULTS:
        assert after.report.level in FAULTS


@pytest.mark.parametrize("scenario", EVERY_CHANGE, ids=lambda scenario: f"{scenario[0]}: {scenario[-1][:40]}")
def test_dry_run_gives_no_false_cause(released, scenario):
    cluster, line, bmcs = set_up(scenario)
    layout = cluster.situation.layout
    nodes = NodesWithReader(cluster, program=released["program"])
    result = run(
        nodes,
        f"{line} --dry-run",
        name=layout.cluster,
        secrets=dict.fromkeys(("acme.cloudflare", "root_password"), "env:SECRET"),
        beside=(QNETD,) if layout.has_qdevice else (),
        bmcs=bmcs,
    )

    assert set(faults(result)) <= {OUTDATED, *faults(demo_request(scenario).plan)}
    if nodes.has_refused:
        assert_names_the_update(result)
    if result.answer.blocked:
        assert result.report.data == {"refused": [result.finding(OUTDATED).text.render("en")]}


def test_real_fault_stays_beside_the_reader(nodes):
    nodes.cluster.power("pve03", "off")
    before = run(nodes, "status")
    assert OUTDATED in before.codes

    update_reader(nodes)
    after = run(nodes, "status")
    assert before.report.level in FAULTS
    assert (before.report.level, faults(before)) == (after.report.level, faults(after))


def test_dismissal_blames_the_reader(nodes):
    facts = FactCollector(nodes).gather(TaskFacts)
    with pytest.raises(NodeUnreachableError) as refused:
        dismiss.select_failures(dismiss.Args(("all",)), facts)
    assert is_reader_error(refused.value.text)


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


def test_installed_sudo_rule_is_current(released):
    assert sudoers_rule("pvebot") == released["sudoers"]
