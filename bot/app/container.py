"""Assemble all components for one configuration, without starting them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from functools import partial

from slack_bolt.async_app import AsyncApp
from slack_sdk.web.async_client import AsyncWebClient
from sqlalchemy import Engine
from starlette.applications import Starlette

from bot import store
from bot.app import health as app_health
from bot.app.factories import base, checkpoints, clock, feeds, monitoring, signing
from bot.app.factories.approvals import ApprovalServices, Dependencies, Dispatcher, build_approval_services
from bot.app.factories.base import Connect
from bot.app.factories.checkpoint_thread import build_checkpoint_thread
from bot.app.factories.overview import build_refresh_task
from bot.app.factories.overview_posts import build_daily_posts
from bot.app.factories.snoozes import build_snooze_handler
from bot.app.health import BackgroundServices, WorkerCheck
from bot.app.web.app import SlackEndpoint, build_web_app
from bot.app.web.metrics import Metrics
from bot.app.web.reloadable import ReloadableApp
from bot.app.web.signature import SignatureGuard
from bot.approvals.messages import OutboundMessage
from bot.approvals.request import Request
from bot.commands import policy
from bot.config.loader import Config
from bot.connectors.charts.renderer import ChartRenderer
from bot.core.events import Event
from bot.core.i18n import Language
from bot.core.names import ClusterName
from bot.core.units import MINUTE_US
from bot.services.approval_service import CurrentPolicyView
from bot.services.clock import now_us, system_time_us
from bot.services.inbox_worker import InboxWorker
from bot.services.periodic import PeriodicTask
from bot.slack.api.client import async_client, new_app, sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.api.socket_mode import SocketConnection
from bot.slack.api.token_probe import TokenProbe
from bot.slack.handlers.app_home import HomePublisher, register_home_handler
from bot.slack.handlers.buttons import ButtonHandler, register_button_handlers
from bot.slack.handlers.command_form import CommandFormHandler, register_form_handlers
from bot.slack.handlers.commands import CommandReceiver, register_command_handlers
from bot.slack.handlers.conf_editor import ConfEditor, register_editor_handlers
from bot.slack.handlers.dry_run import DryRunDetails, register_dry_run_handler
from bot.slack.handlers.guest_search import register_search_handler
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.handlers.wizard.controller import Wizard
from bot.slack.handlers.wizard.listeners import register_wizard_handlers
from bot.slack.outbound.card_sync import CardSync
from bot.slack.outbound.deferred_reports import fill_deferred
from bot.slack.outbound.delivery import OutboxSender
from bot.slack.outbound.replies import build_replies
from bot.slack.views.home_data import HomeLoader

WORKERS = 16
MAX_CLAIMED = 2 * WORKERS  # so that a worker that is done finds the next command at once
RECORDERS = 8
REFRESH_WORKERS = 4  # concurrent cluster refreshes for App Home
_ALERT_UPKEEP_S = 15
_DAILY_POST_CHECK_S = 10


@dataclass(frozen=True)
class SharedResources:
    """The resources that survive a configuration reload."""

    engine: Engine
    inbox: store.SqlInbox
    front: ReloadableApp
    connect: Connect | None = None


@dataclass(frozen=True)
class ThreadPools:
    """Pools for commands (`workers`), inbox writes (`recorders`) and App Home refreshes (`looks`)."""

    workers: ThreadPoolExecutor
    recorders: ThreadPoolExecutor
    looks: Executor


@dataclass(frozen=True)
class Container:
    """The components of one configuration. `rounds` are the background threads."""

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


def build_container(config: Config, resources: SharedResources, last: ExitStack) -> Container:
    """Build the components and register their cleanup on `last`. Raise `UserError` if a resource is missing."""
    engine, metrics = resources.engine, Metrics()
    resources = replace(resources, inbox=replace(resources.inbox, stamp=signing.build_row_mac(config)))
    clusters = last.enter_context(base.open_clusters(config, resources.connect))
    threads = _thread_pools(last)
    settings = base.slack_settings(config)
    directory = SlackDirectory(sync_client(settings), settings, now_us)
    transitions = _Transitions(metrics)
    dependencies = Dependencies(requests=partial(store.SqlRequestRepository, moved=transitions.record))
    services = build_approval_services(
        config, engine, clusters, base.build_processor(config, clusters), directory, dependencies
    )
    checkpointer = checkpoints.build_checkpointer(config, engine, services.requests, services.gate.is_open)
    monitor = monitoring.build_health_monitor(config, engine, clusters, services.requests, directory)
    background = BackgroundServices(
        feeds.build_forwarders(config, engine), monitor, checkpointer, base.oversight_channels(config)
    )
    container = _assemble(config, resources, services, threads, background, metrics)
    transitions.senders += (container.delivery.news, container.card_sync.news)
    return container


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


def _thread_pools(stack: ExitStack) -> ThreadPools:
    recorders = stack.enter_context(ThreadPoolExecutor(RECORDERS, "recorder"))
    workers = stack.enter_context(ThreadPoolExecutor(WORKERS, "worker"))
    refresh_pool = ThreadPoolExecutor(REFRESH_WORKERS, "looks")
    stack.callback(refresh_pool.shutdown, cancel_futures=True)
    return ThreadPools(workers, recorders, refresh_pool)


def _background_tasks(
    config: Config, services: ApprovalServices, background: BackgroundServices
) -> Iterator[tuple[str, str, PeriodicTask]]:
    """Yield each task with its /readyz component and its name. The dispatcher and the rollouts have checks of their own."""
    yield "dispatcher", "Drift checks and reminders", services.watch
    yield "dispatcher", "Unknown outcomes", services.lost_steps
    yield "clock", "Clock check", clock.build_task(config, services.requests)
    yield from (("feeds", "Forwarding", task) for task in feeds.build_tasks(background.forwarders))
    yield from (("watch", "Polling", task) for task in monitoring.build_tasks(background.health_monitor))
    yield from (("watch", "Heartbeat", task) for task in monitoring.build_heartbeat_tasks(background.health_monitor))
    yield "watch", "Alert upkeep", PeriodicTask((background.health_monitor.tend_alerts,), _ALERT_UPKEEP_S)
    if services.overview and services.overview.watched:
        yield "watch", "Updates and failed tasks", build_refresh_task(services.overview)
        if posts := build_daily_posts(config, services.requests.engine, services.overview, now_us):
            jobs = tuple(post.queue_if_due for post in posts)
            yield "watch", "Daily overview", PeriodicTask(jobs, _DAILY_POST_CHECK_S)
    if thread := build_checkpoint_thread(config, services.requests.engine, services.gate.is_open):
        # The delay lets the checkpointer sign first.
        every_s = checkpoints.INTERVAL_S
        yield "anchors", "Daily checkpoint", PeriodicTask((thread.post_if_due,), every_s, start_delay_s=every_s)
    yield "anchors", "Checkpoints", checkpoints.build_task(background.checkpointer)


def _assemble(
    config: Config,
    shared: SharedResources,
    services: ApprovalServices,
    threads: ThreadPools,
    background: BackgroundServices,
    metrics: Metrics,
) -> Container:
    loop, settings, inbox = asyncio.get_running_loop(), base.slack_settings(config), shared.inbox
    client = async_client(settings)
    outbox = store.SqlOutbox(shared.engine)
    fill = partial(fill_deferred, read=services.read_deferred) if services.read_deferred else None
    delivery = OutboxSender(outbox, client, now_us, services.cards.hung, services.make, fill_deferred=fill)
    card_sync = _build_card_sync(config, services, client, settings.language)
    homes = _build_app_home(shared.engine, services, background, client, threads.looks)
    background.health_monitor.seen = partial(loop.call_soon_threadsafe, homes.news.set)

    def answered(event: Event) -> None:
        metrics.record_command(event)
        for sender in (delivery, card_sync, homes):
            loop.call_soon_threadsafe(sender.news.set)
        services.dispatcher.wake()
        services.lost_steps.wake()
        if services.rollouts:
            services.rollouts.wake()
        loop.call_soon_threadsafe(loop.run_in_executor, threads.recorders, worker.wake)

    def send_progress(interim: Sequence[OutboundMessage]) -> None:
        outbox.put(interim)
        loop.call_soon_threadsafe(delivery.news.set)

    worker = InboxWorker(
        services.handler, inbox, build_replies, answered, threads.workers, MAX_CLAIMED, send_progress=send_progress
    )
    app = new_app(settings, client)
    register_home_handler(app, homes)
    recorder = InboxRecorder(inbox, worker.wake, threads.recorders)
    _register_handlers(
        app,
        services,
        homes,
        CommandReceiver(recorder, now_us, settings.language, language_of=services.language_of, told=metrics.record_ack),
    )
    slack = SocketConnection(app, settings.app_token) if settings.app_token else None
    endpoint = (
        SlackEndpoint(app, SignatureGuard(settings.signing_secret, system_time_us)) if settings.signing_secret else None
    )
    periodic = [*_background_tasks(config, services, background)]
    workers = [
        *(WorkerCheck(component, name, task.last_error) for component, name, task in periodic),
        WorkerCheck("dispatcher", "Request timers", services.sweep.failures.health_error),
        WorkerCheck("channels", "Request cards", card_sync.failures.health_error),
        WorkerCheck("channels", "Messages", delivery.failures.health_error),
        WorkerCheck("channels", "App Home", homes.failures.health_error),
    ]
    health = app_health.build_readiness(
        shared.inbox, slack, services, background, TokenProbe(sync_client(settings), now_us).problem, workers
    )
    app_health.register_gauges(metrics, shared.engine, health, background)
    web = build_web_app(metrics, health, endpoint)
    tasks = (services.dispatcher, *filter(None, [services.rollouts]), *(task for _, _, task in periodic))
    return Container(services, worker, delivery, card_sync, homes, slack, web, metrics, threads.workers, tasks)


def _build_card_sync(
    config: Config, services: ApprovalServices, client: AsyncWebClient, language: Language
) -> CardSync:
    has_glass, today = (
        config.break_glass is not None,
        CurrentPolicyView(services.users.who, services.handler.workflow).of,
    )
    return CardSync(
        services.cards,
        services.requests,
        client,
        now_us,
        language,
        has_glass,
        services.language_of,
        today=today,
        name_approvers=services.name_approvers,
        are_logs_open=partial(policy.are_logs_open, rules=services.handler.workflow.rules),
    )


def _build_app_home(
    engine: Engine,
    services: ApprovalServices,
    background: BackgroundServices,
    client: AsyncWebClient,
    refresh_pool: Executor,
) -> HomePublisher:
    repository, handler = services.requests, services.handler
    glass = services.approvals.load_break_glass_policy
    snapshots = store.SqlSnapshotRepository(engine, now_us)
    overview = services.overview
    loader = HomeLoader(
        handler.workflow, repository, snapshots, services.audit, services.users.who, glass, overview=overview
    )

    def changed() -> object:
        return snapshots.changed(), now_us() // MINUTE_US  # an observation also becomes stale without any event

    def refresh(name: ClusterName) -> None:
        background.health_monitor.refresh(name)
        if overview and name not in overview.watched:
            overview.refresh_hourly_facts(name)

    return HomePublisher(client, loader, changed, refresh, refresh_pool, now_us, handler.language)


def _register_handlers(
    app: AsyncApp, services: ApprovalServices, homes: HomePublisher, receiver: CommandReceiver
) -> None:
    """Register the Slack handlers for commands, buttons and forms."""
    flow, who = services.handler.workflow, services.users.who
    wizard = Wizard(app, receiver, services.ask, services.drafts, flow, who)
    editor = ConfEditor(app, receiver, flow, who)
    filler = CommandFormHandler(app, receiver, flow, who, build_snooze_handler(flow, services.requests.engine, now_us))
    register_button_handlers(
        ButtonHandler(
            app,
            receiver,
            services.requests,
            who,
            services.approvals,
            (wizard.open, editor.open, filler.open),
            ChartRenderer().png,
            has_form=lambda line: any(form.has_form(line, "") for form in (wizard, editor, filler)),
            reset_home=homes.reset,
        )
    )
    register_dry_run_handler(app, receiver, DryRunDetails(flow, who, store.SqlOutbox(services.requests.engine).dry_run))
    if services.overview:
        register_search_handler(app, services.overview, who)
    register_editor_handlers(editor)
    register_form_handlers(filler)
    register_wizard_handlers(wizard)
    register_command_handlers(app, receiver, editor.on_command, filler.on_command, wizard.on_command)
