"""Every command acts on the same verdict about a missing node."""

from dataclasses import replace

import pytest

from bot.approvals.staleness import stale_reason
from bot.commands.phrases.answer import answer_line
from bot.commands.policy import Rule
from bot.core.action import Severity
from bot.core.bmc import Power
from bot.demo.cluster.model import votes
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from tests.actions.node_verdict_helpers import FENCE, ask, lone_survivor
from tests.actions.power_helpers import failure, with_serial
from tests.actions.recover.helpers import DEAD, FIRST, SECOND, Site, sample_site
from tests.support import in_process
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs


def isolated_second_node():
    site = sample_site()
    for link in (0, 1):
        site.cluster.link(SECOND, link, up=False)
    with_serial(SECOND, f"SN-{SECOND}")(site)
    return site


def blockers(result):
    return [finding.code for finding in result.findings if finding.blocks]


def outline(plan):
    return [(step.on, step.argv[1]) for step in plan.steps]


def is_stale(site, result, bmcs):
    replanned = in_process.build_processor(site, bmcs=bmcs).replanner.replan(
        result.plan, result.answer.proposal.requirements
    )
    return stale_reason(result.plan, replanned.plan) is not None


CHANGES = {
    "expected 1": (lone_survivor, DEAD),
    "remove pve04": (lambda: Site(SimulatedCluster(pve_prod())), "pve04"),
    f"recover {DEAD} --disable-replication": (sample_site, DEAD),
}


def request(line, power, options=""):
    build, node = CHANGES[line]
    site = build()
    bmcs = FakeBmcs({SECOND: Power.OFF, node: power})
    return site, bmcs, in_process.run(site, f"{line} {options}", bmcs=bmcs)


@pytest.mark.parametrize("line", CHANGES)
@pytest.mark.parametrize("power", [Power.ON, Power.CHANGING])
def test_node_with_power_is_refused_with_a_button_that_works(line, power):
    site, bmcs, result = request(line, power)
    assert result.refused
    commands = [finding.command for finding in result.findings if finding.command]
    assert commands
    for command in commands:
        assert outline(in_process.run(site, command, bmcs=bmcs).plan)[0] == (CHANGES[line][1], "power-off")


@pytest.mark.parametrize("line", CHANGES)
def test_verified_off_needs_no_statement_and_is_checked_again(line):
    site, bmcs, result = request(line, Power.OFF)
    node = CHANGES[line][1]
    assert result.plan.statement is None
    assert (node, "confirm-off") in outline(result.plan)
    assert not is_stale(site, result, bmcs)
    for later in (Power.ON, TIMEOUT):
        bmcs.states[node] = later
        assert is_stale(site, result, bmcs)


@pytest.mark.parametrize("line", CHANGES)
def test_silent_bmc_needs_a_statement(line):
    assert CHANGES[line][1] in request(line, TIMEOUT)[2].plan.statement.render("en")


@pytest.mark.parametrize("line", CHANGES)
def test_accepted_node_needs_a_statement_that_can_be_true(line):
    result = request(line, Power.ON, "--accept powered-on")[2]
    assert "node.on-but-silent" in result.alarms
    assert result.plan.statement.values["powered"] == CHANGES[line][1]


def test_refused_login_outweighs_the_bmc():
    site = lone_survivor()
    site.answers[DEAD, ""] = failure("ssh.login-refused")
    assert blockers(ask(site, "expected 1")) == ["expected.node-refuses-login"]
    assert blockers(ask(site, FENCE)) == ["expected.off-but-answers"]


def test_fence_confirms_every_node_before_it_forces_quorum():
    plan = ask(lone_survivor(), FENCE, second=Power.ON).plan
    assert outline(plan) == [(SECOND, "power-off"), (SECOND, "confirm-off"), (DEAD, "confirm-off"), (FIRST, "expected")]
    assert plan.statement is None


def test_fence_of_a_possible_majority_says_so_first_and_needs_a_statement():
    result = ask(lone_survivor(), FENCE, Power.ON, Power.ON)
    assert (result.codes[0], result.findings[0].level) == ("expected.may-be-majority", Severity.BAD)
    assert result.plan.statement


