"""The people that the role filters of `history` name."""

from types import SimpleNamespace

from bot.core.times.parsing import Calendar
from bot.ledger.history import HistoryQuery, Participant
from bot.ledger.query import FULL_ACCESS, AuditQuery, Scope
from bot.services.audit.filters import Caller
from bot.services.history.action import SearchArgs, Selector
from bot.services.history.filters import resolve_search
from bot.services.history.tasks import why_no_tasks

ALICE = frozenset({"T1/U1", "T2/U9"})


def test_name_selects_all_accounts_whatever_its_case():
    values = SimpleNamespace(people=lambda: {"alice": ALICE}, clusters=set)
    records = SimpleNamespace(participants=lambda: [Participant("T1/U1", "Alice")])
    caller = Caller(Scope.ALL, frozenset({"T1/U2"}), FULL_ACCESS, Calendar.at(1))
    args = SearchArgs((Selector("requester:alice"), Selector("approver:me")))
    query = resolve_search(args, None, caller, values, records, nodes=None).query
    assert (query.requesters, query.approvers) == (ALICE, caller.accounts)


def test_role_leaves_out_proxmox_tasks():
    for role in ("requesters", "approvers"):
        assert why_no_tasks(HistoryQuery(AuditQuery(), guest="101", **{role: ALICE})).code == "history.tasks-no-roles"
