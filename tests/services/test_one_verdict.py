"""`status`, `diagnose`, `overview` and Home give a cluster the same verdict, with and without the health watch."""

from dataclasses import replace

import pytest

from bot import store
from bot.cluster.backups.status import BackupTasks
from bot.cluster.health import registry, verdict
from bot.cluster.health.evidence import symptom_codes
from bot.cluster.packages.transaction import PendingUpgrade
from bot.cluster.pve.guests.snapshot_index import SnapshotIndex
from bot.core.action import Finding, Severity, Subject
from bot.core.events import Event, EventType
from bot.core.i18n import verbatim
from bot.core.units import DAY_S, MINUTE_US, SECOND_US
from bot.demo.cluster.model.defects import Defects
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import with_shared_disks
from bot.services.monitoring import snapshot
from bot.services.monitoring.stored_findings import StoredFinding
from tests.cluster.health.declarations_helpers import FINDINGS, example, yielding
from tests.services.overview_helpers import Fleet, Nodes, only_ops, with_dead_node
from tests.support.builders import ALICE, CAROL
from tests.support.healthy_cluster import THREE, HealthyNodes
from tests.support.in_process import OPT_IN_RULES

BACKED_UP = with_shared_disks(THREE)
JOB_DELETED = replace(BACKED_UP, files=tuple({**dict(BACKED_UP.files), "jobs.cfg": ""}.items()))
BOTH = pytest.mark.parametrize("is_watched", [True, False], ids=["watched", "unwatched"])


def nodes_of(layout=BACKED_UP, **state):
    return HealthyNodes(SimulatedCluster(ClusterState(layout, **state), defects=Defects()))


def build_fleet(engine, nodes, **options):
    return Fleet(engine, lab=nodes, needs_backups=True, **options)


def read(fleet, line, who=ALICE):
    processor = replace(fleet.service.processor, complete_report=fleet.service.complete_report)
    return processor.process(line, who, "C0OPS").report


def codes_of(report):
    findings = report.sections[0].findings if report.sections else report.findings
    return {code for finding in findings for code in (finding.code, *symptom_codes(finding))}


def summaries(fleet):
    if fleet.service.watched:
        fleet.poll()
    return [read(fleet, "status"), fleet.stored(), fleet.ask(), read(fleet, "diagnose")]


@BOTH
def test_healthy_cluster_is_ok_everywhere(engine, is_watched):
    fleet = build_fleet(engine, nodes_of(), is_watched=is_watched)
    assert [report.level for report in summaries(fleet)] == [Severity.GOOD] * 4


@BOTH
def test_deleted_backup_job_is_a_warning_everywhere(engine, is_watched):
    fleet = build_fleet(engine, nodes_of(JOB_DELETED), is_watched=is_watched)
    reports = summaries(fleet)
    assert [(report.level, codes_of(report)) for report in reports] == [(Severity.WARNING, {"backup.uncovered"})] * 4
    assert reports[0].headline.code == "backup.uncovered"
    assert {issue.kind for issue in fleet.poll().troubles} == {"backup-coverage"}


def test_new_guest_without_a_job_warns_but_does_not_alert(engine):
    fleet = build_fleet(engine, nodes_of(THREE))
    assert [report.level for report in summaries(fleet)] == [Severity.WARNING] * 4
    assert fleet.poll().troubles == ()


@BOTH
def test_lost_link_is_a_warning_everywhere(engine, is_watched):
    nodes = nodes_of()
    nodes.cluster.link("pve02", 1, up=False)
    assert [report.level for report in summaries(build_fleet(engine, nodes, is_watched=is_watched))] == [
        Severity.WARNING
    ] * 4


@pytest.mark.parametrize("name", ["links", "corosync", "storage", "clocks", "locks", "boot-loader", "failed-tasks"])
def test_warning_of_any_kind_of_check_reaches_every_summary_and_raises_no_alert(engine, name):
    (check,) = registry.select(name)
    fleet = build_fleet(engine, nodes_of())
    planted = Finding(Severity.WARNING, verbatim("Planted").with_code("test.planted"), subject=Subject(("pve02",)))
    with yielding(check, planted):
        assert fleet.poll().troubles == ()
        reports = [read(fleet, "status"), fleet.stored()]
    assert [(report.level, codes_of(report)) for report in reports] == [(Severity.WARNING, {planted.code})] * 2


@BOTH
def test_fault_that_only_updates_reads_reaches_every_summary(engine, is_watched):
    nodes = Nodes(nodes_of(), {PendingUpgrade.ARGV: lambda answer: answer.stdout + "Remv proxmox-ve [9.1.0]\n"})
    reports = summaries(build_fleet(engine, nodes, is_watched=is_watched))
    assert [(report.level, codes_of(report)) for report in reports] == [
        (Severity.BAD, {"packages.removes-proxmox"})
    ] * 4


