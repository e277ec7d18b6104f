"""The bot's parsers and checks against the recorded answers of Proxmox VE 9.2."""

import pytest

from bot.cluster.pve.api_status import ApiStatus
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand, Severity
from tests.real_pve.evidence import NODE, all_facts
from tests.real_pve.replay import STATES, ReplayedNodes, commands, records, replay

BAD, WARNING = Severity.BAD, Severity.WARNING
REPORTS = [line for line in commands("healthy") if "--dry-run" not in line]


@pytest.mark.parametrize("state", STATES)
def test_every_recorded_answer_is_parsed(state):
    """Except those from the console of a node without pmxcfs, which a test below covers."""
    parsed = set()
    for fact in all_facts().values():
        for record in records(state):
            is_answer = isinstance(record.answer, CommandResult) and record.group != "console"
            if is_answer and record.argv == getattr(fact, "ARGV", None):
                parsed.add(type(fact.parse(record.answer)))
    assert len(parsed) >= 35


@pytest.mark.parametrize(("state", "line"), [(state, line) for state in STATES for line in commands(state)])
def test_every_recorded_command_reaches_a_verdict(state, line):
    result = replay(state, line)
    assert result.report.level is not Severity.UNKNOWN
    assert [finding.code for finding in result.findings if finding.level is Severity.UNKNOWN] == []
    assert all(result.codes)


@pytest.mark.parametrize("line", REPORTS)
def test_a_healthy_cluster_has_no_warning(line):
    result = replay("healthy", line)
    assert result.alarms == []
    assert result.report.level in {Severity.GOOD, Severity.NOTE}


@pytest.mark.parametrize(
    ("state", "line", "level", "code", "values"),
    [
        ("crm-stopped", "ha", BAD, "ha.master-stale", ["pve01", "82 s"]),
        ("crm-stopped", "diagnose", BAD, "ha.master-stale", ["pve01"]),
        ("ha-maintenance", "maintenance", WARNING, "maintenance.enabled", ["pve02"]),
        ("node-off-30s", "ha", BAD, "ha.service-node-offline", ["pve02", "vm:100"]),
        ("node-off-30s", "diagnose", BAD, "node.offline", ["pve02", "vm:100"]),
        ("node-off-recovered", "diagnose", BAD, "node.offline", ["pve02"]),
        ("pve-cluster-stopped", "status", BAD, "pmxcfs.offline", ["pve02"]),
        ("pve-cluster-stopped", "diagnose", BAD, "pmxcfs.offline", ["pve02"]),
        ("pvestatd-stopped", "status", WARNING, "service.not-running", ["pve01", "pvestatd"]),
        ("pvestatd-stopped", "nodes", WARNING, "service.not-running", ["pve01", "pvestatd"]),
        ("pvestatd-stopped", "diagnose", WARNING, "service.not-running", ["pve01", "pvestatd"]),
    ],
)
def test_a_fault_is_reported_first_and_once(state, line, level, code, values):
    result = replay(state, line)
    assert result.report.level is level
    # The later recordings still count the link loss from pve02's power cut.
    assert result.alarms in ([code], [code, "link.flapping"])
    assert [value for value in values if value not in result.finding(code).text.render("en")] == []


def test_status_reports_a_dead_ha_manager():
    result = replay("crm-stopped", "status")
    assert (result.report.level, result.alarms[0]) == (BAD, "ha.master-stale")


def test_stopped_pmxcfs_is_one_problem_when_the_node_still_answers():
    result = replay("pve-cluster-stopped", "diagnose", console=True)
    assert result.alarms == ["pmxcfs.not-mounted", "link.flapping"]


@pytest.mark.parametrize(
    ("state", "line", "code"),
    [
        ("crm-stopped", "maintenance enter pve03", "ha.master-stale"),
        ("crm-stopped", "evacuate pve03", "ha.master-stale"),
        ("ha-maintenance", "maintenance enter pve02", "maintenance.already-enabled"),
        ("ha-maintenance", "evacuate pve02", "evacuate.no-guests"),
        ("node-off-30s", "evacuate pve02", "evacuate.node-offline"),
    ],
)
def test_a_change_that_cannot_work_is_refused(state, line, code):
    assert replay(state, line).finding(code).blocks


@pytest.mark.parametrize("state", ["ha-maintenance", "node-off-30s", "node-off-recovered", "pve-cluster-stopped"])
def test_evacuate_avoids_an_unavailable_node_that_proxmox_lists_as_allowed(state):
    steps = replay(state, "evacuate pve01").plan.steps
    assert sorted(step.argv[2:4] for step in steps if step.argv[0] == "qm") == [("101", "pve03"), ("102", "pve03")]


def test_the_api_status_lists_the_online_nodes():
    answers = {record.group: record.answer for record in records("operations") if ApiStatus.PATH in record.argv}
    assert ApiStatus.parse(answers["at rest"]).online == {"pve01", "pve02", "pve03"}
    assert ApiStatus.parse(answers["pve02 is off"]).online == {"pve01", "pve03"}


@pytest.mark.parametrize("argv", [("cat", "/etc/hosts"), ("systemctl", "show", "--property=Id", "chrony")])
def test_the_replay_does_not_invent_an_answer(argv):
    nodes, call = ReplayedNodes("healthy"), RemoteCommand(NODE, argv)
    assert isinstance(nodes.ask([call])[0], NodeUnreachableError)
    assert nodes.unrecorded == [call]
