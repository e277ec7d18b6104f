"""Assemble all components for one configuration, without starting them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial

from slack_bolt.async_app import AsyncApp
from slack_sdk.web.async_client import AsyncWebClient
from sqlalchemy import Engine
from starlette.applications import Starlette

from bot import store
from bot.app import health as app_health
from bot.app.factories import base, checkpoints, feeds, monitoring, signing
from bot.app.factories.approvals import ApprovalServices, Dependencies, Dispatcher, build_approval_services
from bot.app.factories.base import Connect
from bot.app.health import BackgroundServices
from bot.app.web.app import SlackEndpoint, build_web_app
from bot.app.web.metrics import Metrics
from bot.app.web.reloadable import ReloadableApp
from bot.app.web.signature import SignatureGuard
from bot.approvals.decisions import BreakGlassPolicy
from bot.approvals.messages import OutboundMessage
from bot.config.loader import Config
from bot.connectors.charts.renderer import ChartRenderer
from bot.core.events import Event
from bot.core.i18n import Language
from bot.services.approval_service import CurrentPolicyView
from bot.services.clock import now_us, system_time_us
from bot.services.inbox_worker import InboxWorker
from bot.slack.api.client import async_client, new_app, sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.api.socket_mode import SocketConnection
from bot.slack.api.token_probe import TokenProbe
from bot.slack.handlers.app_home import HomePublisher, register_home_handler
from bot.slack.handlers.buttons import ButtonHandler, register_button_handlers
from bot.slack.handlers.command_form import CommandFormHandler, register_form_handlers
from bot.slack.handlers.commands import CommandReceiver, register_command_handlers
from bot.slack.handlers.conf_editor import ConfEditor, register_editor_handlers
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.handlers.wizard.controller import Wizard
from bot.slack.handlers.wizard.listeners import register_wizard_handlers
from bot.slack.outbound.card_sync import CardSync
from bot.slack.outbound.delivery import OutboxSender
from bot.slack.outbound.replies import build_replies
from bot.slack.views.home_data import HomeLoader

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
class ThreadPools:
    """Pools for commands (`workers`), inbox writes (`recorders`) and App Home refreshes (`looks`)."""

    workers: ThreadPoolExecutor
    recorders: ThreadPoolExecutor
    looks: Executor


@dataclass(frozen=True)
class Container:
    """The components of one configuration. `rounds` are the background threads."""

    office: ApprovalServices
    desk: InboxWorker
    delivery: OutboxSender
    hanging: CardSync
    homes: HomePublisher
    slack: SocketConnection | None
    web: Starlette
    metrics: Metrics
    workers: Executor
    rounds: tuple[Dispatcher, ...]


def build_container(config: Config, ground: SharedResources, last: ExitStack) -> Container:
    """Build the components and register their cleanup on `last`. Raise `UserError` if a resource is missing."""
    engine, metrics = ground.engine, Metrics()
    ground = replace(ground, inbox=replace(ground.inbox, stamp=signing.build_row_mac(config)))
    clusters = last.enter_context(base.open_clusters(config, ground.connect))
    threads = _thread_pools(last)
    settings = base.slack_settings(config)
    directory = SlackDirectory(sync_client(settings), settings, now_us)
    origin = Dependencies(docket=partial(store.SqlRequestRepository, moved=metrics.record_transition))
    office = build_approval_services(
        config, engine, clusters, base.build_processor(config, clusters), directory, origin
    )
    notary = checkpoints.build_checkpointer(config, engine, office.docket, office.gate.is_open)
    lookout = monitoring.build_health_monitor(config, engine, clusters, office.docket, directory)
    beside = BackgroundServices(
        feeds.build_forwarders(config, engine), lookout, notary, base.oversight_channels(config)
    )
    return _assemble(config, ground, office, threads, beside, metrics)


def _thread_pools(last: ExitStack) -> ThreadPools:
    recorders = last.enter_context(ThreadPoolExecutor(RECORDERS, "recorder"))
    workers = last.enter_context(ThreadPoolExecutor(WORKERS, "worker"))
    looks = ThreadPoolExecutor(REFRESH_WORKERS, "looks")
    last.callback(looks.shutdown, cancel_futures=True)
    return ThreadPools(workers, recorders, looks)


def _background_tasks(office: ApprovalServices, beside: BackgroundServices) -> Iterator[Dispatcher]:
    yield office.dispatcher
    yield office.watch
    yield from feeds.build_tasks(beside.feeders)
    yield from monitoring.build_tasks(beside.lookout)
    yield checkpoints.build_task(beside.notary)


def _assemble(
    config: Config,
    ground: SharedResources,
    office: ApprovalServices,
    threads: ThreadPools,
    beside: BackgroundServices,
    metrics: Metrics,
) -> Container:
    loop, settings, inbox = asyncio.get_running_loop(), base.slack_settings(config), ground.inbox
    client = async_client(settings)
    outbox = store.SqlOutbox(ground.engine)
    delivery = OutboxSender(outbox, client, now_us, office.cards.hung, office.make)
    hanging = _build_card_sync(config, office, client, settings.language)
    homes = _build_app_home(ground.engine, office, beside, client, threads.looks)
    beside.lookout.seen = partial(loop.call_soon_threadsafe, homes.news.set)

    def answered(event: Event) -> None:
        metrics.record_command(event)
        for one in (delivery, hanging, homes):
            loop.call_soon_threadsafe(one.news.set)
        office.dispatcher.wake()
        loop.call_soon_threadsafe(loop.run_in_executor, threads.recorders, desk.wake)

    def send_progress(interim: Sequence[OutboundMessage]) -> None:
        outbox.put(interim)
        loop.call_soon_threadsafe(delivery.news.set)

    desk = InboxWorker(
        office.clerk, inbox, build_replies, answered, threads.workers, MAX_CLAIMED, send_progress=send_progress
    )
    app = new_app(settings, client)
    register_home_handler(app, homes)
    recorder = InboxRecorder(inbox, desk.wake, threads.recorders)
    _register_handlers(
        app,
        office,
        CommandReceiver(recorder, now_us, settings.language, language_of=office.language_of, told=metrics.record_ack),
    )
    slack = SocketConnection(app, settings.app_token) if settings.app_token else None
    door = (
        SlackEndpoint(app, SignatureGuard(settings.signing_secret, system_time_us)) if settings.signing_secret else None
    )
    health = app_health.build_readiness(
        ground.inbox, slack, office, beside, TokenProbe(sync_client(settings), now_us).problem
    )
    app_health.register_gauges(metrics, ground.engine, health, beside)
    web, rounds = build_web_app(metrics, health, door), tuple(_background_tasks(office, beside))
    return Container(office, desk, delivery, hanging, homes, slack, web, metrics, threads.workers, rounds)


def _build_card_sync(config: Config, office: ApprovalServices, client: AsyncWebClient, language: Language) -> CardSync:
    has_glass, today = config.break_glass is not None, CurrentPolicyView(office.people.who, office.clerk.workflow).of
    made = (office.cards, office.docket, client, now_us, language, has_glass, office.language_of, ChartRenderer().png)
    return CardSync(*made, today)


def _build_app_home(
    engine: Engine, office: ApprovalServices, beside: BackgroundServices, client: AsyncWebClient, looks: Executor
) -> HomePublisher:
    docket, group, clerk = office.docket, office.judge.glass_group, office.clerk
    glass = lambda: BreakGlassPolicy(group, docket.unreviewed())  # noqa: E731 - one use
    sights = store.SqlSnapshotRepository(engine, now_us)
    steward = HomeLoader(clerk.workflow, docket, sights, office.audit, office.people.who, glass)
    return HomePublisher(client, steward, sights.changed, beside.lookout.refresh, looks, now_us, clerk.language)


def _register_handlers(app: AsyncApp, office: ApprovalServices, reception: CommandReceiver) -> None:
    """Register the Slack handlers for commands, buttons and forms."""
    flow, who = office.clerk.workflow, office.people.who
    wizard = Wizard(app, reception, flow.actions, office.ask, office.drafts)
    editor, filler = ConfEditor(app, reception, flow, who), CommandFormHandler(app, reception, flow, who)
    register_button_handlers(
        ButtonHandler(app, reception, office.docket, who, office.judge, (wizard.open, editor.open, filler.open))
    )
    register_editor_handlers(editor)
    register_form_handlers(filler)
    register_wizard_handlers(wizard)
    register_command_handlers(app, reception, editor.on_command, filler.on_command, wizard.on_command)
