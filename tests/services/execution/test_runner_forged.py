"""A request does not run if its approval is missing from the ledger."""

from __future__ import annotations

import pytest

from bot.approvals.request import State
from bot.store.db.engine import write_tx
from tests.support.runner_harness import RunnerHarness, world

__all__ = ["world"]


FORGED = {
    "a first step that was never begun": (
        "UPDATE request SET state = 'running', fence = 1",
        "UPDATE request_step SET progress = 'done' WHERE number = 0",
    ),
    "a glass that nobody broke": ("UPDATE request SET state = 'approved', by_glass = true, execute_by_us = 1 << 52",),
}


@pytest.mark.parametrize("statements", FORGED.values(), ids=FORGED)
def test_a_state_that_was_written_into_the_database_runs_nothing(
    world: RunnerHarness, statements: tuple[str, ...]
) -> None:
    """Nobody approved it; the bot's own login may use these statements."""
    world.asked()
    with write_tx(world.engine) as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)
    assert world.runner().run("a1")
    assert (world.nodes.sent(), "modified outside the bot" in world.why()) == ([], True)


def test_a_plan_that_is_changed_while_it_runs_is_not_gone_on_with(world: RunnerHarness) -> None:
    world.approved()
    with write_tx(world.engine) as connection:
        connection.exec_driver_sql("DROP TRIGGER request_update")

    def change() -> None:
        with write_tx(world.engine) as connection:
            connection.exec_driver_sql("UPDATE request SET plan_text = replace(plan_text, 'work', 'harm')")

    assert world.runner(meanwhile=change).run("a1")
    assert world.nodes.sent() == ["a1-0"]
    assert world.runner().run("a1")
    assert (world.nodes.sent(), world.request().state) == (["a1-0"], State.INDETERMINATE)
