"""Reminders, escalation and expiry."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.approvals.request import State, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.approvals.timers import TimerType, due_timer, next_timer_us
from tests.support.builders import MINUTE_US, NOON_US, make_request

HOUR_US = 60 * MINUTE_US
ESCALATING = ApprovalRequirements((ApproverQuota(ANYONE),), escalate_to="net")


@pytest.mark.parametrize(
    ("minutes", "reminded", "found"),
    [
        (0, 0, None),
        (29, 0, None),
        (30, 0, (TimerType.REMIND, 1)),
        (30, 1, None),
        (47, 1, None),
        (48, 1, (TimerType.REMIND, 2)),
        (48, 0, (TimerType.REMIND, 2)),  # one reminder for both, after a long sleep
        (59, 2, None),
        (60, 0, (TimerType.EXPIRE, 0)),
        (90, 2, (TimerType.EXPIRE, 0)),
    ],
)
def test_reminders_fire_at_50_and_80_percent_before_expiry(
    minutes: int, reminded: int, found: tuple[TimerType, int] | None
) -> None:
    timer = due_timer(make_request(reminded=reminded), NOON_US + minutes * MINUTE_US)
    assert (timer and (timer.due, timer.reminded)) == found


def test_request_expires_exactly_at_deadline() -> None:
    before = due_timer(make_request(reminded=2), NOON_US + HOUR_US - 1)
    there = due_timer(make_request(reminded=2), NOON_US + HOUR_US)
    assert before is None
    assert there is not None
    assert there.moved is not None
    assert there.moved.move is Trigger.EXPIRE


@pytest.mark.parametrize(("minutes", "found"), [(30, TimerType.REMIND), (48, TimerType.ESCALATE)])
def test_last_reminder_escalates_when_configured(minutes: int, found: TimerType) -> None:
    timer = due_timer(make_request(requirements=ESCALATING), NOON_US + minutes * MINUTE_US)
    assert timer is not None
    assert timer.due is found


@pytest.mark.parametrize(("late_us", "expires"), [(-1, False), (0, True), (1, True)])
def test_approved_request_expires_if_not_run_in_time(late_us: int, *, expires: bool) -> None:
    approved = make_request(state=State.APPROVED, execute_by_us=NOON_US)
    assert (due_timer(approved, NOON_US + late_us) is not None) == expires


@pytest.mark.parametrize("state", [state for state in State if state not in {State.PENDING, State.APPROVED}])
def test_timers_ignore_other_states(state: State) -> None:
    other = make_request(state=state, execute_by_us=NOON_US)
    assert due_timer(other, NOON_US + 1000 * HOUR_US) is None
    assert next_timer_us(other) is None


@given(
    st.integers(0, 2),
    st.integers(-10, 120),
    st.sampled_from([-1, 0, 1]),
    st.sampled_from([State.PENDING, State.APPROVED]),
)
def test_next_check_time_is_the_first_due_time(reminded: int, minutes: int, off_us: int, state: State) -> None:
    at_us = NOON_US + minutes * MINUTE_US + off_us
    waiting = make_request(state=state, reminded=reminded, execute_by_us=NOON_US + HOUR_US)
    look_us = next_timer_us(waiting)
    assert look_us is not None
    assert (due_timer(waiting, at_us) is not None) == (at_us >= look_us)
