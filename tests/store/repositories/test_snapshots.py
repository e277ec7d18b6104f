"""One replica at a time polls a cluster, and passes its state on to the next."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

import pytest
from sqlalchemy import Engine

from bot.core.action import Severity
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.services.monitoring.incidents import MonitorState
from bot.services.monitoring.snapshot import STATUS, HealthSnapshot, Verdict
from bot.store import SqlLedger, SqlSnapshotRepository
from bot.store.repositories.snapshots import LEASE_US

SIGHT = HealthSnapshot(10, {STATUS: Verdict(Severity.GOOD, Text("good {{}}", "bon"))})
BEGAN = Event(EventType.INCIDENT_BEGAN, "bot", "a")


@dataclass
class Clock:
    at_us: int = 1 << 50

    def __call__(self) -> int:
        return self.at_us


@pytest.fixture
def clock() -> Clock:
    return Clock()


@pytest.fixture
def sights(engine: Engine, clock: Clock) -> SqlSnapshotRepository:
    return SqlSnapshotRepository(engine, clock)


def test_a_turn_is_one_bots_until_it_gives_it_back(sights: SqlSnapshotRepository) -> None:
    turn = sights.take("a", 5)
    assert turn is not None
    assert sights.take("a", 5) is None
    assert sights.take("b", 5) is not None
    sights.release(turn)
    assert sights.take("a", 5) is not None


def test_nobody_looks_again_before_its_time(sights: SqlSnapshotRepository, clock: Clock) -> None:
    turn = sights.take("a", 5)
    assert turn is not None
    assert sights.keep(turn, replace(SIGHT, at_us=clock.at_us))
    sights.release(turn)
    clock.at_us += 4
    assert sights.take("a", 5) is None
    clock.at_us += 1
    assert sights.take("a", 5) is not None


def test_who_comes_back_too_late_writes_nothing(sights: SqlSnapshotRepository, clock: Clock, engine: Engine) -> None:
    late = sights.take("a", 5)
    assert late is not None
    clock.at_us += LEASE_US
    next_ = sights.take("a", 5)
    assert next_ is not None
    assert not sights.keep(late, SIGHT, [BEGAN])
    sights.release(late)
    assert sights.take("a", 5) is None
    assert sights.last() == {}
    assert SqlLedger(engine, clock).page(kind=EventType.INCIDENT_BEGAN) == []


def test_what_is_kept_is_there_for_the_next(sights: SqlSnapshotRepository, clock: Clock) -> None:
    turn = sights.take("a", 5)
    assert turn is not None
    memory = MonitorState(7, {"off a": 3}, ("margin",))
    assert sights.keep(replace(turn, memory=memory), SIGHT, [BEGAN])
    sights.release(turn)
    again = SqlSnapshotRepository(sights.engine, clock).take("a", 5)
    assert again is not None
    assert (again.memory, sights.last()) == (memory, {"a": SIGHT})


def test_of_many_at_once_one_has_the_turn(sights: SqlSnapshotRepository) -> None:
    def take(_number: int) -> bool:
        try:
            return sights.take("a", 5) is not None
        except UserError:  # it was entered by another at the same moment
            return False

    with ThreadPoolExecutor(8) as pool:
        assert sum(pool.map(take, range(24))) == 1


def test_it_is_another_value_after_each_event_and_each_look(
    sights: SqlSnapshotRepository, clock: Clock, engine: Engine
) -> None:
    seen = {sights.changed()}
    SqlLedger(engine, clock).record(BEGAN)
    seen.add(sights.changed())
    turn = sights.take("a", 5)
    assert turn is not None
    sights.keep(turn, SIGHT)
    seen.add(sights.changed())
    assert len(seen) == 3
