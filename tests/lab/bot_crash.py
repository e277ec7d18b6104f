"""A bot that dies in the midst of a step, as a process that is killed: nothing of it is written down any more."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import pytest

from bot.approvals.request import Request, State, StepRun
from bot.services.execution.step_monitor import StepMonitor
from tests.lab.change_driver import ChangeDriver


class SimulatedCrash(BaseException):
    """No part of the bot takes it for an error that it could tell of."""


@dataclass(frozen=True)
class _CrashingMonitor:
    """A follower that dies once it has sent step *number*."""

    follower: StepMonitor
    number: int
    sent: Callable[[], object]

    def __getattr__(self, name: str) -> object:
        return getattr(self.follower, name)

    def follow(self, request: Request, number: int, heard: Callable[[str], object]) -> StepRun:
        if number == self.number:
            self.sent()
            raise SimulatedCrash
        return self.follower.follow(request, number, heard)


def run_until_crash(bot: ChangeDriver, request: Request, number: int, sent: Callable[[], object]) -> None:
    """Run *request* until step *number* was sent and *sent* has returned. Another may take it up then."""
    dying = replace(bot, follower=_CrashingMonitor(bot.follower, number, sent))  # type: ignore[arg-type]  # a Follower but for its end
    with pytest.raises(SimulatedCrash):
        dying.run(request)
    assert bot.now(request).state is State.RUNNING
