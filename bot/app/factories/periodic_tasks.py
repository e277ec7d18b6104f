"""List the tasks that a running bot repeats in the background."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from bot.app.factories import checkpoints, clock, feeds, monitoring
from bot.app.factories.approvals import ApprovalServices
from bot.app.factories.checkpoint_thread import build_checkpoint_thread
from bot.app.factories.overview import build_refresh_task
from bot.app.factories.overview_posts import build_daily_posts
from bot.app.health import BackgroundServices
from bot.config.loader import Config
from bot.services.clock import now_us
from bot.services.periodic import PeriodicTask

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
    yield NamedTask("clock", "Clock check", clock.build_task(config, services.requests))
    for task in feeds.build_tasks(background.forwarders):
        yield NamedTask("feeds", "Forwarding", task)
    yield from _watch_tasks(background)
    yield from _overview_tasks(config, services)
    # These come last, because `Instance.stop_background_tasks` waits for the last task.
    yield from _checkpoint_tasks(config, services, background)


def _watch_tasks(background: BackgroundServices) -> Iterator[NamedTask]:
    monitor = background.health_monitor
    for task in monitoring.build_tasks(monitor):
        yield NamedTask("watch", "Polling", task)
    for task in monitoring.build_heartbeat_tasks(monitor):
        yield NamedTask("watch", "Heartbeat", task)
    yield NamedTask("watch", "Alert upkeep", PeriodicTask((monitor.tend_alerts,), _ALERT_UPKEEP_S))


def _overview_tasks(config: Config, services: ApprovalServices) -> Iterator[NamedTask]:
    overview = services.overview
    if not overview or not overview.watched:
        return
    yield NamedTask("watch", "Updates and failed tasks", build_refresh_task(overview))

    posts = build_daily_posts(config, services.requests.engine, overview, now_us)
    if posts:
        jobs = tuple(post.queue_if_due for post in posts)
        yield NamedTask("watch", "Daily overview", PeriodicTask(jobs, _DAILY_POST_CHECK_S))


def _checkpoint_tasks(
    config: Config, services: ApprovalServices, background: BackgroundServices
) -> Iterator[NamedTask]:
    thread = build_checkpoint_thread(config, services.requests.engine, services.gate.is_open)
    if thread:
        # The delay lets the checkpointer sign first.
        task = PeriodicTask((thread.post_if_due,), checkpoints.INTERVAL_S, start_delay_s=checkpoints.INTERVAL_S)
        yield NamedTask("anchors", "Daily checkpoint", task)
    yield NamedTask("anchors", "Checkpoints", checkpoints.build_task(background.checkpointer))
