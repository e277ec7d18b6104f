"""What people see of a rollout that the real services run on a simulated cluster."""

import pytest
from sqlalchemy import select

from bot.approvals.messages import InteractionType
from bot.approvals.repository import Card
from bot.approvals.request import State
from bot.commands.plans.replanner import Replanner
from bot.commands.verdicts import Wait
from bot.core.i18n import verbatim
from bot.slack.outbound.card_sync import CardSync
from bot.slack.views.rollout_report import build_report
from bot.store import SqlCards
from bot.store.db.tables import card, outbox
from tests.demo.request_cards import blocks_text
from tests.support.builders import ALICE
from tests.support.rollout_harness import CHANNEL, RolloutHarness, three_nodes

pytestmark = pytest.mark.integration  # simulated guards run in a real shell


@pytest.fixture
def site(engine):
    harness = RolloutHarness(engine)
    yield harness
    harness.cluster.close()


def card_text(site, id_):
    sync = CardSync(SqlCards(site.engine), site.bot.requests, None, site.clock)
    return blocks_text(sync._render(Card(id_, CHANNEL), site.get(id_)).blocks)


def approved_refresh(site):
    id_ = site.submit("updates refresh pve03")
    site.act(InteractionType.APPROVE, id_, ALICE)
    return id_


def column(site, selected):
    with site.engine.connect() as connection:
        return list(connection.execute(select(selected)).scalars())


def test_rollout_has_one_card_and_one_report_with_measured_downtime(site):
    site.nodes.before_step = lambda _ticket: site.clock.advance(10)
    id_ = site.approved("reboot pve01,pve02 --shutdown 100")
    assert site.run_to_end(id_).state is State.SUCCEEDED
    assert set(column(site, card.c.request_id)) == {id_}
    assert sorted(column(site, outbox.c.to)) == [f"{CHANNEL}#{id_}/{ALICE.account.user}", ALICE.account.user]
    parent = site.get(id_)
    first, second = (text.render("en") for _, text in build_report(parent, parent.plan.scope, site.children(id_)).pairs)
    assert "shut down: 100 (down for at most" in first
    assert "no guest downtime" in second


def report_of(site, id_):
    parent = site.get(id_)
    return build_report(parent, parent.plan.scope, site.children(id_))


@pytest.mark.parametrize("nodes", ["pve01,pve02", "pve01 --soak 1m"])
def test_node_that_dies_in_its_soak_is_not_done_and_leads_the_report(site, nodes):
    id_ = site.approved(f"reboot {nodes}")
    site.tick()
    assert "Still being checked: pve01" in card_text(site, id_)
    assert "Nodes done" not in card_text(site, id_)
    site.cluster.power("pve01", "off")
    assert site.run_to_end(id_, step_s=600).state is State.FAILED
    report = report_of(site, id_)
    assert [(found.code, found.command) for found in report.findings] == [
        ("rollout.node-down", "impact pve01"),
        ("rollout.cause", "diagnose"),
    ]
    assert report.headline.values["done"] == 0
    assert "did not pass its soak" in report.pairs[0][1].render("en")
    assert "Soak not passed: pve01" in card_text(site, id_)
    assert "Nodes done" not in card_text(site, id_)


def test_soak_that_fails_on_a_running_node_reports_no_outage(site):
    id_ = site.approved("reboot pve01,pve02")
    site.tick()
    site.cluster.power("pve01", "off")
    site.cluster.power("pve01", "on")
    site.run_to_end(id_, step_s=600)
    assert [found.command for found in report_of(site, id_).findings] == ["diagnose"]


@pytest.mark.parametrize(("nodes", "state"), [("pve01,pve02", State.EXPIRED), ("pve01", State.FAILED)])
def test_node_whose_soak_check_waits_out_the_window_is_not_done(site, monkeypatch, nodes, state):
    monkeypatch.setattr(Replanner, "check_soak", lambda *_: Wait(verbatim("Ceph is degraded")))
    id_ = site.approved(f'reboot {nodes} --until "in 1h"')
    site.tick()
    assert site.run_to_end(id_, step_s=1800).state is state
    report = report_of(site, id_)
    assert (report.headline.values["done"], report.findings[0].command) == (0, "diagnose")
    assert "Ceph is degraded" in report.findings[0].text.render("en")


def test_rest_keeps_the_deadline_and_leaves_out_a_node_finished_by_hand(site):
    id_ = site.approved('reboot pve01,pve02,pve03 --until "in 3h" --shutdown 100')
    site.tick()
    site.act(InteractionType.STOP, id_)
    site.run_to_end(id_)
    report = report_of(site, id_)
    assert report.headline.values["done"] == 1
    assert site.run_to_end(site.approved("reboot pve02")).state is State.SUCCEEDED
    scopes = []
    for line in report.commands:
        continuation = site.submit(line)
        scopes.append(site.get(continuation).plan.scope)
        site.act(InteractionType.DENY, continuation, reason="the next one would repeat it")
    rest, later = scopes
    assert [work.node for work in rest.nodes] == [work.node for work in later.nodes] == ["pve03"]
    assert rest.until_us == site.get(id_).plan.scope.until_us < later.until_us


def test_other_request_is_queued_only_behind_a_running_node(site):
    id_ = site.approved('reboot pve01,pve02 --at "in 3h"')
    site.advance()
    assert "scheduled" in card_text(site, id_)
    other = approved_refresh(site)
    assert "Queued behind" not in card_text(site, other)
    site.dispatch()
    seen = []

    def look(_ticket):
        if not seen:
            seen.append(card_text(site, approved_refresh(site)))
            site.act(InteractionType.STOP, id_)

    site.nodes.before_step = look
    site.tick(3 * 3600)
    assert f"in rollout {id_}" in seen[0]
    assert "Stop the rollout" in seen[0]


def test_report_admits_the_pause_of_ceph(engine):
    site = RolloutHarness(engine, three_nodes(ceph=("pve01", "pve02", "pve03")))
    id_ = site.approved("reboot pve02 --soak 1m")
    assert site.run_to_end(id_).state is State.SUCCEEDED
    parent = site.get(id_)
    [(_, line)] = build_report(parent, parent.plan.scope, site.children(id_)).pairs
    assert "no guest stopped · Ceph I/O may have paused" in line.render("en")
