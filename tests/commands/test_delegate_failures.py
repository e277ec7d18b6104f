"""A delegate learns why their request has ended, and nothing about anyone else."""

from dataclasses import replace

import pytest

from bot.approvals import outcomes
from bot.approvals.delegate_views import screen_outcome, screen_request
from bot.approvals.own_guests import quote_finding
from bot.approvals.request import Progress, State, StepRun, next_state
from bot.approvals.staleness import FORBIDDEN, stale_reason
from bot.core.action import Subject, blocker
from bot.core.delegate_findings import WITHHELD
from bot.core.i18n import literal, verbatim
from bot.core.plan import parse_plan
from bot.slack.views.result import may_repeat
from tests.support.builders import make_request
from tests.support.delegate_site import DelegateSite, Neighbors, read_request
from tests.support.delegated_cluster import with_files

pytestmark = pytest.mark.integration


@pytest.fixture
def site():
    return DelegateSite(Neighbors().build_state())


def as_stored(text):
    return literal(text.render("en"), text.render("fr")).with_code(text.code)


def end_at(site, plan, ended):
    """Return the request and the failure report of a run whose earlier steps have succeeded."""
    steps = [
        StepRun(number, Progress.DONE if number < ended.number else Progress.TODO) for number in range(len(plan.steps))
    ]
    steps[ended.number] = ended
    running = make_request(state=State.RUNNING, made=plan, steps=tuple(steps))
    report = site.processor.reporter.failure_report(plan, None, ended.number)
    end = outcomes.with_failure_report(outcomes.transition_for_step(running, ended), report)
    state = next_state(State.RUNNING, end.move)
    return replace(running, state=state, why=as_stored(end.why), result=end.result, **end.fields), report


def supersede(plan, why):
    return screen_request(make_request(state=State.SUPERSEDED, made=plan, why=as_stored(why))).why.render("en")


def test_a_failed_start_gives_its_cause_without_the_hooks_output(site):
    output = "hook: the token is hunter2\nvolume 'nfs:iso/setup-2027.iso' does not exist\n"
    request, _report = end_at(site, site.plan("guest start 101"), StepRun(0, Progress.FAILED, exit=1, output=output))
    view = read_request(request)
    assert "setup-2027.iso' does not exist" in view
    assert "hunter2" not in view


def test_an_error_that_may_name_an_ha_partner_is_not_quoted(site):
    failed = StepRun(0, Progress.FAILED, exit=1, output="resource 'vm:7713' on target node in negative affinity\n")
    request, _report = end_at(site, site.plan("guest migrate 108 pve01"), failed)
    view = read_request(request)
    assert "exit code 1" in view
    assert "7713" not in view


def test_a_guest_that_has_left_its_pool_is_named_and_gets_no_button(site):
    plan = site.plan("guest reboot 100,102,108")
    assert site.run_step(plan.steps[0])
    site.cluster.change(lambda state: with_files(state, {"user.cfg": "pool:dev::100,108::\npool:finance::102::\n"}))
    number = next(step.number for step in plan.claims.steps if step.guest == "102")
    refused = StepRun(number, Progress.REFUSED, output="pool of guest 102: finance; approved: dev\n")
    request, report = end_at(site, plan, refused)

    view = read_request(request)
    assert "Guest 102 is no longer in pool dev" in view
    assert "finance" not in view
    assert [step.command for step in screen_request(request).next_steps] == ["guest reboot 108"]
    assert not may_repeat(request)
    assert screen_outcome(report, plan).commands == ("guest reboot 108",)


def test_another_refusal_by_a_guard_is_quoted(site):
    refused = StepRun(0, Progress.REFUSED, output="lock of guest 100: backup; approved: \n")
    request, _report = end_at(site, site.plan("guest reboot 100"), refused)
    assert "lock of guest 100: backup" in read_request(request)
    # 0.11.0 stored no code, and did not look for guests that had left.
    assert "lock of guest 100: backup" not in read_request(replace(request, why=request.why.with_code("")))


def test_a_success_has_its_headline(site):
    plan = site.plan("guest start 101")
    report = site.run("guest start 101")
    done = make_request(state=State.SUCCEEDED, made=plan, why=as_stored(outcomes.transition_for_report(report).why))
    assert screen_request(done).why.render("en") == report.headline.render("en")
    assert screen_outcome(report, plan).headline == report.headline


def test_a_superseded_request_gives_its_reason(site):
    proposal = site.ask("guest reboot 100").proposal
    plan = parse_plan(proposal.plan.text)
    site.cluster.change(lambda state: with_files(state, {"user.cfg": "pool:dev::101::\n"}))
    why = stale_reason(plan, site.processor.replanner.replan(plan, proposal.requirements).plan)
    assert supersede(plan, why) == "A check now blocks this change: Guest 100 is no longer in pool dev"


@pytest.mark.parametrize(
    ("code", "vmids", "expected"),
    [
        ("evacuate.guest-locked", (100,), "A check now blocks this change: the details"),
        ("evacuate.guest-locked", (100, 7711), WITHHELD.en),
        ("evacuate.insufficient-memory", (100,), "The target has too little free memory"),
        ("guest.added-later", (100,), WITHHELD.en),
    ],
)
def test_a_blocker_at_the_recheck_is_read_like_a_finding(site, code, vmids, expected):
    plan = site.plan("guest reboot 100")
    finding = replace(blocker(verbatim("the details").with_code(code)), subject=Subject(guests=vmids))
    assert supersede(plan, quote_finding(plan, FORBIDDEN, finding)) == expected
    assert supersede(plan, verbatim("a reason without a code")) == WITHHELD.en
