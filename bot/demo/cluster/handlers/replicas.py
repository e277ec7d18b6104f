"""Simulate the snapshots that replication leaves on the source and the target of each job."""

from __future__ import annotations

import re

from bot.cluster.pve.datasets import ZfsDatasets
from bot.cluster.pve.replicas import ReplicaSnapshots
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput

_JOB = re.compile(r"^local: ((\d+)-\d+)\n((?:\t.*\n)*)", re.MULTILINE)
_END = re.compile(r"\t(?:source|target) (\S+)")
_INTERVAL_S = 15 * 60


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == ZfsDatasets.ARGV:
        return ProcessOutput("".join(sorted({f"{line.partition('@')[0]}\t0\n" for line in _snapshots(host)})))
    return ProcessOutput("".join(_snapshots(host))) if argv == ReplicaSnapshots.ARGV else None


def _snapshots(host: HostContext) -> list[str]:
    jobs = dict(host.now.pve_of(host.node).files).get("replication.cfg", "")
    lost = dict(host.now.lost)
    lines = []
    for job, id_, settings in _JOB.findall(jobs):
        ends, guest = _END.findall(settings), host.now.layout.all_guests.get(int(id_))
        if host.node in ends and guest and guest.volume:
            until_s = int(min(lost.get(node, host.clock) for node in ends))
            dataset = guest.volume.replace(":", "/")  # the demo's pool has the name of its storage
            lines.append(f"{dataset}@__replicate_{job}_{until_s - until_s % _INTERVAL_S}__\n")
    return sorted(lines)


HANDLER = ReadHandler(_answer)
