"""Rollouts with clock jumps, restores, backups and balancer moves before each operation, on both databases.

The schedules are deterministic. CI runs a sample; `exhaustive` runs every point.
"""

import random
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import closing, contextmanager
from itertools import count
from typing import NamedTuple

import pytest
from structlog.testing import capture_logs

from bot.app import restore
from bot.approvals import rollout_outcomes
from bot.approvals.request import State
from bot.cluster.operations.rollout import window
from bot.core.step_ticket import START_WITHIN_S
from bot.core.units import SECOND_US
from bot.services.execution import stopping
from bot.store import SqlLedger, last_event_us
from tests.model.clock import Clock
from tests.model.disturbed_world import WAIT_S, DisturbedWorld
from tests.model.host_clock import HostClock
from tests.model.rollout_fakes import SOAK_S, WINDOW_US
from tests.model.rollout_invariants import broken_invariants
from tests.model.snapshots import Snapshots
from tests.model.stepping import IDLE, TIMEOUT_S

_numbers = count()
on_sqlite = pytest.mark.parametrize("empty_url", ["sqlite"], indirect=True)
PAST_WINDOW_S = 2 * WINDOW_US // SECOND_US
Disturbance = Callable[[DisturbedWorld], object]


def seconds_ahead(world: DisturbedWorld) -> int:
    """Return a jump that adds enough to the bot's lead to reach the window, or the end of a soak."""
    return (world.bot_clock() - world.host.true_us) // SECOND_US + 2 * SOAK_S


def stop_and_restore(world: DisturbedWorld) -> None:
    world.back_up_database()
    world.stop()


# The rollout must finish in spite of these.
PASSING: dict[str, Disturbance] = {
    "clock-ahead": lambda world: world.jump(seconds_ahead(world)),
    "clock-was-ahead": lambda world: world.blip(seconds_ahead(world)),
    "clock-behind": lambda world: world.jump(-PAST_WINDOW_S),
    "short-backup": lambda world: world.back_up_guests(60),
    "long-backup": lambda world: world.back_up_guests(WAIT_S + 60),
    "balancer": DisturbedWorld.balance,
}
ENDING: dict[str, Disturbance] = {
    "stop-and-restore": stop_and_restore,
    "restore": DisturbedWorld.back_up_database,
    "clock-past-window": lambda world: world.jump_and_reset(PAST_WINDOW_S),
    "host-suspended": lambda world: world.suspend(PAST_WINDOW_S),
    "bot-down": lambda world: world.shut_down(PAST_WINDOW_S),
}
DISTURBANCES = PASSING | ENDING


@pytest.fixture(autouse=True)
def _no_polling(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stopping, "CHECK_INTERVAL_S", TIMEOUT_S)


@contextmanager
def new_world(clock: Clock, size: int = 2) -> Iterator[DisturbedWorld]:
    """Begin after the last event, so that no earlier world leaves a lead."""
    host = HostClock(clock, max(clock.at_us, last_event_us(clock.engine)) + SECOND_US)
    with (
        capture_logs() as logs,
        host.installed(),
        closing(Snapshots(clock.engine)) as snapshots,
        closing(DisturbedWorld(clock, f"d{next(_numbers)}", size, host=host, snapshots=snapshots)) as world,
    ):
        yield world
    assert [entry for entry in logs if entry["log_level"] == "error"] == []


def problems_of(world: DisturbedWorld) -> set[str]:
    return {*broken_invariants(world), *_check_disturbed(world)}


def _check_disturbed(world: DisturbedWorld) -> Iterator[str]:
    parent, log = world.parent, world.nodes.log
    until_us = parent.plan.scope.until_us
    if any(one.subcommand == "drain" and one.at_us > until_us + START_WITHIN_S * SECOND_US for one in log):
        yield "started late"
    if parent.state is State.EXPIRED and world.host.true_us < until_us:
        yield "expired early"
    if max(Counter((one.node, one.subcommand) for one in log).values(), default=0) > 1:
        yield "step repeated"
    if parent.state is not State.SUCCEEDED and not world.may_halt:
        yield "did not finish"


class Point(NamedTuple):
    """The `number`th operation since `turn` nodes were back in service."""

    turn: int
    number: int


def points_of(world: DisturbedWorld) -> Iterator[tuple[Point, str]]:
    """Run the rollout, and yield before each operation."""
    counts = Counter[int]()
    for operation in world.operations(world.replicas[0]):
        turn = sum(one.subcommand == "return" for one in world.nodes.log)
        yield Point(turn, counts[turn]), operation
        counts[turn] += 1


