"""The card, form and full plan of a rollout. Run with -s to read them."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from bot.approvals.repository import QueueEntry
from bot.approvals.request import Progress, State
from bot.cli.do import describe_stage, exit_code_of
from bot.commands.rollout.format import describe_window, list_nodes
from bot.commands.rollout.status import describe_activity, rollout_data
from bot.core.action import Finding, Severity
from bot.core.i18n import verbatim
from bot.core.rollout import GuestImpact
from bot.core.times.parsing import Calendar
from bot.demo.slack.kit.lint import lint_blocks
from bot.services.requests_command import is_listed, list_report
from bot.slack.views.home import render_home
from bot.slack.views.home_data import ActionableRequest, HomeData
from bot.slack.views.modals import fits_in_modal, render_request_modal
from bot.slack.views.request_card import render_card
from tests.demo.request_cards import blocks_text
from tests.slack.request_strategies import LANGUAGES
from tests.slack.rollout_samples import START_US, child, rollout
from tests.support.builders import MINUTE_US, NOON_US, make_request
from tests.support.gates import gate_of, shared_gate

pytestmark = pytest.mark.integration

MANY = GuestImpact(tuple(range(100, 400)), tuple(range(400, 800)), tuple(range(800, 1100)))
PHONE = 1_800  # characters


def buttons(card):
    rows = (block["elements"] for block in card.blocks if block["type"] == "actions")
    return [(button["action_id"], button["value"].split()[0]) for row in rows for button in row]


def modal(kind, request, language="en"):
    return render_request_modal(kind, request, "C1", language)["blocks"]


@pytest.mark.parametrize("language", LANGUAGES)
def test_card_and_form_of_32_nodes_and_1000_guests_fit_a_phone(language):
    parent = rollout(32, state=State.PENDING, guests=MANY, packages=300)
    assert fits_in_modal(parent)
    for surface, blocks in (
        ("message", render_card(parent, NOON_US, language).blocks),
        ("modal", modal("approve", parent, language)),
    ):
        text = blocks_text(blocks)
        print(f"\n--- {len(text)}\n{text}")  # noqa: T201
        assert len(text) <= PHONE
        assert lint_blocks(blocks, surface) == []
        assert all(f"pve{number:02}" in text for number in range(1, 33))
        assert all(part in text for part in ("Europe/Paris", "(+288)", "(+388)", "6.17.4-2-pve"))
        assert ("pve-manager" in text) == (surface == "modal")
        assert "101 (web)" in text


def test_full_plan_lists_every_guest_package_and_host_key():
    parent = rollout(32, state=State.PENDING, guests=MANY, packages=300)
    blocks = modal("plan", parent)
    text = blocks_text(blocks)
    assert lint_blocks(blocks, "modal") == []
    assert all(str(vmid) in text for vmid in range(100, 1100))
    assert all(line in text for line in parent.plan.scope.nodes[0].packages)
    assert all(host.fingerprint in text for host in parent.plan.scope.hosts)


def test_card_names_the_packages_that_are_removed():
    parent = rollout(state=State.PENDING)
    nodes = tuple(replace(work, packages=("ifupdown2 3.3.0 -> (none)",)) for work in parent.plan.scope.nodes)
    plan = replace(parent.plan, scope=replace(parent.plan.scope, nodes=nodes))
    text = blocks_text(render_card(replace(parent, plan_text=plan.text), NOON_US, "en").blocks)
    assert "Removed packages: ifupdown2" in text


def test_many_warnings_are_counted_on_the_card_and_listed_in_the_form():
    findings = tuple(
        Finding(Severity.WARNING, verbatim(f"{letter * 90}").with_code(f"test.{letter}"))
        for letter in "abcdefghijklmnop"
    )
    parent = rollout(32, state=State.PENDING, guests=MANY, findings=findings)
    text = blocks_text(render_card(parent, NOON_US, "en").blocks)
    assert len(text) <= PHONE
    assert "more warnings in the approval form" in text
    assert "Downtime for 300 guests" in text
    assert all(found.text.render("en") in blocks_text(modal("approve", parent)) for found in findings)


@pytest.mark.parametrize(
    ("guests", "words"), [(GuestImpact(), "No guest is shut down"), (GuestImpact((101,)), "101 (web)")]
)
def test_card_states_the_downtime_and_the_full_plan_that_placement_is_open(guests, words):
    request = rollout(state=State.PENDING, guests=guests)
    assert words in blocks_text(render_card(request, NOON_US, "en").blocks)
    assert "chosen at run time" in blocks_text(modal("plan", request))


def test_window_is_in_the_requesters_zone_and_tells_a_repeated_hour_apart():
    start_us = int(datetime(2026, 10, 25, 0, 30, tzinfo=UTC).timestamp()) * 1_000_000
    scope = replace(rollout().plan.scope, start_us=start_us, until_us=start_us + 180 * MINUTE_US)
    text = describe_window(scope).render("en")
    assert "25 Oct 02:30 +0200;" in text
    assert text.endswith("25 Oct 04:30 (Europe/Paris)")


def test_long_node_names_keep_the_first_and_the_last():
    text = list_nodes([f"{'n' * 60}{number}" for number in range(32)])
    assert text.startswith("n" * 60 + "0, ")
    assert text.endswith("(+28), " + "n" * 60 + "31")


def test_activity_follows_the_rollout():
    parent = rollout()
    first = child(parent, 0)

    def doing(request, children, minutes):
        return describe_activity(request, children, START_US + minutes * MINUTE_US).render("en")

    assert doing(parent, [], -1).startswith("scheduled to start")
    assert doing(replace(parent, why=verbatim("A backup runs")), [], 0) == "waiting. A backup runs"
    running = child(parent, 0, State.RUNNING, done=1, last=Progress.STARTED)
    assert doing(parent, [running], 2) == "node 1 of 3, pve01: Drain"
    assert "Bob pressed Stop" in doing(replace(parent, stop_by="Bob"), [running], 2)
    assert doing(parent, [first], 14).startswith("soaking after pve01 until")
    assert doing(parent, [first], 15) == "node 2 of 3, pve02: checking before it starts"
    assert doing(parent, [child(parent, 0, is_skipped=True)], 6).startswith("node 2 of 3")
    assert describe_activity(rollout(state=State.SUCCEEDED), [first], START_US) is None


@pytest.mark.parametrize("language", LANGUAGES)
def test_live_card_of_32_nodes_fits_a_phone(language):
    parent = rollout(32, guests=MANY)
    children = [*(child(parent, n) for n in range(15)), child(parent, 15, State.RUNNING, done=2, last=Progress.STARTED)]
    blocks = render_card(parent, START_US + 303 * MINUTE_US, language, children=children).blocks
    print(f"\n{blocks_text(blocks)}")  # noqa: T201
    assert len(blocks_text(blocks)) <= PHONE
    assert lint_blocks(blocks, "message") == []


@pytest.mark.parametrize(
    ("fields", "now_us", "offered"),
    [
        ({"state": State.PENDING}, NOON_US, ["form/approve", "deny", "cancel", "remind", "form/plan"]),
        ({}, NOON_US, ["stop", "form/plan"]),
        ({}, START_US, ["stop", "form/plan"]),
        ({"stop_by": "Bob"}, START_US, ["form/plan"]),
        ({"state": State.FAILED}, START_US, ["form/plan"]),
    ],
)
def test_buttons(fields, now_us, offered):
    assert buttons(render_card(rollout(**fields), now_us, "en", gate=shared_gate(now_us))) == [
        (id_, "all") for id_ in offered
    ]


def test_request_behind_a_child_offers_to_stop_the_rollout():
    urgent, ahead = make_request(state=State.APPROVED), QueueEntry("node0", "prod", State.RUNNING, 0, 0)
    card = render_card(urgent, NOON_US, "en", ahead=ahead, rollout_ahead=rollout())
    assert {("stop", "all"), ("stop", urgent.id)} <= set(buttons(card))
    assert lint_blocks(card.blocks, "message") == []
    assert ("stop", "all") not in buttons(render_card(urgent, NOON_US, "en", ahead=ahead))


def test_child_with_an_unknown_outcome_can_be_resolved_and_is_listed():
    parent = rollout()
    lost = child(parent, 0, State.INDETERMINATE, done=2, last=Progress.UNKNOWN)
    assert {("did", "node0"), ("did_not", "node0")} <= set(buttons(render_card(lost, START_US, "en")))
    assert is_listed(lost)
    assert not is_listed(child(parent, 0, State.RUNNING, done=2))
    assert exit_code_of(rollout(state=State.FAILED), [lost]) == 3
    assert exit_code_of(rollout(state=State.FAILED), [child(parent, 0)]) == 1


def test_requests_and_the_shell_show_a_rollout():
    parent = rollout()
    state = list_report([parent], None, now_us=NOON_US).tables[0].rows[0][1]
    assert state.render("en") == "🕑 scheduled to start 2027-01-16 00:00:00 UTC"
    assert describe_stage(parent, START_US + 6 * MINUTE_US, "en", [child(parent, 0)])[0].startswith(
        "Request all: soaking"
    )
    assert rollout_data(parent, [child(parent, 0)])["rollout"]["nodes"][:2] == [
        {"node": "pve01", "request": "node0", "state": "succeeded", "skipped": False},
        {"node": "pve02", "request": None, "state": None, "skipped": False},
    ]


def test_home_shows_a_scheduled_rollout_with_stop():
    parent = rollout()
    offer = ActionableRequest(parent, gate_of("bob", parent), describe_activity(parent, [], NOON_US))
    blocks = render_home(HomeData(rollouts=(offer,)), Calendar.at(NOON_US, UTC), "en")["blocks"]
    assert all(words in blocks_text(blocks) for words in ("scheduled to start", "Stop the rollout"))
    assert "Cancel" not in blocks_text(blocks)


@pytest.mark.parametrize(("now_us", "words"), [(NOON_US, "will not start"), (START_US, "may stay drained")])
def test_stop_dialog_says_what_stopping_does_now(now_us, words):
    stop = render_card(rollout(), now_us, "en").blocks[-1]["elements"][0]
    assert words in stop["confirm"]["text"]["text"]


def confirmations(blocks):
    rows = (block["elements"] for block in blocks if block["type"] == "actions")
    return [(button["action_id"], button["value"].split()[0]) for row in rows for button in row if "confirm" in button]


@pytest.mark.parametrize("language", LANGUAGES)
def test_only_stopping_a_rollout_asks_for_confirmation(language):
    parent, other = rollout(), make_request(state=State.APPROVED)
    offer = ActionableRequest(parent, gate_of("bob", parent))
    for blocks in (
        render_card(parent, NOON_US, language).blocks,
        render_card(parent, START_US, language).blocks,
        render_card(rollout(state=State.APPROVED), NOON_US, language).blocks,
        render_card(other, NOON_US, language, rollout_ahead=parent).blocks,
        render_home(HomeData(rollouts=(offer,)), Calendar.at(NOON_US, UTC), language)["blocks"],
    ):
        assert confirmations(blocks) == [("stop", "all")]
    assert not lint_blocks(render_card(parent, NOON_US, language).blocks, "message")
