"""The activity chart counts each event once, and its text matches its image."""

import json
from collections import Counter
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.core.i18n import Text
from bot.ledger.query import QUARTER_US, Activity, ActivityKey, AuditQuery, ReadAccess
from bot.services.audit import chart_report
from bot.services.audit.activity import build_chart
from bot.services.audit.listing import DisplayContext, note_access_limit

PARIS = DisplayContext(ZoneInfo("Europe/Paris"), {})
HOUR_US, DAY_US = 4 * QUARTER_US, 96 * QUARTER_US
ZONES = ("UTC", "Europe/Paris", "Asia/Kathmandu", "Australia/Lord_Howe", "Pacific/Apia", "America/St_Johns")


def at(moment: str) -> int:
    return int(datetime.fromisoformat(moment).replace(tzinfo=UTC).timestamp()) * 1_000_000


def rendered_texts(counts: dict[ActivityKey, int], now: str = "2026-12-18T12:00") -> tuple[list[str], list[str]]:
    """Render all text in both languages."""
    activity = Activity(counts)
    report = chart_report.build_report(
        chart_report.chart_activity(activity, AuditQuery(), PARIS, at(now)), activity, PARIS
    )
    texts = [report.headline, *(value for _, value in report.pairs if isinstance(value, Text))]
    texts += [found.text for found in report.findings]
    return [text.render("en") for text in texts], [text.render("fr") for text in texts]


deeds = st.dictionaries(
    st.builds(
        ActivityKey,
        st.integers(at("2021-01-01") // QUARTER_US, at("2026-12-18") // QUARTER_US).map(lambda n: n * QUARTER_US),
        st.sampled_from([f"T1/U{number}" for number in range(12)]),
        st.sampled_from([f"deed{number}" for number in range(12)]),
        st.sampled_from(["", "alice", "Benoît"]),
    ),
    st.integers(1, 99),
    min_size=1,
)


@given(deeds, st.sampled_from(ZONES), st.integers(0, QUARTER_US - 1))
def test_each_event_counts_once_by_time_and_by_action(counts: dict[ActivityKey, int], zone: str, later_us: int) -> None:
    reader = DisplayContext(ZoneInfo(zone), {})
    first, last = min(counts).from_us + later_us, max(counts).from_us + later_us
    chart = build_chart(counts, reader, first, last)
    total = sum(counts.values())
    assert sum(map(sum, chart.by_slot)) == sum(map(sum, chart.by_what)) == total
    assert [sum(column) for column in zip(*chart.by_slot, strict=True)] == [
        sum(column) for column in zip(*chart.by_what, strict=True)
    ]
    assert len(chart.people) <= 5
    assert len(chart.what) <= 7
    assert len(chart.slots.starts) == len(set(chart.slots.starts)) <= 75


@given(deeds)
def test_most_frequent_actions_get_their_own_group(counts: dict[ActivityKey, int]) -> None:
    chart = build_chart(counts, PARIS, min(counts).from_us, max(counts).from_us)
    totals: Counter[str] = Counter()
    for key, count in counts.items():
        totals[key.what] += count
    single = {member for group in chart.what if not group.is_rest for member in group.members}
    assert min(totals[name] for name in single) >= max((totals[n] for n in totals.keys() - single), default=0)


def test_chart_has_text_summary_in_both_languages() -> None:
    counts = {
        ActivityKey(at("2026-12-01T09:00"), "T1/U1", "status", "alice"): 3,
        ActivityKey(at("2026-12-02T09:00"), "T1/U9", "certs", "alice"): 1,
        ActivityKey(at("2026-12-02T10:00"), "T1/U2", "status", "Benoît"): 2,
    }
    english, french = rendered_texts(counts)
    assert english == ["6 events, 2 people, 1–18 Dec 2026", "alice 4, Benoît 2", "status 5, certs 1", "1 Dec (3)"]
    assert french == [
        "6 événements, 2 personnes, 1–18 déc. 2026",
        "alice 4, Benoît 2",
        "status 5, certs 1",
        "1 déc. (3)",
    ]


def test_background_events_are_charted_only_without_other_events() -> None:
    own = {ActivityKey(at("2026-12-18T09:00"), "bot", "certs"): 40}
    english, _ = rendered_texts({**own, ActivityKey(at("2026-12-18T09:00"), "T1/U1", "certs", "alice"): 1})
    assert english[0].startswith("1 event, 1 person")
    assert "The bot's own events (40) are excluded" in english[-1]
    assert rendered_texts(own)[0][0] == "40 events, 18 Dec 2026"


def test_empty_chart_reports_no_matching_events() -> None:
    assert rendered_texts({}) == (["No matching events"], ["Aucun événement correspondant"])


@pytest.mark.parametrize(
    ("since", "first", "count"),
    [
        ("2026-12-17T23:00", "18 Dec", 14),
        ("2026-12-01T00:00", "1 Dec", 18),
        ("2026-06-01T00:00", "1 Jun", 29),
        ("2024-03-10T00:00", "Mar 2024", 34),
    ],
)
def test_time_is_shown_in_hours_days_weeks_or_months(since: str, first: str, count: int) -> None:
    counts = {ActivityKey(at("2026-12-18T09:00"), "T1/U1", "status", "alice"): 1}
    chart = chart_report.chart_activity(Activity(counts), AuditQuery(since_us=at(since)), PARIS, at("2026-12-18T12:00"))
    assert chart is not None
    assert (chart.slots.names[0].render("en"), len(chart.slots.names)) == (first, count)


def test_chart_works_with_clock_behind_ledger() -> None:
    english, _ = rendered_texts(
        {ActivityKey(at("2026-12-18T14:00"), "T1/U1", "status", "alice"): 1}, now="2026-12-18T12:00"
    )
    assert english[0].startswith("1 event")


def test_image_repeats_what_it_leaves_out() -> None:
    activity = Activity({ActivityKey(at("2026-12-18T09:00"), "T1/U1", "status"): 1})
    query = AuditQuery(reach=ReadAccess(clusters=frozenset({"prod"})))
    chart = chart_report.chart_activity(activity, query, PARIS, at("2026-12-18T12:00"))
    report = note_access_limit(chart_report.build_report(chart, activity, PARIS), query)
    assert [finding.code for finding in report.findings] == ["audit.only-clusters"]
    assert "Read access" in chart_report.with_picture(report, chart, "audit chart", "").attachment.comment.render("en")


def test_chart_description_fits_slack_limit() -> None:
    names = {f"T1/U{number}": f"{number}" + "é" * 300 for number in range(5)}
    reader = DisplayContext(None, {})
    activity = Activity({ActivityKey(at("2026-12-18T09:00"), actor, "status", names[actor]): 1 for actor in names})
    chart = chart_report.chart_activity(activity, AuditQuery(), reader, at("2026-12-18T12:00"))
    assert chart is not None
    attachment = chart_report.with_picture(
        chart_report.build_report(chart, activity, reader), chart, "audit chart", ""
    ).attachment
    assert attachment is not None
    assert attachment.alt is not None
    assert max(len(attachment.alt.render("en")), len(attachment.alt.render("fr"))) <= 1000
    shown = json.loads(attachment.of.render("fr"))
    assert {len(person["name"]) for person in shown["people"]} == {18}
