"""Step output is redacted and stored in full before the next step starts."""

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
class SecretPrintingNodes(ScriptedNodes):
    def trace(self, ticket: StepTicket) -> StepStatus:
        return replace(super().trace(ticket), out=f"{ticket.id} ran\npassword: hunter2\n")


@pytest.fixture
def engine(sqlite_url: str) -> Iterator[Engine]:
    engine = open_engine(sqlite_url)
    yield engine
    engine.dispose()


@pytest.fixture
def runner_env(engine: Engine, tmp_path: Path) -> RunnerHarness:
    nodes = SecretPrintingNodes(tmp_path / "a")
    nodes.made(NodeBehavior(lasts_s=(0.0,)))
    return RunnerHarness(engine, nodes)


def test_output_is_stored_with_secrets_redacted(runner_env: RunnerHarness, tmp_path: Path) -> None:
    runner_env.approved()
    assert runner_env.runner().run("a1")
    assert [step.output for step in runner_env.request().steps] == [f"a1-{n} ran\npassword: ***\n" for n in range(2)]
    assert verify_database(runner_env.engine).problem is None
    assert all(b"hunter2" not in path.read_bytes() for path in tmp_path.glob("*.db*"))


def test_next_step_waits_until_output_is_stored(runner_env: RunnerHarness) -> None:
    runner_env.approved()
    runner = runner_env.runner()
    with write_tx(runner_env.engine) as connection:
        connection.exec_driver_sql(FULL)
    hasty = replace(runner, step_monitor=replace(runner.step_monitor, pace=PollTiming(database_s=0)))
    assert not hasty.run("a1")
    assert (runner_env.request().state, runner_env.progress()) == (State.RUNNING, [Progress.STARTED, Progress.TODO])
    assert runner_env.nodes.sent() == ["a1-0"]
    with write_tx(runner_env.engine) as connection:
        connection.exec_driver_sql("DROP TRIGGER full")
    assert runner_env.runner().run("a1")
    assert runner_env.request().state is State.SUCCEEDED
    assert runner_env.nodes.sent() == ["a1-0", "a1-1"]
    assert verify_database(runner_env.engine).problem is None
