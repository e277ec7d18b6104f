"""Several rollouts on one cluster: separate windows, one at a time, and a halt that holds the next."""

from dataclasses import replace

import pytest
from sqlalchemy import select

from bot.approvals.messages import InboundCommand, InteractionType
from bot.approvals.request import State
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.commands.policy import Rule
from bot.services.requests_command import list_report
from bot.slack.outbound.replies import render_report
from bot.slack.views.rollout_report import build_report
from bot.store import verify_database
from bot.store.db.tables import outbox
from tests.support.builders import ALICE, CAROL
from tests.support.rollout_harness import CHANNEL, RolloutHarness

pytestmark = pytest.mark.integration

HOUR_S = 3600
NOW = '--until "in 1h"'
LATER = '--at "in 3h" --until "in 5h"'


@pytest.fixture
def site(engine):
    harness = RolloutHarness(engine)
    yield harness
    harness.cluster.close()


def answer(site, line):
    return site.bot.handler.handle(InboundCommand("key", line, ALICE.account, "slack", site.clock(), CHANNEL)).answer


def command_in(text):
    return text.render("en").rpartition("/pve-cluster ")[2]


def notes(site, line):
    return [finding for finding in answer(site, line).report.findings if finding.code.startswith("rollout.")]


def hold(site):
    """Halt a rollout before Carol's, remove the cause, and return Carol's."""
    held = site.submit(f"reboot pve02 {LATER} --reason 'new RAM'", CAROL)
    site.act(InteractionType.APPROVE, held)
    first = site.approved(f"reboot pve01 {NOW}")
    site.nodes.keys["pve01"] = "SHA256:other"
    assert site.run_to_end(first).state is State.FAILED
    site.nodes.keys.clear()
    site.tick(1)
    assert first in site.get(held).why.render("en")
    return held


@pytest.mark.parametrize(
    ("window", "hours", "start_h"),
    [("--soak 1m", "", 0), ('--at "in 4h"', "", 5), ('--at "in 4h"', "Mon-Sun 12:00-17:00 UTC", 24)],
)
def test_overlap_is_refused_with_a_command_that_works(site, window, hours, start_h):
    site.restart([Rule(hours=hours)] if hours else [])
    first = site.approved(f"reboot pve01 {LATER}")
    refusal = answer(site, f"reboot pve02 {window} --reason 'new RAM'").refusal
    assert refusal.code == "rollout.overlap"
    assert all(word in refusal.render("en") for word in (first, "15:00", "17:00 UTC"))
    second = site.approved(command_in(refusal))
    site.advance()
    assert site.get(first).state is site.get(second).state is State.ACTIVE
    assert site.get(second).reason == "new RAM"
    assert site.get(second).not_before_us == site.clock() + start_h * HOUR_S * 1_000_000


def test_status_and_updates_name_the_earliest_window(site):
    tonight = site.approved(f"reboot pve01 {LATER}")
    site.advance(1)
    site.approved('reboot pve02 --at "in 30h"')
    for line in ("status", "updates"):
        upcoming, more = notes(site, line)
        assert (upcoming.text.values["id"], more.text.values["n"]) == (tonight, 1)
        assert f"Rollout {tonight}" in str(render_report(answer(site, line).report, "en", "pve-prod"))


@pytest.mark.parametrize(
    ("earlier", "later", "runs"),
    [("update pve01", "update pve01,pve02", [False, True]), ("update pve01", "reboot pve01", [False])],
)
def test_success_does_not_halt_the_next(site, earlier, later, runs):
    second = site.approved(f"{later} {LATER}")
    assert site.run_to_end(site.approved(f"{earlier} {NOW}")).state is State.SUCCEEDED
    assert site.children(second) == []
    site.clock.advance(3 * HOUR_S)
    assert site.run_to_end(second).state is State.SUCCEEDED, site.get(second).why
    assert [bool(child.steps) for child in site.children(second)] == runs


