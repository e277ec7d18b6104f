"""`do --follow` prints each stage once and exits with the outcome."""

import io
from collections.abc import Callable
from contextlib import redirect_stderr

import pytest
from sqlalchemy import Engine

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, Request, State, StepRun, Trigger
from bot.cli.do import describe_stage, exit_code_of, follow_request
from bot.cli.progress import progress_bar, status_line
from bot.core.units import SECOND_US
from bot.store import SqlRequestRepository
from tests.store.conftest import now_us
from tests.store.sample_requests import apply_triggers, store_request
from tests.support.builders import NOON_US, make_request


def steps(request: Request, *runs: StepRun) -> Callable[[SqlRequestRepository], object]:
    def run(requests: SqlRequestRepository) -> None:
        for one in runs:
            requests.change(request.id, lambda _now, _at_us, one=one: RequestUpdate(step=one))  # type: ignore[misc]  # bound in the loop

    return run


def test_follow_shows_approval_steps_and_outcome(engine: Engine) -> None:
    requests, asked = SqlRequestRepository(engine, now_us), store_request(engine)
    first, second = (StepRun(number, Progress.STARTED, 1, "boot-1", started_us=7) for number in (0, 1))
    meanwhile = iter(
        [
            lambda: apply_triggers(requests, asked.id, Trigger.APPROVE),
            lambda: apply_triggers(requests, asked.id, Trigger.CLAIM),
            lambda: steps(asked, first)(requests),
            lambda: None,
            lambda: steps(asked, second)(requests),
            lambda: apply_triggers(requests, asked.id, Trigger.SUCCEED),
        ]
    )
    with redirect_stderr(io.StringIO()) as stderr, status_line() as tell:
        ended = follow_request(
            requests,
            asked,
            lambda now: tell(*describe_stage(now, now_us(), "en", children=())),
            lambda _s: next(meanwhile)(),
        )
    assert (ended.state, exit_code_of(ended, children=())) == (State.SUCCEEDED, 0)
    assert [line.partition(":")[0] for line in stderr.getvalue().splitlines()] == [
        *["Request abc-1"] * 3,
        "Step 1 of 2, on pve01",
        "Step 2 of 2, on pve01",
        "Request abc-1",
    ]


@pytest.mark.parametrize(
    ("state", "did", "code"),
    [
        (State.FAILED, None, 1),
        (State.DENIED, None, 1),
        (State.INDETERMINATE, None, 3),
        (State.RECONCILED, True, 0),
        (State.RECONCILED, False, 1),
    ],
)
def test_outcome_sets_exit_code(state: State, code: int, *, did: bool | None) -> None:
    assert exit_code_of(make_request(state=state, did=did), children=()) == code


def test_step_shows_last_line_and_duration() -> None:
    run = StepRun(0, Progress.STARTED, 1, output="one\ntwo\n\n", started_us=NOON_US)
    running = make_request(state=State.RUNNING, steps=(run,))
    assert describe_stage(running, NOON_US + 12 * SECOND_US, "fr", children=())[1] == "12 s · two"


def test_no_progress_bar_without_terminal() -> None:
    with redirect_stderr(io.StringIO()) as stderr, progress_bar("reading") as read:
        read(10, 5)
    assert stderr.getvalue() == ""
