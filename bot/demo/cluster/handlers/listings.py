"""Answer the reads of the resource pools and of the state of a node's replication jobs."""

import json
import re
from typing import Any

from bot.cluster.pve.storage.replication import ReplicationStates
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.demo.cluster.handlers.replication import replication_jobs
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import ProcessOutput

_JOB = re.compile(r"^local: (\d+)-\d+\n((?:\t.*\n)*)", re.MULTILINE)
_END = re.compile(r"\t(source|target) (\S+)")
_INTERVAL_S = 15 * 60


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv != PoolMembers.ARGV:
        return None
    lines = dict(host.now.pve_of(host.node).files).get("user.cfg", "").splitlines(keepends=True)
    if not lines:
        return ProcessOutput("", f"grep: {argv[-1]}: No such file or directory\n", 2)
    pools = "".join(line for line in lines if line.startswith("pool:"))
    return ProcessOutput(pools, "", int(not pools))


def _files(host: HostContext) -> Files:
    jobs = _JOB.findall(dict(host.now.pve_of(host.node).files).get("replication.cfg", ""))
    if host.now.disks.is_tracked:
        return {ReplicationStates.ARGV[-1]: lambda: _tracked_state(host)}
    return {ReplicationStates.ARGV[-1]: lambda: _replication_state(host, jobs)} if jobs else {}


def _tracked_state(host: HostContext) -> str:
    states: dict[str, dict[str, Any]] = {}
    for job in replication_jobs(host.now, host.node):
        if job.source == host.node and job.is_enabled and job.target not in host.now.members(host.node):
            failure = {"last_sync": 0, "fail_count": 1, "error": "No route to host"}  # unless it has a sync, below
            states.setdefault(str(job.guest), {})[f"local/{job.target}"] = failure
    for sync in host.now.disks.syncs:
        if sync.source == host.node:
            state = {"last_sync": sync.at_s, "duration": 3.2, "fail_count": 0}
            states.setdefault(sync.job.partition("-")[0], {})[f"local/{sync.target}"] = state
    return json.dumps(states)


def _replication_state(host: HostContext, jobs: list[tuple[str, str]]) -> str:
    """Every job ran at the last quarter of an hour at which its target was there, but only from its source."""
    own_guest_ids = {str(id_) for id_, node, _, _ in guests(host.now, host.node) if node == host.node}
    states: dict[str, dict[str, Any]] = {}
    for id_, settings in jobs:
        ends = dict(_END.findall(settings))
        target = ends.get("target", host.node)
        if id_ in own_guest_ids and target != host.node and ends.get("source", host.node) == host.node:
            until_s = int(dict(host.now.lost).get(target, host.clock))
            state = {"last_sync": until_s - until_s % _INTERVAL_S, "duration": 3.2, "fail_count": 0}
            states.setdefault(id_, {})[f"local/{target}"] = state
    return json.dumps(states)


HANDLER = ReadHandler(_answer, files=_files)
