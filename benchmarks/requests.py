"""The cost of updating and finding requests with 10,000 in the database, against 20."""

import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from statistics import median

from sqlalchemy import insert

from benchmarks.figure import Figure
from bot import store
from bot.approvals import timers
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Request, State, StepRun
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.core.action import Risk, Step
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.names import NodeName
from bot.core.plan import Plan, hash_plan
from bot.services.clock import now_us
from bot.store.db.engine import write_tx
from bot.store.db.tables import request, request_step
from bot.store.repositories.requests import encode_request, encode_step

FEW, MANY, ROUNDS = 20, 10_000, 150
HOUR_US = 3_600_000_000
PVE01 = NodeName("pve01")
STEP = Step(PVE01, verbatim("expect 1"), ("pvecm", "expected", "1"), "true\n")
PLAN = Plan(
    "prod", "expected 1", "expected", "set", Risk.DESTRUCTIVE, verbatim("expect 1"), (STEP,), verbatim("expect 5"), {}
)
TEXT = PLAN.text


def run() -> list[Figure]:
    with _filled(FEW) as few, _filled(MANY) as many:
        return [_compare(name, few, many) for name in _WORK]


@contextmanager
def _filled(count: int) -> Iterator[store.SqlRequestRepository]:
    """Yield a repository of `count` requests, of which ten are pending and none is due."""
    with tempfile.TemporaryDirectory() as name:
        url = f"sqlite:///{name}/bot.db"
        store.upgrade(url, now_us)
        engine = store.open_checked_engine(url)
        made = [sample_request(number) for number in range(count)]
        with write_tx(engine) as connection:
            rows = [{**encode_request(sample), "timer_us": timers.next_timer_us(sample)} for sample in made]
            connection.execute(insert(request), rows)
            connection.execute(
                insert(request_step), [encode_step(sample.id, step) for sample in made for step in sample.steps]
            )
        yield store.SqlRequestRepository(engine, now_us)
        engine.dispose()


def sample_request(number: int) -> Request:
    at_us = now_us()
    asked = Request(
        id=f"r{number}",
        state=State.PENDING,
        version=1,
        cluster="prod",
        requester=Account("T1", "U1"),
        person=f"p{number % 40}",
        name="alice",
        channel="C1",
        plan_text=TEXT,
        plan_hash=hash_plan(TEXT),
        requirements=ApprovalRequirements((ApproverQuota(ANYONE),)),
        created_us=at_us + number,
        approve_by_us=at_us + 4 * HOUR_US,
        steps=(StepRun(0),),
    )
    return asked if number < 10 else replace(asked, state=State.SUCCEEDED, ended_us=at_us)


def _change(docket: store.SqlRequestRepository) -> None:
    docket.change("r5", lambda now, _at_us: RequestUpdate(fields={"owner": f"{now.version}"}))


def _due(docket: store.SqlRequestRepository) -> None:
    docket.due(now_us())


def _find(docket: store.SqlRequestRepository) -> None:
    docket.find([State.PENDING, State.APPROVED, State.RUNNING])


def _mine(docket: store.SqlRequestRepository) -> None:
    docket.find(list(State), person="p19", limit=1)  # whose newest request has ended in both


def _newest(docket: store.SqlRequestRepository) -> None:
    docket.find(list(State), limit=10)


def _queue(docket: store.SqlRequestRepository) -> None:
    docket.line()


_WORK: dict[str, Callable[[store.SqlRequestRepository], None]] = {
    "change": _change,
    "due": _due,
    "find open": _find,
    "find by requester": _mine,
    "find the newest": _newest,
    "line": _queue,
}


def _compare(name: str, few: store.SqlRequestRepository, many: store.SqlRequestRepository) -> Figure:
    """Measure both repositories alternately, so that background load affects both."""
    work = _WORK[name]
    pairs = [(_timed(work, few), _timed(work, many)) for _ in range(ROUNDS)]
    little, much = (median(times) for times in zip(*pairs, strict=True))
    note = f"{little * 1000:.2f} ms with {FEW}, {much * 1000:.2f} ms with {MANY}"
    return Figure(f"requests: {name} with {MANY} of them, against {FEW}", much / little, "x", 1.2, note)


def _timed(work: Callable[[store.SqlRequestRepository], None], docket: store.SqlRequestRepository) -> float:
    started = time.perf_counter()
    work(docket)
    return time.perf_counter() - started
