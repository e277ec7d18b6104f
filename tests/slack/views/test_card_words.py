"""A pending card can be read in ten seconds, and leads with what decides. Run with -s to see the counts."""

import re
from dataclasses import replace

import pytest

from bot.app.factories.base import all_actions
from bot.approvals.decisions import BreakGlassPolicy
from bot.approvals.request import State
from bot.approvals.requirements import REQUESTER, ApproverQuota
from bot.core.i18n import verbatim
from bot.slack.views.modals import render_request_modal
from bot.slack.views.request_card import render_card, summary
from bot.slack.views.request_submitted import render_submitted
from bot.slack.views.request_summary import render_stakes
from tests.demo.request_cards import blocks_text
from tests.slack.demo_plans import ON, demo_request, pending_request
from tests.support.builders import NOON_US
from tests.support.gates import gate_of, shared_gate

pytestmark = pytest.mark.integration

REBOOT, ROLLOUT = ("prod", "guest reboot 100"), ("ceph", "update --all --at 02:00")
# The most words in English. Whatever exceeds 60 is a further risk, or a long command.
BUDGETS = {
    ("prod", ON, "guest start 101"): 45,
    ("prod", "guest migrate 100 pve02"): 60,
    ("sample", "guest snapshot db first"): 60,
    ("locked", "guest unlock 100"): 62,
    REBOOT: 62,
    ("prod", "guest shutdown 100"): 65,
    ("unthawed", ON, "guest thaw 100"): 60,
    ("paused", ON, "guest resume 100"): 62,
    ("prod", "guest shutdown 100 --force"): 75,
    ("prod", "guest reboot 100 --force"): 75,
    ("sample", "guest snapshot db first", "guest delsnapshot db first"): 75,
    ("prod", "guest backup 100 --storage local"): 80,
    ("sample", "guest snapshot db first", "guest rollback db first"): 120,
    ("sample", "guest restore db"): 115,
    ROLLOUT: 150,
}
FRENCH_EXCESS = 1.2


def card(request, language="en"):
    return read(render_card(request, NOON_US, language, approvers=verbatim("bob, carol")).blocks)


def form(request, language="en"):
    return read(render_request_modal("approve", request, "C1", language)["blocks"])


def full_plan(request):
    return read(render_request_modal("plan", request, "C1", "en")["blocks"])


def read(blocks):
    return blocks_text([block for block in blocks if block["type"] not in {"actions", "input"}])


def count_words(text):
    return sum(bool(re.search(r"\w", word)) for word in text.split())


def labels(request, reader):
    gate = replace(gate_of(reader, request) if reader else shared_gate(), load_glass=BreakGlassPolicy)
    buttons = render_card(request, NOON_US, "en", gate=gate).blocks[-1]["elements"]
    return [button["text"]["text"] for button in buttons]


@pytest.mark.parametrize("scenario", BUDGETS, ids=lambda scenario: scenario[-1])
def test_card_and_form_keep_their_budget(scenario):
    request = pending_request(scenario)
    english = [count_words(render(request)) for render in (card, form)]
    french = [count_words(render(request, "fr")) for render in (card, form)]
    print(f"\n{scenario[-1]}: {english} in English, {french} in French")  # noqa: T201
    assert max(english) <= BUDGETS[scenario]
    assert max(french) <= BUDGETS[scenario] * FRENCH_EXCESS


def test_every_guest_subcommand_has_a_budget():
    plans = [demo_request(scenario).plan for scenario in BUDGETS]
    measured = {plan.subcommand for plan in plans if plan.action == "guest"}
    assert measured == {subcommand.name for subcommand in all_actions()["guest"].subcommands}


@pytest.mark.parametrize("render", [card, form])
def test_guest_follows_the_title_and_the_command_stays(render):
    text = render(pending_request(REBOOT))
    assert text.splitlines()[1].startswith("Pool production · Tag web · Last backup 2027-01-15 ")
    assert "pve01: qm reboot 100 --timeout 180" in text


@pytest.mark.parametrize(
    ("scenario", "guests"),
    [
        (ROLLOUT, "Guests 102, 202, 302"),
        (("prod", "evacuate pve03"), "Guests 300, 301, 302"),
        (("prod", "ha add 100", "ha set 100 --state stopped"), "Guest 100"),
        (("ceph", ON, "ha add 200", "reboot pve02"), "Guests 200, 202"),
        (("ceph", ON, "ha add 200", "poweroff --all"), "Guests 100, 101, 102, +6"),
        (("sample", "power new03 off", "recover new03"), "Guests 131, 132, 133"),
        (("frozen", ON, "ha add 200", "power pve02 off", "power off pve02"), "Guests 200, 201, 202"),
    ],
    ids=lambda value: value if isinstance(value, str) else value[-1],
)
def test_other_changes_lead_with_their_guests(scenario, guests):
    for render in (card, form):
        text = render(pending_request(scenario))
        assert text.index(f"{guests} · Pool production") < text.index("Requested by")


