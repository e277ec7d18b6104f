"""Steps after which their node is meant to stop responding."""

from dataclasses import replace

import pytest

from bot.approvals.request import Progress, State
from bot.connectors.ssh import agent, jump, messages
from bot.core.action import NOT_YET, NodeUnreachableError
from bot.core.plan import parse_plan
from tests.services.execution.waits_helpers import WAIT, WORK, Scenario, assert_verifiable
from tests.support.runner_harness import die, runner_env

pytestmark = pytest.mark.integration

__all__ = ["runner_env"]

SWITCH_OFF, WAIT_OFF = replace(WORK, until_silent=True), replace(WAIT, until_silent=True)
WORDS = ("host", "user", "key", "port", "limit", "command", "offered", "expected", "methods", "jump", "why", "console")
NO_SILENCE = [messages.LOGIN_REFUSED, messages.HOST_KEY_NOT_APPROVED, messages.COMMAND_TIMEOUT, messages.CLOSED]
NO_SILENCE += [messages.SECOND_FACTOR, messages.KEYS_DISABLED, agent.NO_SOCKET, jump.JUMP_FAILED, jump.PROHIBITED]


def fail_with(scenario, text):
    def probe(*_):
        raise NodeUnreachableError(text.format(**dict.fromkeys(WORDS, "x")))

    scenario.probe = probe


def test_the_key_is_stored_only_when_set_so_that_other_plans_keep_their_hashes(runner_env):
    Scenario(runner_env, SWITCH_OFF, WAIT_OFF)
    plan = runner_env.request().plan
    assert [step.until_silent for step in parse_plan(plan.text).steps] == [True, True]
    assert "until_silent" not in replace(plan, steps=(WORK, WAIT)).text


def test_the_wait_ends_when_the_node_falls_silent_and_not_at_one_lost_probe(runner_env):
    scenario = Scenario(runner_env, SWITCH_OFF, WAIT_OFF, exits=(NOT_YET,))
    scenario.away = lambda: 9 < scenario.seconds < 11 or scenario.seconds > 39
    assert (scenario.run(), scenario.seconds) == (State.SUCCEEDED, pytest.approx(42, abs=2))
    assert runner_env.request().steps[1].output == "pve01 no longer responds. Its last response: 3 PGs left"
    assert_verifiable(runner_env)


def test_a_timeout_keeps_what_the_node_answered_before_its_sshd_stopped(runner_env):
    scenario = Scenario(runner_env, replace(WAIT, timeout_s=30), exits=(NOT_YET,))
    scenario.away = lambda: scenario.seconds > 9
    assert scenario.run() is State.FAILED
    assert runner_env.request().steps[0].output.endswith("Waiting for pve01 to respond. Its last response: 3 PGs left")


@pytest.mark.parametrize("error", NO_SILENCE, ids=lambda text: text.code)
def test_an_error_that_is_no_silence_lets_the_wait_time_out(runner_env, error):
    scenario = Scenario(runner_env, replace(WAIT_OFF, timeout_s=10))
    fail_with(scenario, error)
    assert scenario.run() is State.FAILED
    assert "timed out after 10 s" in runner_env.why()


def test_a_failing_probe_fails_the_wait(runner_env):
    assert Scenario(runner_env, SWITCH_OFF, WAIT_OFF, exits=(NOT_YET, 1)).run() is State.FAILED
    assert runner_env.request().steps[1].exit == 1


def silent_once_sent(runner_env):
    scenario = Scenario(runner_env, SWITCH_OFF, WAIT_OFF)
    scenario.away = lambda: bool(runner_env.nodes.sent())
    return scenario


def test_silence_before_the_result_was_read_leaves_no_unknown_outcome_after_a_takeover(runner_env):
    scenario = silent_once_sent(runner_env)
    scenario.on_sleep = die
    scenario.crash()
    assert scenario.run() is State.SUCCEEDED
    assert "stopped responding before the result" in runner_env.request().steps[0].output
    assert runner_env.nodes.sent() == ["a1-0"]
    assert_verifiable(runner_env)


def test_a_refused_login_before_the_result_was_read_leaves_the_outcome_unknown(runner_env):
    scenario = silent_once_sent(runner_env)
    fail_with(scenario, messages.LOGIN_REFUSED)
    assert scenario.run() is State.INDETERMINATE
    assert runner_env.request().steps[0].progress is Progress.UNKNOWN
