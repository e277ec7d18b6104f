"""What must hold after any schedule of a rollout, judged by what the nodes ran."""

from collections import Counter
from collections.abc import Iterator
from itertools import pairwise

from bot.approvals.request import State
from bot.approvals.rollout_outcomes import node_runs
from bot.core.units import SECOND_US
from tests.model.rollout_fakes import LATER_SOAK_S, SOAK_S, Execution
from tests.model.rollout_world import World


def broken_invariants(world: World) -> set[str]:
    own = [one for one in world.nodes.log if one.request_id != world.emergency_id]
    return {*_check_nodes(world), *_check_children(world, own), *_check_emergency(world), *_check_overlap(world)}


def soak_excess_us(world: World) -> list[int]:
    """Return by how much each pause between two nodes exceeded its soak."""
    log = (one for one in world.nodes.log if one.request_id != world.emergency_id)
    gaps = [after.at_us - before.at_us for before, after in pairwise(log) if before.node != after.node]
    return [gap - (LATER_SOAK_S if number else SOAK_S) * SECOND_US for number, gap in enumerate(gaps)]


def _check_nodes(world: World) -> Iterator[str]:
    """People may approve an emergency while a halted rollout has left a node out. The rollout may never add one."""
    out: set[str] = set()
    for one in world.nodes.log:
        if one.subcommand == "drain" and out and one.request_id != world.emergency_id:
            yield "two nodes down"
        if one.subcommand != "force":
            out = out - {one.node} if one.subcommand == "return" else out | {one.node}
    if max(Counter(one.node for one in world.nodes.log if one.subcommand == "reboot").values(), default=0) > 1:
        yield "second reboot"


def _check_children(world: World, own: list[Execution]) -> Iterator[str]:
    parent, children = world.parent, world.children
    runs = node_runs(children)
    if [child.plan.parent.position for child in runs] != [*range(len(runs))]:
        yield "one child per position"
    sent = {(one.request_id, one.number) for one in (*own, *world.nodes.failed) if one.request_id != world.emergency_id}
    if world.allowed is not None and not sent | world.started <= world.allowed:
        yield "started after the end"
    if min(soak_excess_us(world), default=0) < 0:
        yield "soak cut short"
    if own and own[0].at_us < parent.plan.scope.start_us:
        yield "started early"
    returned = [one.node for one in own if one.subcommand == "return"]
    if parent.state is State.SUCCEEDED and returned != [work.node for work in parent.plan.scope.nodes]:
        yield "false success"
    if parent.is_open or any(child.state in {State.APPROVED, State.RUNNING} for child in children):
        yield "left open"


def _check_emergency(world: World) -> Iterator[str]:
    """Only a child that existed already may go before an emergency. A rollout that has begun does not go on after it."""
    order = list(dict.fromkeys(one.request_id for one in world.nodes.log))
    if world.emergency_id not in order:
        return
    at = order.index(world.emergency_id)
    if not {*order[:at]} <= (world.before_emergency or set()):
        yield "emergency overtaken"
    later = {*order[at + 1 :]}
    if any(one.subcommand == "force" for one in world.nodes.log):  # the child beside it finishes its node
        later -= world.running_at_emergency
    if order[:at] and later:
        yield "continued after an emergency"


def _check_overlap(world: World) -> Iterator[str]:
    """Only a forced stop on another node may run between the steps of a request."""
    log = world.nodes.log
    for at, step in enumerate(log):
        unfinished = {later.request_id for later in log[at:]} - {step.request_id}
        busy_nodes = {earlier.node for earlier in log[:at] if earlier.request_id in unfinished}
        if busy_nodes and (step.subcommand != "force" or step.node in busy_nodes):
            yield "overlapping runs"
