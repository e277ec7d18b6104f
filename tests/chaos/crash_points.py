"""Where a bot may be killed between a click and the report: before or after each thing that it asks of a port."""

from __future__ import annotations

from multiprocessing.connection import Connection

from bot.store import SqlInbox, SqlRequestRepository
from tests.app.dispatch.nodes import FileNodes
from tests.app.dispatch.worker import WorkerSpec, main
from tests.chaos.crash_injector import CrashInjector, CrashPoint

__all__ = ["NEVER_STARTED", "POINTS", "PORTS", "CrashPoint", "around", "run_until_crash"]

PORTS: dict[str, type] = {
    "take": SqlInbox,
    "finish": SqlInbox,
    "change": SqlRequestRepository,
    "ask": FileNodes,
    "boot_id": FileNodes,
    "start": FileNodes,
    "trace": FileNodes,
}


def around(port: str, *numbers: int) -> list[CrashPoint]:
    return [CrashPoint(port, number, when) for number in numbers for when in ("before", "after")]


# The changes of a request with two steps: 1 the vote, 2 the claim, 3 and 5 the steps begin, 4 and 6 they end, 7 the report.
POINTS = (
    CrashPoint("take", 1, "after"),
    *around("change", 1),
    *around("finish", 1),
    *around("ask", 1),
    *around("change", 2),
    CrashPoint("boot_id", 1, "after"),
    *around("change", 3),
    *around("start", 1),
    *around("trace", 1),
    *around("change", 4, 5),
    *around("start", 2),
    *around("change", 6),
    CrashPoint("ask", 2, "before"),
    *around("change", 7),
)


# Between the row "about to run" and the first remote byte: such a step is proved never to have run, and never will.
NEVER_STARTED = {
    CrashPoint("change", 3, "after"): 0,
    CrashPoint("start", 1, "before"): 0,
    CrashPoint("change", 5, "after"): 1,
    CrashPoint("start", 2, "before"): 1,
}


def run_until_crash(task: WorkerSpec, said: Connection, point: CrashPoint, owner: type) -> None:
    """A bot that kills itself there. *owner*: of the port, which is wrapped in this process: it is the test's own."""
    CrashInjector(point).install(owner)
    main(task, said)
