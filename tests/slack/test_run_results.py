"""Every view of a request's outcome carries the level and worst finding of its report."""

import csv
import json

import pytest
from sqlalchemy import select

from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.cli.do import describe_stage
from bot.commands.policy import Rule
from bot.commands.replies.run_reporter import RunReporter
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.history import rows as history_rows
from bot.services.requests_command import list_report, request_report
from bot.slack.views.home import _render_request
from bot.slack.views.home_data import ActionableRequest
from bot.slack.views.notification import shorten
from bot.slack.views.request_card import render_card
from bot.store.db.tables import outbox
from bot.store.ledger.history import search_history
from tests.support.builders import ALICE, BOB
from tests.support.gates import shared_gate
from tests.support.rollout_harness import RolloutHarness

pytestmark = pytest.mark.integration  # simulated guards run in a real shell

DANGER = "pve02 may still run the moved guests: power it off at once"
FINDINGS = (
    *(Finding(Severity.WARNING, Text(f"Warning {n} " * 12, "", code="test.minor")) for n in range(4)),
    Finding(Severity.BAD, Text(f"{DANGER}\njournal line", "danger", code="test.danger")),
)
MIGRATE = "guest migrate 100 pve02"
ROUTINE = Rule(groups=frozenset({"ops"}), self_confirm_routine=True)


@pytest.fixture
def site(engine):
    harness = RolloutHarness(engine, rules=[Rule(groups=frozenset({"ops"}))])
    yield harness
    harness.cluster.close()


def report_as(monkeypatch, level, findings=FINDINGS, method="final_report", only=""):
    original = getattr(RunReporter, method)

    def report(self, plan, *args):
        result = original(self, plan, *args)
        return Report(level, result.headline, findings=findings) if only in plan.line else result

    monkeypatch.setattr(RunReporter, method, report)


def notifications(site, to):
    with site.engine.connect() as connection:
        rows = connection.execute(select(outbox).order_by(outbox.c.id)).all()
    return [shorten(json.loads(row.payload)["text"]) for row in rows if row.to.startswith(to)]


def history(site):
    with site.engine.connect() as connection:
        return search_history(connection, HistoryQuery(AuditQuery()), None, 10, None).rows


def run(site, line=MIGRATE, approver=BOB):
    id_ = site.submit(line)
    site.act(InteractionType.APPROVE, id_, approver)
    return site.run_to_end(id_)


def buttons(site, id_):
    actions = render_card(site.get(id_), site.clock(), "en", gate=shared_gate(site.clock())).blocks[-1]
    return {button["action_id"]: button["text"]["text"] for button in actions["elements"]}


def test_success_with_a_danger_is_not_ok_anywhere(site, monkeypatch):
    report_as(monkeypatch, Severity.WARNING)
    request = run(site)
    (row,) = history(site)
    card = render_card(request, site.clock(), "en")
    home = _render_request(ActionableRequest(request, shared_gate(site.clock())), "en")
    views = {
        "direct message": notifications(site, ALICE.account.user)[-1],
        "thread": notifications(site, "C0OPS#")[-1],
        "card's notification": card.text,
        "card": str(card.blocks[0]),
        "Home tab": " ".join(block.text for block in home),
        "history": f"{history_rows._icon(row)} {history_rows._outcome(row).render('en')}",
    }
    assert request.state is State.SUCCEEDED
    for name, text in views.items():
        assert "⚠️" in text, name
        assert f"Problem · {DANGER}" in text, name
        assert "✅" not in text, name
    stage, _ = describe_stage(request, site.clock(), "en", children=())
    assert "Warning · " in stage
    assert DANGER in stage
    assert DANGER in list_report([request], "mine").findings[0].text.render("en")
    assert request_report(request, Text("")).data["result"]["finding"]["code"] == "test.danger"
    assert "journal line" not in str(site.bot.requests.events(request.id))


def test_plain_success_stays_ok(site):
    request = run(site)
    assert request.result is None
    assert notifications(site, ALICE.account.user)[-1].startswith("✅ OK")
    assert render_card(request, site.clock(), "en").text.startswith("✅")


@pytest.mark.parametrize(("findings", "count"), [(FINDINGS, 1), (FINDINGS[:1], 0)])
def test_requester_who_watches_the_card_is_notified_only_of_a_problem(site, monkeypatch, findings, count):
    site.restart([ROUTINE])
    report_as(monkeypatch, Severity.WARNING, findings)
    monkeypatch.setattr(RunReporter, "settle_s", lambda _self, _plan: 0)
    run(site, approver=ALICE)
    assert len(notifications(site, ALICE.account.user)) == count


def test_stopped_run_takes_the_level_of_what_it_left(site, monkeypatch):
    report_as(monkeypatch, Severity.BAD, method="failure_report")
    id_ = site.approved("reboot pve01")
    site.nodes.before_step = lambda _ticket: len(site.nodes.started) == 1 and site.act(InteractionType.STOP, id_)
    assert site.run_to_end(id_).state is State.ABORTED
    for to in (ALICE.account.user, "C0OPS#"):
        assert notifications(site, to)[-1].startswith("⛔ Problem")
        assert DANGER in notifications(site, to)[-1]


def test_rollout_carries_the_result_of_a_node(site, monkeypatch):
    report_as(monkeypatch, Severity.WARNING, only="pve01")
    rollout = run(site, "reboot pve01,pve02")
    card = render_card(rollout, site.clock(), "en", children=site.children(rollout.id))
    assert rollout.state is State.SUCCEEDED
    for text in (notifications(site, ALICE.account.user)[-1], notifications(site, "C0OPS#")[-1], card.text):
        assert text.startswith("⚠️")
        assert DANGER in text
    assert DANGER in str(card.blocks)


def test_routine_change_is_confirmed_not_approved(site):
    site.restart([ROUTINE])
    id_ = site.submit(MIGRATE)
    assert buttons(site, id_) == {"approve": "Confirm", "cancel": "Cancel", "form/plan": "Full plan"}
    assert history(site)[0].approval.is_routine is False
    site.act(InteractionType.APPROVE, id_, ALICE)
    assert "Confirmed by" in str(render_card(site.run_to_end(id_), site.clock(), "en").blocks)
    run(site, 'guest shutdown 100 --reason \'"code":"policy.routine"\'')
    other, routine = history(site)
    assert history_rows._approvers(routine).render("en") == "confirmed alone (routine)"
    assert history_rows._approvers(other).render("en") == BOB.name
    rows = csv.DictReader(history_rows.csv_lines([routine, other]))
    cells = [(row["approvers"], row["confirmed_alone"], row["routine"]) for row in rows]
    assert cells == [("", "yes", "yes"), (BOB.name, "no", "no")]


def test_deny_on_an_old_routine_card_still_works(site):
    site.restart([ROUTINE])
    id_ = site.submit(MIGRATE)
    site.act(InteractionType.DENY, id_, ALICE)
    assert site.get(id_).state is State.DENIED
