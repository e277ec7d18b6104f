"""A Stop that does not reach a timed force in time never claims to have cancelled it."""

from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.approvals.stop_reply import is_at_timed_force
from bot.core.action import CommandResult
from bot.core.timed_force import CANCEL_FORCE, is_cancellable_force
from tests.drills.drill import play

pytestmark = pytest.mark.integration

WAITING = "3; hang 200; type guest shutdown 200 --force --timeout 60; approve; hold"
CONFIRMED = "has cancelled the power cut"


def test_a_stop_that_comes_too_late_is_reported_with_the_cut():
    drill = play(WAITING)
    drill.site.ssh.probe = lambda node, *_: CommandResult(node, 1, "")
    for event in ("stop", "wait 5"):
        drill.play(event)
        assert CONFIRMED not in drill.shown
    drill.play("release")
    assert drill.request.state is State.SUCCEEDED
    assert "its power was cut" in drill.shown
    assert "The Stop did not reach pve02 in time" in drill.shown


def test_a_stop_that_cannot_reach_the_node_says_that_the_cut_may_come():
    drill = play(WAITING)
    drill.site.hidden.add("pve02")
    for event in ("stop", "wait 60", "wait 60", "wait 60"):
        drill.play(event)
        assert CONFIRMED not in drill.shown
    assert drill.request.state is State.INDETERMINATE
    assert "may still be forced off" in drill.request.why.render("en")


def test_the_step_of_an_earlier_release_gets_no_cancel():
    request = play(WAITING).request
    step = request.plan.steps[0]
    assert is_at_timed_force(request)
    old = replace(step, argv=(*step.argv[:2], step.argv[2].replace(CANCEL_FORCE, ""), *step.argv[3:]), declares=None)
    assert not is_cancellable_force(old)
