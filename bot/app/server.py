"""The main loop of `serve`: startup, configuration reloads and graceful shutdown."""

import asyncio
import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager, suppress
from threading import Thread

import structlog
from sqlalchemy import Engine

from bot import store
from bot.app import heap
from bot.app.container import SharedResources
from bot.app.factories import base, database
from bot.app.factories.base import Connect
from bot.app.finding_traits import load_finding_traits
from bot.app.instance import Instance
from bot.app.leavers import find_leavers, list_remaining_access
from bot.app.schema_watch import build_stopped_app, watch_schema
from bot.app.setup_changes import last_setup_change, watch_setup_changes
from bot.app.signals import ProcessSignals, wait_for_any
from bot.app.web.app import build_server
from bot.app.web.reloadable import ReloadableApp
from bot.commands.policy import OPT_INS, RISKS
from bot.config.loader import Config, ConfigError, database_url
from bot.config.open_changes import check_open_changes
from bot.core.action import Finding
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.core.wording.slash_command import set_slash_command
from bot.services.clock import advance_to, now_us
from bot.slack.api.check import NO_ANSWER, check_tokens
from bot.slack.api.client import sync_client
from bot.store.admin.migrate import detect_schema_change
from bot.store.db.engine import parse_url

with suppress(ImportError):  # needs the bmc extra; loaded now, because an upgrade replaces the files
    import bot.connectors.bmc.redfish  # noqa: F401

log = structlog.get_logger()
RETRY_RELOAD_S = 60.0
EXECUTOR_THREADS = 32  # default executor size; forms waiting on a hung node must not starve replies


async def serve(
    config: Config,
    ready: Callable[[int], None],
    connect: Connect | None = None,
    again: Callable[[], Config] | None = None,
    *,
    warn_if_open: bool = True,
) -> None:
    """Run until SIGINT or SIGTERM. `ready` receives the HTTP port; `again` reloads the configuration.

    The bot reloads on SIGHUP and after `init` records a change. If the schema changes, it stops working, releases
    the database and reports that on /readyz.
    `warn_if_open` logs at startup if any workspace member can request or approve changes.

    Raises:
        UserError: The port or the database is unavailable.
    """
    _load_deferred_code()
    set_slash_command(config.slack.command)
    signals, read = ProcessSignals.install(), again or (lambda: config)
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(EXECUTOR_THREADS, "beside"))
    async with AsyncExitStack() as stack:
        stack.callback(asyncio.create_task(heap.keep_trimmed()).cancel)
        listening = stack.enter_context(_listen(config))
        working = await stack.enter_async_context(AsyncExitStack())
        engine = working.enter_context(_open_database(config, lambda: config))
        ledger = store.SqlLedger(engine, now_us)
        watch = watch_setup_changes(ledger, last_setup_change(ledger), lambda: read() != config, signals.change.set)
        working.callback(asyncio.create_task(watch).cancel)
        schema_change = asyncio.create_task(watch_schema(engine, signals.stop.set))
        working.callback(schema_change.cancel)
        bot = Instance.build(
            config, SharedResources(engine, store.SqlInbox(engine, now_us), ReloadableApp(), connect), signals.stop.set
        )
        working.push_async_callback(lambda: bot.shut_down())  # noqa: PLW0108 - a reload replaces `bot`
        _log_warnings(config.warnings)
        if warn_if_open:
            _warn_about_open_changes(config)
        await bot.run()
        bot.open()
        async with _serve_http(bot.resources.front, listening, signals):
            is_announced = False
            while await signals.wait_and_continue(*([] if is_announced else [bot.connected])):
                if not signals.consume_reload():
                    ready(listening.getsockname()[1])
                    is_announced = True
                elif new := await _try_reload(bot, read, lambda: signals.reload_later(RETRY_RELOAD_S)):
                    old, bot, config = bot, new, new.config
                    set_slash_command(config.slack.command)
                    _log_warnings(new.config.warnings)
                    _warn_about_open_changes(new.config)
                    await _replace(old, new, signals)
            if schema_change.done():
                # Exiting would only start a loop of restarts, and leave /readyz unable to say why.
                bot.resources.front.app = build_stopped_app(schema_change.result())
                await working.aclose()
                log.info("all work has stopped; only the HTTP endpoints answer")
                await signals.terminate.wait()


