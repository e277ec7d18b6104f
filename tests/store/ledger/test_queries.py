"""Ledger queries: filters, paging in both directions and access scopes."""

from dataclasses import replace
from itertools import islice
from typing import Any

import pytest
from sqlalchemy import Engine, event

from bot import store
from bot.core.events import Event, EventType
from bot.ledger.holders import Tenure
from bot.ledger.query import FULL_ACCESS, AuditQuery, ReadAccess

ALICE, BOB = "T1/UALICE", "T1/UBOB"
THEIRS = ReadAccess(accounts=frozenset({ALICE}), clusters=frozenset({"prod"}))


@pytest.fixture
def records(ledger: store.SqlLedger) -> store.SqlRecords:
    """Add 30 events after the initial one, with varying actors, clusters and kinds."""
    kinds = (EventType.COMMAND_ANSWERED, EventType.VOTE_RECORDED, EventType.RUN_STARTED)
    for number in range(30):
        detail = {"line": f"Deed {number} déjà", "node": f"pve0{number % 4}", "name": "Al" if number % 2 else ""}
        who, where = (ALICE, BOB)[number % 2], ("prod", "test", None)[number % 3]
        request = f"r{number // 10}" if number % 5 == 0 else None
        outcome = "good" if number % 4 else "refused"
        ledger.record(Event(kinds[number % 3], who, where, "status", request, outcome, detail))
    return store.SqlRecords(ledger.engine)


def found(records: store.SqlRecords, query: AuditQuery) -> list[int]:
    return [entry.seq for entry in records.page(query, limit=100).entries]


def expected_matches(records: store.SqlRecords, **wanted: object) -> list[int]:
    """Compute the expected result by filtering all events."""
    entries = records.page(AuditQuery(), limit=100).entries
    return [one.seq for one in entries if all(getattr(one, key) == value for key, value in wanted.items())]


@pytest.mark.parametrize(
    ("query", "wanted"),
    [
        (AuditQuery(actors=frozenset({ALICE})), {"actor": ALICE}),
        (AuditQuery(cluster="prod"), {"cluster": "prod"}),
        (AuditQuery(kinds=frozenset({"vote.recorded"})), {"kind": "vote.recorded"}),
        (AuditQuery(actions=frozenset({"status"})), {"action": "status"}),
        (AuditQuery(outcomes=frozenset({"refused"})), {"outcome": "refused"}),
        (AuditQuery(request="r1"), {"request_id": "r1"}),
        (AuditQuery(actors=frozenset({BOB}), cluster="prod"), {"actor": BOB, "cluster": "prod"}),
        (AuditQuery(actors=frozenset({BOB}), outcomes=frozenset({"refused"})), {"actor": BOB, "outcome": "refused"}),
    ],
)
def test_each_filter_matches_full_scan(records: store.SqlRecords, query: AuditQuery, wanted: dict[str, object]) -> None:
    assert found(records, query) == expected_matches(records, **wanted)
    assert records.count(query, 1000) == len(expected_matches(records, **wanted))


def test_repeated_filter_values_are_alternatives(records: store.SqlRecords) -> None:
    both = found(records, AuditQuery(kinds=frozenset({"vote.recorded", "run.started"})))
    assert both == sorted(
        expected_matches(records, kind="vote.recorded") + expected_matches(records, kind="run.started"), reverse=True
    )
    what = AuditQuery(kinds=frozenset({"ledger.started"}), actions=frozenset({"status"}))
    assert len(found(records, what)) == 31


def test_node_and_text_filters_search_whole_event(records: store.SqlRecords) -> None:
    assert len(found(records, AuditQuery(node="pve03"))) == 7
    assert found(records, AuditQuery(node="pve0")) == []
    assert found(records, AuditQuery(text="deed 17")) == [19]
    assert len(found(records, AuditQuery(text="déjà"))) == 30
    assert found(records, AuditQuery(text="100%_")) == []


SAID = 'ÉLARGIR le réseau Œuvre_1 à 50% / ΣΟΦΌΣ, ß 𐐀𐐨 İI "où"'
SAME = ("élargir", "Élargir LE RÉSEAU", "œuvre_1 À 50% /", "σοφός, ß", "ß 𐐨𐐀 İi", 'i "OÙ"')
OTHER = ("où l", "oé", "élargîr", "œuvre11", "ss", "à 50_", "σοφάς")


@pytest.mark.parametrize("words", [*SAME, *OTHER])
def test_text_search_ignores_case(records: store.SqlRecords, ledger: store.SqlLedger, words: str) -> None:
    """Case folding covers non-ASCII letters, but accents must match."""
    seq = ledger.record(Event(EventType.COMMAND_ANSWERED, ALICE, detail={"line": SAID}))
    assert found(records, AuditQuery(text=words)) == ([seq] if words in SAME else [])


