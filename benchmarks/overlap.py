"""How much a held change on an unrelated guest delays a start or a recovery, and a lone start against a release."""

from collections.abc import Callable, Iterator
from contextlib import nullcontext
from itertools import count
from statistics import median

from benchmarks.dispatching_bot import dispatching_bot
from benchmarks.figure import Figure
from benchmarks.release import LIMIT_RATIO, RELEASE, exported
from benchmarks.turns import ROOT, take_turns, worker
from bot.app.logs import log_to_stderr
from tests.store.postgres import running_postgres

_HELD, _START, _RECOVER = "guest shutdown 100", "guest start 300", "recover pve02"
_ROUNDS = 9
_LONE_ROUNDS = 20


def run() -> Iterator[Figure]:
    yield from sqlite()
    yield from postgres()


def sqlite() -> Iterator[Figure]:
    log_to_stderr()
    yield from _compare_with_idle("SQLite", lambda: "")
    yield _compare_with_release()


def postgres() -> Iterator[Figure]:
    log_to_stderr()
    with running_postgres() as server:
        urls = (server.new(f"overlap{number}") for number in count())
        yield from _compare_with_idle("PostgreSQL", lambda: next(urls))


def _compare_with_idle(database: str, new_url: Callable[[], str]) -> Iterator[Figure]:
    idle, busy = [], []
    for _ in range(_ROUNDS):
        idle.append(_time_changes(new_url(), is_busy=False))
        busy.append(_time_changes(new_url(), is_busy=True))
    for name in ("start", "recover"):
        idle_s = median(times[name] for times in idle)
        busy_s = median(times[name] for times in busy)
        note = f"{busy_s * 1000:.0f} ms against {idle_s * 1000:.0f} ms"
        yield Figure(f"overlap: {name} beside a held change against idle, {database}", busy_s / idle_s, "x", 1.5, note)


def _time_changes(url: str, *, is_busy: bool) -> dict[str, float]:
    """Use a new cluster and database, because a recovery changes both for good."""
    with dispatching_bot(url) as bot:
        bot.run("guest reboot 200")  # warms up both contenders alike
        with bot.holding(_HELD) if is_busy else nullcontext():
            start_s = bot.time_to_begin(_START)
            bot.nodes.cluster.power("pve02", "off")
            return {"start": start_s, "recover": bot.time_to_begin(_RECOVER)}


def _compare_with_release() -> Figure:
    """Use SQLite: on PostgreSQL, a release creates its tables only with its own locked version of procrastinate."""
    program = ("-m", "benchmarks.dispatching_bot", "")
    with (
        exported() as export,
        worker(ROOT, *program) as current,
        worker(export, *program) as released,
    ):
        new, old = take_turns(current, released, _START, _LONE_ROUNDS)
    note = f"{new.wall_s * 1000:.0f} ms against {old.wall_s * 1000:.0f} ms; CPU time {new.cpu_s / old.cpu_s:.2f}x"
    name = f"overlap: a lone start against {RELEASE}"
    return Figure(name, new.wall_s / old.wall_s, "x", LIMIT_RATIO, note)
