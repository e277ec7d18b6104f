"""A result gives the guest's state, and offers a next step only while that makes sense."""

import pytest

from bot.approvals.messages import InteractionType
from bot.approvals.offers import OFFER_US, list_lapses_us
from bot.approvals.request import State, Trigger
from bot.core.i18n import Text
from bot.core.units import SECOND_US
from bot.services.lapsed_offers import withdraw_outdated_offers
from bot.slack.handlers.payloads import parse_resubmit
from bot.slack.views.plan import UNDO
from bot.slack.views.request_card import render_card
from bot.store.db.engine import write_tx
from bot.store.ledger.chain import append_event
from tests.demo.request_cards import blocks_text
from tests.slack.views.results import site as site  # noqa: PLC0414 - a fixture
from tests.support.builders import ALICE
from tests.support.outside_changes import as_event, task

pytestmark = pytest.mark.integration


@pytest.fixture
def hung(site):
    site.change(hung_guests=frozenset({300}))
    return site.finish("guest shutdown 300")


def test_hung_guest_is_led_from_force_off_to_start(site, hung):
    assert [*site.buttons(hung)] == ["Force off", "Request again", "Full plan"]
    assert "Force off" in site.thread(hung)
    forced = site.finish(site.buttons(hung)["Force off"])
    assert [*site.buttons(hung)] == ["Full plan"]
    assert "Force off" not in site.thread(hung)
    assert site.thread(hung).startswith(f"Outdated by the later request {forced}")
    assert f"Outdated by the later request {forced}" == site.text(hung).splitlines()[1]
    assert [*site.buttons(forced)] == ["Start", "Full plan"]
    assert site.get(site.finish(site.buttons(forced)["Start"])).state is State.SUCCEEDED
    assert [*site.buttons(forced)] == ["Full plan"]
    assert "Undo" not in site.text(forced)


@pytest.mark.parametrize(("is_hung", "buttons"), [(True, ["Start", "Full plan"]), (False, ["Full plan"])])
def test_timed_force_offers_start_if_it_cut_the_power(site, is_hung, buttons):
    site.change(hung_guests=frozenset({300} if is_hung else ()))
    assert [*site.buttons(site.finish("guest shutdown 300 --force --timeout 60"))] == buttons


@pytest.mark.parametrize("line", ["guest snapshot 300", "guest backup 300", "guest shutdown 200", "ha remove 101"])
def test_unrelated_change_keeps_start(site, line):
    forced = site.finish("guest shutdown 300 --force")
    assert site.get(site.finish(line)).state is State.SUCCEEDED
    assert "Start" in site.buttons(forced)


def test_undo_of_a_snapshot_ends_with_its_deletion(site):
    listed, other_guest, other_name = (
        site.finish(f"guest snapshot {words}") for words in ("200,300 first", "100 first", "300 second")
    )
    assert "guest delsnapshot 200,300 first" in site.text(listed)
    site.finish("guest snapshot 300 third")
    deletion = site.finish("guest delsnapshot 300 first,third")
    assert site.get(deletion).state is State.SUCCEEDED
    assert "Undo" not in site.text(listed)
    assert f"Outdated by the later request {deletion}" in site.text(listed)
    assert all("Undo" in site.text(id_) for id_ in (other_guest, other_name))


def test_denied_next_step_stays_on_offer(site, hung):
    site.act(InteractionType.DENY, site.submit(site.buttons(hung)["Force off"]))
    assert "Force off" in site.buttons(hung)


def test_next_steps_end_after_a_day(site, hung):
    site.clock.advance(OFFER_US / SECOND_US - 600)
    assert "Force off" in site.buttons(hung)
    site.clock.advance(600)
    assert [*site.buttons(hung)] == ["Request again", "Full plan"]
    assert "Force off" not in site.thread(hung)


def test_force_off_of_an_old_message_spares_the_recovered_guest(site, hung):
    line, shown_us = site.buttons(hung)["Force off"], site.get(hung).created_us
    assert site.press(line, shown_us).filing
    site.clock.advance(60)
    assert site.get(site.finish("guest reboot 300 --force")).state is State.SUCCEEDED
    pressed = site.press(line, shown_us)
    assert (pressed.filing, pressed.answer.refusal.code) == (None, "request.button-overtaken")
    site.clock.advance(1)
    assert site.press(line, site.clock()).filing
    shown_us = site.clock()
    site.clock.advance(OFFER_US / SECOND_US)
    assert site.press(line, shown_us).answer.refusal.code == "request.button-too-old"


def record_outside(site, *tasks):
    with write_tx(site.engine) as connection:
        for each in tasks:
            append_event(connection, as_event("pve-prod", each), site.clock())
    withdraw_outdated_offers(site.bot.requests, "pve-prod", tasks)


