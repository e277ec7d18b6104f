"""A database can commit a write and fail before it confirms it. The run must then neither repeat nor forget it."""

from itertools import count

import pytest
from sqlalchemy import select

from bot.approvals.request import State
from bot.core.events import EventType
from bot.core.i18n import literal
from bot.store import verify_database
from bot.store.db.errors import StorageError
from bot.store.db.tables import audit_event
from bot.store.repositories.requests import SqlRequestRepository
from tests.support.runner_harness import runner_env

__all__ = ["runner_env"]

WRITES = ("claim", "first start", "first result", "second start", "second result", "end")


def lose_confirmation(monkeypatch, write):
    """Raise after the commit of one write. Return the list of the writes that were affected."""
    change, numbers, lost = SqlRequestRepository.change, count(), []

    def change_and_fail(self, id_, edit):
        request = change(self, id_, edit)
        if next(numbers) == WRITES.index(write):
            lost.append(write)
            raise StorageError(literal("connection lost", "connexion perdue"))
        return request

    monkeypatch.setattr(SqlRequestRepository, "change", change_and_fail)
    return lost


def count_results(engine):
    with engine.connect() as connection:
        return len(connection.execute(select(audit_event).where(audit_event.c.kind == EventType.RUN_FINISHED)).all())


@pytest.mark.parametrize(
    ("write", "state", "sent", "results"),
    [
        ("claim", State.SUCCEEDED, ["a1-0", "a1-1"], 2),
        ("first start", State.ABORTED, [], 1),
        ("first result", State.SUCCEEDED, ["a1-0", "a1-1"], 2),
        ("second start", State.ABORTED, ["a1-0"], 2),
        ("second result", State.SUCCEEDED, ["a1-0", "a1-1"], 2),
        ("end", State.SUCCEEDED, ["a1-0", "a1-1"], 2),
    ],
)
def test_unconfirmed_write_is_recorded_once(runner_env, monkeypatch, write, state, sent, results):
    runner_env.approved()
    lost = lose_confirmation(monkeypatch, write)
    assert runner_env.runner().run("a1") or runner_env.runner().run("a1")
    assert lost == [write]
    assert verify_database(runner_env.engine).problem is None
    assert (runner_env.request().state, runner_env.nodes.sent()) == (state, sent)
    assert count_results(runner_env.engine) == results