def undisturbed_points(clock: Clock, size: int = 2) -> dict[Point, str]:
    with new_world(clock, size) as world:
        return dict(points_of(world))


def check_cases(clock: Clock, cases: Iterable[tuple[str, Collection[Point]]], size: int = 2) -> None:
    """Run one rollout per case, in which the disturbance strikes at each of the points."""
    problems = []
    for name, points in cases:
        with new_world(clock, size) as world:
            struck = []
            for point, operation in points_of(world):
                if point in points:
                    struck.append(f"{operation} {tuple(point)}")
                    DISTURBANCES[name](world)
            assert struck
            if found := problems_of(world):
                why = world.parent.why and world.parent.why.render("en")
                problems.append(f"{name} before {', '.join(struck[:3])}: {sorted(found)}; {why}")
    assert not problems, "\n".join(problems)
    assert SqlLedger(clock.engine, clock.now_us).verify().problem is None


def test_invariants_hold_with_a_disturbance_before_a_node_starts(clock: Clock) -> None:
    sent = [*undisturbed_points(clock, 1).values()].index("start")
    cases = [("clock-was-ahead", 0), ("stop-and-restore", 1), ("balancer", sent)]
    if not clock.is_postgres:
        cases += [("clock-past-window", 0), ("host-suspended", 1), ("long-backup", sent - 3), ("bot-down", sent)]
    check_cases(clock, [(name, [Point(0, number)]) for name, number in cases], 1)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", PASSING)
def test_rollout_finishes_after_a_passing_disturbance_before_any_operation(clock: Clock, name: str) -> None:
    """One rollout meets the disturbance once in each turn."""
    points = undisturbed_points(clock)
    numbers = sorted({point.number for point in points})
    check_cases(clock, [(name, [point for point in points if point.number == number]) for number in numbers])


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", [name for name in ENDING if name != "restore"])
def test_no_node_starts_wrongly_after_an_interruption_before_any_operation(clock: Clock, name: str) -> None:
    check_cases(clock, [(name, [point]) for point in undisturbed_points(clock)])


@pytest.mark.exhaustive
def test_no_backup_of_a_finished_rollout_repeats_a_step(clock: Clock) -> None:
    check_cases(clock, [("restore", undisturbed_points(clock))])


def run_random_schedule(clock: Clock, seed: int) -> set[str]:
    """Interleave both replicas, with crashes and three passing disturbances. Odd seeds add one that may end it."""
    chance = random.Random(seed)
    names = [*chance.sample([*PASSING], 3), *chance.sample([*ENDING], seed % 2)]
    due = dict(zip(chance.sample(range(250), len(names)), names, strict=True))
    with new_world(clock, 3) as world:
        actors = [actor for replica in world.replicas for actor in (replica.task, replica.worker)]
        for number in range(250):
            draw = chance.random()
            if number in due:
                DISTURBANCES[due[number]](world)
            elif draw < 0.02:
                chance.choice(world.replicas).crash()
            elif draw < 0.08 and all(actor.at != "start" for actor in actors):  # nodes rightly refuse a late ticket
                world.tick()
            else:
                chance.choice([*actors, *(actor for actor in actors * 2 if actor.at != IDLE)]).go()
        world.close()
        world.finish(world.replicas[0])
        return problems_of(world)


@pytest.mark.exhaustive
def test_invariants_hold_in_random_schedules_of_two_replicas(clock: Clock) -> None:
    assert {seed: found for seed in range(12) if (found := run_random_schedule(clock, seed))} == {}
    assert SqlLedger(clock.engine, clock.now_us).verify().problem is None


@on_sqlite
@pytest.mark.parametrize(
    ("module", "guard", "name", "before", "invariant"),
    [
        (window, "check_clocks", "clock-was-ahead", "change", "started early"),
        (window, "is_open", "clock-past-window", "change", "expired early"),
        (restore, "close_open_requests", "stop-and-restore", "tick", "started after the end"),
        (rollout_outcomes, "may_postpone", "balancer", "start", "did not finish"),
    ],
)
def test_each_missing_guard_is_found_by_the_invariant_it_keeps(
    clock: Clock, monkeypatch: pytest.MonkeyPatch, module: object, guard: str, name: str, before: str, invariant: str
) -> None:
    monkeypatch.setattr(module, guard, lambda *_: ())
    with new_world(clock, 1) as world:
        is_due = True
        for operation in world.operations(world.replicas[0]):
            if is_due and operation == before:
                is_due = False
                DISTURBANCES[name](world)
        assert invariant in problems_of(world)