def _warn_about_open_changes(config: Config) -> None:
    _log_warnings(check_open_changes(config, RISKS, OPT_INS))


def _log_warnings(findings: Iterable[Finding]) -> None:
    for finding in findings:
        log.warning(finding.text.render("en"), code=finding.code, fix=finding.fix and finding.fix.render("en"))


@asynccontextmanager
async def _serve_http(front: ReloadableApp, listening: socket.socket, signals: ProcessSignals) -> AsyncIterator[None]:
    """Serve HTTP, finishing the pending requests on exit."""
    http = build_server(front)
    serving = asyncio.create_task(http.serve(sockets=[listening]))
    serving.add_done_callback(lambda _task: signals.stop.set())
    try:
        yield
    finally:
        http.should_exit = True
        await serving


def _load_deferred_code() -> None:
    """Import now what would be imported on first use, because an upgrade replaces the files."""
    load_finding_traits()
    for name in store.__all__:
        getattr(store, name)


async def _try_reload(bot: Instance, read: Callable[[], Config], retry: Callable[[], None]) -> Instance | None:
    """Return an unstarted instance for the new configuration, or record why it was rejected and return None.

    If only an outage of Slack is in the way, it calls `retry`. A rejected configuration can still turn changes off.
    """
    try:
        return await _build_instance(bot, read)
    except ConfigError as bad:
        reasons = bad.mistakes
    except UserError as refused:
        reasons = (refused.text,)
        if refused.text.code == NO_ANSWER.code:
            retry()
    except Exception:
        log.exception("unexpected error while reloading the config")
        reasons = (INTERNAL_ERROR,)
    bot.parts.metrics.record_config_load(succeeded=False)
    await asyncio.to_thread(_record_refused, bot.resources.engine, [reason.render("en") for reason in reasons])
    return await _fall_back_to_read_only(bot, read)


async def _fall_back_to_read_only(bot: Instance, read: Callable[[], Config]) -> Instance | None:
    """Apply only `read_only`, since `init` and `check` tell the administrator that changes are off."""
    is_wanted = False
    with suppress(Exception):  # the reload has just reported it
        is_wanted = (await asyncio.to_thread(read)).read_only
    if bot.config.read_only or not is_wanted:
        return None
    # An error here ends the process rather than leave changes on.
    new = await _build_recorded(bot, bot.config.model_copy(update={"read_only": True}))
    new.parts.metrics.record_config_load(succeeded=False)
    return new


async def _build_instance(bot: Instance, read: Callable[[], Config]) -> Instance:
    """Build and record a new configuration. Raise `UserError` if it is unusable or cannot be recorded."""
    config = await asyncio.to_thread(read)
    await asyncio.to_thread(_require_usable, bot, config)
    if await asyncio.to_thread(read) != config:
        raise UserError(UNFINISHED)
    return await _build_recorded(bot, config)


async def _build_recorded(bot: Instance, config: Config) -> Instance:
    with ExitStack() as unless_recorded:
        new = Instance.build(config, bot.resources, bot.failed)
        unless_recorded.callback(new.last.close)
        await asyncio.to_thread(_record_config, bot.resources.engine, config)
        unless_recorded.pop_all()
    return new


def _record_config(engine: Engine, config: Config) -> None:
    before = store.record_config_changes(engine, base.config_snapshot(config), now_us)
    if leavers := find_leavers(before, config):
        # Slack may be slow, and neither a start nor a stop should wait for a warning.
        Thread(target=_warn_about_leavers, args=(config, leavers), name="leavers", daemon=True).start()


def _warn_about_leavers(config: Config, leavers: Iterable[str]) -> None:
    for person in leavers:
        for line in list_remaining_access(config, person):
            log.warning(
                "removed from a group, but may still have access",
                person=person,
                access=line.render("en"),
                code=line.code,
            )