@pytest.mark.parametrize(
    ("approved", "requested"),
    [
        (f"update --all {LATER}", f"reboot pve01 {NOW}"),
        (f"update pve01 --no-reboot {NOW}", f"reboot pve01 {LATER}"),
    ],
)
def test_pair_that_would_halt_is_refused(site, approved, requested):
    site.approved(approved)
    assert answer(site, requested).refusal.code == "rollout.same-nodes"


def test_soak_beyond_the_window_delays_the_next_but_extends_no_window(site):
    first = site.approved(f"reboot pve01 {NOW} --soak 4h")
    missed = site.approved('reboot pve02 --at "in 1h" --until "in 2h"')
    delayed = site.approved(f"reboot pve03 {LATER}")
    site.tick()
    site.tick(HOUR_S)
    site.restart()
    site.tick(2 * HOUR_S)
    assert site.get(missed).state is State.EXPIRED
    assert site.children(missed) == site.children(delayed) == []
    assert first in site.get(delayed).why.render("en")
    site.advance(HOUR_S + 60)
    site.advance(60)
    assert site.get(first).state is State.SUCCEEDED
    assert len(site.children(delayed)) == 1


def test_held_rollout_says_so_and_expires(site):
    held = hold(site)
    assert [note.code for note in notes(site, "status")] == ["rollout.held"]
    assert "Held" in list_report([site.get(held)], None).findings[0].text.render("en")
    for seconds in (60, 3 * HOUR_S, 60):
        site.restart()
        site.tick(seconds)
    with site.engine.connect() as connection:
        messages = connection.execute(select(outbox).where(outbox.c.to == CAROL.account.user)).all()
    assert ["--at" in str(message.payload) for message in messages] == [True, False]
    site.tick(2 * HOUR_S)
    assert (site.get(held).state, site.nodes.started) == (State.EXPIRED, [])


@pytest.mark.parametrize("wait_s", [0, 3 * HOUR_S])
def test_release_takes_an_approval_and_keeps_the_window(site, wait_s):
    held = hold(site)
    site.tick(wait_s)
    release = site.submit(command_in(site.get(held).why))
    site.tick(1)
    assert (site.get(held).state, site.nodes.started) == (State.ACTIVE, [])
    site.act(InteractionType.APPROVE, release)
    site.advance(1)
    replaced = site.get(held)
    assert replaced.state is State.SUPERSEDED
    assert build_report(replaced, replaced.plan.scope, []).commands == ()
    assert site.get(release).execute_by_us == replaced.execute_by_us
    assert bool(site.children(release)) == bool(wait_s)
    assert verify_database(site.engine).problem is None


@pytest.mark.parametrize("has_begun", [False, True])
def test_stop_holds_the_next_only_after_a_node_began(site, has_begun):
    second = site.approved(f"reboot pve02 {LATER}")
    first = site.approved(f"reboot pve01 {NOW}")
    site.advance()
    if has_begun:
        site.dispatch()
    site.act(InteractionType.STOP, first)
    site.advance(1)
    site.advance(3 * HOUR_S)
    assert bool(site.children(second)) != has_begun


def test_nodes_suspects_fencing_only_after_an_unclean_end(site, monkeypatch):
    def advice():
        findings = answer(site, "nodes").report.findings
        (booted,) = (finding for finding in findings if finding.code == "nodes.recently-booted")
        return booted.fix.render("en") if booted.fix else ""

    def send_with_journal(call, *args):
        result = send(call, *args)
        if call.argv != PreviousBoot.ARGV:
            return result
        now_s = site.clock() // 1_000_000
        return replace(result, stdout=f"now {now_s} 60.00 1.00\nlast {now_s - 120}.000000\n{ending}\n")

    site.approved("reboot pve01")
    site.tick()
    assert "fenced" not in advice()  # the simulator keeps no journal
    send = site.nodes.send
    monkeypatch.setattr(site.nodes, "send", send_with_journal)
    ending = "clean"
    assert advice() == ""
    ending = "unclean"
    assert "fenced" in advice()
