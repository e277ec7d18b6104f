"""Repeat the answers of the bot's database until it changes. Reading it again would take a third of a drill's time."""

import sqlite3
from contextlib import ExitStack, closing, contextmanager
from copy import copy
from unittest.mock import patch

from bot.store import SqlSnapshotRepository
from bot.store.repositories.hourly_facts import SqlHourlyFacts
from bot.store.repositories.requests import SqlRequestRepository
from bot.store.repositories.snoozes import SqlSnoozeRepository
from tests.drills.cached_parsing import cached_parsing
from tests.drills.database import create_database

_TIMELESS = {"get", "find", "find_claims", "line", "ran_since", "children", "unreviewed"}
_READS = {
    SqlRequestRepository: (
        "get",
        "find",
        "find_claims",
        "line",
        "load_measures",
        "ran_since",
        "clock_us",
        "children",
        "unreviewed",
        "ended_since",
        "due",
        "events",
        "find_by_precondition",
    ),
    SqlHourlyFacts: ("load", "find_last_runs"),
    SqlSnapshotRepository: ("last",),
    SqlSnoozeRepository: ("active",),
}


@contextmanager
def cached_reads():
    engine, _ = create_database()
    with closing(sqlite3.connect(engine.url.database, check_same_thread=False)) as observer, ExitStack() as patches:
        for repository, names in _READS.items():
            for name in names:
                patches.enter_context(patch.object(repository, name, _cache(getattr(repository, name), observer)))
        patches.enter_context(cached_parsing())
        yield


def _cache(read, observer):
    answers = {}

    def cached_read(repository, *args, **kwargs):
        [(version,)] = observer.execute("PRAGMA data_version")  # changes with each commit of another connection
        moment = version, None if read.__name__ in _TIMELESS else repository.now_us()
        if moment not in answers:
            answers.clear()
        known = answers.setdefault(moment, {})
        question = repr((args, kwargs))
        if question not in known:
            known[question] = read(repository, *args, **kwargs)
        answer = known[question]
        return copy(answer) if isinstance(answer, list | dict) else answer

    return cached_read