def _require_usable(bot: Instance, new: Config) -> None:
    """Raise `UserError` for changes that need a restart and for tokens that Slack rejects."""
    # Compare with the engine's URL, since the file that the old configuration refers to may have changed.
    if (bot.config.http, bot.resources.engine.url) != (new.http, parse_url(database_url(new))):
        raise UserError(RESTART)
    settings = base.slack_settings(new)
    for finding in check_tokens(sync_client(settings), settings):
        raise UserError(finding.text)


def _record_refused(engine: Engine, why: list[str]) -> None:
    log.error("config reload failed; keeping the previous config", reason=why)
    with suppress(UserError):  # database outage; already logged
        event = Event(EventType.CONFIG_REFUSED, "bot", outcome="refused", detail={"why": [*why]})
        store.SqlLedger(engine, now_us).record(event)


async def _replace(old: Instance, new: Instance, signals: ProcessSignals) -> None:
    """Hand over to a new instance.

    If the socket cannot be reused, both accept commands briefly. Only one runs requests at a time, and the new one
    checks late approvals against its own policy.
    """
    try:
        if new.parts.slack and old.parts.slack:
            new.parts.slack.take_over(old.parts.slack)
        new.open()
        await old.stop_background_tasks()
        await start_when_database_ready(new.run, signals.stop)
        # A fallback to read-only may have a rejected token, so the next reload must not wait for its connection.
        await wait_for_any(signals.stop, new.connected, *([signals.change] if new.config.read_only else []))
    finally:
        await old.shut_down()
    if not signals.stop.is_set():
        log.info("config reloaded")


async def start_when_database_ready(
    run: Callable[[], Awaitable[None]], stop: asyncio.Event, again_s: float = 1.0
) -> None:
    """Retry `run` until the database responds: the reload is already recorded and the old dispatcher stopped."""
    while not stop.is_set():
        try:
            await run()
            break
        except UserError as refused:
            log.warning("config reload is waiting for the database", reason=refused.text.render("en"))
        with suppress(TimeoutError):
            await asyncio.wait_for(stop.wait(), again_s)


@contextmanager
def _open_database(config: Config, current: Callable[[], Config] | None) -> Iterator[Engine]:
    """Open the database and record the bot's start and stop in the ledger. `current` follows reloads."""
    engine = store.open_checked_engine(database_url(config))
    advance_to(store.earliest_time_us(engine))
    ledger = store.SqlLedger(engine, now_us)
    try:
        with _exclusive_access(engine):
            store.require_not_moved(engine)
            _record_config(engine, config)
            ledger.record(Event(EventType.BOT_STARTED, "bot", detail={"clusters": [*sorted(config.clusters)]}))
            yield engine
            if not detect_schema_change(engine):  # another version's audit log may have other rules
                ledger.record(Event(EventType.BOT_STOPPED, "bot"))
                database.anchor_new_events(current() if current else config, engine)
    finally:
        engine.dispose()


@contextmanager
def _exclusive_access(engine: Engine) -> Iterator[None]:
    """On SQLite, take the process lock and release the claims of a killed predecessor."""
    lock = store.ProcessLock.of(engine)
    if lock is None:
        yield
        return
    with lock.held():
        store.release_claims(engine)
        yield


def _listen(config: Config) -> socket.socket:
    http = config.http
    try:
        return socket.create_server((http.host, http.port))
    except OSError as error:
        raise UserError(NO_PORT.format(host=http.host, port=http.port, reason=error.strerror)) from None


RESTART = Text("changing [http] or database.url requires a restart")
UNFINISHED = Text("the config changed during validation. Finish writing it, then reload again")
INTERNAL_ERROR = Text("internal error; see the bot's log")
NO_PORT = Text(
    "Cannot listen on {host}, port {port} ({reason}). Stop the process using it (ss -ltnp), or change "
    "http.host or http.port."
)