def test_text_search_accepts_any_length(records: store.SqlRecords, ledger: store.SqlLedger) -> None:
    words = "".join(map(chr, range(0x410, 0x4FF)))
    seq = ledger.record(Event(EventType.COMMAND_ANSWERED, ALICE, detail={"line": words}))
    assert found(records, AuditQuery(text=words)) == [seq]


def test_time_window_includes_start_and_excludes_end(records: store.SqlRecords) -> None:
    times = {entry.seq: entry.at_us for entry in records.page(AuditQuery(), limit=100).entries}
    query = AuditQuery(since_us=times[10], until_us=times[15])
    assert found(records, query) == [14, 13, 12, 11, 10]
    assert found(records, replace(query, actors=frozenset({ALICE}))) == [14, 12, 10]


def test_paging_both_ways_visits_each_event_once(records: store.SqlRecords) -> None:
    pages: list[list[int]] = []
    page = records.page(AuditQuery(), limit=7)
    while True:
        pages.append([entry.seq for entry in page.entries])
        if page.older is None:
            break
        page = records.page(AuditQuery(), before=page.older, limit=7)
    assert [seq for one in pages for seq in one] == list(range(31, 0, -1))
    back = [pages[-1]]
    while page.newer is not None:
        page = records.page(AuditQuery(), after=page.newer, limit=7)
        back.insert(0, [entry.seq for entry in page.entries])
    assert back == pages


def test_exhausted_page_is_empty_and_final(records: store.SqlRecords) -> None:
    page = records.page(AuditQuery(), before=1, limit=7)
    assert (page.entries, page.older) == ((), None)
    assert records.page(AuditQuery(), after=31, limit=7).newer is None


def test_paging_works_from_missing_event(records: store.SqlRecords) -> None:
    assert [entry.seq for entry in records.page(AuditQuery(), before=10**9, limit=3).entries] == [31, 30, 29]


REACHES = [
    (FULL_ACCESS, lambda _one: True),
    (ReadAccess(accounts=frozenset({ALICE})), lambda one: one.actor == ALICE),
    (ReadAccess(clusters=frozenset({"prod"})), lambda one: one.cluster == "prod"),
    (
        ReadAccess(accounts=frozenset({ALICE}), clusters=frozenset({"prod"})),
        lambda one: one.actor == ALICE or one.cluster == "prod",
    ),
    (ReadAccess(), lambda _one: False),
    (ReadAccess(is_all=True, but=frozenset({"prod"})), lambda one: one.cluster != "prod"),
    (
        ReadAccess(accounts=frozenset({ALICE}), but=frozenset({"prod"})),
        lambda one: one.actor == ALICE and one.cluster != "prod",
    ),
]


@pytest.mark.parametrize(("reach", "may"), REACHES)
def test_events_outside_read_scope_are_not_found_or_counted(
    records: store.SqlRecords, reach: ReadAccess, may: object
) -> None:
    queries = [
        AuditQuery(),
        AuditQuery(actors=frozenset({ALICE})),
        AuditQuery(actors=frozenset({BOB})),
        AuditQuery(cluster="prod"),
        AuditQuery(cluster="test", outcomes=frozenset({"good"})),
        AuditQuery(text="deed"),
        AuditQuery(request="r1"),
    ]
    for query in queries:
        everything = records.page(query, limit=100).entries
        allowed = [entry.seq for entry in everything if may(entry)]  # type: ignore[operator]  # a function of the table
        within = replace(query, reach=reach)
        assert found(records, within) == allowed, query
        assert records.count(within, 1000) == len(allowed), query
    assert [entry.seq for entry in everything if reach.permits(entry)] == allowed


def test_rare_text_search_continues_across_scan_limits(records: store.SqlRecords) -> None:
    """No event is skipped at a page boundary."""
    records = replace(records, looks_at=10)
    query = AuditQuery(text="deed 3 ")
    seen: list[int] = []
    page = records.page(query, limit=5)
    assert not found(records, query)
    assert page.looked_back_us is not None
    for _ in range(5):
        seen += [entry.seq for entry in page.entries]
        if page.older is None:
            break
        page = records.page(query, before=page.older, limit=5)
    assert seen == [5]
    assert page.looked_back_us is None


def test_bounded_scan_over_several_scopes_skips_no_event(records: store.SqlRecords) -> None:
    records = replace(records, looks_at=8)
    query = AuditQuery(text="deed", reach=ReadAccess(accounts=frozenset({ALICE}), clusters=frozenset({"test"})))
    wanted = [
        one.seq for one in records.page(AuditQuery(), limit=99).entries if query.reach.permits(one) and one.seq > 1
    ]
    seen: list[int] = []
    before: int | None = None
    for _ in range(20):
        page = records.page(query, before=before, limit=3)
        seen += [entry.seq for entry in page.entries]
        before = page.older
        if before is None:
            break
    assert seen == wanted


