"""List the tasks that a running bot repeats in the background."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

from sqlalchemy import Engine

from bot import store
from bot.app.factories import base, checkpoints, feeds, monitoring, signing
from bot.app.factories.approvals import ApprovalServices
from bot.app.factories.overview import build_refresh_task
from bot.app.factories.overview_posts import build_daily_posts
from bot.app.health import BackgroundServices
from bot.approvals.messages import OutboundMessage
from bot.config.loader import Config
from bot.core.action import Finding
from bot.services.checkpoint_thread import CheckpointThread
from bot.services.clock import now_us
from bot.services.clock_lead import INTERVAL_S, LeadAnnouncer
from bot.services.periodic import PeriodicTask
from bot.slack.api.client import sync_client
from bot.slack.outbound.checkpoint_thread import SlackThreadPoster
from bot.slack.views import block_kit
from bot.store.admin.clock_reset import announced_lead_us
from bot.store.ledger.checkpoint_thread import SqlCheckpointThread

_ALERT_UPKEEP_S = 15
_DAILY_POST_CHECK_S = 10


@dataclass(frozen=True)
class NamedTask:
    """A task, with the `component` and `name` under which /readyz reports its failure."""

    component: str
    name: str
    task: PeriodicTask


def list_periodic_tasks(
    config: Config, services: ApprovalServices, background: BackgroundServices
) -> Iterator[NamedTask]:
    """Yield the tasks. The dispatcher and the rollouts are not among them: they have health checks of their own."""
    yield NamedTask("dispatcher", "Drift checks and reminders", services.watch)
    yield NamedTask("dispatcher", "Unknown outcomes", services.lost_steps)
    yield NamedTask("clock", "Clock check", _build_clock_task(config, services.requests))
    for task in feeds.build_tasks(background.forwarders):
        yield NamedTask("feeds", "Forwarding", task)
    yield from _watch_tasks(background, services.requests.engine)
    yield from _overview_tasks(config, services)
    # These come last, because `Instance.stop_background_tasks` waits for the last task.
    yield from _checkpoint_tasks(config, services, background)


def _watch_tasks(background: BackgroundServices, engine: Engine) -> Iterator[NamedTask]:
    monitor = background.health_monitor
    for task in monitoring.build_tasks(monitor):
        yield NamedTask("watch", "Polling", task)
    for task in monitoring.build_heartbeat_tasks(monitor):
        yield NamedTask("watch", "Heartbeat", task)
    for task in monitoring.build_outside_tasks(monitor, engine):
        yield NamedTask("watch", "Outside changes", task)
    yield NamedTask("watch", "Alert upkeep", PeriodicTask((monitor.tend_alerts,), _ALERT_UPKEEP_S))


def _overview_tasks(config: Config, services: ApprovalServices) -> Iterator[NamedTask]:
    overview = services.overview
    if not overview:
        return
    yield NamedTask("watch", "Updates and failed tasks", build_refresh_task(overview))

    posts = build_daily_posts(config, services.requests.engine, overview, now_us)
    if posts:
        jobs = tuple(post.queue_if_due for post in posts)
        yield NamedTask("watch", "Daily overview", PeriodicTask(jobs, _DAILY_POST_CHECK_S))


def _checkpoint_tasks(
    config: Config, services: ApprovalServices, background: BackgroundServices
) -> Iterator[NamedTask]:
    thread = _build_checkpoint_thread(config, services.requests.engine, services.gate.is_open)
    if thread:
        # The delay lets the checkpointer sign first.
        task = PeriodicTask((thread.post_if_due,), checkpoints.INTERVAL_S, start_delay_s=checkpoints.INTERVAL_S)
        yield NamedTask("anchors", "Daily checkpoint", task)
    yield NamedTask("anchors", "Checkpoints", checkpoints.build_task(background.checkpointer))


def _build_clock_task(config: Config, requests: store.SqlRequestRepository) -> PeriodicTask:
    """Build the task that announces a lead of the bot's time."""

    def render(finding: Finding) -> list[OutboundMessage]:
        blocks = block_kit.finding(finding, config.slack.language)
        return [block_kit.build_message(channel, blocks, now_us()) for channel in _clock_channels(config)]

    record, announced_us = store.SqlLedger(requests.engine, now_us).record, partial(announced_lead_us, requests.engine)
    return PeriodicTask((LeadAnnouncer(requests.clock_lead_us, announced_us, record, render).check,), INTERVAL_S)


def _clock_channels(config: Config) -> list[str]:
    """Return the audit channel, and each cluster's channel for alerts."""
    alerts = (
        (table.watch and table.watch.channel) or min(table.channels, default="") for table in config.clusters.values()
    )
    return sorted(filter(None, {config.audit.channel, *alerts}))


def _build_checkpoint_thread(config: Config, engine: Engine, is_open: Callable[[], bool]) -> CheckpointThread | None:
    """Build the daily post of a checkpoint. Return None without a signing key, or if `audit.channel` gets them."""
    signer = signing.load_signer(config)
    if signer is None or config.audit.channel:
        return None
    poster = SlackThreadPoster(sync_client(base.slack_settings(config)), list_places(config), config.slack.language)
    checkpoints = store.SqlCheckpoints(engine, now_us)
    return CheckpointThread(checkpoints, SqlCheckpointThread(engine), poster, signer.keyring, now_us, is_open)


def list_places(config: Config) -> list[str]:
    """Return the configured channels, the default cluster's first. As a last resort, the groups' members follow."""
    clusters = sorted(config.clusters.values(), key=lambda table: not table.default)
    places = []
    for table in clusters:
        places += sorted(table.channels)
    places += [table.watch_channel for table in clusters if table.watch]
    places += base.oversight_channels(config)
    for name in sorted(config.groups, key=lambda name: name != "operators"):
        for member in sorted(config.groups[name].people):
            accounts = config.people[member].accounts if member in config.people else {member}
            places += [account.rpartition("/")[2] for account in sorted(accounts)]
    return list(dict.fromkeys(places))
