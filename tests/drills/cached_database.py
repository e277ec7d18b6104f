"""Repeat the answers of the bot's database until it changes. Reading it again would take a third of a drill's time."""

from contextlib import ExitStack, contextmanager
from copy import copy
from unittest.mock import patch

from bot.store import SqlSnapshotRepository
from bot.store.repositories.hourly_facts import SqlHourlyFacts
from bot.store.repositories.requests import SqlRequestRepository
from bot.store.repositories.snoozes import SqlSnoozeRepository
from tests.drills.cached_work import cached_work
from tests.drills.database import read_version

_MAX_MOMENTS = 8  # a press returns to the one before it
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
    with ExitStack() as patches:
        for repository, names in _READS.items():
            for name in names:
                patches.enter_context(patch.object(repository, name, _cache(getattr(repository, name))))
        patches.enter_context(cached_work())
        yield


def _cache(read):
    answers = {}

    def cached_read(repository, *args, **kwargs):
        moment = read_version(), None if read.__name__ in _TIMELESS else repository.now_us()
        if moment not in answers and len(answers) >= _MAX_MOMENTS:
            answers.clear()
        known = answers.setdefault(moment, {})
        question = repr((args, kwargs))
        if question not in known:
            known[question] = read(repository, *args, **kwargs)
        answer = known[question]
        return copy(answer) if isinstance(answer, list | dict) else answer

    return cached_read
