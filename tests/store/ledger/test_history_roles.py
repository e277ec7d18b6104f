"""The requester and approver filters of `history`, and the requests that can be opened, on both databases."""

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot import store
from bot.approvals.request import Request, State, Verdict
from bot.approvals.requirements import ApprovalRequirements
from bot.core.action import Json, Risk, Step
from bot.core.events import Event, EventType
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.names import NodeName
from bot.core.plan import Host, Plan
from bot.ledger.history import HistoryQuery
from bot.ledger.holders import Tenure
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
    add_request(engine, "alone", "ALICE2", 30, approved_us=31)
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
    first_holder = frozenset({Tenure("T1/CAROL", until_us=22).selector})
    next_holder = frozenset({Tenure("T1/CAROL", since_us=22).selector})
    expected = {
        HistoryQuery(EVERYTHING, requesters=ALICE): "glass alone plain",
        HistoryQuery(EVERYTHING, approvers=ALICE): "reverse",
        HistoryQuery(EVERYTHING, requesters=next_holder): "",
        HistoryQuery(EVERYTHING, approvers=first_holder): "",
        HistoryQuery(AuditQuery(actors=next_holder)): "child rollout plain",
        HistoryQuery(AuditQuery(reach=ReadAccess(accounts=first_holder))): "reverse",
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


def test_rows_name_the_approvers_that_the_filter_finds(records: store.SqlRecords) -> None:
    rows = {row.request: row.approval for row in records.history(HistoryQuery(EVERYTHING, "change")).rows}
    assert [id_ for id_, approval in rows.items() if approval.is_alone] == ["alone"]
    assert rows["alone"].approvers == ()
    assert [approver.account for approver in rows["plain"].approvers] == ["T1/CAROL"]


def stored_plan(action: str, verb: str, line: str, *argv: str, **preconditions: Json) -> str:
    steps = (Step(NodeName("pve01"), verbatim("step"), argv or ("true",)),)
    words, hosts = verbatim("change"), {NodeName("pve01"): Host("root", "key")}
    return Plan("prod", line, action, verb, Risk.DESTRUCTIVE, words, steps, words, preconditions, hosts).text


NODE_LIST = "nodelist {\n  node {\n    name: pve01\n  }\n  node {\n    name: PVE02\n  }\n}\n"


@pytest.mark.parametrize(
    ("text", "nodes"),
    [
        (stored_plan("links", "add", "links add 1 pve01=10.0.0.1 PVE02=10.0.0.2", NODE_LIST), "pve01 pve02"),
        (stored_plan("corosync", "set", "corosync set totem.token=5000", NODE_LIST), "pve01 pve02"),
        (stored_plan("corosync", "reload", "corosync reload", loaded={"pve01": 3, "pve02": 2}), "pve01 pve02"),
        (stored_plan("qdevice", "remove", "qdevice remove", nodes=["pve01", "pve02"]), "pve01 pve02"),
        (stored_plan("ha", "disarm", "ha disarm --mode freeze"), "pve01 pve02 pve03"),
        (stored_plan("expected", "set", "expected 1"), "pve01 pve02 pve03"),
        (stored_plan("certs", "renew", "certs renew --node pve01"), "pve01"),
    ],
    ids=["links add", "corosync set", "reload", "qdevice", "ha disarm", "expected", "one node"],
)
def test_cluster_wide_change_is_found_under_each_node(engine: Engine, text: str, nodes: str) -> None:
    add_request(engine, "change", "ALICE", 10, plan_text=text)
    configured = {"prod": ["pve01", "PVE02", "pve03"], "lab": ["lab01"]}
    found = []
    for node in ("pve01", "pve02", "pve03", "lab01"):
        if store.SqlRecords(engine).history(HistoryQuery(AuditQuery(node=node)).with_node_clusters(configured)).rows:
            found.append(node)
    assert found == nodes.split()