@pytest.mark.parametrize("has_qdevice", [False, True])
def test_one_of_two_nodes_can_be_a_majority_only_with_the_qdevice(has_qdevice):
    site = Site(SimulatedCluster(ClusterState(Layout(nodes=("pve01", "pve02"), has_qdevice=has_qdevice))))
    site.cluster.power("qnetd", "off")
    site.cluster.freeze("pve02")
    assert bool(in_process.run(site, FENCE, bmcs=FakeBmcs({"pve02": Power.ON})).plan.statement) is has_qdevice


def test_fence_needs_every_bmc():
    assert blockers(ask(lone_survivor(), FENCE, Power.ON, TIMEOUT)) == [TIMEOUT.code]


def test_fence_takes_an_isolated_node_unless_it_is_quorate():
    site = isolated_second_node()
    assert outline(ask(site, f"{FENCE} --accept powered-on", Power.ON).plan)[0] == (SECOND, "power-off")
    site.cluster.change(lambda state: votes.force(state, SECOND, 1))
    assert ask(site, f"{FENCE} --accept powered-on", Power.ON).refused


def test_fence_needs_the_guest_list():
    site = lone_survivor()
    site.answers[FIRST, ".vmlist"] = failure("ssh.command-timeout")
    assert blockers(ask(site, FENCE, Power.ON)) == ["expected.guests-unknown"]


@pytest.mark.parametrize(("second", "third", "expected"), [(Power.OFF, Power.OFF, False), (Power.ON, Power.ON, True)])
def test_fence_survives_a_power_off_but_not_a_power_on(second, third, expected):
    site = lone_survivor()
    assert is_stale(site, ask(site, FENCE, Power.ON), FakeBmcs({SECOND: second, DEAD: third})) is expected


def test_fence_is_neither_allowed_nor_offered_without_the_power_policy():
    processor = in_process.build_processor(lone_survivor(), bmcs=FakeBmcs({SECOND: Power.ON, DEAD: Power.OFF}))
    processor = replace(processor, rules=(Rule(actions=frozenset({"expected"})),))
    assert processor.process(FENCE, in_process.ALICE).refusal.values["action"] == "power"
    assert FENCE not in [finding.command for finding in processor.process("status", in_process.ALICE).report.findings]


def test_failed_fence_reports_each_power_state():
    site = lone_survivor()
    plan = ask(site, FENCE, Power.ON, Power.ON).plan
    processor = in_process.build_processor(site, bmcs=FakeBmcs({SECOND: Power.OFF, DEAD: Power.ON}))
    report = processor.reporter.failure_report(plan, None, 1)
    assert (report.level, report.data["expected"], report.commands) == (Severity.BAD, 3, (FENCE,))
    assert [finding.level for finding in report.findings] == [Severity.NOTE, Severity.WARNING]


@pytest.mark.parametrize("line", ["status", "diagnose", "expected"])
@pytest.mark.parametrize(
    ("second", "third", "offered"),
    [(Power.OFF, Power.OFF, {"expected 1"}), (Power.ON, Power.OFF, {FENCE}), (Power.ON, Power.ON, set())],
)
def test_reports_offer_the_same_way_back_to_quorum(line, second, third, offered):
    result = ask(lone_survivor(), line, second, third)
    assert {finding.command for finding in result.findings if finding.command.startswith("expected ")} == offered
    assert result.report.level is Severity.BAD or not offered


def test_status_gives_each_verdict():
    nodes = ask(lone_survivor(), "status", Power.ON).report.data["nodes"]
    assert [node["verdict"]["state"] for node in nodes] == ["member", "on-but-silent", "off"]


def test_nodes_does_not_call_a_member_silent():
    site = sample_site()
    assert "on but silent" in ask(site, f"nodes {DEAD}", third=Power.ON).report.headline.render("en")
    site.cluster.power(DEAD, "on")
    site.answers[DEAD, ""] = failure("ssh.connect-timeout")
    assert "on but silent" not in ask(site, f"nodes {DEAD}", third=Power.ON).text


