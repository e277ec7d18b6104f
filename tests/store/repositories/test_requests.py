"""Request updates are atomic and never overlap."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from threading import Barrier

import pytest
from sqlalchemy import Connection, Engine, func, select

from bot.approvals.repository import ClusterBusyError, RequestNotFoundError, RequestUpdate
from bot.approvals.request import TRANSITIONS, Progress, Request, State, StepRun, Transition, Trigger, Verdict
from bot.core.events import EventType
from bot.store import SqlLedger, SqlRequestRepository, StorageError
from bot.store.db.engine import read_tx
from bot.store.db.tables import card, outbox, request_vote
from tests.store.conftest import now_us
from tests.store.sample_requests import APPROVED, apply_triggers, full_update, sample_message, store_request, vote
from tests.support.builders import CAROL


def counts(engine: Engine) -> list[int]:
    """Count the votes, outbox messages, cards and events."""
    with read_tx(engine) as connection:
        rows = [select(func.count()).select_from(table) for table in (request_vote, outbox, card)]
        found = [int(connection.execute(query).scalar_one()) for query in rows]
    return [*found, len(SqlLedger(engine, now_us).page(limit=1000))]


def kinds(engine: Engine) -> list[str]:
    return [row.kind for row in SqlLedger(engine, now_us).page() if row.request_id == "abc-1"]


def test_request_round_trips(engine: Engine, request_repo: SqlRequestRepository) -> None:
    new = store_request(engine, reason="é\u202e🎉", ticket="OPS-1")
    assert request_repo.get("abc-1") == new
    assert request_repo.get("abc-2") is None
    assert kinds(engine) == [EventType.REQUEST_CREATED]


def test_update_writes_all_related_rows_atomically(engine: Engine, request_repo: SqlRequestRepository) -> None:
    new = store_request(engine)
    changed = request_repo.change("abc-1", lambda now, _at_us: full_update(now))
    assert request_repo.get("abc-1") == changed
    assert (changed.state, changed.version, changed.owner) == (State.APPROVED, new.version + 1, "me")
    assert changed.votes == (vote(new),)
    assert [step.progress for step in changed.steps] == [Progress.STARTED, Progress.TODO]
    assert counts(engine)[:3] == [1, 1, 2]
    assert kinds(engine)[1:] == [EventType.VOTE_RECORDED, EventType.RUN_STARTED, EventType.REQUEST_APPROVED]


class InjectedError(Exception):
    pass


def test_edit_exception_propagates_and_writes_nothing(engine: Engine, request_repo: SqlRequestRepository) -> None:
    new, before = store_request(engine), counts(engine)

    def edit(_now: Request, _at_us: int) -> RequestUpdate:
        raise InjectedError

    with pytest.raises(InjectedError):
        request_repo.change("abc-1", edit)
    assert request_repo.get("abc-1") == new
    assert counts(engine) == before


def test_late_error_rolls_back_update(engine: Engine) -> None:
    new, before = store_request(engine), counts(engine)

    def hand_over(_connection: Connection, _request: Request) -> None:
        raise InjectedError

    requests = SqlRequestRepository(engine, now_us, hand_over)
    with pytest.raises(InjectedError):
        requests.change("abc-1", lambda now, _at_us: full_update(now))
    assert requests.get("abc-1") == new
    assert counts(engine) == before


def test_duplicate_vote_rolls_back_update(engine: Engine, request_repo: SqlRequestRepository) -> None:
    new = store_request(engine)
    request_repo.change("abc-1", lambda _now, _at_us: RequestUpdate(vote=vote(new)))
    before, after = request_repo.get("abc-1"), counts(engine)
    again = RequestUpdate(vote=replace(vote(new), account=CAROL.account), messages=(sample_message(),))
    with pytest.raises(StorageError):
        request_repo.change("abc-1", lambda _now, _at_us: again)
    assert request_repo.get("abc-1") == before
    assert counts(engine) == after


def test_empty_update_writes_nothing(engine: Engine, request_repo: SqlRequestRepository) -> None:
    new, before = store_request(engine), counts(engine)
    assert request_repo.change("abc-1", lambda _now, _at_us: None) == new
    assert counts(engine) == before


def test_missing_request_cannot_be_updated(request_repo: SqlRequestRepository) -> None:
    with pytest.raises(RequestNotFoundError):
        request_repo.change("abc-1", lambda _now, _at_us: RequestUpdate())


def test_only_approval_is_dispatched_within_its_transaction(engine: Engine) -> None:
    handed: list[tuple[str, State]] = []

    def hand_over(connection: Connection, request: Request) -> None:
        assert connection.in_transaction()
        handed.append((request.id, request.state))

    requests = SqlRequestRepository(engine, now_us, hand_over)
    store_request(engine)
    apply_triggers(requests, "abc-1", Trigger.APPROVE, Trigger.CLAIM, Trigger.SUCCEED)
    assert handed == [("abc-1", State.APPROVED)]


def test_of_two_changes_at_once_the_second_sees_what_the_first_has_written(
    engine: Engine, request_repo: SqlRequestRepository
) -> None:
    store_request(engine)
    start = Barrier(8)

    def one_more(_number: int) -> int:
        start.wait(60)
        add = lambda now, _at_us: RequestUpdate(fields={"reminded": now.reminded + 1})  # noqa: E731 - one use, one line
        return request_repo.change("abc-1", add).version

    with ThreadPoolExecutor(8) as pool:
        versions = sorted(pool.map(one_more, range(8)))
    changed = request_repo.get("abc-1")
    assert changed is not None
    assert versions == list(range(2, 10))
    assert (changed.version, changed.reminded) == (9, 8)


def test_of_many_approvals_at_once_one_wins(engine: Engine, request_repo: SqlRequestRepository) -> None:
    store_request(engine)
    start = Barrier(6)

    def approve_if_pending(_number: int) -> int:
        won: list[int] = []

        def edit(now: Request, _at_us: int) -> RequestUpdate | None:
            if now.state is not State.PENDING:
                return None
            won.append(1)
            return RequestUpdate(moved=Transition(Trigger.APPROVE, fields=APPROVED))

        start.wait(60)
        request_repo.change("abc-1", edit)
        return len(won)

    with ThreadPoolExecutor(6) as pool:
        assert sum(pool.map(approve_if_pending, range(6))) == 1
    assert kinds(engine).count(EventType.REQUEST_APPROVED) == 1


@pytest.mark.parametrize("first", [(Trigger.CLAIM,), (Trigger.CLAIM, Trigger.LOSE)])
def test_cluster_is_locked_while_running_or_indeterminate(
    engine: Engine, request_repo: SqlRequestRepository, first: tuple[Trigger, ...]
) -> None:
    for id_, cluster in (("a1", "pve-prod"), ("a2", "pve-prod"), ("b1", "pve-test")):
        store_request(engine, id_, cluster=cluster)
        apply_triggers(request_repo, id_, Trigger.APPROVE)
    apply_triggers(request_repo, "a1", *first)
    before = counts(engine)
    with pytest.raises(ClusterBusyError):
        apply_triggers(request_repo, "a2", Trigger.CLAIM)
    assert counts(engine) == before
    assert apply_triggers(request_repo, "b1", Trigger.CLAIM).state is State.RUNNING
    apply_triggers(request_repo, "a1", Trigger.RECONCILE if Trigger.LOSE in first else Trigger.FAIL)
    assert apply_triggers(request_repo, "a2", Trigger.CLAIM).state is State.RUNNING


def test_of_two_claims_on_one_cluster_at_the_same_moment_one_finds_it_busy(
    engine: Engine, request_repo: SqlRequestRepository
) -> None:
    for id_ in ("a1", "a2"):
        store_request(engine, id_)
        apply_triggers(request_repo, id_, Trigger.APPROVE)
    start = Barrier(2)

    def claims(id_: str) -> bool:
        start.wait(60)
        try:
            return apply_triggers(request_repo, id_, Trigger.CLAIM).state is State.RUNNING
        except ClusterBusyError:
            return False

    with ThreadPoolExecutor(2) as pool:
        assert sorted(pool.map(claims, ("a1", "a2"))) == [False, True]


def test_a_run_may_be_claimed_again_by_another_worker(engine: Engine, request_repo: SqlRequestRepository) -> None:
    store_request(engine)
    assert apply_triggers(request_repo, "abc-1", Trigger.APPROVE, Trigger.CLAIM, Trigger.CLAIM).state is State.RUNNING


def test_a_step_and_what_it_prints_are_read_back(engine: Engine, request_repo: SqlRequestRepository) -> None:
    store_request(engine)
    request_repo.change("abc-1", lambda _now, _at_us: RequestUpdate(heard=(1, "half\n")))
    ended = StepRun(0, Progress.FAILED, 3, "boot-1", 2, "all of it\n", 5, 9)
    changed = request_repo.change("abc-1", lambda _now, _at_us: RequestUpdate(step=ended))
    assert changed.steps == (ended, StepRun(1, output="half\n"))


def test_final_transition_records_end_time(engine: Engine, request_repo: SqlRequestRepository) -> None:
    store_request(engine)
    assert apply_triggers(request_repo, "abc-1", Trigger.DENY).ended_us is not None
    store_request(engine, "abc-2")
    assert apply_triggers(request_repo, "abc-2", Trigger.APPROVE).ended_us is None


def test_the_clock_of_a_change_never_goes_back_behind_the_ledger(engine: Engine) -> None:
    store_request(engine)
    ledger = SqlLedger(engine, now_us)
    last_us = ledger.page()[-1].at_us
    seen: list[int] = []

    def edit(_now: Request, at_us: int) -> None:
        seen.append(at_us)

    SqlRequestRepository(engine, lambda: 0).change("abc-1", edit)
    assert seen[0] >= last_us


def test_every_state_and_verdict_fits_its_column(engine: Engine, request_repo: SqlRequestRepository) -> None:
    """PostgreSQL rejects a value that is too long for its column."""
    for number, state in enumerate(State):
        store_request(engine, f"r{number}", cluster=f"c{number}", state=state)
        assert [one.id for one in request_repo.find([state])] == [f"r{number}"]
    new = store_request(engine, "v")
    for number, verdict in enumerate(Verdict):
        cast = vote(new, verdict=verdict, number=number)
        request_repo.change("v", lambda _now, _at_us, cast=cast: RequestUpdate(vote=cast))  # type: ignore[misc]  # bound in the loop
    for progress in Progress:
        request_repo.change("v", lambda _now, _at_us, progress=progress: RequestUpdate(step=StepRun(0, progress)))  # type: ignore[misc]  # bound in the loop
    assert TRANSITIONS.keys() == set(State)