def test_reset_in_proxmox_ends_the_offer_to_force_the_guest_off(site, hung):
    line, shown_us = site.buttons(hung)["Force off"], site.get(hung).created_us
    site.clock.advance(60)
    now_s = site.clock() // SECOND_US
    record_outside(
        site,
        task(shown_us // SECOND_US - 1, "start", 300),
        task(now_s, "reset", 100),
        task(now_s, "snapshot", 300),
        task(now_s, "shutdown", 300, outcome="failed"),
    )
    assert "Force off" in site.buttons(hung)
    assert "Force off" in site.thread(hung)
    assert site.press(line, shown_us).filing

    record_outside(site, task(now_s, "reset", 300))
    assert [*site.buttons(hung)] == ["Request again", "Full plan"]
    assert "Force off" not in site.thread(hung)
    assert site.press(line, shown_us).answer.refusal.code == "request.button-changed-outside"

    site.clock.advance(60)
    hung_again = site.finish("guest shutdown 300")
    assert site.press(site.buttons(hung_again)["Force off"], shown_us).filing


def test_thaw_ends_the_offer_to_force_the_guest_off(site, hung):
    line, shown_us = site.buttons(hung)["Force off"], site.get(hung).created_us
    site.change(unthawed_guests=frozenset({100, 300}))
    site.clock.advance(60)
    assert site.get(site.finish("guest thaw 100")).state is State.SUCCEEDED
    assert "Force off" in site.buttons(hung)
    assert site.get(site.finish("guest thaw 300")).state is State.SUCCEEDED
    assert [*site.buttons(hung)] == ["Request again", "Full plan"]
    assert "Force off" not in site.thread(hung)
    assert site.press(line, shown_us).answer.refusal.code == "request.button-overtaken"


def test_request_again_of_an_old_forced_stop_spares_the_guest(site):
    forced = site.get(site.submit("guest shutdown 300 --force"))
    site.act(InteractionType.CANCEL, forced.id, ALICE)

    def request_again():
        body = {"user": {"id": ALICE.account.user, "team_id": ALICE.account.team}}
        return site.bot.handler.handle(parse_resubmit(body, {"action_ts": "0"}, forced, site.clock()))

    assert request_again().filing
    site.clock.advance(60)
    assert site.get(site.finish("guest reboot 300")).state is State.SUCCEEDED
    pressed = request_again()
    assert pressed.filing is None
    assert pressed.answer.refusal.code == "request.button-overtaken"


@pytest.mark.parametrize("reason", ["reboot", "outside", "age"])
def test_outdated_forced_stop_loses_request_again(site, reason):
    forced = site.submit("guest shutdown 300 --force")

    def read_card():
        request = site.get(forced)
        gate = site.bot.handler.buttons.gate(None, site.clock()).about(request)
        return blocks_text(render_card(request, site.clock(), "en", gate=gate).blocks)

    site.move(forced, Trigger.EXPIRE)
    assert "Request again" in read_card()
    site.clock.advance(60)
    drawn = site.get(forced)
    if reason == "reboot":
        site.finish("guest reboot 300")
    elif reason == "outside":
        record_outside(site, task(site.clock() // SECOND_US, "reset", 300))
    else:
        site.clock.advance(OFFER_US // SECOND_US)
    assert "Request again" not in read_card()
    is_due = any(at_us <= site.clock() for at_us in list_lapses_us(drawn))
    assert site.get(forced).version > drawn.version or is_due, "the card is not redrawn"


@pytest.mark.parametrize("line", ["guest shutdown 100", "guest reboot 100", "guest shutdown 100,300"])
def test_frozen_vm_that_does_not_shut_down_is_offered_a_thaw_first(site, line):
    site.change(hung_guests=frozenset({100}), unthawed_guests=frozenset({100}))
    id_ = site.finish(line)
    first, second, *_ = (step.command for step in site.get(id_).next_steps if step.parsed)
    assert (first.startswith("guest thaw 100"), "--force" in second) == (True, True)
    thread = site.thread(id_)
    assert "has frozen its file systems" in thread
    assert thread.index("guest thaw 100") < thread.index("--force")


def test_change_to_one_guest_of_a_list_keeps_the_step_for_another(site):
    site.change(hung_guests=frozenset({300}))
    id_ = site.finish("guest shutdown 200,300")
    site.finish("guest start 200")
    assert "Force off: 300" in site.buttons(id_)


def test_failed_container_migration_says_where_the_guest_is(site):
    site.change(unstartable=frozenset({(102, "pve02")}))
    id_ = site.finish("guest migrate 102 pve02")
    text = site.text(id_)
    assert "has moved to pve02, but failed to start there and is stopped" in text.splitlines()[1]
    assert text.count("hookscript error") == 1
    assert " ago" not in text + site.thread(id_)
    assert [*site.buttons(id_)] == ["Details", "Start", "Full plan"]
    site.change(unstartable=frozenset())
    assert site.get(site.finish(site.buttons(id_)["Start"])).state is State.SUCCEEDED
    assert [*site.buttons(id_)] == ["Full plan"]


def test_reboot_that_left_the_guest_stopped_cannot_be_requested_again(site):
    site.change(unstartable=frozenset({(300, "pve03")}))
    assert [*site.buttons(site.finish("guest reboot 300"))] == ["Task log", "Start", "Full plan"]


@pytest.mark.parametrize(("line", "step", "node"), [("reboot pve03", 2, "pve03"), ("update --all", 3, "pve02")])
def test_return_is_offered_until_the_node_has_returned(site, line, step, node):
    id_, label = site.stop_at(line, step=step), f"Run: return {node}"
    site.finish("guest start 103")
    site.finish(site.buttons(id_)[label])
    assert [*site.buttons(id_)] == ["Full plan"]


def test_expired_request_loses_request_again_once_it_was_repeated(site):
    expired = site.submit("guest shutdown 300")
    site.tick(7 * 24 * 3600)
    site.finish("guest reboot 300")
    assert "Request again" in site.buttons(expired)
    site.finish("guest shutdown 300")
    assert "Request again" not in site.buttons(expired)


def test_undo_is_no_rollback_in_french():
    assert UNDO.render("fr") not in Text("Roll back…").render("fr")
