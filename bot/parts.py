"""All that works under one configuration, put together of the real parts; nothing of it is started here."""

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

from bot import feeding, notarizing, observing, seals, store, watching, wiring
from bot.approving import Approving, Dispatcher, Origin, approving
from bot.config import Config
from bot.decide import Glass
from bot.desk import Desk
from bot.event import Event
from bot.judge import Today
from bot.message import Letter
from bot.observing import Beside
from bot.pictures.drawings import Drawings
from bot.slack.app import Reception, listen
from bot.slack.blocks import letters
from bot.slack.clicks import Counter, listen_to_clicks
from bot.slack.client import async_client, new_app, sync_client
from bot.slack.delivery import Delivery
from bot.slack.editing import Editor, listen_to_edits
from bot.slack.filler import Filler, listen_to_filling
from bot.slack.hanging import Hanging
from bot.slack.homes import Homes, listen_to_homes
from bot.slack.household import Steward
from bot.slack.people import SlackDirectory
from bot.slack.recorder import Recorder
from bot.slack.socket import Socket
from bot.slack.token_probe import TokenProbe
from bot.slack.wizard.listening import listen_to_wizard
from bot.slack.wizard.wizard import Wizard
from bot.steady import machine_us, now_us
from bot.text import Language
from bot.web.app import Door, web_app
from bot.web.front import Front
from bot.web.guard import Guard
from bot.web.metrics import Metrics
from bot.wiring import Connect

WORKERS = 16
TAKEN_MAX = 2 * WORKERS  # so that a worker that is done finds the next command at once
RECORDERS = 8
LOOKS = 4  # at clusters, at once, for who opened App Home


@dataclass(frozen=True)
class Ground:
    """What stays as it is whatever the configuration becomes."""

    engine: Engine
    inbox: store.SqlInbox
    front: Front
    connect: Connect | None = None


@dataclass(frozen=True)
class Threads:
    """*looks*: where clusters are looked at for who opened App Home."""

    workers: ThreadPoolExecutor
    recorders: ThreadPoolExecutor
    looks: Executor


@dataclass(frozen=True)
class Parts:
    """*rounds*: what works beside the loop until it is closed."""

    office: Approving
    desk: Desk
    delivery: Delivery
    hanging: Hanging
    homes: Homes
    slack: Socket | None
    web: Starlette
    metrics: Metrics
    workers: Executor
    rounds: tuple[Dispatcher, ...]


def put_together(config: Config, ground: Ground, last: ExitStack) -> Parts:
    """*last* closes what was opened. Raise `Refused` if something is not where the configuration says."""
    engine, metrics = ground.engine, Metrics()
    ground = replace(ground, inbox=replace(ground.inbox, stamp=seals.stamp(config)))
    clusters = last.enter_context(wiring.clusters(config, ground.connect))
    threads = _threads(last)
    settings = wiring.slack_settings(config)
    directory = SlackDirectory(sync_client(settings), settings, now_us)
    origin = Origin(docket=partial(store.SqlDocket, moved=metrics.moved))
    office = approving(config, engine, clusters, wiring.workflow(config, clusters), directory, origin)
    notary = notarizing.notary(config, engine, office.docket, office.gate.is_open)
    lookout = watching.lookout(config, engine, clusters, office.docket, directory)
    beside = Beside(feeding.feeders(config, engine), lookout, notary, wiring.watchful(config))
    return _parts(config, ground, office, threads, beside, metrics)


def _threads(last: ExitStack) -> Threads:
    recorders = last.enter_context(ThreadPoolExecutor(RECORDERS, "recorder"))
    workers = last.enter_context(ThreadPoolExecutor(WORKERS, "worker"))
    looks = ThreadPoolExecutor(LOOKS, "looks")
    last.callback(looks.shutdown, cancel_futures=True)
    return Threads(workers, recorders, looks)


def _rounds(office: Approving, beside: Beside) -> Iterator[Dispatcher]:
    yield office.dispatcher
    yield office.watch
    yield from feeding.rounds(beside.feeders)
    yield from watching.rounds(beside.lookout)
    yield notarizing.rounds(beside.notary)


def _parts(
    config: Config, ground: Ground, office: Approving, threads: Threads, beside: Beside, metrics: Metrics
) -> Parts:
    loop, settings, inbox = asyncio.get_running_loop(), wiring.slack_settings(config), ground.inbox
    client = async_client(settings)
    outbox = store.SqlOutbox(ground.engine)
    delivery = Delivery(outbox, client, now_us, office.cards.hung, office.make)
    hanging = _hanging(config, office, client, settings.language)
    homes = _homes(ground.engine, office, beside, client, threads.looks)
    beside.lookout.seen = partial(loop.call_soon_threadsafe, homes.news.set)

    def answered(event: Event) -> None:
        metrics.done(event)
        for one in (delivery, hanging, homes):
            loop.call_soon_threadsafe(one.news.set)
        office.dispatcher.wake()
        loop.call_soon_threadsafe(loop.run_in_executor, threads.recorders, desk.wake)

    def send_progress(interim: Sequence[Letter]) -> None:
        outbox.put(interim)
        loop.call_soon_threadsafe(delivery.news.set)

    desk = Desk(office.clerk, inbox, letters, answered, threads.workers, TAKEN_MAX, send_progress=send_progress)
    app = new_app(settings, client)
    listen_to_homes(app, homes)
    recorder = Recorder(inbox, desk.wake, threads.recorders)
    _hear(
        app, office, Reception(recorder, now_us, settings.language, language_of=office.language_of, told=metrics.acked)
    )
    slack = Socket(app, settings.app_token) if settings.app_token else None
    door = Door(app, Guard(settings.signing_secret, machine_us)) if settings.signing_secret else None
    health = observing.health(ground.inbox, slack, office, beside, TokenProbe(sync_client(settings), now_us).problem)
    observing.observe(metrics, ground.engine, health, beside)
    web, rounds = web_app(metrics, health, door), tuple(_rounds(office, beside))
    return Parts(office, desk, delivery, hanging, homes, slack, web, metrics, threads.workers, rounds)


def _hanging(config: Config, office: Approving, client: AsyncWebClient, language: Language) -> Hanging:
    has_glass, today = config.break_glass is not None, Today(office.people.who, office.clerk.workflow).of
    made = (office.cards, office.docket, client, now_us, language, has_glass, office.language_of, Drawings().png)
    return Hanging(*made, today)


def _homes(engine: Engine, office: Approving, beside: Beside, client: AsyncWebClient, looks: Executor) -> Homes:
    docket, group, clerk = office.docket, office.judge.glass_group, office.clerk
    glass = lambda: Glass(group, docket.unreviewed())  # noqa: E731 - one use
    sights = store.SqlSights(engine, now_us)
    steward = Steward(clerk.workflow, docket, sights, office.audit, office.people.who, glass)
    return Homes(client, steward, sights.changed, beside.lookout.freshen, looks, now_us, clerk.language)


def _hear(app: AsyncApp, office: Approving, reception: Reception) -> None:
    """Commands, clicks and what is typed into forms."""
    flow, who = office.clerk.workflow, office.people.who
    wizard = Wizard(app, reception, flow.actions, office.ask, office.drafts)
    editor, filler = Editor(app, reception, flow, who), Filler(app, reception, flow, who)
    listen_to_clicks(Counter(app, reception, office.docket, who, office.judge, (wizard.open, editor.open, filler.open)))
    listen_to_edits(editor)
    listen_to_filling(filler)
    listen_to_wizard(wizard)
    listen(app, reception, editor.opened, filler.typed, wizard.opened)
