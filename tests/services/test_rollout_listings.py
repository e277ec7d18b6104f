"""`requests`, `history` and `updates` show a scheduled rollout with its start time."""

from dataclasses import replace
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest

from bot.approvals.request import State
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.syntax.parser import parse
from bot.core.action import Brief, Finding, Report, Severity
from bot.core.i18n import UserError, suggest, verbatim
from bot.core.times.parsing import format_timestamp
from bot.ledger.history import HistoryPage, HistoryQuery, HistoryRow, Position
from bot.ledger.query import AuditQuery
from bot.services.audit.listing import DisplayContext
from bot.services.history.filters import HistorySearch
from bot.services.history.rows import slack_report, table_report
from bot.services.requests_command import ACTION, list_report
from bot.services.rollout_note import with_rollout
from bot.slack.outbound.replies import render_report
from tests.slack.rollout_samples import START_US, rollout
from tests.support.builders import MINUTE_US, NOON_US
from tests.support.in_process import ACTIONS

STEPS = (suggest("update pve01"), suggest("update --all"))
PENDING = Report(Severity.NOTE, verbatim("3 nodes have updates"), next=STEPS)


def updates(find, now_us=NOON_US, line="updates", report=PENDING):
    requests = SimpleNamespace(find=lambda *_, **__: find(), children=lambda _id: [], clock_us=lambda: now_us)
    return with_rollout(requests, parse(line, ACTIONS), "prod", report)


@pytest.mark.parametrize("start_us", [START_US, START_US + 30 * MINUTE_US], ids=["window", "cooldown"])
def test_requests_lists_the_start_time_until_it_has_come(start_us):
    def state(now_us):
        return list_report([rollout(not_before_us=start_us)], None, now_us=now_us).tables[0].rows[0][1].render("en")

    assert state(start_us - 1) == f"🕑 scheduled to start {format_timestamp(start_us)}"
    assert state(start_us).endswith("in progress")


@pytest.mark.parametrize(
    ("state", "now_us", "expected"),
    [
        (State.ACTIVE, NOON_US, "scheduled to start {start}"),
        (State.ACTIVE, START_US, "in progress"),
        (State.CANCELLED, NOON_US, "cancelled by the requester"),
    ],
)
def test_history_shows_the_start_in_the_readers_zone(state, now_us, expected):
    row = HistoryRow(Position(NOON_US, "all"), "prod", "update", verbatim("Update 3 nodes"), state.value)
    page = HistoryPage((replace(row, is_rollout=True, not_before_us=START_US),))
    search, reader = HistorySearch(HistoryQuery(AuditQuery()), ""), DisplayContext(ZoneInfo("Asia/Tokyo"), {})
    expected = expected.format(start=reader.time(START_US)[:16])
    ((_, paragraph),) = slack_report(page, search, reader, is_first=True, now_us=now_us).pairs
    table = table_report(page, search, reader, now_us=now_us, is_first=True)
    assert paragraph.render("en").splitlines()[0] == table.tables[0].rows[0][-2].render("en") == expected
    assert table.data["rows"][0]["not_before_us"] == START_US


def test_updates_names_a_scheduled_rollout_and_offers_no_second_one():
    report = add_suggestions(updates(lambda: [rollout()]), {**ACTIONS, ACTION.name: ACTION})
    (note,) = report.findings
    assert (note.text.code, note.command) == ("rollout.scheduled", "requests all")
    assert format_timestamp(START_US) in note.text.render("en")
    assert report.commands == ("update pve01",)
    assert report.data["rollout"] == {"id": "all", "scheduled": True, "not_before_us": START_US}


def test_updates_names_a_running_rollout_and_offers_no_change_that_would_end_it():
    report = add_suggestions(updates(lambda: [rollout()], START_US), {**ACTIONS, ACTION.name: ACTION})
    assert [note.text.code for note in report.findings] == ["rollout.in-progress"]
    assert report.commands == ()


@pytest.mark.parametrize("count", [0, 3])
def test_brief_status_names_the_next_rollout_once_among_warnings(count):
    warnings = tuple(Finding(Severity.WARNING, verbatim(f"fault {n}").with_code("unit.failed")) for n in range(count))
    status = replace(PENDING, findings=warnings, brief=Brief(full="status --all", findings_max=2))
    report = updates(lambda: [rollout()], line="status", report=status)
    assert sum(block.text.count("Rollout all") for block in render_report(report, "en", "prod")) == 1


def test_reports_are_unchanged_without_a_rollout_or_for_other_commands():
    assert updates(list) == updates(lambda: [rollout()], line="nodes") == PENDING


def test_updates_answers_while_the_database_is_unreadable():
    def fail():
        raise UserError(verbatim("locked"))

    report = updates(fail)
    assert (report.headline, report.findings[0].text.code) == (PENDING.headline, "rollout.unknown")