def test_schedule_is_in_the_title_until_the_rollout_has_begun():
    request = pending_request(ROLLOUT)
    start_us = request.plan.scope.start_us
    approved = replace(request, state=State.ACTIVE)
    for title in (
        card(request),
        form(request),
        summary(request, "en"),
        summary(approved, "en", start_us - 1),
    ):
        assert " 02:00 (UTC)" in title.splitlines()[0]
    assert re.fullmatch(r"Start window: \S+ 02:00 UTC–\S+ 06:00 UTC", card(request).splitlines()[1])
    window = render_stakes(request.plan, "en")[0].block["elements"][0]["elements"]
    dates_s = [element["timestamp"] for element in window if element["type"] == "date"]  # in each reader's zone
    assert dates_s == [start_us // 1_000_000, request.plan.scope.until_us // 1_000_000]
    assert "02:00" not in summary(approved, "en", start_us)


def test_reply_to_a_new_request_has_a_button_for_its_card():
    request = pending_request(ROLLOUT)
    [button] = render_submitted(request, request.plan.summary, "en")[-1].block["elements"]
    assert (button["text"]["text"], button["value"]) == ("Show its card", f"requests {request.id}")


@pytest.mark.parametrize(
    ("scenario", "words"),
    [
        (REBOOT, "Expires"),
        (REBOOT, "15 min"),
        (REBOOT, "Undo"),
        (ROLLOUT, "Expires"),
        (ROLLOUT, "Soak"),
        (ROLLOUT, "Guest placement"),
    ],
)
def test_defaults_are_only_in_the_full_plan(scenario, words):
    request = pending_request(scenario)
    assert words not in card(request) + form(request)
    assert words in full_plan(request)


@pytest.mark.parametrize("render", [card, form])
def test_other_deadlines_stay(render):
    assert "Expires: 2027-01-15 12:30 UTC" in render(pending_request(REBOOT, approve_within_s=1800))
    assert "Start limit: 5 min" in render(pending_request(REBOOT, execute_within_s=300, max_wait_s=0))
    assert "Soak: 30 min" in render(pending_request(("ceph", "update --all --at 02:00 --soak 30m")))


@pytest.mark.parametrize("render", [card, form])
def test_a_deletion_still_says_that_it_is_final(render):
    assert "cannot be undone" in render(
        pending_request(("sample", "guest snapshot db first", "guest rollback db first"))
    )
    assert "cannot be restored" in render(
        pending_request(("sample", "guest snapshot db first", "guest delsnapshot db first"))
    )


def test_rollout_leaves_to_its_form_what_every_update_has():
    request = pending_request(ROLLOUT)
    assert count_words(card(request)) <= 130
    assert "Packages are not rolled back" in card(request)
    assert labels(request, "bob")[0] != "Approve"  # nobody approves it without the form
    for words in ("Packages: 8 per node", "Reboots: 3 of 3 nodes"):
        assert (words in card(request), words in form(request)) == (False, True)


def test_rollout_states_its_offline_node_and_its_quorum_once():
    text = card(pending_request(ROLLOUT))
    assert (text.count("pve04"), text.count("Quorum")) == (1, 1)
    assert "Tolerates no more failures" in text


@pytest.mark.parametrize("reader", [None, "alice"])
def test_requester_confirms_or_cancels_whether_or_not_it_is_routine(reader):
    request = pending_request(REBOOT, slots=(ApproverQuota(REQUESTER),))
    assert labels(request, reader) == ["Confirm", "Cancel", "Full plan"]
    assert render_request_modal("approve", request, "C1", "en")["submit"]["text"] == "Confirm"


def test_deny_is_only_where_an_approver_can_see_it():
    request = pending_request(REBOOT)
    assert labels(request, None) == ["Approve", "Deny", "Cancel my request", "Remind", "Full plan"]
    assert labels(request, "bob") == ["Approve", "Deny", "Full plan"]
    assert labels(request, "alice") == ["Cancel", "Remind", "Full plan"]
    with_own_seat = pending_request(REBOOT, slots=(ApproverQuota(REQUESTER), ApproverQuota("operators")))
    assert labels(with_own_seat, "alice") == ["Approve", "Cancel", "Remind", "Full plan"]
