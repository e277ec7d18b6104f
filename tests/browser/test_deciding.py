"""With the policy that `init` writes, a phone shows all that decides without scrolling."""

import tomllib

import pytest
import tomlkit
from playwright.sync_api import expect

from bot.cli.init import template
from bot.demo.slack import modals
from bot.slack.views.modals import render_request_modal
from bot.slack.views.request_card import render_card
from tests.browser.conftest import post
from tests.browser.helpers import layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import request_cards
from tests.slack.demo_plans import pending_request
from tests.support.builders import NOON_US
from tests.support.deadlines import scaled

PHONE = {"width": 390, "height": 844}
PLAN_MS = scaled(30_000)


def test_card_has_the_polled_backup_and_a_second_tap_makes_no_second_request(windows, picture, tmp_path):
    rules = tomllib.loads(template.render("pve-prod", ""))["policy"]
    groups = {"operators": {"people": ["T0LOCAL/U0ALICE", "T0LOCAL/U0CAROL"]}}
    (tmp_path / "policy.toml").write_text(tomlkit.dumps({"groups": groups, "policy": rules}))
    with running_demo(tmp_path) as demo:
        demo.send_command("backups")  # pve-prod is not watched: this lists the backups, and `overview` polls
        demo.send_command("overview")
        page = windows(demo.about["page"], viewport=PHONE)
        type_line(page, "/pve-cluster guest reboot 200")
        card = page.locator("#messages > li", has_text="Requested by")
        expect(card).to_contain_text("Pool production · Tag web · Last backup ", timeout=PLAN_MS)
        expect(card).to_contain_text(" ago")
        assert layout_problems(card) == []
        picture(card, "deciding-live-reboot")

        assert "Already requested" in demo.send_command("guest reboot 200")
        assert "by alice" in demo.send_command("guest reboot 200", user="U0CAROL")
        assert len(request_cards(demo)) == 1

        type_line(page, "/pve-cluster update --all --at 02:00")
        rollout = card.filter(has_text="Update and reboot")
        expect(rollout).to_contain_text("Last backup ", timeout=PLAN_MS)
        picture(rollout, "deciding-live-rollout")
        page.close()


@pytest.mark.parametrize("language", ["en", "fr"])
@pytest.mark.parametrize(
    ("scenario", "height"),
    [(("prod", "guest reboot 100"), 520), (("ceph", "update --all --at 02:00"), 1100)],
    ids=["reboot", "rollout"],
)
def test_card_and_forms_fit_a_phone(slack, windows, picture, scenario, height, language):
    request = pending_request(scenario)
    page = windows(slack.page_url, viewport=PHONE | {"height": 1300}, locale=language)
    post(slack, *render_card(request, NOON_US, language).blocks)
    card = page.locator("#messages > li").last
    expect(card).to_contain_text("production")
    picture(card, f"deciding-{request.plan.subcommand}-{language}")
    assert layout_problems(card) == []
    assert card.bounding_box()["height"] < height
    for kind, words in (("approve", "production"), ("plan", request.plan_hash)):
        view = render_request_modal(kind, request, "C0OPS", language)
        slack.on_loop(lambda view=view: modals.open_(slack.workspace, "U0ALICE", view))
        form = page.locator("#modal")
        expect(form).to_contain_text(words)
        picture(form, f"deciding-{request.plan.subcommand}-{language}-{kind}")
        assert layout_problems(form) == []
