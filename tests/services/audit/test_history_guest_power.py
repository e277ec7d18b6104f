"""`history VMID what:power` has the bot's own starts and stops of the guest, whose tasks it does not repeat."""

import pytest

from bot.ledger.history import POWER, HistoryQuery, HistoryRow, Position
from bot.ledger.query import AuditQuery
from bot.store.ledger.history_plans import may_match, outline_plan
from tests.actions.guest.commands_helpers import ask


@pytest.mark.parametrize(
    ("line", "is_listed"),
    [("guest shutdown 100 --force", True), ("guest reboot 100", True), ("guest migrate 100", False)],
)
def test_power_filter_selects_a_guests_requests(line, is_listed):
    text = ask(line).plan.text
    plan = outline_plan(text)
    row = HistoryRow(
        Position(0, ""), "prod", plan.action, plan.summary, "", involves=plan.involves, subcommand=plan.subcommand
    )
    query = HistoryQuery(AuditQuery(), POWER, "100")
    assert (may_match(text, query) and query.matches(row)) == is_listed
    assert not HistoryQuery(AuditQuery(node="pve01"), POWER).matches(row)
