"""Assemble all components for one configuration, without starting them.

`build_container` shows how they are connected. `factories` builds the single parts, and `instance` runs them.
"""

import asyncio
from collections.abc import Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from functools import partial

from sqlalchemy import Engine
from starlette.applications import Starlette

from bot import store
from bot.app import health as app_health
from bot.app.factories import base, checkpoints, feeds, monitoring, signing, slack_parts
from bot.app.factories.approvals import ApprovalServices, Dependencies, Dispatcher, build_approval_services
from bot.app.factories.base import Connect
from bot.app.factories.periodic_tasks import NamedTask, list_periodic_tasks
from bot.app.health import BackgroundServices, WorkerCheck
from bot.app.web.app import SlackEndpoint, build_web_app
from bot.app.web.metrics import Metrics
from bot.app.web.reloadable import ReloadableApp
from bot.app.web.signature import SignatureGuard
from bot.approvals.messages import OutboundMessage
from bot.approvals.request import Request
from bot.config.loader import Config
from bot.core.events import Event
from bot.services.clock import now_us, system_time_us
from bot.services.inbox_worker import InboxWorker
from bot.slack.api.client import async_client, new_app, sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.api.socket_mode import SocketConnection
from bot.slack.api.token_probe import TokenProbe
from bot.slack.handlers.app_home import HomePublisher
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.outbound.card_sync import CardSync
from bot.slack.outbound.delivery import OutboxSender
from bot.slack.outbound.replies import build_replies

WORKERS = 16
MAX_CLAIMED = 2 * WORKERS  # so that a worker that is done finds the next command at once
RECORDERS = 8
REFRESH_WORKERS = 4  # concurrent cluster refreshes for App Home


@dataclass(frozen=True)
class SharedResources:
    """The resources that survive a configuration reload."""

    engine: Engine
    inbox: store.SqlInbox
    front: ReloadableApp
    connect: Connect | None = None


@dataclass(frozen=True)
class Container:
    """The components of one configuration.

    Attributes:
        slack: The connection in Socket Mode. Without it, Slack calls `web`.
        workers: The threads that run commands.
        rounds: The background threads. The dispatcher is the first, and the checkpointer the last.
    """

    services: ApprovalServices
    inbox_worker: InboxWorker
    delivery: OutboxSender
    card_sync: CardSync
    homes: HomePublisher
    slack: SocketConnection | None
    web: Starlette
    metrics: Metrics
    workers: Executor
    rounds: tuple[Dispatcher, ...]


@dataclass(frozen=True)
class _ThreadPools:
    """Separate pools, so that slow commands delay neither the acknowledgement of new ones nor App Home."""

    workers: ThreadPoolExecutor
    recorders: ThreadPoolExecutor
    home_refreshes: ThreadPoolExecutor


@dataclass(frozen=True)
class _Senders:
    """What writes to Slack. Each polls the database, and does so at once when its `news` is set."""

    delivery: OutboxSender
    card_sync: CardSync
    homes: HomePublisher


@dataclass
class _Transitions:
    """Counts the state changes of requests, and wakes `senders`, so that a result does not wait for their next poll."""

    metrics: Metrics
    senders: list[asyncio.Event] = field(default_factory=list)
    loop: asyncio.AbstractEventLoop = field(default_factory=asyncio.get_running_loop)

    def record(self, request: Request) -> None:
        self.metrics.record_transition(request)
        with suppress(RuntimeError):  # the loop has closed, and the next start delivers the result
            for news in self.senders:
                self.loop.call_soon_threadsafe(news.set)


