"""The ledger read in a process of its own, for all who ask at the moment."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

from bot.store import Trust
from bot.text import Refused
from bot.verification import WHOLE, Verifier

pytestmark = pytest.mark.integration

MANY = 5


def test_who_asks_meanwhile_gets_the_answer_of_one_reading(sqlite_url: str) -> None:
    asked, readings = Barrier(MANY), []

    def trust() -> Trust:
        readings.append(1)
        asked.wait(60)
        return Trust()

    verifier = Verifier(sqlite_url, trust)
    with ThreadPoolExecutor(MANY) as people:
        first = people.submit(verifier.verify)
        others = [people.submit(lambda: (asked.wait(60), verifier.verify())[1]) for _ in range(MANY - 1)]
        assert all(one.result() is first.result() for one in others)
    assert (len(readings), first.result().code) == (1, WHOLE)


def test_what_cannot_be_told_is_told_and_asked_anew(tmp_path: object) -> None:
    verifier = Verifier(f"sqlite:///{tmp_path}/none.db", Trust)
    for _ in range(2):
        with pytest.raises(Refused):
            verifier.verify()
