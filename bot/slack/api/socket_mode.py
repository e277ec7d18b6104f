"""A Socket Mode connection that reconnects after any failure."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import structlog
from slack_bolt.adapter.socket_mode.aiohttp import AsyncSocketModeHandler
from slack_bolt.async_app import AsyncApp
from slack_sdk.socket_mode.aiohttp import SocketModeClient
from slack_sdk.socket_mode.request import SocketModeRequest
from slack_sdk.web.async_client import AsyncWebClient
from slack_sdk.web.async_slack_response import AsyncSlackResponse

from bot.core.errors import BotError
from bot.core.names import Secret
from bot.slack.api.errors import is_socket_mode_off, parse_failure

log = structlog.get_logger()
WATCH_S = 5.0
SILENT_S = 60.0
PING_S = 10.0
CONNECT_S = 10.0
DRAIN_S = 5.0
DRAIN_GRACE_S = 0.01
_SWITCHED_OFF = "Socket Mode is switched off in the Slack app's settings"


class SocketModeOffError(BotError):
    """Slack would accept the connection, but send nothing over it."""


@dataclass
class SocketConnection:
    """Supervises the SDK's handler and replaces it if it does not recover. `connected` is set on first success."""

    app: AsyncApp
    app_token: Secret
    watch_s: float = WATCH_S
    silent_s: float = SILENT_S
    ping_s: float = PING_S
    connect_s: float = CONNECT_S
    drain_s: float = DRAIN_S
    monotonic: Callable[[], float] = time.monotonic
    connected: asyncio.Event = field(default_factory=asyncio.Event)
    _handler: _Handler | None = None
    _alive_at: float = 0.0
    _is_alive: bool = False
    _why: str = ""
    _is_handed_over: bool = False

    def health_error(self) -> str | None:
        """Return why commands cannot be received, or None."""
        if self._is_alive:
            return None
        return f"Slack is not connected ({self._why})" if self._why else "Slack is not connected"

    async def run(self) -> None:
        """Stay connected until cancelled, then give pending acknowledgements time to finish."""
        try:
            while True:
                await self._watch()
                await asyncio.sleep(self.watch_s)
        finally:
            await asyncio.shield(self._close())

    def take_over(self, previous: SocketConnection) -> None:
        """Keep using the previous socket if it is alive and has the same settings. Call this before `run`.

        Slack uses a socket until it is closed, so closing one can lose a command that is on its way.
        """
        handler = previous._handler
        if handler is None or not previous._is_alive or previous._settings() != self._settings():
            return
        previous._is_handed_over = True
        handler.app = self.app
        self._use(handler)

    def _settings(self) -> tuple[str, str, str | None]:
        return self.app_token.reveal(), self.app.client.base_url, self.app.client.proxy

    async def _watch(self) -> None:
        if self._is_handed_over:
            return
        if self._handler is None:
            await self._open()
            return
        if self._handler.urls.is_switched_off:  # Slack has closed the socket, and the SDK has asked for another
            self._why = _SWITCHED_OFF
            await self._close()
            return
        client = self._handler.client
        self._is_alive = await client.is_connected() and not await client.is_ping_pong_failing()
        if self._is_alive:
            self._alive_at = self.monotonic()
        elif self.monotonic() - self._alive_at > self.silent_s:
            log.warning("Socket Mode connection timed out, reconnecting")
            await self._close()
        else:
            # The SDK would try the same one-time URL for ever; without it, it asks for a new one.
            client.wss_uri = None

    async def _open(self) -> None:
        """Try to connect once. The SDK's own loop would retry a rejected URL forever."""
        handler = _Handler(self.app, self.app_token.reveal(), self.ping_s)
        try:
            async with asyncio.timeout(self.connect_s):
                handler.client.wss_uri = await handler.client.issue_new_wss_url()
                await handler.connect_async()  # type: ignore[no-untyped-call]  # Bolt's
        except BaseException as error:
            await handler.close_async()  # type: ignore[no-untyped-call]  # Bolt's
            if not isinstance(error, Exception):
                raise
            # Slack may be down in any way; the next round tries again.
            self._why = _SWITCHED_OFF if isinstance(error, SocketModeOffError) else parse_failure(error).reason
            log.warning("Slack cannot be reached", reason=self._why)
            return
        self._use(handler)

    def _use(self, handler: _Handler) -> None:
        self._why = ""
        self._handler, self._alive_at, self._is_alive = handler, self.monotonic(), True
        self.connected.set()

    async def _close(self) -> None:
        self._is_alive = False
        if self._handler is not None:
            await self._handler.drain(self.drain_s)
            if not self._is_handed_over:
                await self._handler.close_async()  # type: ignore[no-untyped-call]  # Bolt's
            self._handler = None  # cleared last, so that `run` still closes it after a cancellation


class _UrlClient(AsyncWebClient):
    """The client from which the SDK gets the URL of each connection, also when it reconnects by itself."""

    is_switched_off = False

    async def apps_connections_open(self, *, app_token: str, **kwargs: Any) -> AsyncSlackResponse:
        response = await super().apps_connections_open(app_token=app_token, **kwargs)
        self.is_switched_off = is_socket_mode_off(response.get("response_metadata"))
        if self.is_switched_off:
            raise SocketModeOffError(_SWITCHED_OFF)
        return response


class _Handler(AsyncSocketModeHandler):
    """A Socket Mode handler that tracks unacknowledged envelopes."""

    def __init__(self, app: AsyncApp, app_token: str, ping_s: float) -> None:
        self.urls = _UrlClient(base_url=app.client.base_url, timeout=app.client.timeout, retry_handlers=[])
        self.urls.proxy = app.client.proxy
        super().__init__(app, app_token, web_client=self.urls, ping_interval=ping_s)
        self.client.proxy = app.client.proxy
        self._under_way: set[asyncio.Task[None]] = set()

    async def handle(self, client: SocketModeClient, req: SocketModeRequest) -> None:  # type: ignore[override]  # Bolt's
        task = asyncio.current_task()
        assert task is not None  # noqa: S101 - a coroutine that runs has one
        self._under_way.add(task)
        try:
            await super().handle(client, req)
        finally:
            self._under_way.discard(task)

    async def drain(self, within_s: float) -> None:
        """Wait until all received envelopes are acknowledged, because Slack does not resend them."""
        try:
            async with asyncio.timeout(within_s):
                await asyncio.sleep(DRAIN_GRACE_S)  # let envelopes that were just queued start
                while self._under_way:
                    await asyncio.wait({*self._under_way})
        except TimeoutError:
            log.warning("timeout while waiting for events to be acknowledged", not_acknowledged=len(self._under_way))
