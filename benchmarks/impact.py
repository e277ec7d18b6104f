"""`impact` for all of 32 nodes, with cached backup listings: its time at 1,000 guests, and its growth to 10,000."""

from __future__ import annotations

import tracemalloc
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

from benchmarks.cluster import simulated, with_guests
from benchmarks.figure import Figure
from benchmarks.guests import LARGE, ROUND_TRIP_S, SMALL
from benchmarks.timing import Timing, measure
from bot.demo.cluster.model.state import ClusterState

WARM_UPS = 8


def run() -> Iterator[Figure]:
    timing, peak, reads = _measure(SMALL)
    note = f"{timing}, {reads} reads, {peak / 1e6:.1f} MB"
    yield Figure("impact: 32 nodes, 1,000 guests, 30 ms round trips", timing.wall_s, "s", 3.0, note)
    large, large_peak, large_reads = _measure(LARGE)
    note = f"{large}, {large_reads} reads"
    yield Figure("impact: time at 10,000 guests over 1,000", large.wall_s / timing.wall_s, "x", LARGE / SMALL, note)
    note = f"{large_peak / 1e6:.1f} MB"
    yield Figure("impact: peak memory at 10,000 guests over 1,000", large_peak / peak, "x", LARGE / SMALL, note)


def with_ha(state: ClusterState) -> ClusterState:
    """Put every other guest under HA."""
    guests = [*state.layout.all_guests.values()][::2]
    resources = "".join(f"{'vm' if one.kind == 'qemu' else 'ct'}: {one.id}\n\tstate started\n\n" for one in guests)
    return ClusterState(replace(state.layout, files=(*state.layout.files, ("ha/resources.cfg", resources))))


def warm_up(command: Callable[[], object]) -> None:
    """Fill the cache of listings, and the simulator's: on one core, its 32 nodes need several timeouts to answer."""
    for _ in range(WARM_UPS):
        with suppress(RuntimeError):
            command()
            break
    command()


def _measure(count: int) -> tuple[Timing, int, int]:
    """Return the timing, the peak of Python's allocations in bytes, and the number of commands run on nodes."""
    with simulated(with_ha(with_guests(count)), ROUND_TRIP_S) as cluster, cluster.command("impact") as command:
        warm_up(command)
        (timing,) = measure(command, rounds=3)
        tracemalloc.start()
        try:
            answer = command()
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    verdicts = [guest["verdict"] for node in answer.report.data["nodes"] for guest in node["guests"]]
    if len(verdicts) != count or "unknown" in verdicts:
        raise RuntimeError(f"`impact` did not give {count} guests a verdict")
    return timing, peak, len(answer.outputs)
