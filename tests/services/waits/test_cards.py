"""What a card says about the changes that its request waits for or stops."""

import pytest

from bot.approvals.messages import InboundCommand, InteractionType
from bot.approvals.request import State, Trigger
from bot.commands.policy import Rule
from bot.services.waits.status import load_status_for
from bot.slack.views.modals import render_request_modal
from tests.demo.request_cards import blocks_text
from tests.store.sample_requests import corrupt_request
from tests.support.builders import ALICE, make_user
from tests.support.rollout_harness import CHANNEL

pytestmark = pytest.mark.integration


def test_only_a_conflicting_change_is_named(site):
    ahead = site.hold("guest snapshot 200")
    site.clock.advance(12 * 60)
    named = f"“{site.get(ahead).plan.summary.render('en')}” by alice ({ahead}), running for 12 min"
    for line in ("guest reboot 200", "reboot pve03"):
        assert named in site.text(site.submit(line))
    assert "behind" not in site.text(site.submit("guest start 103"))
    in_shell = InboundCommand("key", "guest shutdown 200", ALICE.account, "cli", site.clock())
    assert named in site.bot.handler.handle(in_shell).answer.message.render("en")


def test_queued_unknown_and_corrupt_requests_ahead(site):
    ahead = site.approved("guest snapshot 103")
    waiter = site.submit("guest start 103")
    assert f"({ahead}), approved and queued" in site.text(waiter)
    site.move(ahead, Trigger.CLAIM)
    site.move(ahead, Trigger.LOSE)
    assert f"/pve-cluster requests {ahead}" in site.text(waiter)
    assert "Cannot tell" not in site.text(waiter)
    corrupt_request(site.engine, ahead, plan_text="{")
    assert f"request {ahead}, which cannot be read" in site.text(waiter)


def test_limit_of_runs(site):
    for vmid in (100, 101, 200, 300):
        site.hold(f"guest snapshot {vmid}")
    assert "4 changes, the most that run at once" in site.text(site.submit("guest start 103"))


def test_restricted_request_is_named_only_to_its_viewers(site):
    site.restart((*site.rules, Rule(actions=frozenset({"requests"}), groups=frozenset({"ops"}))))
    site.hold("guest snapshot 103 secret")
    waiter = site.submit("guest start 103")
    assert "secret" in site.text(waiter)
    assert "secret" not in site.text(waiter, "C0OTHER")
    for reader in (ALICE, make_user("dave"), None):
        (ahead,) = load_status_for(site.bot.requests, site.get(waiter), reader).ahead
        assert (ahead.request is not None) is (reader is ALICE)


def test_forced_stop_names_the_rest_of_the_list(site):
    ahead = site.hold("guest shutdown 100,200,300")
    first, *rest = dict.fromkeys(step.guest for step in site.get(ahead).plan.claims.steps)
    text = site.text(site.submit(f"guest shutdown {first} --force"))
    assert f"({ahead}), running" in text
    assert f"skip guests {', '.join(rest)}" in text
    assert "behind" not in text


def test_way_out_from_behind_a_node_run(site):
    ahead = site.hold("reboot pve02")
    assert "Stop the change ahead" not in site.buttons(site.submit("guest start 103"))
    force = site.approved("guest shutdown 200 --force")
    target = f"{ahead} {site.get(ahead).plan_hash}"
    assert site.buttons(force)["Stop the change ahead"] == target
    assert site.buttons(force)["Stop this request"].startswith(f"{force} ")
    site.act(InteractionType.STOP, ahead)
    assert "Stop the change ahead" not in site.buttons(force)
    site.move(ahead, Trigger.LOSE)
    assert site.buttons(force)[f"Cannot tell if {ahead} ran"] == target


@pytest.mark.parametrize("options", ["--start 200", '--start 100,200 --reason "board is dead" --cluster pve-prod'])
def test_recover_offers_the_other_guests(site, options):
    waiter = site.approve(site.recover_behind_migration(options))
    assert "Will stop: “Migrate" in site.text(waiter)
    rest = site.approved(site.buttons(waiter)["Recover the other guests"])
    assert "Recover the other guests" not in site.buttons(rest)
    site.bot.runner.run(rest)
    assert site.get(rest).state is State.SUCCEEDED
    assert site.get(rest).plan.claims.guests == site.get(waiter).plan.claims.guests - {"200"}
    assert site.get(rest).reason == site.get(waiter).reason


def test_full_plan_says_what_it_holds(site):
    for line, held in (("guest start 103", "guest 103 · free memory on pve01"), ("pmxcfs backup", "the whole cluster")):
        modal = render_request_modal("plan", site.get(site.submit(line)), CHANNEL, "en")
        assert f"Holds while it runs: {held}" in blocks_text(modal["blocks"])
