"""Selection and order of due, recent, queued and unreviewed requests."""

import pytest
from sqlalchemy import Engine, event

from bot.approvals.repository import QueueEntry, RequestUpdate, UnreviewedBreakGlassError
from bot.approvals.request import State, Trigger
from bot.approvals.timers import REMIND_AT
from bot.store import SqlRequestRepository
from tests.store.sample_requests import apply_triggers, store_request
from tests.support.builders import ALICE, BOB, MINUTE_US, NOON_US


def test_a_pending_request_is_due_at_its_reminders_and_its_end_and_an_ended_one_never(
    engine: Engine, request_repo: SqlRequestRepository
) -> None:
    store_request(engine)
    first_us = NOON_US + round(60 * MINUTE_US * REMIND_AT[0])
    assert request_repo.due(first_us - 1) == []
    assert [one.id for one in request_repo.due(first_us)] == ["abc-1"]
    request_repo.change("abc-1", lambda _now, _at_us: RequestUpdate(fields={"reminded": 2}))
    assert request_repo.due(NOON_US + 60 * MINUTE_US - 1) == []
    assert [one.id for one in request_repo.due(NOON_US + 60 * MINUTE_US)] == ["abc-1"]
    apply_triggers(request_repo, "abc-1", Trigger.APPROVE)
    assert [one.id for one in request_repo.due(1 << 60)] == ["abc-1"]
    apply_triggers(request_repo, "abc-1", Trigger.CLAIM)
    assert request_repo.due(1 << 62) == []


def test_earliest_due_request_comes_first(engine: Engine, request_repo: SqlRequestRepository) -> None:
    for number, minutes in enumerate((30, 10, 20)):
        store_request(engine, f"r{number}", approve_by_us=NOON_US + minutes * MINUTE_US)
    assert [one.id for one in request_repo.due(1 << 60)] == ["r1", "r2", "r0"]
    assert [one.id for one in request_repo.due(1 << 60, limit=1)] == ["r1"]


def test_the_newest_are_found_first_by_state_and_by_person(engine: Engine, request_repo: SqlRequestRepository) -> None:
    for number, who in enumerate((ALICE, BOB, ALICE)):
        store_request(engine, f"r{number}", person=who.person, created_us=NOON_US + number)
    apply_triggers(request_repo, "r0", Trigger.DENY)
    assert [one.id for one in request_repo.find([State.PENDING])] == ["r2", "r1"]
    assert [one.id for one in request_repo.find(list(State), person=ALICE.person)] == ["r2", "r0"]
    assert [one.id for one in request_repo.find(list(State), limit=1)] == ["r2"]
    apply_triggers(request_repo, "r1", Trigger.APPROVE)
    assert [one.id for one in request_repo.find(list(State))] == ["r2", "r1", "r0"], "whatever their states"
    assert request_repo.find([State.RUNNING]) == []


def test_queue_has_running_approved_and_locking_requests(engine: Engine, request_repo: SqlRequestRepository) -> None:
    moves = {"r0": (), "r1": (Trigger.APPROVE,), "r2": (Trigger.APPROVE, Trigger.CLAIM), "r3": (Trigger.DENY,)}
    for id_, made in moves.items():
        store_request(engine, id_, cluster=f"c-{id_}")
        apply_triggers(request_repo, id_, *made)
    assert sorted(request_repo.line(), key=lambda one: one.id) == [
        QueueEntry("r1", "c-r1", State.APPROVED, 5, 5, person="alice"),
        QueueEntry("r2", "c-r2", State.RUNNING, 5, 5, person="alice"),
    ]


def test_a_break_glass_that_nobody_reviewed_is_found_and_is_the_only_one(
    engine: Engine, request_repo: SqlRequestRepository
) -> None:
    """The database enforces this even if two replicas acted on stale reads."""
    assert request_repo.unreviewed() == ""
    for number in (1, 2):
        store_request(engine, f"r{number}", created_us=NOON_US + number)
    broken = RequestUpdate(fields={"by_glass": True})
    request_repo.change("r1", lambda _now, _at_us: broken)
    assert request_repo.unreviewed() == "r1"
    with pytest.raises(UnreviewedBreakGlassError):
        request_repo.change("r2", lambda _now, _at_us: broken)
    second = request_repo.get("r2")
    assert second is not None
    assert not second.is_break_glass
    request_repo.change("r1", lambda _now, _at_us: RequestUpdate(fields={"reviewed_by": "bob"}))
    request_repo.change("r2", lambda _now, _at_us: broken)
    assert request_repo.unreviewed() == "r2"


def test_long_queue_takes_no_more_queries(engine, request_repo):
    """Every claim reads the queue while it holds the audit log's lock."""
    statements, counts = [], []
    event.listen(engine, "before_cursor_execute", lambda *call: statements.append(call[2]))
    for number in range(5):
        store_request(engine, f"r{number}")
        apply_triggers(request_repo, f"r{number}", Trigger.APPROVE)
        statements.clear()
        assert len(request_repo.line()) == number + 1
        counts.append(len(statements))
    assert 0 < counts[0] == counts[-1]
