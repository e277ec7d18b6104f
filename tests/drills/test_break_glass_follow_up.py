"""A use of break-glass covers the follow-up that its result offers, and nothing else."""

from dataclasses import replace

import pytest

from bot.approvals.follow_ups import is_follow_up
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.next_steps import NextStep
from bot.approvals.request import State
from bot.core.events import EventType
from bot.core.i18n import UserError
from bot.store import verify_database
from tests.drills.drill import play
from tests.drills.open_measures_helpers import go_on
from tests.support.builders import ALICE, BOB
from tests.support.rollout_harness import CLUSTER

OFFER = "guest reboot 200 --force"


class Night:
    """Alice's reboot of a hung VM, by break-glass, has failed."""

    def __init__(self, line="guest reboot 200", hung=200):
        self.drill = play(f"3 ha; hang {hung}; type {line}")
        self.alarms = []
        bot = self.drill.deployment.bot
        approvals = replace(bot.approvals, alert=lambda request, _text: self.alarms.append(request.id) or ())
        self.bot = replace(bot, approvals=approvals, runner=replace(bot.runner, glass_group="ops"))
        self.drill.deployment.bot = self.bot
        self.break_glass()
        self.first = go_on(self.drill, "run").request
        assert self.first.state is State.FAILED

    def act(self, type_, request, user):
        inputs = {"typed": request.plan.confirm, "reason": "alone tonight"}
        self.bot.approvals.handle(Interaction(type_, request.id, "modal", request.plan_hash, **inputs), user.account)

    def break_glass(self):
        self.act(InteractionType.BREAK_GLASS, self.drill.request, ALICE)

    def follow(self, events):
        go_on(self.drill, events)
        self.break_glass()
        return go_on(self.drill, "run").request


@pytest.mark.parametrize(
    ("line", "events"),
    [
        ("guest reboot 200", f"press {OFFER}"),
        ("guest reboot 200", f"type {OFFER} --cluster {CLUSTER}"),
        ("guest reboot 200", "type guest reboot --force vm:200 --reason hung"),
        ("guest reboot 200", "wait 600; type guest reboot guest200 --force"),
        ("ha set vm:202 --state stopped", "press guest shutdown 202 --force"),
    ],
)
def test_both_uses_are_announced_audited_and_reviewed(line, events):
    night = Night(line, hung=202 if "202" in line else 200)
    second = night.follow(events)
    requests = night.bot.requests
    assert second.state is State.SUCCEEDED
    assert night.alarms == [night.first.id, second.id]
    (opened,) = (event for event in requests.events(second.id) if event.kind == EventType.BREAKGLASS_OPENED)
    assert opened.detail["covered_by"] == night.first.id
    for use in (night.first, second):
        assert requests.unreviewed() == use.id
        night.act(InteractionType.REVIEW, use, BOB)
    assert requests.unreviewed() == ""
    assert verify_database(night.drill.deployment.engine).problem is None


@pytest.mark.parametrize(
    "events",
    [
        "type guest reboot 202 --force",
        "type guest reboot 200,202 --force",
        "type guest shutdown 200 --force",
        "type guest reboot 200",
        f"wait 901; type {OFFER}",
    ],
)
def test_nothing_else_is_covered(events):
    night = Night()
    with pytest.raises(UserError, match="has been reviewed"):
        night.follow(events)


def test_an_offer_is_covered_once_unless_it_never_ran():
    night = Night()
    go_on(night.drill, f"type {OFFER}")
    night.break_glass()
    night.act(InteractionType.CANCEL, night.drill.request, ALICE)
    assert night.follow(f"type {OFFER}").state is State.SUCCEEDED
    with pytest.raises(UserError, match="has been reviewed"):
        night.follow(f"type {OFFER}")


def test_an_offer_covers_no_other_person_cluster_or_guest():
    night = Night()
    first = night.first
    request = go_on(night.drill, f"type {OFFER}").request
    assert is_follow_up(request, first, first.ended_us, [first])
    for other in (replace(request, person=BOB.person), replace(request, cluster="pve-test")):
        assert not is_follow_up(other, first, first.ended_us, [first])
    for line in ("guest reboot 202 --force", "daemon restart pvestatd --node pve03"):
        other = go_on(night.drill, f"type {line}").request
        assert not is_follow_up(
            other, replace(first, next_steps=(NextStep(line, parsed=other.plan.command),)), first.ended_us, [first]
        )
