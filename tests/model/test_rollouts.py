"""Rollouts under faults, on both databases: one fault before each operation, then random schedules with many.

The schedules are deterministic. CI runs a sample; `exhaustive` runs every point.
"""

import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import count

import pytest
from structlog.testing import capture_logs

from bot.approvals import family, queue, rollout_outcomes
from bot.approvals.request import State
from bot.core import rollout, scope_check
from bot.core.names import NodeName
from bot.services import rollouts
from bot.services.execution import children, stopping
from bot.store import SqlLedger
from bot.store.admin import recover
from tests.model.clock import Clock
from tests.model.rollout_fakes import forced_stop_plan
from tests.model.rollout_invariants import broken_invariants, soak_excess_us
from tests.model.rollout_world import TICK_US, World
from tests.model.stepping import IDLE, TIMEOUT_S

_numbers = count()
on_sqlite = pytest.mark.parametrize("empty_url", ["sqlite"], indirect=True)


@pytest.fixture(autouse=True)
def _no_polling(monkeypatch: pytest.MonkeyPatch) -> None:
    """A slow read makes the runner look for a Stop, which would make the schedule depend on the machine's load."""
    monkeypatch.setattr(stopping, "CHECK_INTERVAL_S", TIMEOUT_S)


@contextmanager
def new_world(clock: Clock, size: int = 2) -> Iterator[World]:
    """Fail on any exception that the service logs and retries."""
    with capture_logs() as logs:
        world = World(clock, f"r{next(_numbers)}", size)
        try:
            yield world
        finally:
            world.close()
    assert [entry for entry in logs if entry["log_level"] == "error"] == []


def crash(world: World) -> None:
    world.replicas[0].crash()


def freeze(world: World) -> None:
    """Let the second replica do all the work before the first one goes on with what it had read."""
    world.replicas[0].is_frozen = True
    world.finish(world.replicas[1])
    world.replicas[0].is_frozen = False


def race(world: World) -> None:
    """Let the second replica's rollout task make a whole pass in between."""
    task = world.replicas[1].task
    task.go()
    while task.at != IDLE:
        task.go()


def fail_a_step(world: World) -> None:
    world.nodes.fails_next = True


def emergency_elsewhere(world: World) -> None:
    """Let the second replica run an emergency request, if the cluster is free, before the first one goes on."""
    world.emergency()
    world.resting |= {child.id for child in world.children}  # as if the emergency had been approved first
    world.replicas[0].is_frozen, worker = True, world.replicas[1].worker
    worker.go()
    while worker.at != IDLE:
        worker.go()
    world.replicas[0].is_frozen = False


def force_a_guest_off(world: World, node: str) -> None:
    world.emergency(forced_stop_plan(world.id, NodeName(node)))
    emergency_elsewhere(world)


# Each fault, and the ends that it may give the rollout. A late one lets it succeed.
FAULTS: dict[str, tuple[Callable[[World], None], set[State]]] = {
    "crash": (crash, {State.SUCCEEDED}),
    "freeze": (freeze, {State.SUCCEEDED}),
    "race": (race, {State.SUCCEEDED}),
    "stop": (World.stop, {State.DENIED, State.ABORTED}),
    "emergency": (World.emergency, {State.FAILED, State.SUCCEEDED}),
    "emergency-elsewhere": (emergency_elsewhere, {State.FAILED, State.SUCCEEDED}),
    "force": (partial(force_a_guest_off, node="other"), {State.FAILED, State.SUCCEEDED}),
    "force-on-first-node": (partial(force_a_guest_off, node="pve0"), {State.FAILED, State.SUCCEEDED}),
    "failure": (fail_a_step, {State.FAILED, State.SUCCEEDED}),
    "restore": (World.restore, {State.SUPERSEDED}),
}


def undisturbed_operations(clock: Clock) -> list[str]:
    with new_world(clock) as world:
        return [*world.operations(world.replicas[0])]


def run_with_fault(clock: Clock, fault: str, point: int) -> World:
    with new_world(clock) as world:
        for number, _ in enumerate(world.operations(world.replicas[0])):
            if number == point:
                FAULTS[fault][0](world)
    return world


def test_invariants_hold_with_a_fault_where_the_races_are(clock: Clock) -> None:
    operations = undisturbed_operations(clock)
    soaking = operations.index("check_soak") - 1
    created = operations.index("add_child", soaking)
    claimed = operations.index("change", created)
    sent = operations.index("start", claimed)
    cases = [("race", created), ("freeze", claimed), ("stop", claimed), ("emergency-elsewhere", claimed)]
    if not clock.is_postgres:
        cases += [("crash", point) for point in (soaking, created, claimed, sent)]
        cases += [("stop", created), ("stop", sent), ("emergency", soaking), ("failure", 0), ("restore", soaking)]
    _check_cases(clock, operations, cases)


@on_sqlite
@pytest.mark.parametrize(
    ("fault", "verbs"), [("force", "drain force reboot return"), ("force-on-first-node", "drain reboot return force")]
)
def test_forced_stop_passes_only_an_uninvolved_child_and_halts_the_rollout(
    clock: Clock, fault: str, verbs: str
) -> None:
    world = run_with_fault(clock, fault, undisturbed_operations(clock).index("start") + 1)
    assert [step.subcommand for step in world.nodes.log] == verbs.split()
    assert world.parent.state is State.FAILED
    assert broken_invariants(world) == set()


