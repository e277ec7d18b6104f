"""Run replication jobs and migrate local disks, if `ClusterState.disks` tracks them."""

import re
from dataclasses import replace
from functools import lru_cache

from bot.cluster.operations.sync_job import SYNC_NAME
from bot.cluster.parsing.section_config import parse_sections
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.core.names import NodeName
from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.disks import DiskSync
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import PACE, Invocation, ProcessOutput, Program, Scripts, single_stage

_FILE = "replication.cfg"
_INTERVAL_S = 15 * 60


def replication_jobs(state: ClusterState, node: str) -> tuple[ReplicationJob, ...]:
    """Return the jobs in the node's copy of /etc/pve."""
    return _parse_jobs(dict(state.pve_of(node).files).get(_FILE, ""))


@lru_cache(maxsize=64)
def _parse_jobs(text: str) -> tuple[ReplicationJob, ...]:
    jobs = []
    for section in parse_sections(text):
        keys = section.keys
        vmid = int(section.id.partition("-")[0])
        jobs.append(
            ReplicationJob(section.id, vmid, NodeName(keys["target"]), keys.get("source", ""), "disable" not in keys)
        )
    return tuple(jobs)


def run_scheduler(state: ClusterState, clock: float) -> ClusterState:
    """Run one round of pvescheduler on each quorate node."""
    for node in filter(state.is_quorate, state.layout.nodes):
        local = {vmid for vmid, home, _, _ in guests(state, node) if home == node}
        for job in replication_jobs(state, node):
            if job.guest in local:
                state = _run_if_due(_follow_guest(state, job, node), job, node, clock)
    return state


def _run_if_due(state: ClusterState, job: ReplicationJob, node: str, clock: float) -> ClusterState:
    target = job.target_from(node)
    last_s = next((sync.at_s for sync in state.disks.syncs if (sync.job, sync.source) == (job.id, node)), 0)
    is_due = job.is_enabled and clock // _INTERVAL_S > last_s // _INTERVAL_S
    return _transfer(state, job, node, clock) if is_due and target in state.members(node) else state


def _run_now(invocation: Invocation) -> Program:
    job_id, target = invocation.words

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        job = next((job for job in replication_jobs(state, node) if job.id == job_id), None)
        host = next((home for vmid, home, _, _ in guests(state, node) if job and vmid == job.guest), "")
        if host == target:
            return ProcessOutput(), state
        if job is None:
            error = f"no such job '{job_id}'"
        elif not job.is_enabled:
            error = f"job '{job_id}' is disabled"
        elif host != node:
            error = f"guest '{job.guest}' is not on local node"
        elif target not in state.members(node) or not state.is_quorate(node):
            error = f"ssh: connect to host {target} port 22: No route to host"
        else:
            return ProcessOutput(), _transfer(_follow_guest(state, job, node), job, node, clock)
        return ProcessOutput("", f"{error}\n", 1), state

    return single_stage(effect, 3 * PACE)


def _transfer(state: ClusterState, job: ReplicationJob, node: str, clock: float) -> ClusterState:
    if node not in state.disks.writes_of(job.guest):
        return state
    target = job.target_from(node)
    disks = state.disks.without_stale_volumes(job.id, target, "replication")
    disks = disks.with_transfer(job.guest, node, target, "replication")
    return replace(state, disks=disks.with_sync(DiskSync(job.id, node, target, int(clock))))


def _follow_guest(state: ClusterState, job: ReplicationJob, node: str) -> ClusterState:
    """Make `node` the job's source, which reverses a job that had it as target (ReplicationState.pm: job_status)."""
    if job.source in {node, ""}:
        return state

    def rewrite(section: re.Match[str]) -> str:
        others = re.sub(r"\t(source|target) .*\n", "", section[0])
        return f"{others}\ttarget {job.target_from(node)}\n\tsource {node}\n"

    files = dict(state.pve_of(node).files)
    files[_FILE] = re.sub(rf"(?m)^local: {job.id}\n(\t.*\n)*", rewrite, files[_FILE])
    return pmxcfs.write(state, node, files=tuple(files.items()))


def migrate_disk(state: ClusterState, vmid: int, source: str, target: str, clock: float) -> ClusterState:
    """Move a guest's disk and the state of its jobs. A job to the target runs even if it is disabled."""
    if source == target:
        return state
    is_live = any(guest == (vmid, source, "qemu", True) for guest in guests(state, source))
    state = thin_pools.copy_disk(state, vmid, source, target, clock, is_live=is_live)
    jobs = [job for job in replication_jobs(state, source) if job.guest == vmid]
    for job in jobs:
        state = _follow_guest(state, job, target)
    if source not in state.disks.writes_of(vmid):
        return state
    disks = state.disks.with_transfer(vmid, source, target, "migration")
    for job in jobs:
        for sync in disks.syncs:
            if (sync.job, sync.source) == (job.id, source):
                disks = disks.with_sync(replace(sync, source=target))
        if job.target_from(source) == target:
            disks = disks.without_stale_volumes(job.id, target, "migration")
            disks = disks.with_sync(DiskSync(job.id, target, source, int(clock)))
    if all(job.target_from(source) != target for job in jobs):
        disks = disks.without_copy(vmid, source)
    return replace(state, disks=disks)


SCRIPTS: Scripts = {SYNC_NAME: _run_now}
