"""Build the health monitor for the watch and for `overview`. This module imports nothing of Slack."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial

from bot import store
from bot.approvals.repository import RequestRepository
from bot.commands.cluster import Cluster
from bot.commands.policy import Rule
from bot.core.names import ClusterName, NodeName
from bot.services.backup_records import with_backup_records
from bot.services.measures.cluster_records import ClusterRecords
from bot.services.monitoring.button_trials import ButtonFilter, ButtonTrials
from bot.services.monitoring.health_monitor import HealthMonitor, IncidentNotifier, WatchSettings
from bot.services.request_history import StoredRequestHistory
from bot.services.task_dismissals import end_guest_dismissals, with_dismissals


def build_monitor(
    clusters: Mapping[ClusterName, Cluster],
    rules: Sequence[Rule],
    requests: RequestRepository,
    snapshots: store.SqlSnapshotRepository,
    *,
    watched: Mapping[ClusterName, WatchSettings],
    notify: IncidentNotifier,
    heartbeats: Mapping[ClusterName, Callable[[], Mapping[NodeName, int]]],
    without_refused: ButtonFilter,
) -> HealthMonitor:
    """Build a monitor that sees the same open measures, runs and dismissals as commands do."""
    snoozes = store.SqlSnoozeRepository(snapshots.engine, snapshots.now_us)
    with_history = StoredRequestHistory(requests).attach(clusters)
    return HealthMonitor(
        with_dismissals(with_backup_records(with_history, snapshots), snoozes),
        watched,
        snapshots,
        requests,
        notify,
        snapshots.now_us,
        rules=rules,
        snoozes=snoozes.active,
        heartbeats=heartbeats,
        hosts_of=ClusterRecords(requests, clusters).hosts_of,
        end_dismissals=partial(end_guest_dismissals, snoozes),
        buttons=ButtonTrials(without_refused),
    )
