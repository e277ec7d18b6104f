"""A node clock that is too far ahead blocks a change before approval."""

from __future__ import annotations

import pytest

from bot.approvals.request import State
from bot.commands.result import Response
from bot.core.step_ticket import START_WITHIN_S
from tests.app.dispatch.directory import OpenDirectory
from tests.app.dispatch.harness import ALICE
from tests.support.runner_harness import RunnerHarness, world

__all__ = ["world"]


def asked(world: RunnerHarness, clock: str, line: str = "work") -> Response:
    return world.workflow(clock=clock).process(line, OpenDirectory().who(ALICE))


@pytest.mark.parametrize("line", ["work", "work --dry-run"])
def test_a_node_that_would_find_every_step_too_late_is_refused(world: RunnerHarness, line: str) -> None:
    answer = asked(world, f"{START_WITHIN_S}.000000000", line)
    assert answer.blocked
    assert answer.proposal is None
    assert answer.report is not None
    (found,) = answer.report.findings
    assert found.text.render("en").startswith("The clock of pve01 is 60 s ahead of the bot's")
    assert found.fix is not None


@pytest.mark.parametrize("clock", ["49.900000000", "0.000000000", "no time at all"])
def test_one_that_starts_steps_in_time_or_does_not_say_is_not(world: RunnerHarness, clock: str) -> None:
    assert not asked(world, clock).blocked


def test_what_it_said_of_its_clock_is_in_the_record(world: RunnerHarness) -> None:
    assert [seen.argv for seen in asked(world, "0.000000000").outputs][-1] == ("date", "+%s.%N")


def test_a_clock_that_jumped_since_the_approval_supersedes_it(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner(clock="90.000000000").run("a1")
    assert world.request().state is State.SUPERSEDED
    assert "The clock of pve01 is 90 s ahead" in world.why()
