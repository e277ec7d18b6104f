"""Take commands from the inbox, have them handled, and store each result in one transaction."""

from collections.abc import Callable, Sequence
from concurrent.futures import Executor, Future
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from threading import Lock
from typing import Any, Protocol

import structlog

from bot.approvals.messages import InboundCommand, OutboundMessage, about_cluster
from bot.approvals.request import Request
from bot.commands.plans.submission import Submission
from bot.commands.result import Response
from bot.core import progress
from bot.core.events import Event
from bot.core.i18n import Text
from bot.core.identity import User
from bot.core.units import SECOND_US
from bot.services.command_intake import Directory, HandledCommand, store_handled

log = structlog.get_logger()

ReplyRenderer = Callable[[Response, InboundCommand, User], Sequence[OutboundMessage]]
"""Render a response as messages in the user's language."""
InterimWriter = Callable[[Response, InboundCommand], Sequence[OutboundMessage]]
MessageSender = Callable[[Sequence[OutboundMessage]], None]
ReadHook = Callable[..., Any]
"""Lets the interim messages follow a command's reads. The worker only passes it on."""


class Inbox(Protocol):
    """Incoming commands, stored before they are acknowledged."""

    def put(self, *asked: InboundCommand) -> int:
        """Store the commands atomically, skipping known keys. Return how many were new."""

    def take(self, limit: int, *, now_us: int) -> list[InboundCommand]:
        """Claim waiting commands, including those of a dead process, and record `command.received`."""

    def leave(self, asked: InboundCommand) -> None:
        """Give up the claim on an unfinished command."""

    def finish(
        self, asked: InboundCommand, event: Event, messages: Sequence[OutboundMessage], filing: Submission | None = None
    ) -> None:
        """Mark a command as done.

        The same transaction stores its event, its replies, and any new request with its own event and cards.
        If that request has become a duplicate, it stores nothing and raises `DuplicateRequestError`.
        """


class Outbox(Protocol):
    """Outgoing messages, kept across restarts."""

    def due(self, limit: int, *, now_us: int) -> list[OutboundMessage]:
        """Lease the oldest message of each recipient, which preserves their order."""

    def hold(self, message: OutboundMessage, *, now_us: int) -> None:
        """Extend the lease on a message that is still being sent."""

    def previous(self, message: OutboundMessage) -> tuple[OutboundMessage, bool] | None:
        """Return the message before this one in the same thread, and whether its delivery has ended."""

    def sent(self, message: OutboundMessage, *, now_us: int) -> None: ...
    def later(self, message: OutboundMessage, *, due_us: int, why: str) -> None:
        """Schedule a retry."""

    def mark_failed(self, message: OutboundMessage, *, why: str, now_us: int) -> None:
        """Mark a message as undeliverable."""


class Interim(Protocol):
    """The messages that are sent while one command is running. They never stand in for its stored reply."""

    @property
    def track(self) -> ReadHook: ...
    def start(self, waited_s: float) -> None: ...
    def notify(self, notice: Text) -> None: ...
    def close(self) -> None: ...
    def reply_target(self, final: Response) -> InboundCommand:
        """Return the command to reply to, which says whether the reply replaces an interim message."""


class Handler(Protocol):
    """A `CommandIntake`, and the messages around it."""

    @property
    def now_us(self) -> Callable[[], int]: ...
    @property
    def directory(self) -> Directory: ...
    def handle(self, asked: InboundCommand, track: ReadHook) -> HandledCommand: ...
    def prepare_interim(self, command: InboundCommand, write: InterimWriter, send: MessageSender) -> Interim: ...
    def show_duplicate(self, answer: Response, request: Request) -> Response: ...


@dataclass
class InboxWorker:
    """The concurrent consumer of the inbox. Call `wake` after adding a command; a missed call only delays it."""

    handler: Handler
    inbox: Inbox
    write: ReplyRenderer
    answered: Callable[[Event], None]
    pool: Executor
    limit: int = 16
    _under_way: set[Future[None]] = field(default_factory=set)
    _lock: Lock = field(default_factory=Lock)
    _next: Lock = field(default_factory=Lock)
    send_progress: MessageSender = lambda _messages: None

    def wake(self) -> None:
        """Claim commands up to the limit and start them in the pool. Thread-safe."""
        if not self._next.acquire(blocking=False):
            return  # another thread is about to take, and will find the same rows
        with self._lock:
            self._next.release()
            self._under_way = {future for future in self._under_way if not future.done()}
            room = self.limit - len(self._under_way)
            if room <= 0:
                return
            waiting = self.inbox.take(room, now_us=self.handler.now_us())
            self._under_way |= {self._submit(command) for command in waiting}

    def close(self) -> None:
        """Stop claiming commands, leaving the rest to the next worker."""
        with self._lock:
            self.limit = 0

    def _submit(self, command: InboundCommand) -> Future[None]:
        """Queue a command and start its timer, so that it gets a notice even while it waits for a thread."""
        interim = self.handler.prepare_interim(command, self._write_interim, self.send_progress)
        future = self.pool.submit(self._serve, command, interim)
        future.add_done_callback(lambda _future: interim.close())  # also if it is cancelled
        interim.start((self.handler.now_us() - command.at_us) / SECOND_US)
        return future

    def _write_interim(self, answer: Response, command: InboundCommand) -> Sequence[OutboundMessage]:
        return self.write(answer, command, self.handler.directory.who(command.account))

    def _serve(self, command: InboundCommand, interim: Interim) -> None:
        """Process a command and store its replies and event atomically. On failure it stays in the inbox."""
        try:
            with closing(interim), progress.reporting_to(progress.throttled(interim.notify, self.handler.now_us)):
                handled = self.handler.handle(command, interim.track)
            handled = store_handled(handled, partial(self._finish, command, interim), self.handler.show_duplicate)
        except Exception:
            self.inbox.leave(command)
            log.exception("cannot record the command result", **command.names)
        else:
            self.answered(handled.event)

    def _finish(self, command: InboundCommand, interim: Interim, handled: HandledCommand) -> None:
        replies = self.write(handled.answer, interim.reply_target(handled.answer), handled.who)
        messages = [about_cluster(reply, handled.event.cluster) for reply in replies]
        self.inbox.finish(command, handled.event, messages, handled.filing)
