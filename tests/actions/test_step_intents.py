"""Every built-in step declares what its command does."""

from dataclasses import replace

import pytest

from bot.core.legacy.steps import infer_intent
from bot.core.plan import parse_plan
from bot.core.step_intents import RestoreGuest
from tests.actions.registry_helpers import EXAMPLES


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.line[:40])
def test_steps_declare_what_their_commands_show(example):
    plan = example.plan
    declared = [step.declares for step in plan.steps]
    for step in plan.steps:
        if not isinstance(step.declares, RestoreGuest):  # no release stored such a step without its intent
            assert step.declares == infer_intent(step.argv, on_bmc=step.on_bmc)
    assert [step.declares for step in parse_plan(plan.text).steps] == declared
    assert tuple(replace(step, declares=None) for step in plan.steps) == plan.steps  # so an upgrade supersedes nothing
