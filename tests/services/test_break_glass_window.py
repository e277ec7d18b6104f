"""A break-glass can cover the same person's next requests on that cluster for a limited time."""

from dataclasses import replace

import pytest

from bot.approvals.integrity import integrity_error
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.commands.plans.submission import Submission
from bot.config.schema import BreakGlassTable
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.units import MINUTE_US
from bot.slack.views.request_card import render_card
from bot.store import SqlLedger, SqlRequestRepository
from bot.store.admin.recover import close_open_requests
from tests.support.approval_harness import TWO, make_harness
from tests.support.builders import ALICE, BOB, NOON_US, make_plan, make_request


class Emergency:
    """Alice used break-glass on request r1 at noon, with a window of 30 minutes."""

    def __init__(self, engine):
        self.minute = 0
        self.announced = []
        self.requests = SqlRequestRepository(engine, lambda: NOON_US + self.minute * MINUTE_US)
        service = make_harness(engine).approvals
        self.service = replace(service, requests=self.requests, alert=self.announce, glass_window_s=1800)
        self.break_glass("r1")

    def announce(self, request, _reply):
        self.announced.append(request.id)
        return ()

    def act(self, user, interaction_type, id_, reason="outage"):
        interaction = Interaction(interaction_type, id_, "button", self.requests.get(id_).plan_hash, reason=reason)
        return self.service.handle(interaction, user.account).render("en")

    def break_glass(self, id_, user=ALICE, cluster="pve-prod", reason="outage"):
        plan = replace(make_plan(), cluster=cluster)
        request = make_request(id=id_, requirements=TWO, made=plan, requester=user.account, person=user.person)
        self.requests.file(Submission(request, ()), Event(EventType.COMMAND_ANSWERED, "bot"))
        self.act(user, InteractionType.BREAK_GLASS, id_, reason)

    def run(self, id_):
        self.requests.change(id_, lambda *_: RequestUpdate(moved=Transition(Trigger.CLAIM)))
        self.requests.change(id_, lambda *_: RequestUpdate(moved=Transition(Trigger.SUCCEED)))


@pytest.fixture
def emergency(engine):
    return Emergency(engine)


def test_window_is_off_by_default(emergency):
    default_min = BreakGlassTable(group="ops", channel="C1").window_min
    emergency.service = replace(emergency.service, glass_window_s=default_min * 60)
    with pytest.raises(UserError, match="has been reviewed"):
        emergency.break_glass("r2")


def test_further_uses_are_announced_and_audited(emergency, engine):
    for id_ in ("r2", "r3"):
        emergency.break_glass(id_)
        request, events = emergency.requests.get(id_), emergency.requests.events(id_)
        assert request.state is State.APPROVED
        assert integrity_error(request, events) is None
        assert events[-1].detail["covered_by"] == "r1"
    assert emergency.announced == ["r1", "r2", "r3"]
    assert SqlLedger(engine, lambda: NOON_US).verify().problem is None


@pytest.mark.parametrize("difference", [{"user": BOB}, {"cluster": "pve-test"}, {"reason": ""}])
def test_further_use_needs_same_person_same_cluster_and_a_reason(emergency, difference):
    with pytest.raises(UserError, match=r"has been reviewed|needs a reason"):
        emergency.break_glass("r2", **difference)


@pytest.mark.parametrize("first_use", ["unreviewed", "reviewed", "cancelled"])
def test_window_ends_at_a_fixed_time(emergency, first_use):
    emergency.minute = 10
    emergency.break_glass("r2")
    if first_use == "reviewed":
        emergency.run("r1")
        emergency.act(BOB, InteractionType.REVIEW, "r1")
    if first_use == "cancelled":
        emergency.act(ALICE, InteractionType.CANCEL, "r1")
    emergency.minute = 29
    emergency.break_glass("r3")
    emergency.minute = 31
    with pytest.raises(UserError, match="has been reviewed"):
        emergency.break_glass("r4")


def test_every_use_needs_another_persons_review(emergency):
    emergency.run("r1")
    emergency.break_glass("r2")
    emergency.run("r2")
    assert "awaiting review" in str(render_card(emergency.requests.get("r2"), NOON_US, "en").blocks)
    assert "requests r2" in emergency.act(BOB, InteractionType.REVIEW, "r1")
    with pytest.raises(UserError, match=r"\(r2\) has been reviewed"):
        emergency.break_glass("r3", BOB)
    with pytest.raises(UserError, match="not an approver"):
        emergency.act(ALICE, InteractionType.REVIEW, "r2")
    assert "can be used again" in emergency.act(BOB, InteractionType.REVIEW, "r2")
    emergency.break_glass("r4", BOB)


def test_restore_keeps_all_reviews_due(emergency):
    emergency.break_glass("r2")
    close_open_requests(emergency.requests, "os/root")
    assert all(emergency.requests.get(id_).waits_for_review for id_ in ("r1", "r2"))
