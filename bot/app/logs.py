"""What a process says about itself: on stderr, without a request's body, a secret, or the value of any variable."""

from __future__ import annotations

import json
import logging
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field

import structlog
from structlog.typing import EventDict, Processor

from bot.core.redact import redact

# Their own words repeat a request's body, an address with its ticket, or themselves every second; ours say what happened.
# A level would not do: Bolt gives its loggers the root's.
MUTED_LOGGERS = ("slack_bolt", "slack_sdk", "paramiko", "aiohttp.access", "psycopg.pool")


@dataclass
class RepeatFilter:
    """A warning is said once in *within_s* seconds: a database that is away for an hour would bury all else under it."""

    within_s: float = 60.0
    monotonic: Callable[[], float] = time.monotonic
    _said: dict[str, float] = field(default_factory=dict)

    def __call__(self, _logger: object, method: str, event: EventDict) -> EventDict:
        if method == "warning":
            now, line = self.monotonic(), repr(event)
            self._said = {one: at for one, at in [*self._said.items()] if now - at < self.within_s}
            if line in self._said:
                raise structlog.DropEvent
            self._said[line] = now
        return event


def log_to_stderr(*, as_json: bool = False) -> None:
    """Stdout is for answers. To be called before anything can go wrong. *as_json*: one object a line."""
    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.dev.set_exc_info,
            RepeatFilter(),
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            *(_JSON_RENDERER if as_json else _CONSOLE_RENDERER),
        ],
        logger_factory=lambda *_: structlog.PrintLogger(sys.stderr),
    )
    for name in MUTED_LOGGERS:
        logging.getLogger(name).addHandler(logging.NullHandler())  # instead of the handler of last resort
    logging.getLogger("asyncio").setLevel(logging.ERROR)


def _render_json(_logger: object, _method: str, event: EventDict) -> str:
    """Each value by itself: what takes a secret to the end of its line would take the rest of the object too."""
    return json.dumps({key: one if isinstance(one, int) else redact(str(one)) for key, one in event.items()})


def _text_renderer() -> Callable[[object, str, EventDict], str]:
    # structlog's default prints the local variables of every frame.
    render = structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)
    return lambda logger, method, event: redact(render(logger, method, event))


_CONSOLE_RENDERER: tuple[Processor, ...] = (_text_renderer(),)
_JSON_RENDERER: tuple[Processor, ...] = (structlog.processors.format_exc_info, _render_json)
