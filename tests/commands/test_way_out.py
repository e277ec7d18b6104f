"""Every command about a frozen node names the way out, with buttons that are not refused."""

from dataclasses import replace

import pytest

from bot.commands.policy import Rule
from bot.commands.syntax import parser
from bot.core.bmc import BmcState, Power
from bot.core.introspect import field_types
from bot.slack.outbound.replies import render_report
from tests.actions.recover.helpers import DEAD, SECOND, sample_site
from tests.real_pve.round_trip_helpers import record
from tests.support.builders import ALICE
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs
from tests.support.help_examples import unlisted_examples
from tests.support.in_process import ACTIONS, Result, build_processor, run

pytestmark = pytest.mark.integration

FROZEN = BmcState(Power.ON, ("DIMM A1 failed",))
CYCLE = "power cycle new03"
RECOVER = "recover new03 --fence"
WITH_ARGUMENT = (
    *("corosync log", "diagnose corosync", "diagnose join", "evacuate", "guest migrate 110", "impact", "nodes"),
    *("maintenance enter", "maintenance leave", "power on", "power status", "poweroff", "reboot", "recover"),
    *("remove", "reset", "return", "update", "updates repair", "logs"),
)
WITH_OPTION = (
    *("backups", "certs acme domain a.example.com", "certs acme order", "certs renew", "certs update"),
    *("corosync restart", "corosync start", "corosync stop", "create other", "daemon restart pveproxy", "guests"),
    *("join new01", "links test 0", "pmxcfs backup", "pmxcfs list", "replication", "storage", "tasks"),
    *("corosync restore", "updates", "updates refresh", "guest restore 110"),
)
LINES = (
    *(f"{command} {DEAD}" for command in WITH_ARGUMENT),
    *(f"{command} --node {DEAD}" for command in WITH_OPTION),
    *(f"guest {subcommand} 131" for subcommand in ("start", "shutdown", "reboot", "migrate", "unlock", "thaw")),
    "guests 131",
    f"run restart-unit {DEAD} chrony",
)
LINES += tuple(
    line.replace(command.args.node, DEAD)
    for line, command in unlisted_examples((*LINES, CYCLE, "power off new03")).items()
    if getattr(command.args, "node", None)
)


def changes_offered(result):
    lines = {*result.report.commands, *(finding.command for finding in result.findings)} - {""}
    commands = {line for line in lines if parser.parse(line, ACTIONS).subcommand.change}
    return {RECOVER if set(line.split()) == set(RECOVER.split()) else line for line in commands}


def test_sweep_covers_every_command_that_takes_a_node():
    swept = [parser.parse(line, ACTIONS).subcommand for line in (*LINES, CYCLE, "power off new03")]
    for action in ACTIONS.values():
        for subcommand in action.subcommands:
            assert "node" not in field_types(subcommand.args) or subcommand in swept, (action.name, subcommand.name)


@pytest.mark.parametrize("line", LINES)
def test_reply_has_the_evidence_and_the_buttons(line):
    result = run(sample_site(), line, bmcs=FakeBmcs({DEAD: FROZEN}))
    alternatives = {"guest migrate 110 new02"} if line == f"guest migrate 110 {DEAD}" else set()
    assert changes_offered(result) - {"power off new03"} == {CYCLE, RECOVER, *alternatives}
    shown = "\n".join(block.text for block in render_report(result.report, "en", "lab"))
    for part in ("on but silent", "DIMM A1 failed", f"Run: {CYCLE}", f"Run: {RECOVER}"):
        assert part in shown


@pytest.mark.parametrize("line", [CYCLE, RECOVER, "power off new03"])
def test_button_leads_to_a_plan_with_the_evidence(line):
    result = run(sample_site(), line, bmcs=FakeBmcs({DEAD: FROZEN}))
    assert result.plan.steps[0].on_bmc
    assert "DIMM A1 failed" in result.finding("power.evidence").text.render("en")


