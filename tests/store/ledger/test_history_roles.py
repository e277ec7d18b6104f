"""The requester and approver filters of `history`, and the requests that can be opened, on both databases."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot import store
from bot.approvals.request import Request, State, Verdict
from bot.approvals.requirements import ApprovalRequirements
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.plan import Plan
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery, ReadAccess
from bot.store.db import tables
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import encode_request

pytestmark = pytest.mark.integration

ALICE, BOB, CAROL = frozenset({"T1/ALICE", "T1/ALICE2"}), frozenset({"T1/BOB"}), frozenset({"T1/CAROL"})
EVERYTHING = AuditQuery()


def add_request(engine: Engine, id_: str, user: str, at_us: int, **columns: object) -> None:
    words, person = verbatim("Reboot"), user.rstrip("2").lower()
    text = Plan("prod", "reboot pve02", "reboot", "reboot", Risk.DESTRUCTIVE, words, (), words, {}).text
    request = Request(
        id_, State.SUCCEEDED, 1, "prod", Account("T1", user), person, person, "C1", text, "0" * 64,
        ApprovalRequirements(()), at_us, at_us + 1,
    )  # fmt: skip
    with write_tx(engine) as connection:
        connection.execute(tables.request.insert(), {**encode_request(request), **columns})


def add_vote(engine: Engine, id_: str, user: str, at_us: int, verdict: Verdict = Verdict.APPROVE) -> None:
    vote = dict.fromkeys(tables.request_vote.c.keys(), "")
    vote.update(request_id=id_, number=0, at_us=at_us, verdict=verdict.value, person=user.rstrip("2").lower())
    vote.update(account=f'{{"team": "T1", "user": "{user}", "enterprise": ""}}')
    with write_tx(engine) as connection:
        connection.execute(tables.request_vote.insert(), vote)


@pytest.fixture
def records(engine: Engine) -> store.SqlRecords:
    add_request(engine, "plain", "ALICE", 10)
    add_vote(engine, "plain", "CAROL", 25)
    add_request(engine, "reverse", "CAROL", 20)
    add_vote(engine, "reverse", "ALICE2", 21)
    add_request(engine, "alone", "ALICE2", 30)
    add_vote(engine, "alone", "ALICE", 31)
    add_request(engine, "glass", "ALICE", 40, by_glass=True)
    add_vote(engine, "glass", "BOB", 41)
    add_vote(engine, "glass", "ALICE", 42)
    add_request(engine, "denied", "BOB", 50, state=State.DENIED.value, ended_by="carol")
    add_request(engine, "unknown", "BOB", 60, state=State.RECONCILED.value)
    add_vote(engine, "unknown", "CAROL", 61, Verdict.DID)
    add_request(engine, "rollout", "BOB", 70)
    add_vote(engine, "rollout", "CAROL", 71)
    add_request(engine, "child", "BOB", 80, parent_id="rollout")
    ledger = store.SqlLedger(engine, lambda: 90)
    ledger.record(Event(EventType.INCIDENT_BEGAN, "bot", "prod", detail={"about": ["off pve02"], "seen": "off"}))
    for kind, actor, id_ in (
        (EventType.REQUEST_DENIED, "T1/CAROL", "denied"),
        (EventType.VOTE_REFUSED, "T1/CAROL", "alone"),
        (EventType.RUN_CLAIMED, "bot", "child"),
    ):
        ledger.record(Event(kind, actor, "prod", request_id=id_))
    return store.SqlRecords(engine)


def test_roles(records: store.SqlRecords) -> None:
    own = ReadAccess(accounts=CAROL)
    expected = {
        HistoryQuery(EVERYTHING, requesters=ALICE): "glass alone plain",
        HistoryQuery(EVERYTHING, approvers=ALICE): "reverse",
        HistoryQuery(EVERYTHING, approvers=BOB): "glass",
        HistoryQuery(EVERYTHING, approvers=CAROL): "child rollout plain",
        HistoryQuery(EVERYTHING, requesters=BOB, approvers=CAROL): "child rollout",
        HistoryQuery(EVERYTHING, requesters=ALICE, approvers=ALICE): "",
        HistoryQuery(AuditQuery(actors=BOB), requesters=ALICE): "glass",
        HistoryQuery(EVERYTHING, requesters=frozenset({"bot"})): "",
        HistoryQuery(EVERYTHING, "incident", approvers=CAROL): "",
        HistoryQuery(AuditQuery(since_us=22, until_us=26), approvers=CAROL): "plain",
        HistoryQuery(AuditQuery(until_us=25), approvers=CAROL): "",
        HistoryQuery(AuditQuery(since_us=72), approvers=CAROL): "",
        HistoryQuery(AuditQuery(reach=own), requesters=ALICE): "plain",
        HistoryQuery(AuditQuery(reach=own), requesters=BOB): "child rollout unknown denied",
        HistoryQuery(AuditQuery(reach=ReadAccess(accounts=ALICE)), requesters=BOB): "",
        HistoryQuery(AuditQuery(reach=replace(own, but=frozenset({"prod"}))), approvers=CAROL): "",
    }
    for query, ids in expected.items():
        assert [row.request for row in records.history(query).rows] == ids.split(), query


def test_pages_of_a_role(records: store.SqlRecords) -> None:
    query = HistoryQuery(EVERYTHING, approvers=CAROL)
    first = records.history(query, limit=2)
    second = records.history(query, before=first.older, limit=2)
    assert [row.request for row in (*first.rows, *second.rows)] == ["child", "rollout", "plain"]
    assert second.older is None


def test_only_requests_with_readable_events_have_a_trail(records: store.SqlRecords) -> None:
    expected = {
        ReadAccess(is_all=True): {"denied", "alone", "child"},
        ReadAccess(clusters=frozenset({"prod"})): {"denied", "alone", "child"},
        ReadAccess(accounts=CAROL): {"denied"},
    }
    for reach, ids in expected.items():
        assert records.history(HistoryQuery(AuditQuery(reach=reach))).with_trail == ids, reach
