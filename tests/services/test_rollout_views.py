"""What people see of a rollout that the real services run on a simulated cluster."""

import pytest
from sqlalchemy import select

from bot.approvals.messages import InteractionType
from bot.approvals.repository import Card
from bot.approvals.request import State
from bot.slack.outbound.card_sync import CardSync
from bot.slack.views.rollout_report import build_report
from bot.store import SqlCards
from bot.store.db.tables import card, outbox
from tests.demo.request_cards import blocks_text
from tests.support.builders import ALICE
from tests.support.rollout_harness import CHANNEL, RolloutHarness

pytestmark = pytest.mark.exhaustive  # simulated guards run in a real shell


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
