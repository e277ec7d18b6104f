"""Ordinary questions to `audit` and `history`: months, denials, and what happened besides reads."""

import csv
import re
from datetime import UTC, datetime

import pytest

from bot import store
from bot.core.events import Event, EventType
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.history.rows import csv_lines
from tests.slack.audit_helpers import page_buttons, record_events, shown, turn_page

pytestmark = pytest.mark.integration


async def recorded_query(slack, line):
    earlier = len(slack.events(EventType.AUDIT_READ))
    reply = await slack.send_command(line)
    reads = slack.events(EventType.AUDIT_READ)[earlier:]
    assert reads, reply
    return reads[-1]["detail"]["what"]


@pytest.mark.parametrize(
    "line",
    [
        "history {}",
        "history pve02 {}",
        "history what:gear {}",
        "history export {}",
        "audit {}",
        "audit pve-prod {}",
        "audit what:vote {}",
        "audit chart {}",
        "audit export {} --format csv",
        "audit export --format csv {}",
        "what changed in {}?",
    ],
)
async def test_month_selects_its_whole_period(slack, line):
    async with slack.open():
        for month in ("november", "december", "may", "février", "2024-11", "november 2024", "last month"):
            period = (await recorded_query(slack, f"audit since:{month} until:{month}")).removeprefix("audit ")
            since, until = (datetime.fromisoformat(word[6:]) for word in period.split())
            assert 27 <= (until - since).days <= 31
            expected = period if until < datetime.now(UTC) else period.split()[0]
            assert expected in await recorded_query(slack, line.format(month)), month


async def test_history_and_its_csv_say_who_denied_and_why(slack):
    async with slack.open():
        await slack.asks()
        await slack.send_command('requests deny req1 --reason "not during backups"', "U0CAROL")
        assert "Denied by carol: not during backups" in await slack.send_command("history")
    rows = store.SqlRecords(slack.ledger.engine).history(HistoryQuery(AuditQuery())).rows
    assert [row["denial"] for row in csv.DictReader(csv_lines(rows))] == ["Denied by carol: not during backups"]


async def test_plain_audit_folds_reads_but_no_change_or_refusal(slack):
    async with slack.open():
        await slack.asks()
        await slack.send_command("audit whom:bob")
        record_events(slack, 60)
        await slack.send_command("history")
        await slack.send_command("requests")
        reply = await slack.send_command("audit")
        assert reply.count("events of reads") == 1
        for expected in ("audit, requests, history, status", "alice, bob", "Change requested", "Command refused"):
            assert expected in reply
        assert "deed 59" in await slack.send_command("audit what:command")


async def test_folded_pages_skip_and_repeat_nothing(slack):
    for number in range(14):
        record_events(slack, 7)
        slack.ledger.record(Event(EventType.INCIDENT_BEGAN, "bot", "pve-prod", detail={"seen": f"problem {number}"}))

    def problems():
        return [int(number) for number in re.findall(r"problem (\d+)", shown(slack)["text"])]

    async with slack.open():
        await slack.send_command("audit")
        pages = [problems()]
        while "Older" in page_buttons(shown(slack)):
            await turn_page(slack, "Older")
            pages.append(problems())
        assert [number for page in pages for number in page] == list(range(13, -1, -1))
        await turn_page(slack, "Newer")
        assert problems() == pages[-2]
