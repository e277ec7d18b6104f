"""A step is not started on a node where its result could not be read."""

from bot.approvals.request import Progress, State
from bot.core.action import ParseError
from tests.support.runner_harness import ScriptedNodes, runner_env

__all__ = ["runner_env"]


def test_no_step_starts_if_its_status_cannot_be_parsed(runner_env, monkeypatch):
    def check_status(_nodes, _ticket):
        raise ParseError("exit 0: 'Welcome'")

    monkeypatch.setattr(ScriptedNodes, "check_status", check_status)
    runner_env.runner().run(runner_env.approved())
    assert (runner_env.request().state, set(runner_env.progress())) == (State.ABORTED, {Progress.TODO})
    assert not runner_env.nodes.sent()
    assert "Welcome" in runner_env.request().why.render("en")


def test_the_run_proceeds_if_its_status_can_be_parsed(runner_env):
    runner_env.runner().run(runner_env.approved())
    assert runner_env.request().state is State.SUCCEEDED
