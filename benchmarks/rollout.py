"""Time to plan `update --all`, and to check between its nodes, on 32 nodes with 1,000 guests and 30 ms round trips."""

from collections.abc import Iterator
from functools import partial

from benchmarks.cluster import simulated, with_guests
from benchmarks.figure import Figure
from benchmarks.guests import ROUND_TRIP_S, SMALL
from benchmarks.impact import warm_up, with_ha
from benchmarks.release import LIMIT_RATIO, exported
from benchmarks.timing import measure
from benchmarks.turns import ROOT, cpu_ratio, own_script, take_turns, worker
from bot.cluster.operations.reboot.leftovers import NOT_RUNNING
from bot.commands.processor import CommandProcessor
from bot.commands.result import Proposal
from bot.commands.verdicts import Ready, Skip

LINE = "update --all"  # without --at, so that a node may start whenever the benchmark runs
ROUNDS = 8
_WORKER = """
import gc, sys, time
from benchmarks.cluster import simulated, with_guests
from benchmarks.guests import ROUND_TRIP_S, SMALL
from benchmarks.impact import warm_up, with_ha
gc.freeze()  # as `serve` does after its imports
line = sys.stdin.readline()  # first, so that the two versions do not warm up at the same time
with simulated(with_ha(with_guests(SMALL)), ROUND_TRIP_S) as cluster, cluster.command(line.strip()) as command:
    warm_up(command)
    while line:
        cpu_s, wall_s = time.process_time(), time.perf_counter()
        answer = command()
        assert len(answer.proposal.plan.scope.nodes) == 32, "not every node was planned"
        megabytes = sum(read.bytes for read in answer.outputs) / 1e6
        print(time.process_time() - cpu_s, time.perf_counter() - wall_s, megabytes, flush=True)
        line = sys.stdin.readline()
"""


def run() -> Iterator[Figure]:
    script = own_script("rollout")
    with exported() as export, worker(ROOT, *script) as current, worker(export, *script) as released:
        new, old = take_turns(current, released, LINE, ROUNDS)
    yield cpu_ratio("rollout's plan", new, old, LIMIT_RATIO)
    yield Figure("rollout: plan 32 nodes, 1,000 guests, 30 ms round trips", new.wall_s, "s", 4)

    with simulated(with_ha(with_guests(SMALL)), ROUND_TRIP_S) as cluster:
        with cluster.command(LINE) as command:
            warm_up(command)
            answer = command()
        if answer.proposal is None:
            raise RuntimeError(f"`{LINE}` gave no plan")
        with cluster.processor() as processor:
            turn = partial(_plan_and_check_node, processor, answer.proposal)
            warm_up(turn)
            (timing,) = measure(turn, rounds=3)
    yield Figure("rollout: one node's plan and soak check on that cluster", timing.wall_s, "s", 10, str(timing))


def _plan_and_check_node(processor: CommandProcessor, rollout: Proposal) -> None:
    """Do the two reads of the whole cluster that lie between nodes. The first node has the most others to simulate."""
    verdict = processor.replanner.plan_child(rollout.plan, "parent", 0, rollout.requirements)
    soak = processor.replanner.check_soak(verdict.plan, "") if isinstance(verdict, Ready) else verdict
    # Nothing runs here, so the stopped guests that HA would have started are an expected objection.
    if soak and (isinstance(soak, Skip) or soak.why.code != NOT_RUNNING.code):
        raise RuntimeError(f"the node was not planned and checked: {soak}")
