"""`history --outside`: its filters, order, access rules and exports, and what it says about missing times."""

import csv
import json
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from bot import store
from bot.app.factories.base import all_actions
from bot.commands.policy import Rule
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.units import DAY_S, HOUR_S, HOUR_US, MINUTE_US, SECOND_US
from bot.ledger.outside import GapCause, OutsideFlood, OutsideGap
from bot.ledger.query import Scope
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.restrictions import ClusterAddress
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.history.outside import OutsideHistory
from bot.services.history.outside_coverage import WatchSettings
from bot.services.history.service import HistoryService
from bot.services.overview.outside_changes import count_outside_changes
from tests.support.builders import ALICE, BOB
from tests.support.outside_changes import as_event, edit, mark_read, task
from tests.support.processors import make_processor

NOW_S = 1_798_106_400
NOW_US = NOW_S * SECOND_US
NODES = {"prod": frozenset({"pve01", "pve02"}), "vault": frozenset({"safe1"})}
WATCHED = dict.fromkeys(NODES, MINUTE_US)
MEMBER = replace(ALICE, groups=frozenset({"team"}))


class Site:
    """Two watched clusters, of which only `MEMBER` may read vault."""

    def __init__(self, engine):
        self.engine = engine
        self.user = MEMBER
        self.settings = AuditSettings(
            frozenset(NODES),
            rules=(Rule(clusters=frozenset({"vault"}), groups=frozenset({"team"})),),
            channels=frozenset({"CPROD"}),
            nodes=frozenset().union(*NODES.values()),
            addresses={name: ClusterAddress(frozenset({f"C{name.upper()}"}), nodes) for name, nodes in NODES.items()},
            watched=WATCHED,
        )

    def record(self, *records, cluster="prod", at_s=NOW_S - 1):
        ledger = store.SqlLedger(self.engine, lambda: at_s * SECOND_US)
        return [ledger.record(as_event(cluster, record)) for record in records]

    def catch_up(self):
        for name, nodes in NODES.items():
            mark_read(self.engine, name, nodes, NOW_US - MINUTE_US)

    @property
    def service(self):
        audit = AuditService(store.SqlRecords(self.engine), Mock(), self.settings, lambda: NOW_US, Mock(), Mock())
        exports = SimpleNamespace(look_up_user=lambda _account: self.user)
        return HistoryService(audit, exports, lambda: make_processor({}, {}))

    def ask(self, line):
        return self.service.answer(parse(line, all_actions()), self.user, "CPROD")

    def events(self, words):
        return [row["event"] for row in self.ask(f"history --outside {words}").data["rows"]]

    def gaps(self, words=""):
        return [(gap["cause"], gap["node"]) for gap in self.ask(f"history --outside {words}").data["gaps"]]

    def refusal(self, line):
        with pytest.raises(UserError) as refused:
            self.ask(line)
        return refused.value.text.code

    def write(self, proposal, folder):
        spec = {"account": proposal.facts.account, "history": proposal.facts.asked, "channel": proposal.facts.channel}
        (path,) = self.service.write_files(json.dumps(spec), folder)
        with path.open(newline="") as file:
            return list(csv.DictReader(file))

    def count(self):
        history = OutsideHistory(store.SqlRecords(self.engine), WatchSettings(NODES, WATCHED))
        return count_outside_changes(history, ["prod"], NOW_US)


@pytest.fixture
def site(engine):
    return Site(engine)


def test_filters(site):
    stop, moved, edited = site.record(
        task(NOW_S - 3 * DAY_S),
        task(NOW_S - 200, "migrate", 1010, "ci@pve", outcome="failed", target="pve02"),
        edit(NOW_S - 100),
    )
    expected = {
        "": [edited, moved, stop],
        "101": [edited, stop],
        "PVE02": [moved],
        "24h": [edited, moved],
        "until:yesterday": [stop],
        "who:dana@pve 7d": [stop],
        "who:ci@pve": [edited, moved],
        "who:CI": [edited, moved],
        "who:ci@pve!deploy": [edited],
        "who:dan": [],
        "what:edits": [edited],
        "what:power": [stop],
        "outcome:failed": [moved],
        "text:memory": [edited],
        "text:claimed_by": [],
        "cluster:vault": [],
    }
    assert {words: site.events(words) for words in expected} == expected


def test_filter_that_cannot_apply_is_refused(site):
    expected = {
        "--mine": "history.outside-account",
        "who:me": "history.outside-account",
        "approver:bob": "history.outside-no-request",
        "what:stpo": "history.outside-value",
        "outcome:denied": "history.outside-value",
    }
    assert {words: site.refusal(f"history --outside {words}") for words in expected} == expected


