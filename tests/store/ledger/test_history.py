"""`history` queries on both databases: paging, the search limit, and what is read from plans."""

from __future__ import annotations

import json

import pytest
from sqlalchemy import Engine

from bot import store
from bot.approvals.request import Request, State
from bot.approvals.requirements import ApprovalRequirements
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.plan import Plan
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.store.db.engine import write_tx
from bot.store.ledger import history
from bot.store.ledger.history_plans import UNREADABLE, outline_plan
from bot.store.repositories.requests import insert_request


def plan(line: str, rests_on: object = None, **step: object) -> str:
    words = {"en": line, "fr": line}
    steps, hosts = [{"on": "pve01", "argv": ["true"], **step}], {"pve01": {}}
    document = {
        "action": line.split(maxsplit=1)[0],
        "verb": "",
        "line": line,
        "words": words,
        "steps": steps,
        "hosts": hosts,
    }
    return json.dumps({**document, "rests_on": rests_on or {}})


@pytest.mark.parametrize(
    ("text", "nodes", "guests", "involves"),
    [
        (plan("remove pve04 --reason replaced by pve05 --cluster prod"), ("pve04",), (), {"pve04"}),
        (plan('update --reason "a --node b" --drain pve02'), ("pve02",), (), {"pve02"}),
        (plan("maintenance enter pve03"), ("pve03",), (), {"pve03"}),
        (plan("certs renew --node=pve03"), ("pve03",), (), {"pve03"}),
        (plan("corosync set totem.token=5000"), (), (), {"pve01"}),
        (plan("ha add vm:100 --max-restart 200"), (), (100,), {"100"}),
        (plan("guest start web", {"vmid": 101, "guest_node": "pve02"}), (), (101,), {"101", "pve02"}),
        (
            plan("evacuate pve02 --to pve01,pve03 --keep 106", key_commands=["qm migrate 105 pve03"]),
            ("pve02",),
            (),
            {"pve01", "pve02", "pve03", "105"},
        ),
    ],
)
def test_subjects_of_a_plan(text: str, nodes: tuple[str, ...], guests: tuple[int, ...], involves: set[str]) -> None:
    outline = outline_plan(text)
    assert (outline.nodes, outline.guests, outline.involves) == (nodes, guests, involves)


@pytest.mark.parametrize("text", ["", "[]", '{"steps": 1}'])
def test_corrupt_plan_is_reported(text: str) -> None:
    assert outline_plan(text).summary == UNREADABLE


@pytest.mark.integration
@pytest.mark.parametrize("budget", [history.PAGE_BUDGET, 3 * history.ROW_COST])
@pytest.mark.parametrize(("node", "count"), [("", 40), ("pve03", 6)])
def test_pages_return_each_row_once_despite_equal_times(
    engine: Engine, monkeypatch: pytest.MonkeyPatch, budget: int, node: str, count: int
) -> None:
    monkeypatch.setattr(history, "PAGE_BUDGET", budget)
    monkeypatch.setattr(history, "_IDS_AT_ONCE", 3)
    records = store.SqlRecords(engine)
    start_us = records.page(AuditQuery()).entries[0].at_us
    for number in range(20):
        at_us, subject = start_us + number // 5, f"pve0{number % 7}"
        words, alice = verbatim("Reboot"), Account("T1", "U1")
        text = Plan("prod", f"reboot {subject}", "reboot", "reboot", Risk.DESTRUCTIVE, words, (), words, {}).text
        request = Request(
            f"r{number}", State.PENDING, 1, "prod", alice, "alice", "alice", "C1", text, "0" * 64,
            ApprovalRequirements(()), at_us, at_us + 1,
        )  # fmt: skip
        with write_tx(engine) as connection:
            insert_request(connection, request, (), at_us)
        event = Event(EventType.INCIDENT_BEGAN, "bot", "prod", detail={"about": [f"off {subject}"], "seen": "off"})
        store.SqlLedger(engine, lambda at_us=at_us: at_us).record(event)
    query = HistoryQuery(AuditQuery(node=node))
    pages = [records.history(query, limit=4)]
    while pages[-1].older:
        pages.append(records.history(query, before=pages[-1].older, limit=4))
    positions = [row.position for page in pages for row in page.rows]
    assert positions == sorted(set(positions), reverse=True)
    assert len(positions) == count
    assert any(page.is_cut_short for page in pages) == (budget < 10 * history.ROW_COST)
