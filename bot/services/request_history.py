"""Tell commands about the earlier requests in the database."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from bot.approvals.repository import QueueEntry, RequestRepository
from bot.approvals.request import Request
from bot.commands.cluster import Cluster
from bot.commands.rollout.effects import RolloutSchedule, load_schedule
from bot.commands.syntax.parser import Command
from bot.core.action import Json, Report
from bot.core.names import ClusterName
from bot.services import recovery_note, rollout_note
from bot.services.measures.cluster_records import ClusterRecords
from bot.services.measures.outages import find_outage, find_power_offs
from bot.services.monitoring.open_runs import mark_open_runs
from bot.services.own_work import load_claimed_vmids
from bot.services.work_ahead import load_work_ahead


@dataclass(frozen=True)
class StoredRequestHistory:
    """The `RequestHistory` of `serve` and the shell."""

    requests: RequestRepository

    def attach(self, clusters: Mapping[ClusterName, Cluster]) -> Mapping[ClusterName, Cluster]:
        records = ClusterRecords(self.requests, clusters)
        attached = {}
        for name, cluster in clusters.items():
            attached[name] = replace(
                cluster,
                load_measures=partial(records.load, name),
                load_work=partial(load_work_ahead, self.requests, name),
                load_claimed_vmids=partial(load_claimed_vmids, self.requests, name),
            )
        return attached

    def find_outage(self, cluster: ClusterName) -> Request | None:
        return find_outage(self.requests, cluster)

    def find_power_offs(self, cluster: ClusterName) -> dict[str, Json]:
        return find_power_offs(self.requests, cluster)

    def load_schedule(self, cluster: ClusterName) -> RolloutSchedule:
        return load_schedule(self.requests, cluster)

    def load_queue(self) -> Sequence[QueueEntry]:
        return self.requests.line()

    def mark(self, command: Command, cluster: ClusterName, report: Report) -> Report:
        report = rollout_note.with_rollout(self.requests, command, cluster, report)
        report = recovery_note.with_recoveries(self.requests, command, cluster, report)
        return mark_open_runs(self.requests, command, cluster, report)
