"""Time from the last approval to the unit starting on a lab node, with warm connections.

This covers the decision, dispatch, recheck, claim and start. It excludes the two Slack calls that verify the
approver, at the vote and at the claim.
"""

import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from statistics import median
from typing import Any

from benchmarks.figure import Figure
from bot.approvals.request import Progress, Request
from bot.commands.processor import CommandProcessor
from bot.config.loader import load
from bot.core.action import Change
from bot.core.step_ticket import NODE_STATE_DIR, ticket_id
from bot.services.clock import now_us
from bot.services.execution.cluster_support import support_for
from bot.services.execution.local_dispatcher import LocalDispatcher
from bot.services.execution.retry import RetryScheduler
from bot.services.execution.runner import Runner
from bot.services.periodic import InterruptibleSleep
from tests.lab.change_driver import ChangeDriver, StubDirectory, describe_run, open_driver
from tests.lab.conftest import config_file
from tests.lab.lab import Lab
from tests.lab.network import connector
from tests.lab.requirements import unavailable_reason

NAME = "Approve to unit started on the node, warm: median"
LINES = ("expected 4", "expected 3")  # alternated on three healthy nodes
ROUNDS = 20
TIMED_METHODS = ("approve", "replan", "change", "boot_id", "start")


def run() -> list[Figure]:
    if reason := unavailable_reason():
        print(f"skipped: {NAME}: {reason}")
        return []
    with tempfile.TemporaryDirectory() as folder, Lab("bench-change") as lab:
        lab.up(3, 1, token=1000)
        with open_driver(load(config_file(lab, Path(folder))), connector(lab)) as bot:
            return [_measure(lab, replace(bot, workflow=_without_checks(bot.workflow)))]


def _without_checks(workflow: CommandProcessor) -> CommandProcessor:
    """Allow `expected` on a healthy cluster, so that no read times out. Facts, guards and steps are unchanged."""
    action = workflow.actions["expected"]
    subcommands = (replace(verb, change=_unchecked(verb.change)) for verb in action.subcommands)
    return replace(workflow, actions={**workflow.actions, "expected": replace(action, subcommands=tuple(subcommands))})


def _unchecked(change: Change[Any, Any] | None) -> Change[Any, Any] | None:
    return replace(change, check=lambda _args, _facts: [], settle_s=0) if change else None


def _measure(lab: Lab, bot: ChangeDriver) -> Figure:
    watch = Stopwatch()
    with _dispatching(bot, watch) as wake:
        _round(lab, bot, watch, wake, 0)
        watch.ms.clear()
        took_ms = [_round(lab, bot, watch, wake, number) for number in range(1, ROUNDS + 1)]
    parts = ", ".join(f"{part} {median(watch.ms[part]):.0f}" for part in TIMED_METHODS)
    return Figure(NAME, median(took_ms), "ms", 400, f"of these {parts} ms; slowest {max(took_ms):.0f}")


def _round(lab: Lab, bot: ChangeDriver, watch: Stopwatch, wake: Callable[[], None], number: int) -> float:
    request = bot.file(LINES[number % 2])
    started = time.time()
    with watch.timing("approve"):
        bot.approve(request)
    wake()
    _wait_for_end(bot, request)
    node = request.plan.steps[0].on
    burnt = lab.exec(
        node, "stat", "-c", "%.9Y", f"{NODE_STATE_DIR}/{ticket_id(request.id, 0)}.spent", check=True
    ).stdout
    return (float(burnt) - started) * 1000  # the lab's nodes have this machine's clock


def _wait_for_end(bot: ChangeDriver, request: Request) -> None:
    while (now := bot.now(request)).is_open:
        threading.Event().wait(0.05)
    if now.steps[0].progress is not Progress.DONE:
        raise RuntimeError(describe_run(now))


@contextmanager
def _dispatching(bot: ChangeDriver, watch: Stopwatch) -> Iterator[Callable[[], None]]:
    pause = InterruptibleSleep()
    executors = {name: watch.over(executor) for name, executor in bot.step_monitor.executors.items()}
    step_monitor = replace(bot.step_monitor, executors=executors)
    requests, workflow = watch.over(bot.requests), watch.over(bot.workflow)
    runner = Runner(
        requests,
        workflow,
        StubDirectory(),
        lambda _request, _report: (),
        step_monitor,
        pause.sleep,
        "bench",
        build_support=support_for(workflow),
    )
    dispatcher = LocalDispatcher(bot.requests, RetryScheduler(runner.run, now_us), lambda: None, pause)
    dispatcher.start()
    try:
        yield dispatcher.wake
    finally:
        dispatcher.close()


@dataclass(frozen=True)
class Stopwatch:
    """Durations by method name."""

    ms: dict[str, list[float]] = field(default_factory=lambda: defaultdict(list))

    @contextmanager
    def timing(self, name: str) -> Iterator[None]:
        started = time.perf_counter()
        yield
        self.ms[name].append((time.perf_counter() - started) * 1000)

    def over(self, part: object) -> Any:
        """Return a proxy that times the methods of `part`."""
        return TimedProxy(part, self)


@dataclass(frozen=True)
class TimedProxy:
    part: object
    watch: Stopwatch

    def __getattr__(self, name: str) -> Any:
        method = getattr(self.part, name)
        if name in {"replanner", "reporter"}:
            return TimedProxy(method, self.watch)

        def timed(*words: object, **named: object) -> object:
            with self.watch.timing(name):
                return method(*words, **named)

        return timed
