"""Time to plan `update --all` on 32 nodes with 1,000 guests and 30 ms round trips."""

from __future__ import annotations

from collections.abc import Iterator

from benchmarks.cluster import simulated, with_guests
from benchmarks.figure import Figure
from benchmarks.guests import ROUND_TRIP_S, SMALL
from benchmarks.impact import warm_up, with_ha
from benchmarks.timing import measure

LINE = "update --all --at 02:00"


def run() -> Iterator[Figure]:
    with simulated(with_ha(with_guests(SMALL)), ROUND_TRIP_S) as cluster, cluster.command(LINE) as command:
        warm_up(command)
        (timing,) = measure(command, rounds=3)
        answer = command()
    if answer.proposal is None or not answer.proposal.plan.scope or len(answer.proposal.plan.scope.nodes) != 32:
        raise RuntimeError(f"`{LINE}` did not plan 32 nodes")
    note = f"{timing}, {len(answer.outputs)} reads"
    yield Figure("rollout: plan 32 nodes, 1,000 guests, 30 ms round trips", timing.wall_s, "s", 10, note)