def test_pages_follow_the_time_of_the_change(site):
    on_time = site.record(*(task(NOW_S - 5000 + number // 2 * 10) for number in range(16)), at_s=NOW_S - 4000)
    (ahead,) = site.record(task(NOW_S + DAY_S), at_s=NOW_S - 3000)
    late = site.record(*(edit(NOW_S - DAY_S + number) for number in range(8)))
    report = site.ask("history --outside")
    listed = [row["event"] for row in report.data["rows"]]
    while report.data["older"]:
        report = site.ask(next(button.line for button in report.buttons if "--before" in button.line))
        listed += [row["event"] for row in report.data["rows"]]
    assert listed == [ahead, *reversed(on_time), *reversed(late)]


def test_empty_list_is_an_all_clear_only_for_a_covered_period(site):
    assert site.gaps("prod") == [("not_read", "pve01"), ("not_read", "pve02")]
    site.record(OutsideGap(node="pve01", since_s=None, until_s=NOW_S - DAY_S, cause=GapCause.FIRST_START))
    site.catch_up()
    covered, uncovered = site.ask("history --outside 2h"), site.ask("history --outside 7d")
    assert (covered.level, covered.headline.code) == (Severity.NOTE, "history.outside-none")
    assert (uncovered.level, uncovered.headline.code) == (Severity.UNKNOWN, "history.outside-unknown")
    assert "history.outside-began" in [finding.code for finding in uncovered.findings]
    assert site.ask("history --outside pve99 2h").level is Severity.UNKNOWN


def test_node_that_is_away_and_watch_that_is_off(site):
    mark_read(site.engine, "prod", ["pve01"], NOW_US - HOUR_US)
    mark_read(site.engine, "vault", ["safe1"], NOW_US - MINUTE_US)
    site.settings = replace(site.settings, watched={"prod": MINUTE_US})
    assert site.gaps() == [("not_read", "pve01"), ("not_read", "pve02"), ("watch_off", "safe1")]
    assert site.gaps("until:yesterday") == [("not_read", "pve02")]


def test_gaps_floods_and_corrupt_events_survive_filters(site):
    site.catch_up()
    period = {"since_s": NOW_S - 5 * HOUR_S, "until_s": NOW_S - 4 * HOUR_S}
    site.record(
        OutsideGap(node="pve01", cause=GapCause.ROTATED, **period),
        OutsideFlood(node="pve02", count=700, accounts={"ci@pve": 700}, **period),
    )
    assert site.gaps("101 who:dana what:stop") == [("flood", "pve02"), ("rotated", "pve01")]
    assert site.gaps("pve01") == [("rotated", "pve01")]
    assert site.gaps("2h") == site.gaps("until:yesterday") == []
    store.SqlLedger(site.engine, lambda: NOW_US - 1).record(Event(EventType.OUTSIDE_TASK, "bot", "prod"))
    assert site.gaps("2h") == [("corrupt", None)]


def test_hidden_cluster_shows_neither_rows_nor_gaps(site):
    (shown,) = site.record(task(NOW_S - 9))
    (hidden,) = site.record(task(NOW_S - 8, node="safe1"), cluster="vault")
    assert (site.events(""), site.events("--public")) == ([hidden, shown], [shown])
    site.user = BOB
    assert site.events("") == [shown]
    assert site.gaps() == [("not_read", "pve01"), ("not_read", "pve02")]
    assert site.refusal("history --outside cluster:vault") == "history.outside-no-access"
    site.settings = replace(site.settings, rights=ReadPermissions(Scope.OWN))
    assert site.refusal("history --outside") == "history.outside-no-access"
    assert "history.outside-recent" not in [finding.code for finding in site.ask("history 101").findings]


def test_export_holds_its_gaps_and_only_what_was_approved(site, tmp_path):
    assert site.refusal("history export --outside") == "history.outside-no-export"
    site.record(task(NOW_S - 9, account="=1+1@pve"))
    site.record(task(NOW_S - 8, node="safe1"), cluster="vault")
    proposal = site.ask("history export --outside")
    assert proposal.facts.events == 2
    site.record(task(NOW_S - 7), at_s=NOW_S + 60)
    site.user = BOB
    rows = [(row["kind"], row["node"], row["proxmox_account"]) for row in site.write(proposal, tmp_path)]
    assert rows == [("gap", "pve01", ""), ("gap", "pve02", ""), ("task", "pve01", "'=1+1@pve")]


def test_plain_history_counts_tasks_and_names_edits(site):
    site.record(task(NOW_S - 9), edit(NOW_S - 8), edit(NOW_S - 7, vmid=102))
    report = site.ask("history 101")
    count, named, *_ = report.findings
    assert (count.text.values["count"], named.code, report.data["rows"]) == ("2", "history.outside-edit", [])
    assert len(site.ask(report.buttons[-1].line).data["rows"]) == 2


def test_daily_count_has_floods_and_late_changes(site):
    site.catch_up()
    site.record(task(NOW_S - 2 * DAY_S), at_s=NOW_S - 2 * DAY_S)
    assert site.count().buttons == ()
    (late,) = site.record(task(NOW_S - 30 * HOUR_S))
    site.record(OutsideFlood(node="pve02", since_s=NOW_S - 90, until_s=NOW_S - 30, count=700))
    section = site.count()
    assert section.findings[0].text.values["n"] == 701
    assert [row["event"] for row in site.ask(section.buttons[0].line).data["rows"]] == [late]
