"""A corrupt request is logged once and skipped, without blocking others."""

from __future__ import annotations

from typing import Any

import pytest
from sqlalchemy import Engine
from structlog.testing import capture_logs

from bot.approvals.repository import CorruptRequestError, RequestUpdate
from bot.approvals.request import State, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.store import SqlRequestRepository, find_corrupt_requests
from tests.store.sample_requests import apply_triggers, corrupt_request, store_request
from tests.support.builders import MINUTE_US, NOON_US

STRANGE: dict[str, dict[str, str]] = {
    "a demand with a key that nobody knows": {
        "demand": ApprovalRequirements((ApproverQuota(ANYONE),)).text.replace("{", '{"from_tomorrow":1,', 1)
    },
    "a demand that is none": {"demand": "[]"},
    "a demand cut short": {"demand": '{"slots"'},
    "a state that nobody knows": {"state": "dreaming"},
    "a plan of another version": {"plan_text": '{"v":99}'},
    "a requester that is none": {"requester": "7"},
}


@pytest.fixture(params=STRANGE)
def strange(engine: Engine, request: pytest.FixtureRequest) -> str:
    """The first of three requests that wait."""
    for id_ in ("r1", "r2", "r3"):
        store_request(engine, id_, cluster=id_)
    corrupt_request(engine, "r1", **STRANGE[request.param])
    return "r1"


def test_the_others_are_due_and_found_and_it_takes_no_place_among_them(
    docket: SqlRequestRepository, strange: str
) -> None:
    assert [one.id for one in docket.due(1 << 60, limit=1)] == ["r2"]
    assert {one.id for one in docket.due(1 << 60)} == {"r2", "r3"}
    assert len(docket.find(tuple(State), limit=2)) == 2
    assert strange not in {one.id for one in docket.find(tuple(State))}


def test_behind_many_of_them_the_order_stays_as_it_is(engine: Engine, docket: SqlRequestRepository) -> None:
    """More than are asked for at once, and of other states than the next."""
    for number, id_ in enumerate(("denied", "r2", "r3", "r4", "r5")):
        end_us = NOON_US + (60 - number) * MINUTE_US
        store_request(engine, id_, cluster=id_, created_us=NOON_US + number, approve_by_us=end_us)
    apply_triggers(docket, "denied", Trigger.DENY)
    for id_ in ("r4", "r5"):
        corrupt_request(engine, id_, requirements="[]")
    assert [one.id for one in docket.find(tuple(State), limit=1)] == ["r3"]
    assert [one.id for one in docket.find(tuple(State), limit=2)] == ["r3", "r2"]
    assert [one.id for one in docket.due(1 << 60, limit=1)] == ["r3"]
    assert [one.id for one in docket.due(1 << 60, limit=2)] == ["r3", "r2"]
    assert docket.find(()) == []


def test_whoever_wants_it_itself_hears_that_it_cannot_be_read(docket: SqlRequestRepository, strange: str) -> None:
    for want in (docket.get, lambda id_: docket.change(id_, lambda _now, _at_us: RequestUpdate())):
        with pytest.raises(CorruptRequestError, match=f"Request {strange} cannot be read"):
            want(strange)


def test_it_is_named_once_in_the_log_however_often_it_is_met(docket: SqlRequestRepository, strange: str) -> None:
    with capture_logs() as logged:
        for _ in range(3):
            docket.due(1 << 60)
            docket.find(tuple(State))
    named: list[Any] = [one for one in logged if one.get("request") == strange]
    assert [one["log_level"] for one in named] == ["error"]


def test_all_are_named_with_the_state_that_stands_there(engine: Engine, strange: str) -> None:
    (found,) = find_corrupt_requests(engine)
    assert (found[0].id, found[1] in {"pending", "dreaming"}) == (strange, True)


def test_an_approved_one_is_in_nobodys_line_and_a_running_one_keeps_its_cluster(
    engine: Engine, docket: SqlRequestRepository
) -> None:
    for id_, moves in {
        "r1": (Trigger.APPROVE,),
        "r2": (Trigger.APPROVE, Trigger.CLAIM),
        "r3": (Trigger.APPROVE,),
    }.items():
        store_request(engine, id_, cluster=id_)
        apply_triggers(docket, id_, *moves)
    for id_ in ("r1", "r2"):
        corrupt_request(engine, id_, requirements="[]")
    assert {one.id for one in docket.line()} == {"r2", "r3"}
