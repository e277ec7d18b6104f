"""One configuration at work: built first, then begun, and ended without losing what was taken."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field

from bot.app.container import Container, SharedResources, build_container
from bot.app.factories import checkpoints
from bot.app.factories.approvals import Dispatcher
from bot.config.loader import Config
from bot.core.i18n import UserError
from bot.services.clock import now_us

TICK_S = 2.0  # for what another process left behind
FLUSH_TIMEOUT_S = 3.0
ACK_GRACE_S = 5.0  # Slack waits for 3 s


@dataclass
class Instance:
    """*last* closes what its parts opened. *failed* is called when one of them ends by itself."""

    config: Config
    ground: SharedResources
    parts: Container
    last: ExitStack
    failed: Callable[[], None]
    _tasks: dict[str, asyncio.Task[None]] = field(default_factory=dict)
    _rounds: list[Dispatcher] = field(default_factory=list)

    @classmethod
    def build(cls, config: Config, ground: SharedResources, failed: Callable[[], None]) -> Instance:
        """Nothing is begun yet. Raise `Refused` if something is not where the configuration says."""
        with ExitStack() as last:
            parts = build_container(config, ground, last)
            return cls(config, ground, parts, last.pop_all(), failed)

    def open(self) -> None:
        """Take commands, and answer them."""
        parts = self.parts
        self.ground.front.app = parts.web
        work = {"delivery": parts.delivery.run(), "hanging": parts.hanging.run(), "homes": parts.homes.run()}
        work |= {"tick": self._tick()}
        work |= {"slack": parts.slack.run()} if parts.slack else {}
        self._tasks = {name: asyncio.create_task(one) for name, one in work.items()}
        for task in self._tasks.values():
            task.add_done_callback(self._on_task_done)

    @property
    def connected(self) -> asyncio.Event:
        """Set once Slack was reached; at once where it is Slack that calls."""
        return self.parts.slack.connected if self.parts.slack else _set_event()

    async def run(self) -> None:
        """Have approved requests run, and make all other rounds."""
        await asyncio.to_thread(self._start_tasks)

    async def stop_background_tasks(self) -> None:
        """Begin no other round, run and sign nothing more: what runs is left to its node, and who runs requests next follows
        it there. Only that is waited for; another's feeds and watches may work beside what is left of these.
        """
        self._stop_tasks()
        dispatcher, *_, notary = self.parts.rounds
        # Who signs by a key of before would take checkpoints by the next one for forged, and say so.
        await asyncio.gather(asyncio.to_thread(dispatcher.close), asyncio.to_thread(notary.close))

    async def shut_down(self) -> None:
        """Take nothing new, finish what was taken, and say so. Raise what a part failed with."""
        for task in self._tasks.values():
            task.remove_done_callback(self._on_task_done)
        self._stop_tasks()
        if self._tasks:
            await self._stop_accepting()
        await asyncio.gather(asyncio.to_thread(self._join_tasks), asyncio.to_thread(self.parts.workers.shutdown))
        if self._tasks:
            await self._flush_messages()
        for task in self._tasks.values():
            task.cancel()
        ends = await asyncio.gather(*self._tasks.values(), return_exceptions=True)
        await asyncio.to_thread(self.last.close)
        for end in ends:
            if isinstance(end, Exception):
                raise end

    def _on_task_done(self, _task: asyncio.Task[None]) -> None:
        self.failed()

    async def _stop_accepting(self) -> None:
        """What is being acknowledged gets its time."""
        await self.ground.front.drain(self.parts.web, ACK_GRACE_S)
        if "slack" in self._tasks:
            self._tasks["slack"].cancel()
            await asyncio.wait([self._tasks["slack"]])
        await asyncio.to_thread(self.parts.desk.close)  # it waits for who takes from a database that may be busy

    async def _flush_messages(self) -> None:
        """Those of the commands that were just finished, and the cards that are being put up: cut off, they would come twice.

        What Slack does not take in time waits in the database.
        """
        self.parts.delivery.close()
        self.parts.hanging.close()
        with suppress(TimeoutError):
            async with asyncio.timeout(FLUSH_TIMEOUT_S):
                await asyncio.wait([self._tasks["delivery"]])
                await self.parts.delivery.send_due()
                await asyncio.wait([self._tasks["hanging"]])

    async def _tick(self) -> None:
        while True:
            with suppress(UserError):  # a database that cannot be read or written now; /readyz says so
                await asyncio.to_thread(self.ground.inbox.beat, now_us=now_us())
                await asyncio.to_thread(self.parts.desk.wake)
            await asyncio.sleep(TICK_S)

    def _start_tasks(self) -> None:
        """Where the database is in doubt nothing may be changed: that is recorded, and said where people read of it."""
        office = self.parts.office
        if reason := office.gate.reason():
            checkpoints.report_untrusted_database(self.config, self.ground.engine, reason)
        else:
            office.sweep.supersede_on_policy_change()
        for one in self.parts.rounds:
            one.start()
            self._rounds.append(one)

    def _stop_tasks(self) -> None:
        """All are told before any is waited for: else one begins another look meanwhile."""
        for one in self._rounds:
            one.end()

    def _join_tasks(self) -> None:
        while self._rounds:
            self._rounds.pop(0).close()


def _set_event() -> asyncio.Event:
    event = asyncio.Event()
    event.set()
    return event
