"""`status`, `diagnose` and the health watch tell a power-off from a failure."""

import time
from dataclasses import replace

import pytest

from bot.approvals.request import Trigger
from bot.cluster.health.nodes import absence
from bot.commands.reads.gather import FactCollector
from bot.connectors.ssh import messages
from bot.core.action import PerNode, Severity
from bot.demo.cluster.handlers import ceph
from bot.services.monitoring import snapshot
from bot.services.monitoring.open_runs import find_planned_outage
from bot.store import SqlSnapshotRepository
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import insert_request
from tests.actions.patch_day.harness import NODES, codes, rendered
from tests.services.monitoring.health_monitor_helpers import PROD
from tests.services.monitoring.planned_absence_helpers import ALL, ONE, advice, before_power_off, power_off
from tests.services.monitoring.run_effects_helpers import OUTAGE
from tests.store.sample_requests import apply_triggers
from tests.support.builders import make_request
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration


def test_absent_node_is_one_warning_and_no_alert(engine):
    day, run = power_off(engine, ONE, "pve03")
    for line in ("status", "diagnose", "diagnose quorum"):
        report = day.ask(line).report
        assert report.level is Severity.WARNING
        codes = [one.code for one in report.findings if one.level is not Severity.NOTE]
        assert codes == ["node.powered-off", *(["backup.uncovered"] if line == "diagnose" else [])]  # it has no job
        assert "return pve03" in advice(report)
        assert "Check power" not in advice(report)
    assert run.alerts() == set()
    assert run.snapshot.verdicts[snapshot.STATUS].text.code == "node.powered-off"
    assert Severity.BAD not in {verdict.level for verdict in run.snapshot.verdicts.values()}
    assert all(map(run.snapshot.may_still_have, OUTAGE))
    day.cluster.power("pve03", "on")
    assert "drained pve03" in run.alerts()
    assert "still drained for a power-off" in str(day.ask("diagnose").report.data)


def test_second_failure_alerts(engine):
    day, run = power_off(engine, ONE, "pve03", "pve01")
    assert run.alerts() == {"quorum", "off pve01", "ceph-unresponsive"}
    assert "node.powered-off" in codes(day.ask("status").report)


def test_more_osds_down_than_the_node_has_alert(engine, monkeypatch):
    day, run = power_off(engine, ONE, "pve03")
    warnings = {**ceph._warnings(day.cluster.situation), "OSD_DOWN": "3 osds down"}
    monkeypatch.setattr(ceph, "_warnings", lambda _state: warnings)
    assert run.alerts() == {"ceph OSD_DOWN", "ceph PG_DEGRADED"}


def test_node_that_refuses_the_login_is_not_absent(engine):
    day, _ = power_off(engine, ONE, "pve03")
    facts = FactCollector(SimulatedNodes(day.cluster)).gather(snapshot.Facts)
    refused = replace(facts, quorum=PerNode(facts.quorum.by_node, {"pve03": messages.LOGIN_REFUSED}))
    assert (absence.absent_nodes(facts), absence.absent_nodes(refused)) == (("pve03",), ())


def test_node_that_the_run_never_powered_off_has_failed(engine):
    day, run = power_off(engine, ONE, "pve03", until=before_power_off(ONE), end=Trigger.FAIL)
    for line in ("status", "diagnose"):
        report = rendered(day.ask(line).report)
        assert (report.level, report.findings[0].code) == (Severity.BAD, "node.offline")
    assert run.alerts() >= OUTAGE


def test_node_that_ran_after_its_power_off_has_failed(engine):
    day, run = power_off(engine, ONE, "pve03")
    later = time.time() + 600
    day.change(lost=(("pve03", later),), last_writes=(("pve01", "pve03", later), ("pve02", "pve03", later)))
    assert "off pve03" in run.alerts()


@pytest.mark.parametrize("off", [NODES, NODES[1:], NODES[2:], ()])
def test_outage_leads_the_reports_without_other_remedies(engine, off):
    day, _ = power_off(engine, ALL, *off)
    for line in ("status", "diagnose"):
        report = day.ask(line).report
        assert (report.headline.code, report.headline.values["id"]) == ("cluster.powered-off", "r1")
        assert report.level is not Severity.GOOD
        advised = advice(report)
        assert "return --all" in advised
        assert not [word for word in ("expected", "ha arm", "arming", "recover", "noout") if word in advised]


def test_outage_alerts_again_once_every_node_has_been_back(engine):
    day, run = power_off(engine, ALL, *NODES)
    for node in NODES:
        assert run.alerts() == set()
        verdicts = SqlSnapshotRepository(engine, run.tower.now_us).last()[PROD].verdicts
        assert verdicts[snapshot.STATUS].text.render("en").startswith("Request r1 powered off")
        is_all_off = node == NODES[0]
        assert (Severity.BAD not in {verdict.level for verdict in verdicts.values()}) is is_all_off
        day.cluster.power(node, "on")
    assert run.alerts() <= {"ceph OSDMAP_FLAGS"}
    day.cluster.power("pve03", "off")
    assert "off pve03" in run.alerts()


def test_running_return_raises_no_alert_and_is_not_suggested_again(engine):
    day, run = power_off(engine, ALL, *NODES)
    for node in NODES:
        day.cluster.power(node, "on")
    run.alerts()
    request = make_request(made=day.plan("return --all"), id="r2", cluster=PROD)
    with write_tx(engine) as connection:
        insert_request(connection, request, (), run.tower.now_us())
    apply_triggers(run.requests, "r2", Trigger.APPROVE, Trigger.CLAIM)
    day.cluster.power("pve03", "off")
    assert "off pve03" not in run.alerts()
    assert "requests r2" in advice(day.ask("status").report)


def test_running_power_off_neither_alerts_nor_resolves(engine):
    day, run = power_off(engine, ALL, until=0, end=None)
    day.cluster.power("pve03", "off")
    reported = run.alerts()
    assert "off pve03" in reported
    run.skip_to("arm-poweroff")
    day.cluster.power("pve03", "on")
    day.cluster.power("pve02", "off")
    assert run.alerts() == reported


def test_failed_run_that_powered_nothing_off_mutes_nothing(engine):
    _, run = power_off(engine, ALL, "pve03", until=before_power_off(ALL), end=Trigger.FAIL)
    assert "did not finish" in find_planned_outage(run.requests, PROD).finding.text.render("en")
    assert run.alerts() >= OUTAGE
