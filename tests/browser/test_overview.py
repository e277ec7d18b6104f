"""On a phone, every form of the overview fits the width and begins with the broken cluster."""

import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
from playwright.sync_api import expect

from bot.app.factories.overview_posts import build_outside_history, build_overview_posts
from bot.approvals.messages import InboundCommand
from bot.approvals.request import OPEN
from bot.core.action import Severity
from bot.core.units import DAY_S, HOUR_S, SECOND_US
from bot.demo.cluster.model.defects import Defects
from bot.ledger.outside import GapCause, OutsideFlood, OutsideGap
from bot.services.monitoring.snapshot import STATUS, Verdict
from bot.slack.api.client import sync_client
from bot.slack.outbound.replies import build_replies
from tests.browser.conftest import post
from tests.browser.helpers import layout_problems
from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import Team
from tests.demo.request_cards import Card, request_cards, until
from tests.slack.fleet_harness import ALICE, Fleet, watched
from tests.slack.harness import OPS, SlackHarness
from tests.support.outside_changes import as_event, edit, mark_read, task

SCREEN_PX = 700


def backed_up(snapshot):
    faults = dict.fromkeys(snapshot.figures.backups, 0)
    sound = {**snapshot.figures.sound_backups, "ok": 9, "exempt": 0}
    return replace(snapshot, figures=replace(snapshot.figures, backups=faults, sound_backups=sound))


