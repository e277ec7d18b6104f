"""A break-glass request that never started needs no review."""

from __future__ import annotations

import pytest

from bot.approvals.decisions import BreakGlassPolicy, decide
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.core.i18n import UserError
from bot.store import verify_database
from tests.app.dispatch.sample_action import NUMBER
from tests.support.builders import BOB, NOON_US
from tests.support.runner_harness import RunnerHarness, world

__all__ = ["world"]


@pytest.mark.parametrize(
    ("planned", "then", "state"),
    [
        (NUMBER, NUMBER + 1, State.SUPERSEDED),  # the bot saw another fact
        (NUMBER + 1, NUMBER + 1, State.ABORTED),  # the node did
    ],
)
def test_what_never_ran_lets_the_glass_be_broken_again(
    world: RunnerHarness, planned: int, then: int, state: State
) -> None:
    world.approved(is_break_glass=True, number=planned)
    assert world.runner(number=then).run("a1")
    assert (world.request().state, world.requests.unreviewed()) == (state, "")
    assert verify_database(world.engine).problem is None
    with pytest.raises(UserError, match="nothing to review"):
        decide(world.request(), Interaction(InteractionType.REVIEW, "a1", "button"), BOB, NOON_US, BreakGlassPolicy())


def test_what_was_taken_back_does_too(world: RunnerHarness) -> None:
    world.approved(is_break_glass=True)
    world.requests.change("a1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CANCEL)))
    assert world.requests.unreviewed() == ""


def test_what_was_begun_is_to_be_reviewed_however_it_ended(world: RunnerHarness) -> None:
    world.approved(is_break_glass=True)
    assert world.runner(meanwhile=lambda: world.sets(stop_by="carol")).run("a1")
    assert (world.request().state, world.requests.unreviewed()) == (State.ABORTED, "a1")
