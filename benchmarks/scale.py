"""`status` and `diagnose` on the largest supported cluster, over a network with 30 ms round trips."""

from __future__ import annotations

from collections.abc import Iterator
from unittest.mock import patch

from paramiko import Channel

from benchmarks.cluster import LARGEST, simulated
from benchmarks.figure import Figure
from benchmarks.timing import measure

ROUND_TRIP_S = 0.03
LIMITS_S = {"status": 1.0, "diagnose": 2.0}


def run() -> Iterator[Figure]:
    for line, limit_s in LIMITS_S.items():
        with simulated(LARGEST, ROUND_TRIP_S) as cluster, cluster.command(line) as command:
            with patch.object(Channel, "exec_command", autospec=True, side_effect=Channel.exec_command) as execs:
                reads = command().outputs
            (timing,) = measure(command, rounds=5)
        megabytes = sum(read.bytes for read in reads) / 1e6
        note = f"{timing}, {len(reads)} reads in {len(execs.call_args_list)} execs, {megabytes:.1f} MB"
        yield Figure(f"{line}: 32 nodes, 1,024 guests, 30 ms round trips", timing.wall_s, "s", limit_s, note)
