"""POST /slack/events, GET /healthz, /readyz, /metrics."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import structlog
import uvicorn
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest
from slack_bolt.adapter.starlette.async_handler import AsyncSlackRequestHandler
from slack_bolt.async_app import AsyncApp, AsyncBoltContext
from slack_bolt.request.async_internals import build_async_context
from slack_bolt.request.internals import parse_body
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp

from bot.app.web.health import Health
from bot.app.web.metrics import Metrics
from bot.app.web.signature import SignatureGuard

log = structlog.get_logger()


@dataclass(frozen=True)
class SlackEndpoint:
    """The Bolt app and the signature check in front of it."""

    bolt: AsyncApp
    guard: SignatureGuard


def build_web_app(metrics: Metrics, health: Callable[[], Health], door: SlackEndpoint | None) -> Starlette:
    """Build the ASGI app. `health` may block. `door` is None in Socket Mode."""

    async def healthz(_request: Request) -> Response:
        return PlainTextResponse("ok")

    async def readyz(_request: Request) -> Response:
        status = await run_in_threadpool(health)
        return PlainTextResponse(str(status), 200 if status.is_ready else 503)

    async def numbers(_request: Request) -> Response:
        body = await run_in_threadpool(generate_latest, metrics.registry)  # some of them ask the database
        return Response(body, media_type=CONTENT_TYPE_LATEST)

    routes = [Route("/healthz", healthz), Route("/readyz", readyz), Route("/metrics", numbers)]
    return Starlette(routes=[*routes, *([_slack_route(door)] if door else [])])


def build_server(app: ASGIApp) -> uvicorn.Server:
    """Build a server that is given its socket and runs until `should_exit` is set."""
    return _Server(
        uvicorn.Config(app, lifespan="off", log_config=None, access_log=False, ws="none", timeout_graceful_shutdown=5)
    )


class _Server(uvicorn.Server):
    @contextmanager
    def capture_signals(self) -> Iterator[None]:
        """Leave signal handling to the application."""
        yield


async def _require_parsable(request: Request) -> None:
    """Raise what Bolt's parser would. Bolt itself passes that to the error handler, which answers with 200."""
    content_type = request.headers.get("content-type", "").partition(";")[0]
    body = await request.body()
    build_async_context(AsyncBoltContext(), parse_body(body.decode(), content_type))


def _slack_route(endpoint: SlackEndpoint) -> Route:
    handler = AsyncSlackRequestHandler(endpoint.bolt)

    async def events(request: Request) -> Response:
        refusal = await endpoint.guard.intercept(request)
        if refusal is not None:
            return refusal
        try:
            await _require_parsable(request)
            return await handler.handle(request)
        except Exception as error:  # noqa: BLE001 - Bolt raises many types for malformed payloads
            log.warning("malformed request with a valid signature", error=type(error).__name__)
            return PlainTextResponse("malformed request", 400)

    return Route("/slack/events", events, methods=["POST"])
