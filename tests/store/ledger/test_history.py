"""`history` queries on both databases: paging, the search limit, and what is read from plans."""

import json
from itertools import pairwise

import pytest
from sqlalchemy import Engine

from bot import store
from bot.approvals.request import Request, State, Verdict
from bot.approvals.requirements import ApprovalRequirements
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.core.i18n import literal, verbatim
from bot.core.identity import Account
from bot.core.plan import Plan
from bot.ledger.history import BEGAN, INCIDENT, HistoryQuery, HistoryRow, Position, _searchable
from bot.ledger.query import AuditQuery
from bot.store.db import tables
from bot.store.db.engine import write_tx
from bot.store.ledger import history
from bot.store.ledger.history_incidents import describe_incident
from bot.store.ledger.history_plans import UNREADABLE, outline_plan
from bot.store.repositories.requests import encode_request, insert_request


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
        (
            plan("recover new03", {"targets": {"133": "new01"}, "guests_to_abandon": [132], "jobs_to_stop": ["134-0"]}),
            ("new03",),
            (132, 133),
            {"new03", "132", "133", "134"},
        ),
        (
            plan("reboot pve02", {"guest 200": {"runs": True}, "guest 201": {"runs": False}, "votes": 300}),
            ("pve02",),
            (),
            {"pve02", "200"},
        ),
        (plan("reboot pve02", argv=["sh", "-c", "…", "stop", "pct", "202", "180"]), ("pve02",), (), {"pve02", "202"}),
        (plan("return pve02", argv=["sh", "-c", "…", "start", "qm:203:120"]), ("pve02",), (), {"pve02", "203"}),
        (plan("maintenance leave pve02", {"back": ["vm:200"]}), ("pve02",), (), {"pve02", "200"}),
        (plan("remove pve04", {"replication": ["101-0"], "node_id": 400}), ("pve04",), (), {"pve04", "101"}),
        (plan("guest migrate 101", {"vmid": 101, "moves_along": {"102": True}}), (), (101,), {"101", "102"}),
        (
            plan("run grow (VM 200 web) 20", {"node": "pve02"}, argv=["qm", "disk", "resize", "200"]),
            ("pve02",),
            (200,),
            {"pve02", "200"},
        ),
        (plan("ha arm", {"missing_nodes": {"pve04": ["ct:400"]}}), (), (), {"pve01", "400"}),
        (plan("certs renew --node pve03", argv=["curl", "connect:8006"]), ("pve03",), (), {"pve03"}),
    ],
)
def test_subjects_of_a_plan(text: str, nodes: tuple[str, ...], guests: tuple[int, ...], involves: set[str]) -> None:
    outline = outline_plan(text)
    assert (outline.filing.nodes, outline.filing.guests, outline.involves) == (nodes, guests, involves)


def incident(**detail: object) -> HistoryRow:
    row = HistoryRow(Position(1, "1"), "prod", INCIDENT, verbatim("?"), BEGAN)
    return describe_incident(row, json.dumps({"detail": {"about": ["off pve01"], **detail}}))


@pytest.mark.parametrize(
    ("seen", "guests"),
    [
        ("new03 is offline, and its HA services have not been recovered: vm:130, ct:1300", (130, 1300)),
        ("The last backup failed for 100 web, 101 2024. Guest 100: “VM 555 and vm:556”", (100, 101)),
        ("The backup to pbs is overdue for 100, 101 db. Oldest last good backup there: 120 h ago", (100, 101)),
        ("No enabled backup job covers 102 dns; VMs 103, 104 on pve01 stopped working (paused)", (102, 103, 104)),
        ("Replication jobs 100-0, 101-1 from pve01 to pve02 are overdue. Last success: 130 min ago", (100, 101)),
        ("2 guests run twice, which corrupts disks on shared storage: 100 (pve02), 101 (pve03)", (100, 101)),
        ("pve01 is still drained: guests on other nodes: 100, 101; guests shut down: 102", (100, 101, 102)),
        ("Link 0 between pve01 and pve02 carries only 1300 bytes; pve130 does not respond: port 8006", ()),
        ("The root disk of pve01 is full (100% used, 130 MiB free); pvestatd has been silent for 130 s", ()),
    ],
)
def test_guests_of_a_released_incident(seen: str, guests: tuple[int, ...]) -> None:
    row = incident(seen=seen)
    assert (row.guests, row.involves, row.omits_guests) == (guests, {"pve01", *map(str, guests)}, False)


def test_recorded_guests_complete_a_shortened_list() -> None:
    seen = "No enabled backup job covers 100 web (+1)"
    assert incident(seen=seen).omits_guests
    row = incident(seen=seen, guests=[100, 107])
    assert (row.guests, row.omits_guests) == ((100, 107), False)