@pytest.mark.parametrize("operation", ["off", "cycle"])
def test_blind_power_cut_needs_a_statement_and_names_protected_guests(operation):
    site = sample_site()
    line = f"power {operation} {DEAD}"
    assert ask(site, line, third=Power.ON).plan.statement is None
    site.cluster.power(FIRST, "off")
    site.cluster.power(SECOND, "off")
    result = ask(site, line, third=Power.ON, protected_guests=frozenset({130}))
    assert result.plan.statement
    assert "power.protected" in result.alarms


def test_fencing_an_isolated_node_keeps_the_guards_of_the_recovery_valid():
    site = sample_site()
    site.cluster.power(DEAD, "on")
    site.cluster.service(DEAD, "corosync", runs=False)
    with_serial(DEAD, f"SN-{DEAD}")(site)
    result = ask(site, f"recover {DEAD} --fence", third=Power.ON)
    assert "recover.not-configured" not in result.codes
    site.cluster.power(DEAD, "off")
    assert site.guard(next(step for step in result.plan.steps if not step.on_bmc)).exit == 0


def test_fence_spares_the_guests_of_a_node_that_responds():
    site = Site(SimulatedCluster(ClusterState(Layout(nodes=("pve01", "pve02"), has_qdevice=False))))
    for link in (0, 1):
        site.cluster.link("pve02", link, up=False)
    with_serial("pve02", "SN-pve02")(site)
    bmcs = FakeBmcs({"pve02": Power.ON})
    assert blockers(in_process.run(site, FENCE, bmcs=bmcs)) == ["expected.kills-guests"]
    assert not in_process.run(site, f"{FENCE} --accept powered-on", bmcs=bmcs).refused


def test_forced_quorum_does_not_rule_out_a_silent_majority():
    site = lone_survivor()
    site.cluster.change(lambda state: votes.force(state, FIRST, 1))
    assert ask(site, f"power off {DEAD}", Power.ON, Power.ON).plan.statement
    assert blockers(ask(site, f"recover {DEAD} --fence", Power.ON, Power.ON)) == ["node.on-but-silent"]
    assert ask(site, f"recover {DEAD} --fence", TIMEOUT, Power.ON).plan.statement
    assert ask(site, f"recover {DEAD} --fence", Power.OFF, Power.ON).plan.statement is None
    assert "impact.may-be-majority" in ask(site, f"impact {DEAD}", Power.ON, Power.ON).codes
    assert ask(site, f"power on {DEAD}", TIMEOUT).finding("power.quorum-forced").text.values["others"] == SECOND


def test_result_of_a_boot_names_the_missing_qdevice_vote():
    site = Site(SimulatedCluster(pve_prod()))
    bmcs = FakeBmcs({"pve04": Power.OFF})
    plan = in_process.run(site, "power on pve04", bmcs=bmcs).plan
    site.cluster.power("pve04", "on")
    site.cluster.power("qnetd", "off")
    report = in_process.build_processor(site, bmcs=bmcs).reporter.final_report(plan, None)
    assert "quorum.qdevice-vote-missing" in [finding.code for finding in report.findings]


def test_power_without_a_subcommand_reads_unless_it_has_an_option_of_a_change():
    assert ask(sample_site(), f"power {DEAD}").answer.proposal is None
    assert ask(sample_site(), f"power {DEAD} --minutes 5").plan.subcommand == "on"


@pytest.mark.parametrize("power", [Power.ON, Power.OFF])
def test_phrase_offers_only_the_recovery_that_works(power):
    processor = in_process.build_processor(sample_site(), bmcs=FakeBmcs({DEAD: power}))
    reply = in_process.Result(answer_line(processor, f"relance les VM de {DEAD} ailleurs", in_process.ALICE))
    buttons = [*reply.answer.offers, *(finding.command for finding in reply.findings if finding.command)]
    assert reply.answer.proposal is None
    assert buttons[0].startswith(f"recover {DEAD}")
    assert all(processor.process(button, in_process.ALICE).proposal for button in buttons)


def test_no_power_cut_is_offered_while_the_power_state_changes():
    result = ask(sample_site(), f"reboot {DEAD}", third=Power.CHANGING)
    assert "remedy.may-boot" in result.codes
    assert not any("--fence" in finding.command or "power" in finding.command for finding in result.findings)