def observe(fleet, names):
    """The last cluster has a dead node, and some before it are unreachable. The others are healthy."""
    *others, broken = names
    fleet.poll(broken)
    if not others:
        return
    count = min(5, len(others) // 2)
    healthy, silent = others[:-count], others[-count:]
    for host in fleet.simulated[silent[0]].hosts:
        fleet.simulated[silent[0]].power(host, "off")
    fleet.poll(*silent)
    fleet.simulated[healthy[0]].power("pve04", "on")
    fleet.poll(*healthy)
    # The simulated cluster always has an expiring certificate.
    snapshot = fleet.snapshots.last()[healthy[0]]
    verdicts = {STATUS: Verdict(Severity.GOOD, snapshot.verdicts[STATUS].state)}
    for name in healthy:
        fleet.keep(name, replace(backed_up(snapshot), verdicts=verdicts, troubles=()))


def reply(fleet, line, language):
    command = InboundCommand(key=line, account=ALICE, line=line, via="slack", channel=OPS, at_us=fleet.slack.now_us())
    handled = fleet.services.handler.handle(command)
    if handled.filing:
        fleet.services.requests.file(handled.filing, handled.event)
    return build_replies(handled.answer, command, replace(handled.who, language=language))


def check_layout(view, broken):
    assert layout_problems(view) == []
    assert re.search(r"site-\d+", view.inner_text())[0] == broken
    assert view.bounding_box()["height"] < 4 * SCREEN_PX
    button = view.get_by_role("button").first
    assert button.bounding_box()["y"] - view.bounding_box()["y"] < SCREEN_PX


def test_dead_node_and_two_healthy_clusters_fit_one_screen(slack, engine, windows, picture):
    names = ("pve-prod", "pve-new", "pve-lab")
    fleet = Fleet(SlackHarness(slack, engine, ThreadPoolExecutor()), dict.fromkeys(names, watched(OPS)))
    for name in names:
        fleet.simulated[name].power("pve04", "on")
    fleet.simulated["pve-prod"].power("pve03", "off")
    fleet.poll("pve-prod")
    fleet.poll("pve-new", "pve-lab")
    for name, snapshot in fleet.snapshots.last().items():
        healthy = {"verdicts": {STATUS: Verdict(Severity.GOOD, snapshot.verdicts[STATUS].state)}, "troubles": ()}
        fleet.keep(name, replace(backed_up(snapshot), **({} if name == "pve-prod" else healthy)))
    page = windows(slack.page_url, viewport={"width": 390, "height": 2000})
    messages = page.locator("#messages > li", has_text="pve-prod")
    for count, (language, limit_px) in enumerate((("en", SCREEN_PX), ("fr", SCREEN_PX + 100)), 1):
        (message,) = reply(fleet, "overview", language)
        post(slack, *message.payload["blocks"])
        expect(messages).to_have_count(count)
        picture(messages.last, f"overview-example-{language}")
        for words in ("qemu300", "pveproxy-ssl.pem", "pve-new", "pve-lab"):
            expect(messages.last).to_contain_text(words)
        assert layout_problems(messages.last) == []
        assert messages.last.bounding_box()["height"] <= limit_px


def test_status_gives_the_age_of_a_stored_fault(slack, engine, windows, picture):
    harness = SlackHarness(slack, engine, ThreadPoolExecutor())
    fleet = Fleet(harness, {"pve-prod": watched(OPS)}, defects=Defects(pve={"pve03": "8.4.1"}))
    fleet.simulated["pve-prod"].power("pve04", "on")
    fleet.poll("pve-prod")
    (message,) = reply(fleet, "status", "en")
    post(slack, *message.payload["blocks"])
    page = windows(slack.page_url, viewport={"width": 390, "height": 2000})
    shown = page.locator("#messages > li", has_text="pve-prod").last
    expect(shown).to_contain_text("different major versions")
    expect(shown).to_contain_text(re.compile(r"updates and tasks \d+ s ago"))
    picture(shown, "status-stored-fault")
    assert layout_problems(shown) == []


def test_home_tab_shows_a_rollout_once(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        demo.sim("guests", cluster="pve-new")
        Team(demo, "C0OPS").run("guest shutdown 100", by_button=False)
        Team(demo, "C0NEW").type("update --all")
        card = Card(demo, until(lambda: request_cards(demo, "C0NEW") or None)[-1]["ts"], "C0NEW")
        assert card.approve("U0CAROL", "pve-new", "")["errors"] == {}
        page = windows(demo.about["page"], viewport={"width": 390, "height": 2400})
        page.get_by_role("button", name="App Home").click()
        home = page.locator("#messages .home")
        expect(home).to_contain_text("Rollouts")
        expect(home).not_to_contain_text("Not checked yet")
        picture(home, "overview-home-rollout")
        assert home.inner_text().count("Update ") == 1
        assert layout_problems(home) == []
        assert home.bounding_box()["height"] < 2 * SCREEN_PX
        page.close()


@pytest.mark.parametrize("size", [1, 3, 30])
def test_overview_fits_a_phone(slack, engine, windows, picture, size):
    names = [f"site-{number:02}" for number in range(1, size + 1)]
    broken = names[-1]
    fleet = Fleet(SlackHarness(slack, engine, ThreadPoolExecutor()), dict.fromkeys(names, watched(OPS)))
    observe(fleet, names)
    reply(fleet, f"remove pve04 --cluster {broken}", "en")
    assert fleet.services.requests.find(OPEN)
    posts = build_overview_posts(fleet.config, fleet.overview, fleet.slack.now_us)
    page = windows(slack.page_url, viewport={"width": 390, "height": 4000})
    messages = page.locator("#messages > li", has_text=broken)
    posted = 0
    for language in ("en", "fr"):
        forms = {
            "all": reply(fleet, "overview", language),
            "cluster": reply(fleet, f"overview --cluster {broken}", language),
            "daily": posts.render_daily(OPS, language, build_outside_history(fleet.config, engine)),
        }
        for form, (message,) in forms.items():
            post(slack, *message.payload["blocks"])
            posted += 1
            expect(messages).to_have_count(posted)
            picture(messages.last, f"overview-{size}-{language}-{form}")
            check_layout(messages.last, broken)
    page.get_by_role("button", name="App Home").click()
    home = page.locator("#messages .home")
    for language, title in (("en", "Your latest requests"), ("fr", "Vos dernières demandes")):
        sync_client(fleet.slack.settings).views_publish(user_id=ALICE.user, view=fleet.render_home(language))
        expect(home).to_contain_text(title)
        picture(home, f"overview-{size}-{language}-home")
        check_layout(home, broken)


def test_outside_changes_fit_a_phone(slack, engine, windows, picture):
    fleet = Fleet(SlackHarness(slack, engine, ThreadPoolExecutor()), {"paris": watched(OPS)})
    fleet.poll("paris")
    now_s = fleet.slack.now_us() // SECOND_US
    mark_read(engine, "paris", ["pve01", "pve02", "pve03"], now_s * SECOND_US)
    for record in (
        OutsideGap(node="pve01", since_s=None, until_s=now_s - DAY_S, cause=GapCause.FIRST_START),
        OutsideFlood(node="pve02", since_s=now_s - HOUR_S, until_s=now_s - 900, count=70, accounts={"ci@pve": 70}),
        task(now_s - 300),
        task(now_s - 200, "migrate", outcome="failed", target="pve02"),
        edit(now_s - 100),
    ):
        fleet.slack.ledger.record(as_event("paris", record))
    posts = build_overview_posts(fleet.config, fleet.overview, fleet.slack.now_us)
    forms = {
        "list": reply(fleet, "history --outside 7d", "en"),
        "none": reply(fleet, "history --outside 999", "en"),
        "guest": reply(fleet, "history 101", "en"),
        "daily": posts.render_daily(OPS, "en", build_outside_history(fleet.config, engine)),
    }
    page = windows(slack.page_url, viewport={"width": 390, "height": 2000})
    messages = page.locator("#messages > li", has_text="outside the bot")
    for count, (form, (message, *_)) in enumerate(forms.items(), 1):
        post(slack, *message.payload["blocks"])
        expect(messages).to_have_count(count)
        picture(messages.last, f"outside-{form}")
        assert layout_problems(messages.last) == []
