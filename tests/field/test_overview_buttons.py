"""Each finding in `overview` has a button that opens a report with that finding and its remedy, as Slack shows it.

The findings come from the registry of checks, the field cases, the recordings and the overview's own source.
"""

import re
from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from bot.cluster.health import overview as shown_in_status
from bot.cluster.health import registry, verdict
from bot.cluster.health.evidence import symptom_codes, without_evidence
from bot.cluster.health.guests import backups, paused
from bot.cluster.packages.transaction import PendingUpgrade
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.commands.syntax.parser import parse
from bot.connectors.ssh import messages
from bot.core.action import Finding, Severity
from bot.core.i18n import verbatim
from bot.core.units import MINUTE_US, SECOND_US
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services import overview
from bot.services.clock import now_us
from bot.services.monitoring import snapshot
from bot.services.monitoring.button_trials import ButtonTrials
from bot.services.monitoring.snapshot import HealthIssue
from bot.services.overview.faults import Fault
from bot.services.overview.hourly_facts import HourlyFacts
from bot.services.overview.report import build_report
from bot.services.overview.state import OverviewState
from bot.slack.outbound.replies import render_report
from bot.slack.views.block_kit import clean
from tests.cluster.health import declarations_helpers as declared
from tests.field import tasks_and_locks_helpers as locks
from tests.field.overview_buttons_helpers import STORED, lines_of
from tests.field.player import CASES, FieldNodes
from tests.field.stopped_guests_helpers import with_history
from tests.field.suggestions_helpers import DEMO
from tests.real_pve.replay import STATES, ReplayedNodes
from tests.services.overview_helpers import ACTIONS, Fleet, Nodes, only_ops, with_dead_node, with_issues
from tests.support import backup_site
from tests.support.backup_site import DAY, HOUR
from tests.support.builders import CAROL
from tests.support.healthy_cluster import HealthyNodes
from tests.support.in_process import OPT_IN_RULES, run, ssh_failure
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration
DETAILS = "overview --cluster lab"
HEALTHY = {Severity.GOOD, Severity.NOTE}
# `diagnose` or `tasks` has its own code for these.
RESTATED = {
    "tasks.unresolved": "tasks.failed",
    "quorum.blocked": "quorum.lost",
    "quorum.blocked-on-reachable-nodes": "quorum.lost",
}


def in_slack(report):
    return "\n".join(block.text for block in render_report(report, "en", "lab"))


def first_line(text):
    return clean(text.render("en").partition("\n")[0])


def shows(report, code):
    """Return whether Slack shows the finding with its remedy, by itself or as the symptom of a cause."""
    text = in_slack(report)
    for finding in report.findings:
        is_same = not {code, RESTATED.get(code)}.isdisjoint({finding.code, *symptom_codes(finding)})
        if is_same and first_line(without_evidence(finding.text))[:60] in text:
            remedy = first_line(finding.fix).partition("/pve-cluster")[0].strip() if finding.fix else ""
            if remedy[:60] in text:
                return True
    return False


def report_line_of(finding):
    return finding.report if isinstance(finding, Fault) else finding.command


def find_dead_ends(details, press):
    """Describe each health finding of a cluster's details whose buttons do not lead to it."""
    for finding in details.sections[0].findings:
        if finding.level in HEALTHY or (finding.code in OWN_CODES and finding.code != "overview.health"):
            continue
        report_line = report_line_of(finding)
        for line in dict.fromkeys((finding.command, report_line)):
            if line not in lines_of(details):
                yield f"{finding.code} has no button for `{line}`"
            elif line == report_line or not parse(line, ACTIONS).subcommand.change:  # a change is the remedy itself
                report = press(line)
                is_shown = shows(report, finding.code) or first_line(finding.text) in first_line(report.headline)
                if report.level in HEALTHY or not is_shown:
                    yield f"{finding.code}: `{line}` answers: {in_slack(report)}"