def test_incident_of_a_guest_involves_its_node() -> None:
    assert {"pve02", "130"} <= incident(about=["ha-error vm:130"], seen="vm:130 on pve02 is in error state").involves


@pytest.mark.parametrize("text", ["", "[]", '{"steps": 1}'])
def test_corrupt_plan_is_reported(text: str) -> None:
    assert outline_plan(text).summary == UNREADABLE


def test_plan_with_a_lone_surrogate_is_readable() -> None:
    assert outline_plan(plan("reboot pve02", argv=["echo", "\ud800"])).filing.nodes == ("pve02",)


@pytest.mark.integration
def test_text_search_finds_each_phrase_of_each_row(engine: Engine) -> None:
    words = literal('Reboot "Straße" {now}', "Redémarrer le nœud")
    intact = Plan("prod", "reboot pve02", "reboot", "reboot", Risk.DESTRUCTIVE, words, (), words, {}).text
    with write_tx(engine) as connection:
        for number, text in enumerate([intact, intact[:-1], intact.replace('"steps"', '"lost"')]):
            request = Request(
                f"r{number}", State.PENDING, 1, "prod", Account("T1", "U1"), "alice", "Alice", "C1", text, "0" * 64,
                ApprovalRequirements(()), 1, 2, reason="new kernel", ticket="OPS-7",
            )  # fmt: skip
            connection.execute(tables.request.insert(), encode_request(request))
        vote = dict.fromkeys(tables.request_vote.c.keys(), "")
        vote.update(request_id="r0", number=1, at_us=1, verdict=Verdict.APPROVE.value, name="Zoë")
        connection.execute(tables.request_vote.insert(), vote)
    translated = {"seen_text": {"en": "is down", "fr": "est arrêté"}, "resolution": {"en": "back", "fr": "revenu"}}
    for detail in ({}, {"seen": "no key"}, {"about": [], "seen": "off"}, {"about": [], "seen": "", **translated}):
        store.SqlLedger(engine, lambda: 1).record(Event(EventType.INCIDENT_OVER, "bot", "lab", detail=detail))
    records = store.SqlRecords(engine)
    rows = records.history(HistoryQuery(AuditQuery())).rows
    assert len(rows) == 7
    for phrase in {" ".join(pair) for row in rows for pair in pairwise(_searchable(row).upper().split(" "))}:
        query = HistoryQuery(AuditQuery(text=phrase))
        assert records.history(query).rows == tuple(filter(query.matches, rows)) != (), phrase


@pytest.mark.integration
@pytest.mark.parametrize(("fence", "ended_us", "count"), [(1, 11, 1), (1, 9, 0), (0, 11, 0)])
def test_period_includes_a_change_that_was_requested_earlier_and_ran_in_it(
    engine: Engine, fence: int, ended_us: int, count: int
) -> None:
    words, alice = verbatim("Reboot"), Account("T1", "U1")
    text = Plan("prod", "reboot pve02", "reboot", "reboot", Risk.DESTRUCTIVE, words, (), words, {}).text
    request = Request(
        "r1", State.ABORTED, 1, "prod", alice, "alice", "alice", "C1", text, "0" * 64, ApprovalRequirements(()), 1, 2,
        fence=fence, ended_us=ended_us,
    )  # fmt: skip
    with write_tx(engine) as connection:
        insert_request(connection, request, (), 1)
    assert len(store.SqlRecords(engine).history(HistoryQuery(AuditQuery(since_us=10))).rows) == count


@pytest.mark.integration
@pytest.mark.parametrize("budget", [history.PAGE_BUDGET, 3 * history.ROW_COST])
@pytest.mark.parametrize(("node", "count"), [("", 40), ("pve03", 6)])
def test_pages_return_each_row_once_despite_equal_times(
    engine: Engine, monkeypatch: pytest.MonkeyPatch, budget: int, node: str, count: int
) -> None:
    monkeypatch.setattr(history, "PAGE_BUDGET", budget)
    monkeypatch.setattr(history, "_IDS_AT_ONCE", 3)
    monkeypatch.setattr(history, "_PERIODS", (1, 3))
    records = store.SqlRecords(engine)
    start_us = records.page(AuditQuery()).entries[0].at_us
    for number in range(20):
        at_us, subject = start_us + number // 5, f"pve0{number % 7}"
        words, alice = verbatim("Reboot"), Account("T1", "U1")
        text = Plan("prod", f"reboot {subject}", "reboot", "reboot", Risk.DESTRUCTIVE, words, (), words, {}).text
        state = State.SUCCEEDED if number % 2 else State.PENDING
        request = Request(
            f"r{number}", state, 1, "prod", alice, "alice", "alice", "C1", text, "0" * 64,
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
