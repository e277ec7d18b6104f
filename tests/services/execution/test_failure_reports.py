"""Reports after failed steps, and drift checks after finished runs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from bot.actions.remove import report
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, State
from bot.core.action import Action, NoArgs, Report, Severity
from bot.core.events import EventType
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.units import SECOND_US
from bot.services.clock import now_us
from bot.services.monitoring.post_run import DriftCheck
from bot.services.periodic import InterruptibleSleep, ShutdownRequestedError
from tests.app.dispatch.nodes import NodeBehavior
from tests.app.dispatch.sample_action import NUMBER, WORK
from tests.support.counter_action import Facts
from tests.support.runner_harness import RunnerHarness, world

pytestmark = pytest.mark.integration

__all__ = ["world"]


def _left(_args: NoArgs, before: Facts, after: Facts, number: int) -> Report:
    return Report(Severity.BAD, verbatim(f"step {number} left {after.number.value}, was {before.number.value}"))


def _watch(_args: NoArgs, facts: Facts) -> Report | None:
    return Report(Severity.BAD, verbatim("it came back")) if facts.number.value != NUMBER else None


def with_change(**fields: object) -> Action:
    verb = WORK.subcommands[0]
    assert verb.change is not None
    return replace(WORK, subcommands=(replace(verb, change=replace(verb.change, **fields)),))  # type: ignore[arg-type]  # keyword arguments


def told(world: RunnerHarness) -> list[str]:
    return [report.headline.render("en") for report in world.told]


def test_a_step_that_was_refused_tells_what_is_left(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved(number=NUMBER + 1)
    assert world.runner(number=NUMBER + 1, then=NUMBER + 2).run("a1")
    assert world.request().state is State.ABORTED
    assert told(world) == ["step 0 left 9, was 8"]


def test_what_is_left_and_cannot_be_seen_is_said_to_be_unseen(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved(number=NUMBER + 1)
    assert world.runner(number=NUMBER + 1, then=None).run("a1")
    assert world.request().state is State.ABORTED
    assert told(world)[0].startswith("Cannot check the resulting state: No node responded.")
    assert world.told[0].level is Severity.UNKNOWN


def test_a_run_that_is_stopped_between_two_steps_tells_what_the_first_left(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved()
    assert world.runner(meanwhile=lambda: world.sets(stop_by="carol"), then=NUMBER + 2).run("a1")
    assert (world.request().state, told(world)) == (State.ABORTED, ["step 1 left 9, was 7"])


def test_a_run_whose_next_node_is_away_tells_what_the_steps_before_left(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved()
    goes = world.runner(meanwhile=lambda: world.sets(fence=7))
    assert goes.run("a1")
    world.sets(fence=1)
    world.requests.change("a1", lambda now, _at: RequestUpdate(step=replace(now.steps[0], progress=Progress.DONE)))
    assert world.runner(is_silent=True).run("a1")
    assert (world.request().state, told(world)) == (State.ABORTED, ["step 1 left 7, was 7"])


@pytest.mark.parametrize(
    ("settle_s", "numbers", "wanted"),
    [(20, [20, 21, 22, 22, 23], 22), (6, [0, 1, 2, 3, 4], 3), (0, [20, 21], 20), (20, [20, 21, 20, 20, 9], 20)],
)
def test_what_is_left_is_told_when_it_holds_still(
    world: RunnerHarness, settle_s: int, numbers: list[int], wanted: int
) -> None:
    """The node reports one number per poll. If it never settles, the last is used."""
    world.action = with_change(failure_report=_left, settle_s=settle_s)
    world.approved(number=NUMBER + 1)
    world.sleep = lambda _s: numbers.pop(0)
    assert world.runner(number=NUMBER + 1, then=lambda: numbers[0]).run("a1")
    assert told(world) == [f"step 0 left {wanted}, was 8"]


def test_a_run_that_never_began_left_nothing(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved()
    assert world.runner(is_silent=True).run("a1")
    assert (world.request().state, told(world)) == (State.ABORTED, [])


def test_a_step_of_which_nobody_can_tell_tells_what_is_seen(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved()
    world.nodes.changes(NodeBehavior(lasts_s=(600.0,)))
    assert world.runner(afterwards=world.nodes.boots).run("a1")
    assert (world.request().state, told(world)) == (State.INDETERMINATE, ["step 0 left 7, was 7"])


def test_a_run_that_went_well_tells_only_its_report(world: RunnerHarness) -> None:
    world.action = with_change(failure_report=_left)
    world.approved()
    assert world.runner().run("a1")
    assert told(world) == ["worked"]


@pytest.fixture
def watched(world: RunnerHarness) -> RunnerHarness:
    world.action = with_change(watch_s=60, watch=_watch)
    world.approved()
    assert world.runner().run("a1")
    world.told.clear()
    return world


def watch(world: RunnerHarness, clock: Callable[[], int] = now_us, **nodes: object) -> None:
    DriftCheck(world.requests, world.workflow(**nodes), world.tell, clock).check_all()


def kinds(world: RunnerHarness) -> list[str]:
    return [told.kind for told in world.requests.events("a1")]


def test_what_no_longer_holds_is_told_once_and_recorded(watched: RunnerHarness) -> None:
    watch(watched)
    assert told(watched) == []
    watch(watched, then=NUMBER + 1)
    watch(watched, then=NUMBER + 1)
    assert told(watched) == ["it came back"]
    assert kinds(watched).count(EventType.RUN_UNDONE) == 1
    assert watched.request().state is State.SUCCEEDED


@pytest.mark.parametrize(("hours", "is_seen"), [(25, True), (25.5, False), (24 * 29, True), (24 * 30 + 1, False)])
def test_it_is_watched_for_days_over_restarts_and_after_the_first_once_an_hour(
    world: RunnerHarness, hours: float, *, is_seen: bool
) -> None:
    world.action = with_change(watch_s=report.WATCH_S, watch=_watch)
    world.approved()
    assert world.runner().run("a1")
    world.told.clear()
    ended_us = world.request().ended_us or 0
    for _ in range(2):  # each with nothing but the database
        watch(world, lambda: ended_us + round((hours + 0.1) * 3600 * SECOND_US), then=NUMBER + 1)
    assert told(world) == ["it came back"] * is_seen


def test_what_failed_is_watched_too_for_it_may_be_done_all_the_same(world: RunnerHarness) -> None:
    verb = WORK.subcommands[0]
    failing = replace(verb, report=lambda _args, _before, _after: Report(Severity.BAD, verbatim("not seen")))
    assert failing.change is not None
    world.action = replace(
        WORK, subcommands=(replace(failing, change=replace(failing.change, watch_s=60, watch=_watch)),)
    )
    world.approved()
    assert world.runner().run("a1")
    assert world.request().state is State.FAILED
    world.told.clear()
    watch(world, then=NUMBER + 1)
    assert told(world) == ["it came back"]


def test_what_is_asked_for_it_goes_by_what_was_approved(watched: RunnerHarness) -> None:
    asked: list[object] = []

    def again(_args: NoArgs, _facts: Facts, preconditions: object) -> dict[str, dict[NodeName, tuple[str, ...]]]:
        asked.append(preconditions)
        return {}

    watched.action = with_change(watch_s=60, watch=_watch, watch_followup_reads=again)
    watch(watched)
    assert asked == [{"number": NUMBER}]


def test_a_repeated_change_raises_one_alarm_for_the_newest_request(watched: RunnerHarness) -> None:
    assert watched.runner().run(watched.approved("a2"))
    watched.told.clear()
    for _ in range(2):
        watch(watched, then=NUMBER + 1)
    assert told(watched) == ["it came back"]
    assert EventType.RUN_UNDONE not in kinds(watched)


def test_it_is_watched_only_for_so_long(watched: RunnerHarness) -> None:
    watch(watched, lambda: now_us() + 60 * SECOND_US, then=NUMBER + 1)
    assert told(watched) == []


def test_what_cannot_be_seen_is_looked_at_next_time(watched: RunnerHarness) -> None:
    watch(watched, then=None)
    assert told(watched) == []
    watch(watched, then=NUMBER + 1)
    assert told(watched) == ["it came back"]


def test_a_bot_that_ends_watches_nothing_more(watched: RunnerHarness) -> None:
    """Many checks against slow nodes would otherwise delay shutdown."""
    pause = InterruptibleSleep()
    pause.end()
    with pytest.raises(ShutdownRequestedError):
        DriftCheck(watched.requests, watched.workflow(then=NUMBER + 1), watched.tell, now_us, pause.sleep).check_all()
    assert told(watched) == []


def test_what_is_configured_no_more_is_watched_no_more(watched: RunnerHarness) -> None:
    elsewhere = replace(watched.workflow(then=NUMBER + 1), clusters={})
    DriftCheck(watched.requests, elsewhere, watched.tell, now_us).check_all()
    assert told(watched) == []