def test_known_values_are_unique_and_users_have_their_name(records: store.SqlRecords) -> None:
    assert records.known("actor") == [ALICE, BOB, "bot"]
    assert records.known("cluster") == ["prod", "test"]
    assert records.known("outcome") == ["good", "refused"]
    assert records.holders([ALICE, BOB]) == {ALICE: (), BOB: (Tenure(BOB, name="Al"),)}


def test_event_and_request_history_are_read_and_verified(records: store.SqlRecords) -> None:
    entry = records.entry(5)
    assert entry is not None
    assert (entry.detail["line"], records.problem(entry)) == ("Deed 3 déjà", None)
    assert records.entry(99) is None
    assert [one.seq for one in records.events("r1", 100)] == [12, 17]


INDEXED = [
    AuditQuery(),
    AuditQuery(actors=frozenset({ALICE})),
    AuditQuery(cluster="prod"),
    AuditQuery(kinds=frozenset({"vote.recorded"})),
    AuditQuery(actions=frozenset({"status"})),
    AuditQuery(outcomes=frozenset({"good"})),
    AuditQuery(request="r1"),
    AuditQuery(actors=frozenset({ALICE}), since_us=1, until_us=2),
]


@pytest.mark.parametrize("empty_url", ["sqlite"], indirect=True)  # the other planner walks a table that is small
@pytest.mark.parametrize("query", INDEXED)
def test_no_query_scans_or_sorts_whole_table(records: store.SqlRecords, engine: Engine, query: AuditQuery) -> None:
    """Check SQLite's query plans, including middle pages filtered by actor or cluster."""
    statements: list[tuple[str, Any]] = []
    event.listen(engine, "before_cursor_execute", lambda *heard: statements.append((heard[2], heard[3])))
    records.page(query, before=20, limit=5)
    asked = [(line, values) for line, values in statements if "FROM audit_event" in line and "ORDER BY" in line]
    assert asked
    for line, values in islice(asked, 5):
        with engine.connect() as connection:
            plan = connection.exec_driver_sql(f"EXPLAIN QUERY PLAN {line}", values)
            steps = [row[-1] for row in plan]
        assert all("USING" in step and "INDEX" in step for step in steps if step.startswith(("SCAN", "SEARCH"))), steps
        if not query.request:
            assert not any("TEMP B-TREE" in step for step in steps), steps


@pytest.mark.parametrize(
    "query",
    [
        AuditQuery(),
        AuditQuery(actors=frozenset({ALICE})),
        AuditQuery(reach=THEIRS),
        AuditQuery(text="deed 1", reach=THEIRS),
    ],
)
def test_chart_counts_each_matching_event_once(records: store.SqlRecords, query: AuditQuery) -> None:
    """An event may match through both the actor index and the cluster index."""
    counted = records.activity(query, 1000)
    assert sum(counted.deeds.values()) == len(found(records, query)) == records.extent(query, 1000)
    assert counted.looked_back_us is None
    assert {key.actor for key in counted.deeds} == {entry.actor for entry in records.page(query, limit=100).entries}


def test_command_is_counted_once_answered(records: store.SqlRecords, ledger: store.SqlLedger) -> None:
    ledger.record(Event(EventType.COMMAND_RECEIVED, "T1/UNEW"))
    ledger.record(Event(EventType.COMMAND_ANSWERED, "T1/UNEW", action="nodes"))
    new = AuditQuery(actors=frozenset({"T1/UNEW"}))
    assert [(key.what, count) for key, count in records.activity(new, 10).deeds.items()] == [("nodes", 1)]
    asked = replace(new, kinds=frozenset({"command.received"}))
    assert sum(records.activity(asked, 10).deeds.values()) == 1


def test_large_chart_uses_newest_events_and_says_so(records: store.SqlRecords) -> None:
    newest = records.page(AuditQuery(), limit=7).entries
    counted = records.activity(AuditQuery(), 7)
    assert (sum(counted.deeds.values()), counted.looked_back_us) == (7, newest[-1].at_us)


def test_export_size_is_counted_only_when_cheap(records: store.SqlRecords) -> None:
    records = replace(records, looks_through=10)
    assert records.extent(AuditQuery(text="deed 1"), 100) is None
    assert records.extent(AuditQuery(cluster="prod"), 100) == 10
    assert records.extent(AuditQuery(cluster="prod"), 5) == 6