def build_container(config: Config, resources: SharedResources, cleanup: ExitStack) -> Container:
    """Build the components, and register on `cleanup` what must be closed.

    Raises:
        UserError: A resource is missing.
    """
    engine = resources.engine
    metrics = Metrics()
    inbox = replace(resources.inbox, stamp=signing.build_row_mac(config))
    clusters = cleanup.enter_context(base.open_clusters(config, resources.connect))
    threads = _open_thread_pools(cleanup)
    settings = base.slack_settings(config)

    # The services that answer commands, and that decide and run requests.
    directory = SlackDirectory(sync_client(settings), settings, now_us)
    transitions = _Transitions(metrics)
    dependencies = Dependencies(requests=partial(store.SqlRequestRepository, moved=transitions.record))
    processor = partial(base.build_processor, config, clusters)
    services = build_approval_services(config, engine, clusters, processor, directory, dependencies)

    # The services that work without a command.
    checkpointer = checkpoints.build_checkpointer(config, engine, services.requests, services.gate.is_open)
    without_refused = services.handler.workflow.without_refused_summary_buttons
    screen = slack_parts.build_button_screen(services).apply_shared
    monitor = monitoring.build_health_monitor(
        config, engine, clusters, services.requests, directory, without_refused, screen=screen
    )
    forwarders = feeds.build_forwarders(config, engine)
    background = BackgroundServices(forwarders, monitor, checkpointer, base.oversight_channels(config))

    # From the database to Slack.
    client = async_client(settings)
    outbox = store.SqlOutbox(engine)
    senders = _Senders(
        delivery=slack_parts.build_delivery(outbox, services, client),
        card_sync=slack_parts.build_card_sync(services, client, settings.language),
        homes=slack_parts.build_app_home(engine, services, background, client, threads.home_refreshes),
    )
    # The senders need the services, so these can only now be told whom to wake.
    transitions.senders = [senders.delivery.news, senders.card_sync.news]
    monitor.seen = partial(asyncio.get_running_loop().call_soon_threadsafe, senders.homes.news.set)

    # From Slack to the inbox, and from there to the services.
    worker = _build_inbox_worker(inbox, outbox, services, senders, threads, metrics)
    recorder = InboxRecorder(inbox, worker.wake, threads.recorders)
    receiver = CommandReceiver(
        recorder,
        now_us,
        settings.language,
        language_of=services.language_of,
        remembered_language_of=services.users.slack.remembered_language_of,
        told=metrics.record_ack,
    )
    app = new_app(settings, client)
    slack_parts.register_handlers(app, services, senders.homes, receiver)
    socket = None
    if settings.app_token:
        socket = SocketConnection(app, settings.app_token)
    endpoint = None
    if settings.signing_secret:
        endpoint = SlackEndpoint(app, SignatureGuard(settings.signing_secret, system_time_us))

    # /readyz and /metrics report on all of the above.
    periodic_tasks = list(list_periodic_tasks(config, services, background))
    worker_checks = _list_worker_checks(periodic_tasks, services, senders)
    token_probe = TokenProbe(sync_client(settings), now_us)
    health = app_health.build_readiness(inbox, socket, services, background, token_probe.problem, worker_checks)
    app_health.register_gauges(metrics, engine, health, background)

    return Container(
        services=services,
        inbox_worker=worker,
        delivery=senders.delivery,
        card_sync=senders.card_sync,
        homes=senders.homes,
        slack=socket,
        web=build_web_app(metrics, health, endpoint),
        metrics=metrics,
        workers=threads.workers,
        rounds=_list_background_threads(services, periodic_tasks),
    )


def _open_thread_pools(cleanup: ExitStack) -> _ThreadPools:
    # They close in reverse order. A command that ends still hands a call to the recorders, so those close last.
    recorders = cleanup.enter_context(ThreadPoolExecutor(RECORDERS, "recorder"))
    workers = cleanup.enter_context(ThreadPoolExecutor(WORKERS, "worker"))
    home_refreshes = ThreadPoolExecutor(REFRESH_WORKERS, "looks")
    cleanup.callback(home_refreshes.shutdown, cancel_futures=True)
    return _ThreadPools(workers, recorders, home_refreshes)


def _build_inbox_worker(
    inbox: store.SqlInbox,
    outbox: store.SqlOutbox,
    services: ApprovalServices,
    senders: _Senders,
    threads: _ThreadPools,
    metrics: Metrics,
) -> InboxWorker:
    """Build the worker. Its callbacks run in its threads, so they reach the senders through the event loop."""
    loop = asyncio.get_running_loop()

    def on_answered(event: Event) -> None:
        """Wake everything for which the command may have left work."""
        metrics.record_command(event)
        for sender in (senders.delivery, senders.card_sync, senders.homes):
            loop.call_soon_threadsafe(sender.news.set)
        services.dispatcher.wake()
        services.lost_steps.wake()
        if services.rollouts:
            services.rollouts.wake()
        loop.call_soon_threadsafe(loop.run_in_executor, threads.recorders, worker.wake)

    def send_progress(interim: Sequence[OutboundMessage]) -> None:
        outbox.put(interim)
        loop.call_soon_threadsafe(senders.delivery.news.set)

    worker = InboxWorker(
        services.handler, inbox, build_replies, on_answered, threads.workers, MAX_CLAIMED, send_progress=send_progress
    )
    return worker


def _list_worker_checks(
    periodic_tasks: Sequence[NamedTask], services: ApprovalServices, senders: _Senders
) -> list[WorkerCheck]:
    checks = [WorkerCheck(periodic.component, periodic.name, periodic.task.last_error) for periodic in periodic_tasks]
    checks.append(WorkerCheck("dispatcher", "Request timers", services.sweep.failures.health_error))
    checks.append(WorkerCheck("channels", "Request cards", senders.card_sync.failures.health_error))
    checks.append(WorkerCheck("channels", "Messages", senders.delivery.failures.health_error))
    checks.append(WorkerCheck("channels", "App Home", senders.homes.failures.health_error))
    return checks


def _list_background_threads(services: ApprovalServices, periodic_tasks: Sequence[NamedTask]) -> tuple[Dispatcher, ...]:
    threads: list[Dispatcher] = [services.dispatcher]
    if services.rollouts:
        threads.append(services.rollouts)
    threads.extend(periodic.task for periodic in periodic_tasks)
    return tuple(threads)
