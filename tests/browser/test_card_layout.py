"""Real requests fit a phone and a desktop. Screenshots are saved."""

from dataclasses import replace

import pytest
from playwright.sync_api import expect

from bot.approvals.outcomes import transition_for_step
from bot.approvals.request import Progress, State, StepRun
from bot.demo.slack import modals
from bot.slack.views.modals import render_request_modal
from bot.slack.views.request_card import render_card
from tests.approvals.helpers import DKMS, KERNEL_HOOK
from tests.browser.conftest import post
from tests.browser.helpers import layout_problems
from tests.browser.page_helpers import type_line
from tests.slack.demo_plans import ON, demo_request
from tests.slack.views.phased_cards_helpers import libraries, update_with
from tests.support.builders import NOON_US

pytestmark = pytest.mark.smoke

SCENARIOS = (("prod", "remove pve04"), ("prod", ON, "corosync set totem.token=5000"), ("32", "corosync restart"))


@pytest.mark.parametrize("width", [390, 1180])
def test_cards_and_approval_form_do_not_overflow(slack, windows, picture, width):
    page = windows(slack.page_url, viewport={"width": width, "height": 1500})
    messages = page.locator("#messages > li")
    requests = [demo_request(scenario) for scenario in SCENARIOS]
    for number, request in enumerate(requests, 1):
        post(slack, *render_card(request, NOON_US, "en").blocks)
        expect(messages).to_have_count(number)
        assert layout_problems(messages.last) == []
        picture(messages.last, f"request-{width}-{request.plan.subcommand}")
    view = render_request_modal("approve", requests[0], "C0OPS", "en")
    slack.on_loop(lambda: modals.open_(slack.workspace, "U0ALICE", view))
    form = page.locator("#modal")
    expect(form.get_by_role("button", name="Full plan")).to_be_visible()
    assert layout_problems(form) == []
    picture(form, f"request-{width}-form")
    plan = render_request_modal("plan", requests[0], "C0OPS", "en")
    slack.on_loop(lambda: modals.open_(slack.workspace, "U0ALICE", plan))
    expect(form).to_contain_text(requests[0].plan_hash)
    assert layout_problems(form) == []
    picture(form, f"request-{width}-plan")


@pytest.mark.parametrize("language", ["en", "fr"])
def test_poweroff_card_names_its_guests_on_a_phone(slack, windows, picture, language):
    page = windows(slack.page_url, viewport={"width": 390, "height": 1500})
    post(slack, *render_card(demo_request(("ceph", ON, "ha add 200", "poweroff --all")), NOON_US, language).blocks)
    card = page.locator("#messages > li").last
    expect(card).to_contain_text("100 qemu100, 102 lxc102")
    assert layout_problems(card) == []
    picture(card, f"poweroff-all-390-{language}")


def test_a_large_update_and_its_failure_fit_a_phone(slack, windows, picture):
    page = windows(slack.page_url, viewport={"width": 390, "height": 1700})
    request = update_with(libraries(292))
    at = next(number for number, step in enumerate(request.plan.steps) if step.title.render("en").startswith("Install"))
    run = StepRun(at, Progress.FAILED, exit=100, output=KERNEL_HOOK)
    steps = (*(StepRun(number, Progress.DONE) for number in range(at)), run, *request.steps[at + 1 :])
    failed = replace(request, state=State.FAILED, steps=steps, why=transition_for_step(request, run).why)
    post(slack, *render_card(failed, NOON_US, "en").blocks)
    card = page.locator("#messages > li").last
    expect(card).to_contain_text(f"First error: {DKMS}")
    assert layout_problems(card) == []
    picture(card, "request-390-update-failed")
    slack.on_loop(
        lambda: modals.open_(slack.workspace, "U0ALICE", render_request_modal("approve", request, "C1", "en"))
    )
    form = page.locator("#modal")
    expect(form.get_by_text("Quorum is kept")).to_be_in_viewport()
    assert layout_problems(form) == []
    picture(form, "request-390-update-form")


@pytest.mark.parametrize("width", [390, 1180])
def test_help_does_not_overflow(demo, windows, picture, width):
    page = windows(demo.about["page"], viewport={"width": width, "height": 1500})
    type_line(page, "/pve-cluster help")
    answer = page.locator("#messages > li").last
    expect(answer).to_contain_text("help ACTION")
    assert layout_problems(answer) == []
    picture(answer, f"help-{width}")
    assert answer.bounding_box()["height"] < 700  # one screen of a phone
    answer.get_by_role("button", name="All commands").click()
    expect(answer).to_contain_text("pmxcfs")
    assert layout_problems(answer) == []
    picture(answer, f"help-all-{width}")
