"""The HTTP side as those outside see it: it stays open while what answers behind it is replaced."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import Any

from starlette.types import ASGIApp, Receive, Scope, Send


@dataclass
class ReloadableApp:
    """*app* answers what comes from now on; set before anything does."""

    app: ASGIApp | None = None
    _under_way: dict[asyncio.Task[Any], ASGIApp] = field(default_factory=dict)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        task, app = asyncio.current_task(), self.app
        assert task is not None  # noqa: S101 - a coroutine that runs has one
        assert app is not None  # noqa: S101 - as promised
        self._under_way[task] = app
        try:
            await app(scope, receive, send)
        finally:
            del self._under_way[task]

    async def drain(self, app: ASGIApp, within_s: float) -> None:
        """Return when *app* has answered all that it was asked."""
        if late := [task for task, its in self._under_way.items() if its is app]:
            await asyncio.wait(late, timeout=within_s)
