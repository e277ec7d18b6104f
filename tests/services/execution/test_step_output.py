"""Step output is redacted and stored in full before the next step starts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot.approvals.request import Progress, State
from bot.core.step_ticket import StepStatus, StepTicket
from bot.services.execution.step_monitor import PollTiming
from bot.store import open_engine, verify_database
from bot.store.db.engine import write_tx
from tests.app.dispatch.nodes import NodeBehavior
from tests.support.runner_harness import RunnerHarness, ScriptedNodes

FULL = "CREATE TRIGGER full BEFORE INSERT ON audit_blob BEGIN SELECT RAISE(ABORT, 'no space'); END"


@dataclass(frozen=True)
class Talkative(ScriptedNodes):
    def trace(self, ticket: StepTicket) -> StepStatus:
        return replace(super().trace(ticket), out=f"{ticket.id} ran\npassword: hunter2\n")


@pytest.fixture
def engine(sqlite_url: str) -> Iterator[Engine]:
    engine = open_engine(sqlite_url)
    yield engine
    engine.dispose()


@pytest.fixture
def world(engine: Engine, tmp_path: Path) -> RunnerHarness:
    nodes = Talkative(tmp_path / "a")
    nodes.made(NodeBehavior(lasts_s=(0.0,)))
    return RunnerHarness(engine, nodes)


def test_no_secret_of_it_reaches_the_database_and_the_rest_is_there(world: RunnerHarness, tmp_path: Path) -> None:
    world.approved()
    assert world.runner().run("a1")
    assert [step.said for step in world.request().steps] == [f"a1-{n} ran\npassword: ***\n" for n in range(2)]
    assert verify_database(world.engine).problem is None
    assert all(b"hunter2" not in path.read_bytes() for path in tmp_path.glob("*.db*"))


def test_no_further_step_begins_before_what_the_last_one_printed_is_kept(world: RunnerHarness) -> None:
    world.approved()
    runner = world.runner()
    with write_tx(world.engine) as connection:
        connection.exec_driver_sql(FULL)
    hasty = replace(runner, step_monitor=replace(runner.step_monitor, pace=PollTiming(database_s=0)))
    assert not hasty.run("a1")
    assert (world.request().state, world.progress()) == (State.RUNNING, [Progress.STARTED, Progress.TODO])
    assert world.nodes.sent() == ["a1-0"]
    with write_tx(world.engine) as connection:
        connection.exec_driver_sql("DROP TRIGGER full")
    assert world.runner().run("a1")
    assert world.request().state is State.SUCCEEDED
    assert world.nodes.sent() == ["a1-0", "a1-1"]
    assert verify_database(world.engine).problem is None