def check_buttons(fleet, nodes):
    """Follow the buttons of every form of the overview. Return the codes of its findings."""
    fleet.poll()
    details = fleet.ask(DETAILS)
    assert [*find_dead_ends(details, cache(lambda line: run(nodes, line).report))] == []
    findings = details.sections[0].findings
    for summary in (fleet.ask(), fleet.stored()):  # the latter is the Home tab and the daily post
        lines = lines_of(summary)
        assert {*lines} <= {*lines_of(details), "overview"}
        assert "overview" in lines or lines == lines_of(details)
        if findings and isinstance(findings[0], Fault):
            assert {findings[0].command, findings[0].report} <= {*lines}
    return {finding.code for finding in findings}


@pytest.mark.parametrize("case", CASES)
def test_field_case(engine, case):
    nodes = FieldNodes(case)
    check_buttons(Fleet(engine, lab=nodes, rules=OPT_IN_RULES), nodes)


@pytest.mark.parametrize("state", STATES)
def test_recording(engine, state):
    nodes = ReplayedNodes(state)
    check_buttons(Fleet(engine, lab=nodes, rules=OPT_IN_RULES), nodes)


@pytest.mark.parametrize("situation", DEMO)
def test_demo(engine, situation):
    nodes = SimulatedNodes(SimulatedCluster(DEMO[situation]))
    check_buttons(Fleet(engine, lab=nodes, rules=OPT_IN_RULES), nodes)


def with_unfinished_snapshot(folder):
    (folder / "site").mkdir()
    site = locks.Site(folder / "site")
    site.guest(120, "snapshot-delete", node="pve02", rest="\n[hourly1]\nsnapstate: delete\n", age_s=18_990)
    site.task("qmdelsnapshot:120", 18_990, "zfs error: could not find any snapshots to destroy", "pve02")
    return site


def test_locked_guest_leads_to_its_repair(engine, tmp_path):
    site = with_unfinished_snapshot(tmp_path)
    fleet = Fleet(engine, lab=site)
    assert "guest.left-locked" in check_buttons(fleet, site)
    assert "qm delsnapshot 120 hourly1" in in_slack(run(site, lines_of(fleet.ask())[0]).report)


def test_stuck_task_leads_to_its_remedy_and_not_only_to_its_log(engine, tmp_path):
    (tmp_path / "site").mkdir()
    site = locks.Site(tmp_path / "site")
    site.task("qmstart:120", 2 * DAY, silent_s=2 * DAY)
    assert "tasks.stuck-on-guest" in check_buttons(Fleet(engine, lab=site, rules=OPT_IN_RULES), site)


def test_stopped_guest_has_a_start_and_a_report(engine, tmp_path):
    (tmp_path / "node").mkdir()
    state = with_history(tmp_path / "node", "lxc", [])
    fleet = Fleet(engine, lab=state, rules=OPT_IN_RULES)
    fleet.service.monitor.buttons = ButtonTrials()  # these nodes cannot answer the reads of a plan
    assert "guest.stopped-without-task" in check_buttons(fleet, state)
    assert lines_of(fleet.ask())[:3] == ["guest start 102", "guests dismiss 102", "diagnose"]


def test_reader_without_diagnose_gets_the_full_status(engine, tmp_path):
    crashed = FieldNodes("a-pvestatd-crashed")
    fleet = Fleet(engine, lab=crashed, other=with_unfinished_snapshot(tmp_path), rules=only_ops("diagnose"))
    fleet.poll("lab")
    fleet.poll("other")
    details = fleet.ask(DETAILS, CAROL)
    assert "status --all" in lines_of(details)
    assert [*find_dead_ends(details, lambda line: run(crashed, line).report)] == []
    locked = fleet.ask("overview --cluster other", CAROL).sections[0].findings[0]
    assert (locked.code, locked.command) == ("guest.left-locked", "status --all")


def test_each_of_many_clusters_leads_to_its_own_findings(engine):
    names = ["lab", *(f"c{number}" for number in range(6))]
    fleet = Fleet(engine, **dict.fromkeys(names, FieldNodes("a-host-key-stale")))
    polled = fleet.poll()
    for name in names[1:]:
        fleet.keep(name, polled)
    for report in (fleet.ask(), fleet.stored()):
        assert {section.is_short for section in report.sections} == {True, False}
        for section in report.sections:
            first = "overview" if section.is_short else "diagnose"
            assert section.buttons[0].line == f"{first} --cluster {section.cluster}"


