"""Reports after failed steps, and drift checks after finished runs."""

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from bot.actions.remove import report
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, State
from bot.core.action import NoArgs, Report, Severity
from bot.core.events import EventType
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.times.ages import format_age
from bot.core.units import HOUR_S, SECOND_US
from bot.services.clock import now_us
from bot.services.monitoring.post_run import DriftCheck
from bot.services.periodic import InterruptibleSleep, ShutdownRequestedError
from tests.app.dispatch.nodes import NodeBehavior
from tests.app.dispatch.sample_action import NUMBER, WORK
from tests.services.execution.failure_reports_helpers import headlines, with_change
from tests.support.counter_action import Facts
from tests.support.runner_harness import RunnerHarness, die, runner_env

pytestmark = pytest.mark.integration

__all__ = ["runner_env"]


def _left(_args: NoArgs, before: Facts, after: Facts, number: int) -> Report:
    return Report(Severity.BAD, verbatim(f"step {number} left {after.number.value}, was {before.number.value}"))


def _watch(_args: NoArgs, facts: Facts) -> Report | None:
    return Report(Severity.BAD, verbatim("it came back")) if facts.number.value != NUMBER else None


def test_refused_step_reports_remaining_state(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved(number=NUMBER + 1)
    assert runner_env.runner(number=NUMBER + 1, then=NUMBER + 2).run("a1")
    assert runner_env.request().state is State.ABORTED
    assert headlines(runner_env) == ["step 0 left 9, was 8"]


@pytest.mark.parametrize("is_stopped", [False, True])
def test_result_dates_an_age_by_the_wall_clock(runner_env, is_stopped):
    runner_env.action = with_change(failure_report=lambda *_: Report(Severity.BAD, format_age(HOUR_S)))
    nodes = {"meanwhile": lambda: runner_env.sets(stop_by="carol")} if is_stopped else {"then": NUMBER + 2}
    number = NUMBER if is_stopped else NUMBER + 1  # which the first step refuses
    runner_env.approved(number=number)
    assert runner_env.runner(number=number, **nodes).run("a1")
    dated = datetime.strptime(headlines(runner_env)[0], "on %Y-%m-%d %H:%M:%S UTC").replace(tzinfo=UTC)
    assert abs(datetime.now(UTC) - timedelta(hours=1) - dated) < timedelta(minutes=10)


def test_unreadable_remaining_state_is_reported_as_unknown(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved(number=NUMBER + 1)
    assert runner_env.runner(number=NUMBER + 1, then=None).run("a1")
    assert runner_env.request().state is State.ABORTED
    assert headlines(runner_env)[0].startswith("Cannot check the resulting state: No node responded.")
    assert runner_env.told[0].level is Severity.UNKNOWN


def test_stop_between_steps_reports_remaining_state(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved()
    assert runner_env.runner(meanwhile=lambda: runner_env.sets(stop_by="carol"), then=NUMBER + 2).run("a1")
    assert (runner_env.request().state, headlines(runner_env)) == (State.ABORTED, ["step 1 left 9, was 7"])


def test_unreachable_next_node_reports_remaining_state(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved()
    goes = runner_env.runner(meanwhile=lambda: runner_env.sets(fence=7))
    assert goes.run("a1")
    runner_env.sets(fence=1)
    runner_env.requests.change("a1", lambda now, _at: RequestUpdate(step=replace(now.steps[0], progress=Progress.DONE)))
    assert runner_env.runner(is_silent=True).run("a1")
    assert (runner_env.request().state, headlines(runner_env)) == (State.ABORTED, ["step 1 left 7, was 7"])


@pytest.mark.parametrize(
    ("settle_s", "numbers", "wanted"),
    [(20, [20, 21, 22, 22, 23], 22), (6, [0, 1, 2, 3, 4], 3), (0, [20, 21], 20), (20, [20, 21, 20, 20, 9], 20)],
)
def test_failure_report_waits_for_state_to_settle(
    runner_env: RunnerHarness, settle_s: int, numbers: list[int], wanted: int
) -> None:
    """The node reports one number per poll. If it never settles, the last is used."""
    runner_env.action = with_change(failure_report=_left, settle_s=settle_s)
    runner_env.approved(number=NUMBER + 1)
    runner_env.sleep = lambda _s: numbers.pop(0)
    assert runner_env.runner(number=NUMBER + 1, then=lambda: numbers[0]).run("a1")
    assert headlines(runner_env) == [f"step 0 left {wanted}, was 8"]


def test_unstarted_run_has_no_failure_report(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved()
    assert runner_env.runner(is_silent=True).run("a1")
    assert (runner_env.request().state, headlines(runner_env)) == (State.ABORTED, [])


def test_first_step_that_never_started_has_no_failure_report(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved()
    with pytest.raises(KeyboardInterrupt):
        runner_env.runner(meanwhile=die).run("a1")
    assert runner_env.runner().run("a1")
    assert (runner_env.request().state, headlines(runner_env)) == (State.ABORTED, [])


def test_indeterminate_step_reports_observed_state(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved()
    runner_env.nodes.changes(NodeBehavior(lasts_s=(600.0,)))
    assert runner_env.runner(afterwards=runner_env.nodes.boots).run("a1")
    assert (runner_env.request().state, headlines(runner_env)) == (State.INDETERMINATE, ["step 0 left 7, was 7"])


def test_successful_run_has_no_failure_report(runner_env: RunnerHarness) -> None:
    runner_env.action = with_change(failure_report=_left)
    runner_env.approved()
    assert runner_env.runner().run("a1")
    assert headlines(runner_env) == ["worked"]


@pytest.fixture
def watched(runner_env: RunnerHarness) -> RunnerHarness:
    runner_env.action = with_change(watch_s=60, watch=_watch)
    runner_env.approved()
    assert runner_env.runner().run("a1")
    runner_env.told.clear()
    return runner_env


def watch(runner_env: RunnerHarness, clock: Callable[[], int] = now_us, **nodes: object) -> None:
    DriftCheck(runner_env.requests, runner_env.workflow(**nodes), runner_env.tell, clock).check_all()


def kinds(runner_env: RunnerHarness) -> list[str]:
    return [event.kind for event in runner_env.requests.events("a1")]


def test_drift_is_reported_once_and_recorded(watched: RunnerHarness) -> None:
    watch(watched)
    assert headlines(watched) == []
    watch(watched, then=NUMBER + 1)
    watch(watched, then=NUMBER + 1)
    assert headlines(watched) == ["it came back"]
    assert kinds(watched).count(EventType.RUN_UNDONE) == 1
    assert watched.request().state is State.SUCCEEDED


@pytest.mark.parametrize(("hours", "is_seen"), [(25, True), (25.5, False), (24 * 29, True), (24 * 30 + 1, False)])
def test_watch_lasts_for_days_across_restarts(runner_env: RunnerHarness, hours: float, *, is_seen: bool) -> None:
    runner_env.action = with_change(watch_s=report.WATCH_S, watch=_watch)
    runner_env.approved()
    assert runner_env.runner().run("a1")
    runner_env.told.clear()
    ended_us = runner_env.request().ended_us or 0
    for _ in range(2):  # each with nothing but the database
        watch(runner_env, lambda: ended_us + round((hours + 0.1) * 3600 * SECOND_US), then=NUMBER + 1)
    assert headlines(runner_env) == ["it came back"] * is_seen


def test_failed_run_is_also_watched(runner_env: RunnerHarness) -> None:
    subcommand = WORK.subcommands[0]
    failing = replace(subcommand, report=lambda _args, _before, _after: Report(Severity.BAD, verbatim("not seen")))
    assert failing.change is not None
    runner_env.action = replace(
        WORK, subcommands=(replace(failing, change=replace(failing.change, watch_s=60, watch=_watch)),)
    )
    runner_env.approved()
    assert runner_env.runner().run("a1")
    assert runner_env.request().state is State.FAILED
    runner_env.told.clear()
    watch(runner_env, then=NUMBER + 1)
    assert headlines(runner_env) == ["it came back"]


def test_watch_reads_use_approved_preconditions(watched: RunnerHarness) -> None:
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
    assert headlines(watched) == ["it came back"]
    assert EventType.RUN_UNDONE not in kinds(watched)


def test_watch_ends_after_its_duration(watched: RunnerHarness) -> None:
    watch(watched, lambda: now_us() + 60 * SECOND_US, then=NUMBER + 1)
    assert headlines(watched) == []


def test_unreadable_state_is_checked_next_round(watched: RunnerHarness) -> None:
    watch(watched, then=None)
    assert headlines(watched) == []
    watch(watched, then=NUMBER + 1)
    assert headlines(watched) == ["it came back"]


def test_shutdown_stops_watching(watched: RunnerHarness) -> None:
    """Many checks against slow nodes would otherwise delay shutdown."""
    pause = InterruptibleSleep()
    pause.end()
    with pytest.raises(ShutdownRequestedError):
        DriftCheck(watched.requests, watched.workflow(then=NUMBER + 1), watched.tell, now_us, pause.sleep).check_all()
    assert headlines(watched) == []


def test_unconfigured_target_is_not_watched(watched: RunnerHarness) -> None:
    elsewhere = replace(watched.workflow(then=NUMBER + 1), clusters={})
    DriftCheck(watched.requests, elsewhere, watched.tell, now_us).check_all()
    assert headlines(watched) == []


def test_all_clear_follows_an_alarm_once_the_check_passes(watched: RunnerHarness) -> None:
    for number in (NUMBER + 1, None, NUMBER, NUMBER, NUMBER + 1):
        watch(watched, then=number)
    assert [report.level for report in watched.told] == [Severity.BAD, Severity.GOOD, Severity.BAD]
    assert kinds(watched)[-3:] == [EventType.RUN_UNDONE, EventType.RUN_CLEARED, EventType.RUN_UNDONE]
