"""Build the service behind `overview`, and the task that refreshes its hourly facts."""

from collections.abc import Callable

from sqlalchemy import Engine

from bot import store
from bot.app.factories.health_watch import build_monitor
from bot.approvals.repository import RequestRepository
from bot.commands.processor import CommandProcessor
from bot.config.loader import Config
from bot.core.names import ClusterName
from bot.core.units import SECOND_US
from bot.services.clock import now_us
from bot.services.overview.service import OverviewService
from bot.services.periodic import ParallelTask, PeriodicTask
from bot.store.repositories.hourly_facts import SqlHourlyFacts

_CHECK_EVERY_S = 10
_REFRESH_THREADS = 2


def build_overview(
    config: Config,
    engine: Engine,
    processor: CommandProcessor,
    requests: RequestRepository,
    clock: Callable[[], int] = now_us,
) -> OverviewService:
    watched = {}
    for name, table in config.clusters.items():
        if table.watch:
            watched[ClusterName(name)] = round(table.watch.every_s * SECOND_US)
    snapshots = store.SqlSnapshotRepository(engine, clock)
    # This monitor watches no cluster, so it never notifies.
    monitor = build_monitor(
        processor.clusters,
        processor.rules,
        requests,
        snapshots,
        watched={},
        notify=lambda *_alert: "",
        heartbeats={},
        without_refused=processor.without_refused_summary_buttons,
    )
    return OverviewService(processor, monitor, SqlHourlyFacts(engine, clock), watched)


def build_refresh_task(service: OverviewService) -> PeriodicTask:
    return ParallelTask(service.list_due_refreshes, _CHECK_EVERY_S, _REFRESH_THREADS)
