"""The reads that explain a failed or stalled replication job. A node whose jobs are in order gets none."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from bot.cluster.health.node_logins import find_login, login_reads
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.pve.members import Members
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import JobState, Replication, ReplicationJob, ReplicationStates
from bot.cluster.pve.storage.replication_runs import ReplicationLogs, SyncProcesses
from bot.core.action import NOT_QUERIED, FactGroup, FollowupReads, PerNode
from bot.core.i18n import Text
from bot.core.names import NodeName

_USUAL_RUN_S = 600
_MAX_LOGS = 40  # per node
_PROGRAM_FAILED = re.compile(r"' failed: exit code \d+\s*$|^failed to get ip for node ")


@dataclass(frozen=True)
class ReplicationEvidence(FactGroup):
    """Each fact is read on the jobs' source. `snapshots` tell whether a job that has never synced follows a recovery."""

    logs: PerNode[ReplicationLogs] = NOT_QUERIED
    logins: PerNode[SshTrust] = NOT_QUERIED
    processes: PerNode[SyncProcesses] = NOT_QUERIED
    snapshots: PerNode[ReplicaSnapshots] = NOT_QUERIED

    def find_cause(self, source: NodeName, job: ReplicationJob, state: JobState) -> str:
        """Return what the job's log says about its error, or ""."""
        logs = self.logs.by_node.get(source)
        return logs.explain(job.id, state.error) if logs and _needs_log(state) else ""

    def log_error(self, source: NodeName, state: JobState) -> Text | None:
        return self.logs.errors.get(source) if _needs_log(state) else None

    def is_alive(self, source: NodeName, guest: int, target: str) -> bool | None:
        """Return None if the run's process was not checked, or the run has ended since the state was read."""
        return self.processes.by_node.get(source, SyncProcesses()).is_alive.get((guest, target))

    def rules_out_recovery(self, source: NodeName, guest: int, states: ReplicationStates) -> bool:
        """Return whether the guest's disks have only the snapshots of the runs in the source's own `states`.

        A recovered guest runs on its former replica, which keeps those until a sync succeeds (Replication.pm: prepare).
        """
        listing = self.snapshots.by_node.get(source)
        if listing is None:
            return False
        jobs = [state for (vmid, _), state in states.by_job.items() if vmid == guest]
        own_runs_s = {at_s for state in jobs for at_s in (state.last_try_s, state.last_sync_s)}
        for snapshots in listing.by_dataset.values():
            if any(snapshot.guest == guest and snapshot.at_s not in own_runs_s for snapshot in snapshots):
                return False
        return True


def replication_followups(
    config: Replication | None,
    states: PerNode[ReplicationStates],
    members: Members | None,
    node_time_s: Callable[[NodeName, int], int],
) -> FollowupReads:
    """Request the fields of `ReplicationEvidence`."""
    logs: dict[NodeName, list[str]] = {}
    logins = []
    processes = {}
    snapshots = {}
    jobs = [job for job in config.jobs if job.is_enabled and not job.is_being_removed] if config else []
    for source, node_states in states.by_node.items():
        now_s = node_time_s(source, node_states.asked_at_us)
        for job in jobs:
            state = node_states.by_job.get((job.guest, job.target))
            if state is None:
                continue
            is_slow = takes_long(state, now_s)
            if is_slow:
                processes[source] = SyncProcesses.ARGV
            target = members.nodes.get(job.target) if members else None
            if target is None or not target.online:  # that explains a failure, and may follow a recovery
                continue
            if _needs_log(state):
                logs.setdefault(source, []).append(job.id)
            if state.fail_count and (login := find_login(source, job.target, state.error, members)):
                logins.append(login)
            if (state.fail_count or is_slow) and not state.last_sync_s:
                snapshots[source] = ReplicaSnapshots.ARGV
    return {
        "logs": {source: ReplicationLogs.argv(job_ids[:_MAX_LOGS]) for source, job_ids in logs.items()},
        "logins": login_reads(logins),
        "processes": processes,
        "snapshots": snapshots,
    }


def takes_long(state: JobState, now_s: int) -> bool:
    """Return whether a run has been going on for long enough to doubt that its process lives."""
    running_s = state.running_for_s(now_s)
    return running_s is not None and running_s > _USUAL_RUN_S + 2 * state.duration_s


def _needs_log(state: JobState) -> bool:
    """Each run overwrites the log, so that of a retry in progress does not explain the last error."""
    return bool(state.fail_count and not state.is_running and _PROGRAM_FAILED.search(state.error))
