"""An action for execution tests: two steps on one node, with one number as the precondition."""

from __future__ import annotations

from bot.core.action import Step
from bot.core.i18n import verbatim
from tests.support.counter_action import PVE01, counter_action

STEPS = 2
NUMBER = 7
WORKED = "/root/worked"  # on a real node: a line for each step that ran


def guard(value: int) -> str:
    return f"test {NUMBER} -eq {value}\n"


def _steps(seen: int) -> tuple[Step, ...]:
    argv = ("sh", "-c", f'echo "$1" >> {WORKED}; sleep 0.1', "work")
    return tuple(Step(PVE01, verbatim(f"step {n}"), (*argv, str(n)), guard=guard(seen)) for n in range(STEPS))


WORK = counter_action("work", "worked", "rest", _steps)
