"""Messages sent while a command is still running: a preliminary result, a working notice, progress notices."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from threading import Event, Lock, Thread

import structlog

from bot.approvals.messages import SLASH_COMMAND, InboundCommand, OutboundMessage
from bot.commands.reads.gather import FactCollector
from bot.commands.result import Response
from bot.core import progress
from bot.core.i18n import Text, UserError
from bot.services.read_tracker import ReadTracker

log = structlog.get_logger()
PRELIMINARY_AFTER_S = 0.9  # Leaves time to deliver it within 1.5 s.
POLL_S = 0.1


@dataclass
class InterimMessages:
    """The interim messages of one command. None is queued after `close`."""

    command: InboundCommand
    write: Callable[[Response, InboundCommand], Sequence[OutboundMessage]]
    send: Callable[[Sequence[OutboundMessage]], None]
    _tracker: ReadTracker | None = None
    _has_sent: bool = False
    _closed: Event = field(default_factory=Event)
    _lock: Lock = field(default_factory=Lock)

    def start(self, waited_s: float) -> None:
        """Start the timer for a command that arrived `waited_s` ago."""
        # After a restart a command is old at once, but may still finish quickly.
        started = time.monotonic() - min(max(waited_s, 0), PRELIMINARY_AFTER_S / 2)
        Thread(target=self._run, args=(started,), name="interim", daemon=True).start()

    def track(self, collector: FactCollector, answer: Callable[[FactCollector], Response]) -> FactCollector:
        """Return a collector whose reads also feed the preliminary result."""
        self._tracker = tracker = ReadTracker(collector, answer)
        return replace(collector, nodes=tracker)

    def notify(self, notice: Text) -> None:
        """Send a progress notice. There can be many, so they do not spend the five uses of the response_url."""
        self._send(Response(self.command.line, message=notice), reply_url="")

    def close(self) -> None:
        with self._lock:
            self._closed.set()

    def reply_target(self, final: Response) -> InboundCommand:
        """Return the command to reply to, marked to replace the interim message where that is safe.

        A button's response_url would replace the message with the button. A slash command's can replace nothing else,
        though Slack may add a new message instead (ARCHITECTURE.md, Decisions).
        """
        is_public = final.report is not None and final.report.is_public
        if self._has_sent and self.command.key.startswith(SLASH_COMMAND) and not is_public:
            return replace(self.command, replaces=True)
        return self.command

    def _run(self, started: float) -> None:
        self._closed.wait(started + PRELIMINARY_AFTER_S - time.monotonic())
        try:
            while not self._closed.is_set():
                if answer := self._preliminary_answer():
                    self._send(answer, self.command.reply_url)
                    return
                if not self._has_sent and time.monotonic() - started >= progress.WORKING_AFTER_S:
                    self._send(Response(self.command.line, message=progress.WORKING), self.command.reply_url)
                self._closed.wait(POLL_S)
        except UserError as refused:
            log.warning("interim message not sent", **self.command.names, reason=str(refused))
        except Exception:
            log.exception("interim message not sent", **self.command.names)

    def _preliminary_answer(self) -> Response | None:
        """Return the answer so far. If the action fails on incomplete facts, fall back to the working notice."""
        try:
            return self._tracker.preliminary_answer() if self._tracker else None
        except Exception:
            log.exception("preliminary result failed", **self.command.names)
            self._tracker = None
            return None

    def _send(self, answer: Response, reply_url: str) -> None:
        # Writing can wait for Slack, to learn the user's language. `close` must not wait for that.
        messages = self.write(replace(answer, is_interim=True), replace(self.command, reply_url=reply_url))
        with self._lock:
            if not self._closed.is_set():
                self.send(messages)
                self._has_sent = True