def test_many_repairs_leave_room_for_the_reports(engine):
    fleet = Fleet(engine, lab=Nodes(), rules=OPT_IN_RULES)
    issues = [
        HealthIssue(f"lock {vmid}", Severity.WARNING, verbatim(f"locked {vmid}"), command=f"guest unlock {vmid}")
        for vmid in range(100, 130)
    ]
    with_issues(fleet, [*issues, HealthIssue("mtu 0", Severity.WARNING, verbatim("MTU"), by="links status")])
    details = fleet.ask(DETAILS)
    assert lines_of(details)[:2] == ["guest unlock 100", "diagnose"]
    assert {finding.command for finding in details.sections[0].findings} <= {*lines_of(details)}


# The registry. Each finding is planted in its check. During an outage, brief reports leave out more.

REMEDY = verbatim("Apply the planted remedy")
OUTAGE = Finding(Severity.BAD, verbatim("VM 900 has failed").with_code(paused.FAILED.code), subject=declared.SUBJECT)


def planted_findings():
    for case in declared.FINDINGS:
        check, alert, *_ = case.values
        if alert.kind not in backups.FOLLOW_GUESTS:  # `backups` runs no check, so these have real cases below
            yield pytest.param(check, declared.example(*case.values), id=case.id)
    for check in shown_in_status.CHECKS:
        for code in check.without_alert:
            text = verbatim(f"Planted {code}").with_code(code).format(node="pve02", unit="pve-ha-crm")
            finding = Finding(Severity.WARNING, text, subject=declared.SUBJECT)
            if verdict.is_fault(finding) and code not in shown_in_status._RESTATED:
                yield pytest.param(check, finding, id=f"{check.name}:{code}")


@pytest.mark.parametrize(("check", "finding"), [*planted_findings()])
@pytest.mark.parametrize("in_outage", [False, True], ids=["alone", "outage"])
def test_declared_finding(check, finding, in_outage):
    nodes = HealthyNodes(SimulatedCluster(ClusterState(declared.LAYOUT)))
    finding = replace(finding, fix=REMEDY)
    # `diagnose` has the findings of `membership` from `quorum`. The field cases show that the two agree.
    checks = (check, *registry.select("quorum")) if check.name == "membership" else (check,)
    with ExitStack() as stack:
        if in_outage and check is not paused.CHECK:
            stack.enter_context(declared.yielding(paused.CHECK, OUTAGE))
        for each in checks:
            stack.enter_context(declared.yielding(each, finding))
        details = details_of(snapshot.build_snapshot(declared.gather(), 0))
        (shown,) = {report_line_of(each) for each in details.sections[0].findings if is_planted(each, finding)}
        assert shown in lines_of(details)
        report = run(nodes, shown).report
    assert report.level not in HEALTHY
    assert shows(report, finding.code), in_slack(report)
    assert all(each.fix for each in report.findings if is_planted(each, finding))


def is_planted(shown, finding):
    return shown.code == finding.code and first_line(shown.text)[:60] == first_line(finding.text)[:60]


def details_of(polled):
    state = OverviewState(
        name="lab",
        now_us=0,
        permissions=lambda _line, _cluster: True,
        snapshot=polled,
        is_watched=True,
        is_stale=False,
        hourly=HourlyFacts(),
        requests=(),
        snoozes=(),
    )
    return build_report([state], with_nodes=True, is_kept=False)


BACKUP_FAULTS = {
    "backup.failed": {"tasks": [backup_site.task("pbs", HOUR, failed=[100])]},
    "backup.task-failed": {"tasks": [("pve01", "", HOUR, "could not activate storage 'pbs'", [])]},
    "backup.verification-failed": {"backups": {"pbs": [(100, "qemu", 5 * HOUR, HOUR)]}},
    "backup.overdue": {"backups": {"pbs": [(100, "qemu", 5 * DAY)]}},
    "backup.uncovered": {"jobs": backup_site.job(vmid=999)},
    "backup.no-data": {"guests": {100: ("pve01", "qemu-server", ["name: web", "scsi0: a:x,backup=0"])}},
}


