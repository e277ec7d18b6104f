"""MERGED

Waiting that ends when the bot does: a run is then left to its node, where whoever starts next finds it.

Makes rounds in a thread of its own: every so often, and at once when there is news.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

import structlog

from bot.core.i18n import Text, UserError


class ShutdownRequestedError(Exception):
    """The bot ends; what was waited for is not known."""


@dataclass(frozen=True)
class InterruptibleSleep:
    _ending: threading.Event = field(default_factory=threading.Event)

    def sleep(self, seconds: float) -> None:
        """Raise `Leaving` if the bot ends meanwhile."""
        if self._ending.wait(seconds):
            raise ShutdownRequestedError

    def end(self) -> None:
        self._ending.set()


log = structlog.get_logger()
STUCK_S = 120.0

Job = Callable[[], bool | None]
"""True: there is more to do, so it is called again at once, unless all is to end."""


@dataclass
class PeriodicTask:
    """Each round calls all of *calls*; none that fails keeps the others from being called."""

    calls: tuple[Job, ...]
    every_s: float
    monotonic: Callable[[], float] = time.monotonic
    _news: threading.Event = field(default_factory=threading.Event, init=False)
    _ending: threading.Event = field(default_factory=threading.Event, init=False)
    _thread: threading.Thread | None = field(default=None, init=False)
    _why: Text | None = field(default=None, init=False)
    _begun_at: float = field(default=0.0, init=False)

    def start(self) -> None:
        self._thread = threading.Thread(target=self._loop, name="rounds")
        self._thread.start()

    def wake(self) -> None:
        self._news.set()

    def amiss(self) -> Text | None:
        """Why what it calls is not done now, or None."""
        if self._thread is None or not self._thread.is_alive():
            return ENDED
        return STUCK if self.monotonic() - self._begun_at > STUCK_S + self.every_s else self._why

    def end(self) -> None:
        """Call nothing more; what is under way is not waited for."""
        self._ending.set()
        self._news.set()

    def close(self) -> None:
        self.end()
        if self._thread is not None:
            self._thread.join()

    def _loop(self) -> None:
        while True:
            self._news.clear()
            if self._ending.is_set():  # asked after it was cleared: the last news is that it ends
                return
            self._begun_at = self.monotonic()
            reasons = [self._run_job(call) for call in self.calls]
            self._why = next(filter(None, reasons), None)
            self._news.wait(self.every_s)

    def _run_job(self, call: Job) -> Text | None:
        """Why it was not done, or None."""
        try:
            with suppress(ShutdownRequestedError):
                while not self._ending.is_set() and call():
                    pass
        except UserError as refused:
            log.warning("put off to the next round", why=str(refused))
            return refused.text
        except Exception:
            log.exception("a round stumbled")
            return JOB_FAILED
        return None


ENDED = Text(en="it has ended", fr="c'est terminé")
STUCK = Text(
    en="it has been at the same thing for more than two minutes", fr="même tâche en cours depuis plus de deux minutes"
)
JOB_FAILED = Text(
    en="a mistake in the bot; its log has the reason", fr="une erreur du bot ; son journal en dit la raison"
)
