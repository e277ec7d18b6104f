"""Build the health monitor and its tasks from the configuration."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from sqlalchemy import Engine

from bot import store
from bot.app.factories import base
from bot.app.factories.health_watch import build_monitor
from bot.app.factories.mentions import find_mentions
from bot.approvals.repository import RequestRepository
from bot.cluster.pve.combined_reads import ask_combined
from bot.commands.cluster import Cluster
from bot.config.loader import Config
from bot.connectors.ssh.heartbeat import ClusterHeartbeat
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName
from bot.core.units import SECOND_US
from bot.services.clock import now_us
from bot.services.lapsed_offers import withdraw_outdated_offers
from bot.services.monitoring.button_trials import ButtonFilter
from bot.services.monitoring.health_monitor import HealthMonitor, WatchSettings
from bot.services.outside.recorder import OutsideRecorder
from bot.services.periodic import PeriodicTask
from bot.slack.api.client import sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.outbound.incidents import IncidentPublisher
from bot.slack.views.block_kit import Object

ATTEMPTS_PER_INTERVAL = 4  # lease attempts per interval, since another replica may have polled last
_MAX_STAGGER_S = 15
_HEARTBEAT_CHECK_S = 1


@dataclass(frozen=True)
class _WatchedNodes:
    """The nodes as the watch reads them: without waiting for those that are lost."""

    names: tuple[NodeName, ...]
    heartbeat: ClusterHeartbeat

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        return ask_combined(self.heartbeat.ask, calls)


def build_health_monitor(
    config: Config,
    engine: Engine,
    clusters: Mapping[ClusterName, Cluster],
    requests: RequestRepository,
    slack: SlackDirectory,
    without_refused: ButtonFilter,
    *,
    screen: Callable[[Object], Object],
) -> HealthMonitor:
    settings = base.slack_settings(config)
    publisher = IncidentPublisher(sync_client(settings), slack.require_internal, settings.language, screen)
    rules = base.build_rules(config)
    watched = {}
    for key, table in config.clusters.items():
        if watch := table.watch:
            mentions = find_mentions(config, ClusterName(key), rules)
            watched[ClusterName(key)] = WatchSettings(table.watch_channel, watch.every_s, watch.hours, mentions)
    polled = dict(clusters)
    heartbeats = {}
    for name, cluster in clusters.items():
        if name in watched and isinstance(cluster.nodes, SshNodes):
            heartbeat = cluster.nodes.heartbeat(now_us)
            heartbeats[name] = heartbeat.silences
            polled[name] = replace(cluster, nodes=_WatchedNodes(cluster.nodes.names, heartbeat))
    snapshots = store.SqlSnapshotRepository(engine, now_us)
    return build_monitor(
        polled,
        rules,
        requests,
        snapshots,
        watched=watched,
        notify=publisher.publish,
        heartbeats=heartbeats,
        without_refused=without_refused,
    )


def build_outside_tasks(monitor: HealthMonitor, engine: Engine) -> Iterator[PeriodicTask]:
    """Yield one task per watched cluster, which records the changes that bypassed the bot. It delays no poll."""
    progress = store.SqlOutsideProgress(engine, now_us)
    requests = store.SqlRequestRepository(engine, now_us)
    for name, watched in monitor.watched.items():
        withdraw = partial(withdraw_outdated_offers, requests, name)
        recorder = OutsideRecorder(name, monitor.clusters[name].nodes, progress, now_us, watched.every_us, withdraw)
        interval_s = watched.every_s / ATTEMPTS_PER_INTERVAL
        # The delay leaves the logins to the first poll.
        yield PeriodicTask((recorder.record_if_due,), interval_s, start_delay_s=min(interval_s, _MAX_STAGGER_S))


def build_tasks(made: HealthMonitor) -> Iterator[PeriodicTask]:
    """Yield one task per watched cluster, so that a slow cluster does not delay the others.

    The tasks start one after another, so that their polls do not compete for the CPU and the database.
    """
    for index, (name, watched) in enumerate(made.watched.items()):
        attempt_every_s = watched.every_s / ATTEMPTS_PER_INTERVAL
        delay_s = min(attempt_every_s, _MAX_STAGGER_S) * index / len(made.watched)
        yield PeriodicTask((partial(made.watch, name),), attempt_every_s, start_delay_s=delay_s)


def build_heartbeat_tasks(monitor: HealthMonitor) -> Iterator[PeriodicTask]:
    """Yield the tasks that poll a cluster early when it loses a node. Their first logins are staggered too."""
    for index, name in enumerate(monitor.heartbeats):
        delay_s = _MAX_STAGGER_S * index / len(monitor.heartbeats)
        yield PeriodicTask((partial(monitor.check_heartbeat, name),), _HEARTBEAT_CHECK_S, start_delay_s=delay_s)


def age_s(made: HealthMonitor, name: str) -> float:
    """Return the age of a cluster's latest snapshot from any replica, or NaN if it is unavailable."""
    try:
        snapshot = made.snapshots.last().get(name)
    except UserError:
        return float("nan")
    return (now_us() - snapshot.at_us) / SECOND_US if snapshot else float("nan")


def health_error(made: HealthMonitor) -> str | None:
    """Return the errors that block polling or alerting, if any."""
    return "; ".join(WAITS.format(cluster=name, why=why).render("en") for name, why in sorted(made.why.items())) or None


WAITS = Text("The health watch for {cluster} is stalled: {why}")