@pytest.mark.exhaustive
@pytest.mark.parametrize("fault", FAULTS)
def test_invariants_hold_with_a_fault_before_any_operation(clock: Clock, fault: str) -> None:
    operations = undisturbed_operations(clock)
    _check_cases(clock, operations, [(fault, point) for point in range(len(operations))])


def _check_cases(clock: Clock, operations: list[str], cases: list[tuple[str, int]]) -> None:
    problems = []
    for fault, point in cases:
        world = run_with_fault(clock, fault, point)
        if found := broken_invariants(world) | {*_unexpected(world, fault)}:
            problems.append(f"{fault} before {operations[point]} ({point}): {sorted(found)}")
    assert not problems, "\n".join(problems)
    assert SqlLedger(clock.engine, clock.now_us).verify().is_intact


def _unexpected(world: World, fault: str) -> Iterator[str]:
    parent = world.parent
    if parent.state not in FAULTS[fault][1]:
        yield f"ended as {parent.state}: {parent.why and parent.why.render('en')}"
    if world.before_emergency is not None and world.requests.get(world.emergency_id).state is not State.SUCCEEDED:
        yield "the emergency did not run"
    if world.nodes.failed and parent.state is not State.FAILED:
        yield "a failure was ignored"
    if max(soak_excess_us(world), default=0) >= TICK_US:
        yield "the soak began again"


def run_random_schedule(clock: Clock, seed: int) -> World:
    """Interleave both replicas, with crashes and freezes throughout and at most one other fault."""
    chance = random.Random(seed)
    with new_world(clock, 3) as world:
        actors = [actor for replica in world.replicas for actor in (replica.task, replica.worker)]
        fault = chance.choice((None, None, World.stop, World.emergency, fail_a_step, World.restore))
        fault_at = chance.randrange(250)
        for number in range(250):
            draw, replica = chance.random(), chance.choice(world.replicas)
            if fault and number == fault_at:
                fault(world)
            elif draw < 0.02:
                replica.crash()
            elif draw < 0.04:
                replica.is_frozen = not replica.is_frozen  # the other one takes it for dead, but it goes on
            elif draw < 0.12:
                world.tick()
            else:
                chance.choice([*actors, *(actor for actor in actors * 2 if actor.at != IDLE)]).go()
        world.close()
        world.finish(world.replicas[0])
    assert fault or world.parent.state is State.SUCCEEDED, f"seed {seed}: {world.parent.why.render('en')}"
    return world


@pytest.mark.parametrize("seeds", [1, pytest.param(30, marks=pytest.mark.exhaustive)])
def test_invariants_hold_in_random_schedules_of_two_replicas(clock: Clock, seeds: int) -> None:
    ends = set()
    for seed in range(seeds):
        world = run_random_schedule(clock, seed)
        assert broken_invariants(world) == set(), f"seed {seed}"
        ends.add(world.parent.state)
    assert seeds == 1 or {State.SUCCEEDED, State.FAILED, State.ABORTED, State.SUPERSEDED} <= ends
    assert SqlLedger(clock.engine, clock.now_us).verify().is_intact


def _skip_the_soak(patch: pytest.MonkeyPatch) -> None:
    for module in (rollout, scope_check, rollouts):
        patch.setattr(module, "soak_ends_us", lambda *_: 0)


def _keep_stop_from_the_child(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(family, "update_after_parent", lambda *_: None)
    patch.setattr(family, "require_active_parent", lambda *_: None)


def _resume_after_a_restore(patch: pytest.MonkeyPatch) -> None:
    patch.delitem(recover.CLOSING_TRIGGERS, State.ACTIVE)


def _ignore_claims(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(queue, "conflicts", lambda *_: False)


def _continue_after_a_failure(patch: pytest.MonkeyPatch) -> None:
    outcomes = rollout_outcomes.child_outcomes
    patch.setattr(children, "child_outcomes", lambda rows: [replace(one, succeeded=True) for one in outcomes(rows)])
    patch.setattr(family, "is_ready_for_child", lambda *_: True)
    patch.setattr(rollout_outcomes, "transition_for_children", lambda *_: None)


@on_sqlite
@pytest.mark.parametrize(
    ("inject_bug", "fault", "before", "invariant"),
    [
        (_skip_the_soak, "crash", "start", "soak cut short"),
        (_keep_stop_from_the_child, "stop", "start", "started after the end"),
        (_resume_after_a_restore, "restore", "check_soak", "started after the end"),
        (_continue_after_a_failure, "failure", "start", "two nodes down"),
        (_ignore_claims, "force-on-first-node", "start", "overlapping runs"),
    ],
)
def test_each_mistake_is_found_by_the_invariant_it_breaks(
    clock: Clock,
    monkeypatch: pytest.MonkeyPatch,
    inject_bug: Callable[[pytest.MonkeyPatch], None],
    fault: str,
    before: str,
    invariant: str,
) -> None:
    inject_bug(monkeypatch)
    with new_world(clock) as world:
        is_due = True
        for operation in world.operations(world.replicas[0]):
            if is_due and operation == before and world.nodes.log:
                is_due = False
                FAULTS[fault][0](world)
            if invariant in broken_invariants(world):
                return
    assert invariant in broken_invariants(world)
