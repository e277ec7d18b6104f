"""Ledger verification in a subprocess, shared by concurrent callers."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

from bot.app.verify_ledger import EXIT_INTACT, Verifier
from bot.core.i18n import UserError
from bot.store import TrustSources

pytestmark = pytest.mark.integration

MANY = 5


def test_who_asks_meanwhile_gets_the_answer_of_one_reading(sqlite_url: str) -> None:
    asked, readings = Barrier(MANY), []

    def trust() -> TrustSources:
        readings.append(1)
        asked.wait(60)
        return TrustSources()

    verifier = Verifier(sqlite_url, trust)
    with ThreadPoolExecutor(MANY) as people:
        first = people.submit(verifier.verify)
        others = [people.submit(lambda: (asked.wait(60), verifier.verify())[1]) for _ in range(MANY - 1)]
        assert all(one.result() is first.result() for one in others)
    assert (len(readings), first.result().code) == (1, EXIT_INTACT)


def test_what_cannot_be_told_is_told_and_asked_anew(tmp_path: object) -> None:
    verifier = Verifier(f"sqlite:///{tmp_path}/none.db", TrustSources)
    for _ in range(2):
        with pytest.raises(UserError):
            verifier.verify()
