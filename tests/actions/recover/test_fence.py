"""`recover` with a BMC: its refusals, and the plan of `--fence`."""

from dataclasses import replace

import pytest

from bot.approvals.staleness import stale_reason
from bot.core.action import Severity
from bot.core.bmc import Power
from tests.actions.recover.helpers import ANSWERS_PING, DEAD, FIRST, RECOVER, REFUSALS, SECOND, sample_site
from tests.support import in_process
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs


def ask(options, power, answers=()):
    site = sample_site()
    site.answers.update(answers)
    return site.ask_bot(options, bmcs=FakeBmcs({DEAD: power}))


@pytest.mark.parametrize("code", REFUSALS)
def test_refusal(code):
    assert [finding.code for finding in ask(*REFUSALS[code]).findings if finding.blocks] == [code]


@pytest.mark.parametrize("power", [Power.ON, Power.CHANGING])
def test_refusal_of_a_node_that_is_on_offers_a_command_that_works(power):
    command = ask("--start all", power).finding("recover.still-on").command
    assert command == f"{RECOVER} --start all --fence"
    assert not ask(command.removeprefix(RECOVER), power).refused


def test_silent_bmc_leaves_the_decision_to_the_approver():
    result = ask("", TIMEOUT)
    assert result.plan.statement
    assert {"recover.must-be-off", TIMEOUT.code} <= set(result.alarms)
    assert not any(step.on_bmc for step in result.plan.steps)


def test_fence_needs_a_bmc_that_answers():
    assert ask("--fence", TIMEOUT).codes == [TIMEOUT.code, "remedy.impact"]
    assert sample_site().ask_bot("--fence").codes == ["power.no-bmc"]


def test_without_quorum_the_power_is_cut_before_quorum_is_forced():
    site = sample_site()
    site.cluster.power(SECOND, "off")
    bmcs = FakeBmcs({DEAD: Power.ON})

    def offered():
        return [finding.command for finding in site.ask_bot("--fence", bmcs=bmcs).findings if finding.command]

    assert offered() == ["diagnose quorum"]  # the two may have quorum
    bmcs.states[SECOND] = Power.OFF
    assert offered() == ["expected 1 --fence", "power cycle new03"]
    assert not in_process.run(site, "expected 1 --fence", bmcs=bmcs).refused
    bmcs.states[DEAD] = Power.OFF
    refusal, evidence = site.ask_bot("--fence", bmcs=bmcs).findings
    assert refusal.command == "expected 1"
    assert (evidence.code, evidence.command) == ("remedy.evidence", "")


def test_fence_comes_first_and_is_confirmed_before_each_guest():
    plan = ask("--fence --disable-replication", Power.ON).plan
    kinds = [step.argv[1] if step.on_bmc else step.argv[3] for step in plan.steps if step.argv[0] != "pvesr"]
    assert kinds[0] == "power-off"
    assert [kinds[at - 1] for at, kind in enumerate(kinds) if kind == "recover-config"] == ["confirm-off"] * 3
    assert (plan.statement, plan.confirm) == (None, DEAD)
    assert DEAD not in plan.hosts


def test_fence_accepts_a_frozen_node_that_still_answers_probes():
    site = sample_site()
    site.answers[SECOND, " paths "] = lambda text: text + ANSWERS_PING[1]
    assert "recover.fences-live-node" in site.ask_bot("--fence", bmcs=FakeBmcs({DEAD: Power.ON})).alarms


def test_fence_refuses_a_member():
    site = sample_site()
    site.cluster.power(DEAD, "on")
    assert site.ask_bot("--fence", bmcs=FakeBmcs({DEAD: Power.ON})).codes == ["recover.node-online"]


@pytest.mark.parametrize(("before", "now", "is_stale"), [(Power.ON, Power.OFF, False), (Power.OFF, Power.ON, True)])
def test_approval_survives_a_power_off_but_not_a_power_on(before, now, is_stale):
    site, bmcs = sample_site(), FakeBmcs({DEAD: before})
    proposal = site.ask_bot("--fence", bmcs=bmcs).answer.proposal
    bmcs.states[DEAD] = now
    replanned = in_process.build_processor(site, bmcs=bmcs).replanner.replan(proposal.plan, proposal.requirements)
    assert bool(stale_reason(proposal.plan, replanned.plan)) is is_stale


def test_failed_fence_reports_that_nothing_moved():
    site, bmcs = sample_site(), FakeBmcs({DEAD: Power.ON})
    plan = site.ask_bot("--fence", bmcs=bmcs).plan
    report = in_process.build_processor(site, bmcs=bmcs).reporter.failure_report(plan, None, 0)
    assert (report.level, report.data["guests"], report.data["left"]) == (Severity.BAD, [], [130, 131, 132, 133])


def test_guard_of_the_fence_fails_once_the_node_has_been_back():
    site = sample_site()
    step = site.ask_bot("--fence", bmcs=FakeBmcs({DEAD: Power.ON})).plan.steps[0]
    on_witness = replace(step, on=step.guard_on)
    assert (step.guard_on, site.guard(on_witness).exit) == (FIRST, 0)
    site.cluster.power(DEAD, "on")
    site.cluster.power(DEAD, "off")
    assert site.guard(on_witness).exit