def test_status_takes_the_slow_checks_from_the_watch_and_gives_their_age(engine):
    nodes = Nodes(nodes_of(JOB_DELETED))
    fleet = build_fleet(engine, nodes)
    fleet.poll()
    nodes.asked.clear()
    fleet.ahead_us = 2 * MINUTE_US
    report = read(fleet, "status")
    assert {BackupTasks.ARGV, PendingUpgrade.ARGV}.isdisjoint(nodes.asked)
    assert (report.data["age_s"] // 60, report.data["slow_age_s"] // 60) == (2, 2)
    assert report.headline.render("en").endswith("(checked 2 min ago)")


@pytest.mark.parametrize(("is_watched", "minutes", "reads"), [(False, 0, 0), (False, 2, 3), (True, 2, 0), (True, 4, 3)])
def test_status_reads_the_slow_checks_itself_once_they_are_outdated(engine, is_watched, minutes, reads):
    nodes = Nodes(nodes_of())
    fleet = build_fleet(engine, nodes, is_watched=is_watched)
    fleet.poll()
    read(fleet, "status")
    nodes.asked.clear()
    fleet.ahead_us = minutes * MINUTE_US
    read(fleet, "status")
    assert (nodes.asked.count(BackupTasks.ARGV), nodes.asked.count(PendingUpgrade.ARGV)) == (reads, 0)


@BOTH
@pytest.mark.parametrize("line", ["backups", "diagnose"])
def test_report_that_contradicts_the_stored_results_outdates_them(engine, is_watched, line):
    nodes = Nodes(nodes_of())
    fleet = build_fleet(engine, nodes, is_watched=is_watched)
    for layout, level in ((JOB_DELETED, Severity.WARNING), (BACKED_UP, Severity.GOOD)):
        summaries(fleet)
        nodes.inner = nodes_of(layout)
        assert read(fleet, line).level is level
        assert read(fleet, "status").level is level


def test_passing_fault_does_not_stay_for_an_hour(engine):
    nodes = Nodes(nodes_of(), {PendingUpgrade.ARGV: lambda answer: answer.stdout + "Remv proxmox-ve [9.1.0]\n"})
    fleet = build_fleet(engine, nodes)
    fleet.poll()
    assert fleet.stored().level is Severity.BAD
    nodes.edits = {}
    fleet.ahead_us = 6 * MINUTE_US
    fleet.poll()
    assert fleet.stored().level is Severity.GOOD


def test_outage_does_not_wait_for_the_slow_checks(engine):
    nodes = Nodes(with_dead_node())
    report = read(build_fleet(engine, nodes, is_watched=False), "status")
    assert (report.level, report.data["age_s"], BackupTasks.ARGV in nodes.asked) == (Severity.BAD, None, False)


def test_status_shows_a_stored_fault_only_to_readers_of_its_report(engine):
    fleet = build_fleet(engine, nodes_of(JOB_DELETED), rules=only_ops("backups"))
    assert [codes_of(read(fleet, "status", who)) for who in (ALICE, CAROL)] == [{"backup.uncovered"}, set()]


def test_unwatched_cluster_is_read_once_after_a_change(engine):
    fleet = build_fleet(engine, nodes_of(), is_watched=False)
    fleet.ask()
    store.SqlLedger(engine, fleet.now_us).record(Event(EventType.RUN_SUCCEEDED, "bot", "lab", "guest"))
    fleet.ahead_us = MINUTE_US
    (job,) = fleet.service.list_due_refreshes().values()
    job()
    assert not fleet.service.list_due_refreshes()


@pytest.mark.parametrize(
    ("check", "alert", "parts", "text"), [case for case in FINDINGS if case.values[0] in verdict.STORED]
)
def test_stored_finding_keeps_the_key_by_which_it_is_snoozed(check, alert, parts, text):
    finding = example(check, alert, parts, text)
    polled = snapshot.HealthSnapshot(0, {}, slow_faults=(StoredFinding.of(finding, "status"),))
    (stored,) = snapshot.decode_snapshot(polled.text).slow_faults
    assert snapshot.issue_keys(stored.finding) == snapshot.issue_keys(finding)


@pytest.mark.parametrize(("days", "is_noted"), [(29, False), (31, True)])
def test_old_snapshots_are_only_a_note(engine, days, is_noted):
    def with_snapshot(answer):
        path = answer.stdout.partition(":")[0]
        return f"{answer.stdout}{path}:[before]\n{path}:snaptime: {answer.sent_at_us // SECOND_US - days * DAY_S}\n"

    fleet = build_fleet(engine, Nodes(nodes_of(), {SnapshotIndex.ARGV: with_snapshot}))
    fleet.poll()
    report = fleet.stored()
    assert (report.level, "overview.old-snapshots" in codes_of(report)) == (Severity.GOOD, is_noted)


@pytest.mark.parametrize("line", ["pmxcfs list --node {}", "logs {}", "tasks {}", "storage --node {}", "nodes {}"])
def test_report_on_a_node_shows_its_problems_from_the_last_poll(engine, line):
    fleet = build_fleet(engine, nodes_of(stopped=frozenset({("pve02", "pveproxy")})), rules=OPT_IN_RULES)
    fleet.poll()
    report = read(fleet, line.format("pve02"))
    assert (report.level, report.headline.code) == (Severity.BAD, "service.not-running")
    assert [finding.code for finding in report.findings].count("service.not-running") == 1
    assert "service.not-running" not in codes_of(read(fleet, line.format("pve01")))


@pytest.mark.parametrize("line", ["nodes pve03", "tasks pve03", "guests --node pve03"])
def test_report_on_a_node_that_is_back_ignores_the_poll_from_its_outage(engine, line):
    nodes = nodes_of()
    fleet = build_fleet(engine, nodes)
    healthy = nodes.cluster.situation
    nodes.cluster.power("pve03", "off")
    assert "off pve03" in [issue.about for issue in fleet.poll().troubles]
    nodes.cluster.change(lambda _state: healthy)
    assert read(fleet, line).level is not Severity.BAD
