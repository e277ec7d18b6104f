"""The runner rechecks an approved request, runs it once and reports the outcome."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, State, StepRun, Transition, Trigger
from bot.commands.policy import Rule
from bot.core.action import Risk
from bot.core.identity import MembershipStatus
from bot.core.time_windows import DAYS
from bot.services.periodic import InterruptibleSleep
from tests.app.dispatch.harness import BOB, ONE_OTHER
from tests.app.dispatch.nodes import NodeBehavior
from tests.app.dispatch.sample_action import NUMBER
from tests.support.runner_harness import BUSY, HOUR_US, FakeDirectory, RunnerHarness, die, world

__all__ = ["world"]


def test_all_steps_are_run_once_and_what_is_seen_then_is_told(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner().run("a1")
    assert (world.request().state, world.progress()) == (State.SUCCEEDED, [Progress.DONE, Progress.DONE])
    assert world.nodes.sent() == ["a1-0", "a1-1"]
    assert [report.headline.render("en") for report in world.told] == ["worked"]
    assert world.runner().run("a1")
    assert len(world.nodes.sent()) == 2


@pytest.mark.parametrize("id_", ["a1", "a9"])
def test_what_is_not_approved_or_not_there_is_left_alone(world: RunnerHarness, id_: str) -> None:
    world.asked()
    assert world.runner().run(id_)
    assert world.request().state is State.PENDING


def test_facts_that_changed_since_the_approval_supersede_it(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner(number=NUMBER + 1).run("a1")
    assert world.request().state is State.SUPERSEDED
    assert "number" in world.why()
    assert world.nodes.sent() == []


def test_a_guard_that_refuses_on_the_node_aborts_and_starts_nothing_more(world: RunnerHarness) -> None:
    world.approved(number=NUMBER + 1)
    assert world.runner(number=NUMBER + 1).run("a1")
    assert (world.request().state, world.progress()) == (State.ABORTED, [Progress.REFUSED, Progress.TODO])
    assert "clock is wrong" in world.why()
    assert world.nodes.runs() == {}


def test_an_approver_who_left_since_takes_the_approval_with_them(world: RunnerHarness) -> None:
    world.approved()
    world.people.standing = MembershipStatus.DEACTIVATED
    assert world.runner().run("a1")
    assert world.request().state is State.SUPERSEDED
    assert "bob" in world.why()


@pytest.mark.parametrize("changed", [{"asker": MembershipStatus.DEACTIVATED}, {"person": "somebody else"}])
def test_who_asked_must_still_be_who_they_were(world: RunnerHarness, changed: dict[str, Any]) -> None:
    world.approved()
    world.people = FakeDirectory(**changed)
    assert world.runner().run("a1")
    assert world.request().state is State.SUPERSEDED
    assert "requester, alice," in world.why()
    assert world.nodes.runs() == {}


def require_given_up(world: RunnerHarness, why: str) -> None:
    """Fail unless it is superseded when it is to run, and nothing was sent."""
    assert world.runner().run("a1")
    assert world.request().state is State.SUPERSEDED
    assert why in world.why()
    assert world.nodes.sent() == []


@pytest.mark.parametrize("by_glass", [True, False])
def test_who_asked_must_still_be_one_who_may_ask(world: RunnerHarness, *, by_glass: bool) -> None:
    """The rule hides the request from nobody, and any other member may approve."""
    world.rule = Rule(risks=frozenset({Risk.DESTRUCTIVE}), groups=frozenset({"ops"}))
    world.glass_group = "net"
    world.approved(is_break_glass=by_glass)
    world.people.groups = frozenset({"net"})
    require_given_up(world, "The requester, alice, is no longer authorized")


def test_nothing_is_run_while_nobody_says_who_the_approvers_are_now(world: RunnerHarness) -> None:
    world.approved()
    world.people.standing = None
    assert not world.runner().run("a1")
    assert world.request().state is State.APPROVED


def test_it_waits_for_its_cluster(world: RunnerHarness) -> None:
    world.approved()
    world.approved(BUSY)
    world.requests.change(BUSY, lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CLAIM)))
    assert not world.runner().run("a1")
    assert (world.request().state, world.nodes.sent()) == (State.APPROVED, [])


def test_it_waits_for_its_time(world: RunnerHarness) -> None:
    world.approved(after_us=HOUR_US)
    assert not world.runner().run("a1")
    assert (world.request().state, world.nodes.sent()) == (State.APPROVED, [])


@pytest.mark.parametrize("by_glass", [True, False])
def test_outside_of_its_hours_only_a_break_glass_is_run(world: RunnerHarness, *, by_glass: bool) -> None:
    in_three_days = (datetime.now(UTC).weekday() + 3) % 7
    world.rule = replace(ONE_OTHER, hours=f"{DAYS[in_three_days]} 00:00-23:59 UTC")
    world.approved(is_break_glass=by_glass)
    assert world.runner().run("a1") is by_glass
    assert world.request().state is (State.SUCCEEDED if by_glass else State.APPROVED)


def test_what_was_asked_for_at_the_shell_runs_by_a_glass_that_was_broken_in_slack(world: RunnerHarness) -> None:
    """It is the account in Slack that must be a member of the group."""
    world.people.asker = MembershipStatus.OPERATOR
    world.approved(is_break_glass=True, breaker=BOB)
    assert world.runner().run("a1")
    assert world.request().state is State.SUCCEEDED


@pytest.mark.parametrize("group", ["", "oncall"])
def test_who_broke_the_glass_must_still_be_one_who_may(world: RunnerHarness, group: str) -> None:
    """Break-glass is now disabled or belongs to another group."""
    world.approved(is_break_glass=True)
    world.glass_group = group
    require_given_up(world, "no longer authorized")


@pytest.mark.parametrize("by_glass", [True, False])
def test_who_may_not_see_the_cluster_any_more_takes_their_approval_with_them(
    world: RunnerHarness, *, by_glass: bool
) -> None:
    """The rule restricts the request to ops without naming approvers."""
    world.rule = Rule(clusters=frozenset({"a"}), groups=frozenset({"ops"}))
    world.glass_group = "net"
    world.approved(is_break_glass=by_glass)
    world.people.groups = frozenset({"net"})
    require_given_up(world, "no longer authorized")


def test_too_late_is_never(world: RunnerHarness) -> None:
    world.approved(within_us=0)
    assert world.runner().run("a1")
    assert (world.request().state, world.nodes.sent()) == (State.EXPIRED, [])


def test_what_nobody_could_see_to_have_worked_is_not_said_to_have_failed(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner(then=None).run("a1")
    assert (world.request().state, world.progress()) == (State.FAILED, [Progress.DONE, Progress.DONE])
    assert world.why().startswith("Marked as failed because the result could not be verified. All steps succeeded")


@pytest.mark.parametrize(("then", "state"), [(NUMBER, State.PENDING), (NUMBER + 1, State.SUPERSEDED)])
def test_what_waits_for_approval_is_superseded_if_a_run_overtook_it(
    world: RunnerHarness, then: int, state: State
) -> None:
    world.approved()
    world.asked(BUSY)
    assert world.runner(then=then).run("a1")
    assert world.request().state is State.SUCCEEDED
    assert world.request(BUSY).state is state


def test_what_waits_and_cannot_be_seen_after_a_run_goes_on_waiting(world: RunnerHarness) -> None:
    world.approved()
    world.asked(BUSY)
    assert world.runner(then=None).run("a1")
    assert world.request(BUSY).state is State.PENDING


def test_a_bot_that_ends_looks_at_nothing_that_waits(world: RunnerHarness) -> None:
    """Rechecks could delay shutdown, and each request is checked before it runs anyway."""
    pause = InterruptibleSleep()
    pause.end()
    world.sleep = pause.sleep
    world.approved()
    world.asked(BUSY)
    assert world.runner(then=NUMBER + 1).run("a1")
    assert (world.request().state, world.request(BUSY).state) == (State.SUCCEEDED, State.PENDING)


def test_an_approved_request_of_a_cluster_that_is_configured_no_more_is_superseded(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner_without_cluster().run("a1")
    assert world.request().state is State.SUPERSEDED
    assert "config has changed" in world.why()


@pytest.mark.parametrize(("step", "state"), [(0, State.INDETERMINATE), (None, State.ABORTED)])
def test_a_run_of_a_cluster_that_is_configured_no_more_ends_by_what_is_known(
    world: RunnerHarness, step: int | None, state: State
) -> None:
    world.approved()
    world.requests.change(
        "a1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CLAIM, fields={"fence": 1}))
    )
    if step is not None:
        world.requests.change(
            "a1", lambda _now, at_us: RequestUpdate(step=StepRun(step, Progress.STARTED, 1, started_us=at_us))
        )
    assert world.runner_without_cluster().run("a1")
    assert world.request().state is state
    assert "a is no longer configured" in world.why()


def test_a_node_that_is_away_before_the_first_step_has_had_nothing_done_to_it(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner(is_silent=True).run("a1")
    assert (world.request().state, world.progress()) == (State.ABORTED, [Progress.TODO, Progress.TODO])
    assert "no route" in world.why()


def test_a_stop_while_a_step_runs_keeps_the_next_from_being_started(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner(meanwhile=lambda: world.sets(stop_by="carol")).run("a1")
    assert (world.request().state, world.progress()) == (State.ABORTED, [Progress.DONE, Progress.TODO])
    assert world.why() == "Stopped by carol before step 2"
    assert world.nodes.sent() == ["a1-0"]


def test_one_whose_request_was_taken_over_writes_nothing_more(world: RunnerHarness) -> None:
    world.approved()
    assert world.runner(meanwhile=lambda: world.sets(fence=7)).run("a1")
    assert (world.request().state, world.progress()) == (State.RUNNING, [Progress.STARTED, Progress.TODO])
    assert world.nodes.sent() == ["a1-0"]


def test_a_run_that_was_left_is_followed_to_its_end_and_its_step_not_started_again(world: RunnerHarness) -> None:
    world.approved()
    world.runner(meanwhile=lambda: world.sets(fence=7)).run("a1")
    assert world.runner().run("a1")
    assert (world.request().state, world.request().fence) == (State.SUCCEEDED, 8)
    assert world.nodes.sent() == ["a1-0", "a1-1"]


@pytest.mark.parametrize(
    ("within_us", "since", "now", "why"),
    [
        (HOUR_US, {}, {"people": FakeDirectory(MembershipStatus.GUEST)}, "Approver bob is no longer authorized"),
        (HOUR_US, {}, {"rule": replace(ONE_OTHER, reason=True)}, "The policy"),
        (HOUR_US, {"number": NUMBER + 1}, {}, "Preconditions have changed"),
        (0, {}, {}, "The request could not be run in time"),
    ],
)
def test_a_run_that_was_left_before_its_first_step_may_begin_only_as_one_that_nobody_took(
    world: RunnerHarness, within_us: int, since: dict[str, Any], now: dict[str, Any], why: str
) -> None:
    world.approved(within_us=within_us)
    world.requests.change(
        "a1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CLAIM, fields={"fence": 1}))
    )
    assert replace(world, **now).runner(**since).run("a1")
    assert (world.request().state, world.nodes.sent()) == (State.ABORTED, [])
    assert why in world.why()


@pytest.mark.parametrize(("people", "number"), [(FakeDirectory(None), NUMBER), (FakeDirectory(), None)])
@pytest.mark.parametrize(
    ("within_us", "stop_by", "why"),
    [(0, "", "The request could not be run in time"), (HOUR_US, "carol", "Stopped by carol before step 1")],
)
def test_a_run_that_was_left_before_its_first_step_ends_when_late_or_stopped_though_nobody_answers(
    world: RunnerHarness, people: FakeDirectory, number: int | None, within_us: int, stop_by: str, why: str
) -> None:
    world.approved(within_us=within_us)
    world.requests.change(
        "a1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CLAIM, fields={"fence": 1}))
    )
    world.sets(stop_by=stop_by)
    world.people = people
    assert world.runner(number=number).run("a1")
    assert (world.request().state, world.nodes.sent()) == (State.ABORTED, [])
    assert world.why() == why


def test_a_step_that_was_never_started_is_said_to_be_just_that(world: RunnerHarness) -> None:
    world.approved()
    with pytest.raises(KeyboardInterrupt):
        world.runner(meanwhile=die).run("a1")
    assert world.runner().run("a1")
    assert (world.request().state, world.progress()) == (State.ABORTED, [Progress.NEVER, Progress.TODO])
    assert "can no longer run" in world.why()
    assert world.nodes.sent() == []


def test_an_outcome_that_nobody_knows_locks_its_cluster(world: RunnerHarness) -> None:
    world.nodes.changes(NodeBehavior(lasts_s=(3600.0,)))
    world.approved()
    with pytest.raises(KeyboardInterrupt):
        world.runner(afterwards=die).run("a1")
    world.nodes.boots()
    assert world.runner().run("a1")
    assert (world.request().state, world.progress()) == (State.INDETERMINATE, [Progress.UNKNOWN, Progress.TODO])
    world.approved(BUSY)
    assert not world.runner().run(BUSY)
