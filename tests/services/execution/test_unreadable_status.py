"""A step is not started on a node where its result could not be read."""

from bot.approvals.request import Progress, State
from bot.core.action import ParseError
from tests.support.runner_harness import ScriptedNodes, world

__all__ = ["world"]


def test_no_step_starts_if_its_status_cannot_be_parsed(world, monkeypatch):
    def check_status(_nodes, _ticket):
        raise ParseError("exit 0: 'Welcome'")

    monkeypatch.setattr(ScriptedNodes, "check_status", check_status, raising=False)
    world.runner().run(world.approved())
    assert (world.request().state, set(world.progress())) == (State.ABORTED, {Progress.TODO})
    assert not world.nodes.sent()
    assert "Welcome" in world.request().why.render("en")


def test_the_run_proceeds_if_its_status_can_be_parsed(world, monkeypatch):
    monkeypatch.setattr(ScriptedNodes, "check_status", lambda _nodes, _ticket: None, raising=False)
    world.runner().run(world.approved())
    assert world.request().state is State.SUCCEEDED
