"""The one place that gives commands and the health watch what their safety rests on.

The released constructors treat these inputs as optional. Here none has a default, so none can be forgotten.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from bot import store
from bot.approvals.repository import RequestRepository
from bot.commands.processor import CommandProcessor
from bot.commands.rollout.effects import load_schedule
from bot.commands.syntax.parser import Command
from bot.core.action import Report
from bot.core.names import ClusterName, NodeName
from bot.services import recovery_note, rollout_note
from bot.services.measures.cluster_records import ClusterRecords
from bot.services.measures.outages import find_outage, find_power_offs
from bot.services.monitoring.open_runs import mark_open_runs
from bot.services.own_work import load_work
from bot.services.task_dismissals import end_guest_dismissals, with_dismissals

if TYPE_CHECKING:
    from bot.services.monitoring.health_monitor import HealthMonitor, IncidentNotifier, WatchSettings


@dataclass(frozen=True)
class SafetyFactory:
    """Builds the commands and the watch of `serve`, the shell and the drills.

    Attributes:
        bare: The configured clusters, actions and rules, without a database.
    """

    bare: CommandProcessor
    requests: RequestRepository

    def build_processor(self) -> CommandProcessor:
        records = ClusterRecords(self.requests, self.bare.clusters)
        clusters = {}
        for name, cluster in self.bare.clusters.items():
            clusters[name] = replace(
                cluster, load_measures=partial(records.load, name), load_work=partial(load_work, self.requests, name)
            )
        return replace(
            self.bare,
            clusters=clusters,
            mark=self._mark,
            outage_of=partial(find_outage, self.requests),
            schedule_of=partial(load_schedule, self.requests),
            power_offs_of=partial(find_power_offs, self.requests),
        )

    def build_monitor(
        self,
        watched: Mapping[ClusterName, WatchSettings],
        snapshots: store.SqlSnapshotRepository,
        notify: IncidentNotifier,
        *,
        heartbeats: Mapping[ClusterName, Callable[[], Mapping[NodeName, int]]],
    ) -> HealthMonitor:
        from bot.services.monitoring.health_monitor import HealthMonitor  # deferred for faster startup

        snoozes = store.SqlSnoozeRepository(snapshots.engine, snapshots.now_us)
        return HealthMonitor(
            with_dismissals(self.build_processor().clusters, snoozes),
            watched,
            snapshots,
            self.requests,
            notify,
            snapshots.now_us,
            rules=self.bare.rules,
            snoozes=snoozes.active,
            heartbeats=heartbeats,
            hosts_of=ClusterRecords(self.requests, self.bare.clusters).hosts_of,
            end_dismissals=partial(end_guest_dismissals, snoozes),
        )

    def _mark(self, command: Command, cluster: ClusterName, report: Report) -> Report:
        report = rollout_note.with_rollout(self.requests, command, cluster, report)
        report = recovery_note.with_recoveries(self.requests, command, cluster, report)
        return mark_open_runs(self.requests, command, cluster, report)