@pytest.mark.parametrize("code", [code for alert in backups.CHECK.alerts for code in alert.codes])
def test_backup_finding(engine, code):
    site = backup_site.Site(**BACKUP_FAULTS[code])
    assert code in check_buttons(Fleet(engine, lab=site, rules=OPT_IN_RULES, needs_backups=True), site)


# The overview's own findings. Each needs a case here, or a reason why it has none.

SOURCE = "".join(path.read_text(encoding="utf-8") for path in Path(overview.__file__).parent.glob("*.py"))
OWN_CODES = {*re.findall(r'"(overview\.[a-z-]+)"', SOURCE)}


class Refusing(Nodes):
    def __init__(self, argv):
        super().__init__()
        self.argv = argv

    def ask(self, calls):
        answers = zip(calls, super().ask(calls), strict=True)
        return [ssh_failure(messages.LOST, call.node) if call.argv == self.argv else answer for call, answer in answers]


def with_tasks(kind, status, vmids=(100,)):
    def history(answer):
        times = [now_us() // SECOND_US - 330 * n for n in range(1, 13)] if answer.node == "pve01" else []
        upid = "UPID:pve01:00000EAB:00078A54:{0:08X}:{1}:{2}:ci@pve!watch: {0:08X} {3}\n"
        return "".join(upid.format(at, kind, vmid, status) for at in times for vmid in vmids)

    return Nodes(edits={TaskHistory.ARGV: history})


@pytest.mark.parametrize(
    ("build_nodes", "code"),
    [
        (lambda: Refusing(VzdumpJobs.ARGV), "node.check-failed"),
        (lambda: backup_site.Site(backups={"pbs": "connection refused"}), "backup.not-listed"),
        (lambda: Refusing(TaskHistory.ARGV), "node.check-failed"),
        (lambda: Refusing(PendingUpgrade.ARGV), "packages.unreadable"),
        (lambda: with_tasks("qmsnapshot", "pool is full"), "tasks.unresolved"),
        (lambda: with_tasks("qmreset", "OK", (100, 101, 200, 201)), "guest.interrupted"),
    ],
)
def test_slow_finding(engine, build_nodes, code):
    nodes = build_nodes()
    assert code in check_buttons(Fleet(engine, lab=nodes, needs_backups=code.startswith(("backup.", "node."))), nodes)


# By code: the nodes, and words that the report behind the button must have.
OWN_CASES = {
    "overview.usage-unknown": (lambda: FieldNodes("a-pvestatd-crashed"), "pvestatd is not running on pve02"),
    "overview.storage-unknown": (lambda: FieldNodes("a-root-full"), "3 unknown"),
    "overview.guests-unknown": (lambda: FieldNodes("a-ha-manager-dead"), "9 unknown"),
    "overview.updates-unknown": (Nodes, "have updates"),
    "overview.guests-down": (with_dead_node, "qemu300"),
    "overview.guests-stranded": (with_dead_node, "pve03 is offline"),
    "overview.not-read": (Nodes, "has quorum"),
    "overview.stale": (Nodes, "has quorum"),
}
WITHOUT_CASE = {
    "overview.health",  # the headline of `status`, which `check_buttons` follows
    "overview.updates",  # the figures state it
    "overview.reboot-unknown",  # a note
    "overview.old-snapshots",  # a note
    "overview.outside-changes",  # a note that only the daily post has
    "overview.standalone",  # a healthy host
    "overview.more-findings",  # a count of findings that have their own buttons
}


@pytest.mark.parametrize("code", sorted(OWN_CODES - STORED - WITHOUT_CASE))
def test_own_finding(engine, code):
    build_nodes, words = OWN_CASES[code]
    nodes = build_nodes()
    fleet = Fleet(engine, lab=nodes)
    if code in {"overview.guests-stranded", "overview.updates-unknown"}:  # until the hourly read
        fleet.service.monitor.read_now("lab", is_stored=True)
    elif code != "overview.not-read":
        fleet.poll()
    fleet.ahead_us = 10 * MINUTE_US if code == "overview.stale" else 0
    details = fleet.service.stored_report(["lab"], lambda _line, _cluster: True, with_nodes=True)
    (finding,) = [each for each in details.sections[0].findings if each.code == code]
    assert finding.command in lines_of(details)
    assert words in in_slack(run(nodes, finding.command).report)