@pytest.mark.parametrize(
    ("second", "offered"), [(Power.OFF, {"expected 1 --fence", CYCLE}), (Power.ON, set()), (TIMEOUT, set())]
)
@pytest.mark.parametrize("command", ["reboot new03", "guest start 131"])
def test_without_quorum_a_possible_majority_gets_no_power_cut(command, second, offered):
    site = sample_site()
    site.cluster.power(SECOND, "off")
    bmcs = FakeBmcs({DEAD: FROZEN, SECOND: second})
    result = run(site, command, bmcs=bmcs)
    assert changes_offered(result) == offered
    assert ("remedy.diagnose" in result.codes) is not bool(offered)
    assert all(run(site, line, bmcs=bmcs).plan for line in offered)


def test_boot_that_would_overwrite_data_is_not_offered():
    site = sample_site()
    site.execute(site.ask_bot("--accept replication").plan.steps)
    assert changes_offered(run(site, "nodes new03", bmcs=FakeBmcs({DEAD: FROZEN}))) == {"power off new03"}


@pytest.mark.parametrize("limit", [{"is_read_only": True}, {"rules": (Rule(actions=frozenset({"recover"})),)}])
def test_forbidden_power_cut_becomes_a_manual_step(limit):
    processor = replace(build_processor(sample_site(), bmcs=FakeBmcs({DEAD: FROZEN})), **limit)
    result = Result(processor.process("nodes new03", ALICE))
    assert changes_offered(result) == set()
    assert "remedy.by-hand" in result.codes


@pytest.mark.parametrize("bmcs", [None, FakeBmcs({DEAD: Power.OFF}), FakeBmcs({DEAD: TIMEOUT})])
def test_node_that_is_not_known_to_be_on_leads_to_impact(bmcs):
    result = run(sample_site(), "evacuate new03", bmcs=bmcs)
    assert "/pve-cluster impact" in result.text
    assert changes_offered(result) == set()


@pytest.mark.parametrize("line", ["nodes new01", "guests 110"])
def test_command_about_a_working_node_costs_nothing(line):
    bmcs = FakeBmcs({DEAD: FROZEN})
    reads = run(sample_site(), line, bmcs=bmcs).answer.outputs
    assert len(reads) == len(run(sample_site(), line).answer.outputs)
    assert bmcs.asked == []


def test_start_asks_only_the_bmc_of_the_silent_node():
    bmcs = FakeBmcs({DEAD: FROZEN})
    reads = run(sample_site(), "guest start 110", bmcs=bmcs).answer.outputs
    assert len(reads) == len(run(sample_site(), "guest start 110").answer.outputs)
    assert bmcs.asked == [DEAD]


def test_no_power_cut_is_offered_if_no_node_responds():
    site = sample_site()
    for node in site.names:
        site.cluster.power(node, "off")
    result = run(site, "nodes new03", bmcs=FakeBmcs(dict.fromkeys(site.names, FROZEN)))
    assert changes_offered(result) == set()
    assert "console" in result.finding("remedy.diagnose").fix.render("en")


def test_recording_holds_nothing_of_the_bmc(tmp_path):
    path = tmp_path / "bug.json"
    assert record(path, sample_site(), "nodes new03", bmcs=FakeBmcs({DEAD: FROZEN})).report
    assert "DIMM" not in path.read_text()


def test_refused_button_is_dropped_beside_a_frozen_node():
    site = sample_site()
    site.cluster.power(SECOND, "off")
    assert changes_offered(run(site, "reboot new02", bmcs=FakeBmcs({DEAD: FROZEN, SECOND: Power.OFF}))) == set()


def test_advice_for_two_frozen_nodes_is_shown_once():
    site = sample_site()
    site.cluster.power(SECOND, "off")
    report = run(site, "expected 1", bmcs=FakeBmcs({DEAD: FROZEN, SECOND: FROZEN})).report
    mentions = [part for part in render_report(report, "en", "lab") if "expected 1 --fence" in part.text]
    assert [part.block["type"] == "actions" for part in mentions] == [False, True]  # the advice, then its button
