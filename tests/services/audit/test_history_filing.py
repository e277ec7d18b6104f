"""`history`, its CSV and `audit node:` agree on changes and snoozes, made through the real pipeline."""

import csv
from dataclasses import replace
from datetime import UTC

import pytest

from bot import store
from bot.actions.run import build_action
from bot.approvals.messages import InteractionType
from bot.approvals.requirements import ANYONE, ApproverQuota
from bot.commands.policy import Rule
from bot.core.declared_command import DeclaredCommand, DeclaredParameter
from bot.core.events import Event, EventType
from bot.core.i18n import Text
from bot.ledger.entries import ReadAccess
from bot.ledger.history import CHANGE, SNOOZE, HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.audit import result_rows
from bot.services.audit.listing import DisplayContext, event_report
from bot.services.audit.request_summary import Relatives, summary_report
from bot.services.audit.trail import Trail
from bot.services.history import rows
from bot.services.history.filters import HistorySearch
from tests.services.monitoring.snooze_handler_helpers import Site
from tests.support.builders import ALICE
from tests.support.in_process import ACTIONS
from tests.support.rollout_harness import RolloutHarness

pytestmark = pytest.mark.integration

NODES = ("pve01", "pve02", "pve03", "pve04")
GROW = DeclaredCommand(
    "grow", "Grow", ("qm", "disk", "resize", "{vm}", "scsi0", "+1G"), 60, parameters=(DeclaredParameter("vm", guest="vm"),)
)  # fmt: skip


def search(engine, what="", guest="", **filters):
    query = HistoryQuery(AuditQuery(**filters), what, guest).with_node_clusters({"pve-prod": NODES})
    return rows.with_nodes(store.SqlRecords(engine).history(query, limit=50), NODES)


def exported(page):
    return list(csv.DictReader(rows.csv_lines(page.rows)))


def shown(page):
    reader, everything = DisplayContext(UTC, {}), HistorySearch(HistoryQuery(AuditQuery()), "")
    report = rows.slack_report(page, everything, reader, is_first=True, now_us=None)
    return [f"{title.render('en')}\n{text.render('en')}" for title, text in report.pairs]


def test_history_csv_and_audit_agree(engine):
    harness = RolloutHarness(engine, rules=[Rule(actions=frozenset({"run", "guest", "reboot", "update"}))])
    harness.actions = ACTIONS | {"run": build_action([GROW])}
    harness.restart()
    run = harness.submit("run grow qemu200")
    for line in ("guest migrate 100 pve03", "ha add 300", "certs update", "update --all"):
        harness.submit(line)
    lines = {line["request"]: line for line in exported(search(engine))}
    assert (lines[run]["nodes"], lines[run]["guests"]) == ("pve02", "200")
    assert [line["nodes"] for line in lines.values() if line["action"] == "ha"] == ["pve03"]
    for node in NODES[:3]:
        listed = {row.request for row in search(engine, node=node).rows}
        assert listed == {id_ for id_, line in lines.items() if node in line["nodes"].split(", ")} != set()
        events = store.SqlRecords(engine).page(AuditQuery(node=node), limit=100).entries
        assert {entry.request_id for entry in events if entry.request_id} == listed
    for guest in ("100", "200", "300"):
        listed = {row.request for row in search(engine, guest=guest).rows}
        assert listed == {id_ for id_, line in lines.items() if guest in line["guests"].split(", ")} != set()


def test_new_certificate_is_in_the_log(engine):
    harness = RolloutHarness(engine)
    id_ = harness.submit("certs renew --node pve02")
    harness.act(InteractionType.APPROVE, id_, ALICE)
    harness.run_to_end(id_)
    events = store.SqlRecords(engine).events(id_, 100)
    [(_label, facts)] = result_rows.request_rows(reversed(events))
    certificates = [line for line in facts.render("en").splitlines() if "pve-ssl.pem" in line]
    before, now = (line.rpartition("fingerprint: ")[2] for line in certificates)
    assert before != now
    assert len(now.split(":")) == 32
    assert "Validity (UTC): 20" in certificates[1]
    assert now in events[-1].body
    reader = DisplayContext(UTC, {})
    summary = summary_report(Trail(id_, events), Relatives(), {}, reader)
    for report in (summary, event_report(events[-1], None, reader, None, is_full=False)):
        assert facts.render("en") in [text.render("en") for _, text in report.pairs if isinstance(text, Text)]


def test_too_few_votes_are_no_approval(engine):
    harness = RolloutHarness(engine, rules=[Rule(actions=frozenset({"reboot"}), approvals=(ApproverQuota(ANYONE, 2),))])
    id_ = harness.submit("reboot pve02")
    harness.act(InteractionType.APPROVE, id_)
    page = search(engine)
    assert "approved by" not in shown(page)[0]
    assert "not approved: only bob voted for it" in shown(page)[0]
    assert [(line["approvers"], line["approved"], line["approved_in"]) for line in exported(page)] == [
        ("bob", "no", "")
    ]


def test_snoozes_and_their_ends_are_listed(engine):
    site = Site(engine)
    for line in ('snooze pve04 --duration 2h --reason "new board"', "snooze end pve04", "snooze all --reason move"):
        site.report(line)
        site.at_us += 1
    page = search(engine, node="pve04")
    whole, ended, snoozed = exported(page)
    assert (whole["nodes"], ended["nodes"], snoozed["nodes"]) == (", ".join(NODES), "pve04", "pve04")
    assert (snoozed["kind"], snoozed["requester"], snoozed["reason"]) == (SNOOZE, "alice", "new board")
    assert (snoozed["outcome"], ended["outcome"], ended["snoozed_until"]) == ("snoozed", "unsnoozed", "")
    assert snoozed["snoozed_until"].startswith("2026-01-01")
    assert "14:00:01" in snoozed["snoozed_until"]
    assert shown(page)[2].startswith("🔕 Snoozed until 2026-01-01 14:00")
    assert "By alice\n“new board”" in shown(page)[2]
    assert len(search(engine, node="pve01").rows) == 1
    assert len(search(engine, SNOOZE, actors=frozenset({"T1/U1"})).rows) == 3
    assert search(engine, CHANGE).rows == search(engine, actors=frozenset({"T1/U2"})).rows == ()
    events = store.SqlRecords(engine).page(AuditQuery(node="pve04")).entries
    assert [entry.seq for entry in events] == [row.seq for row in page.rows]


def test_snooze_is_filed_under_its_guests_for_those_who_may_read_it(engine):
    detail = {"about": ["uncovered"], "seen": "No backup job", "guests": [101], "name": "alice", "until_us": 5}
    store.SqlLedger(engine, lambda: 1).record(Event(EventType.INCIDENT_SNOOZED, "T1/U1", "pve-prod", detail=detail))
    own = ReadAccess(accounts=frozenset({"T1/U1"}))
    assert [line["guests"] for line in exported(search(engine, guest="101", reach=own))] == ["101"]
    assert search(engine, guest="102").rows == ()
    for reach in (ReadAccess(accounts=frozenset({"T1/U2"})), replace(own, but=frozenset({"pve-prod"}))):
        assert search(engine, reach=reach).rows == ()
