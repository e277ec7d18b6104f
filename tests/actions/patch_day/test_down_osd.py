"""Runs on a node with a failed OSD."""

from dataclasses import replace

import pytest

from bot.cluster.operations.reboot import phases
from bot.cluster.pveceph.health import NO_RESPONSE, CephStatus
from bot.cluster.pveceph.maps import CephOsdMap
from bot.core.action import Severity
from bot.services.clock import now_us
from bot.slack.views.request_summary import format_batch, render_risks
from tests.actions.patch_day.failed_osds import fail_osds
from tests.actions.patch_day.harness import codes, stop_at, with_ha_and_ceph
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

STILL_DOWN = "ceph.daemons-still-down"


@pytest.fixture
def down(monkeypatch):
    return fail_osds(monkeypatch)


@pytest.fixture
def slow_client(monkeypatch):
    """Make `ceph` miss its short time limits, as on a busy node."""
    exits = {CephStatus.ARGV: NO_RESPONSE, CephOsdMap.ARGV: 124}
    ask = SimulatedNodes.ask

    def ask_slowly(nodes, calls, *args, **kwargs):
        pairs = zip(calls, ask(nodes, calls, *args, **kwargs), strict=True)
        return [replace(out, exit=exits[call.argv], stdout="") if call.argv in exits else out for call, out in pairs]

    monkeypatch.setattr(SimulatedNodes, "ask", ask_slowly)


def with_clock():
    day = with_ha_and_ceph()
    day.processor = replace(day.processor, now_us=now_us)
    return day


def assert_back_without_osd(day, report):
    assert day.service_state() == with_ha_and_ceph().service_state()
    assert report.level is Severity.WARNING
    assert [finding.text.values["daemons"] for finding in report.findings if finding.code == STILL_DOWN] == ["osd.2"]


@pytest.mark.parametrize(("line", "is_resumed"), [("update pve02 --reboot", False), ("reboot pve02", True)])
def test_run_does_not_wait_for_an_osd_that_was_down(down, line, is_resumed):
    day = with_ha_and_ceph()
    down.add(2)
    assert "ceph.stop-own-osds-down" in codes(day.plan(line))
    if is_resumed:
        day.run(line, stop_at(phases.RECOVER))
    assert_back_without_osd(day, day.run(line))


@pytest.mark.usefixtures("slow_client")
def test_slow_client_changes_neither_plan_nor_result(down):
    day = with_ha_and_ceph()
    assert day.run("reboot pve02").level is Severity.GOOD
    down.add(2)
    assert_back_without_osd(day, day.run("reboot pve02"))


def test_result_is_ok_if_the_reboot_repairs_the_osd(down):
    day = with_ha_and_ceph()
    down.add(2)
    report = day.run("reboot pve02", lambda step: down.clear() if step.phase == phases.RECOVER else None)
    assert report.level is Severity.GOOD


def test_return_after_poweroff_does_not_wait_for_it(down):
    day = with_ha_and_ceph()
    down.add(2)
    day.run("poweroff pve02")
    day.cluster.power("pve02", "on")
    assert_back_without_osd(day, day.run("return pve02"))


def test_osd_that_fails_in_the_reboot_stops_the_run_and_return_names_it(down):
    day = with_ha_and_ceph()
    day.run("reboot pve02", lambda step: down.add(2) if step.phase == phases.RECOVER else None)
    assert day.output == "not up: osd.2\n"
    assert_back_without_osd(day, day.run("return pve02"))


@pytest.mark.parametrize(("osd", "level"), [(2, Severity.WARNING), (0, Severity.GOOD)])
def test_return_of_guests_judges_the_osds_of_its_node(down, osd, level):
    day = with_ha_and_ceph()
    day.run("guest migrate 201 pve01")
    down.add(osd)
    assert day.run("return pve02 --guests 201").level is level


@pytest.mark.parametrize("line", ["reboot pve01", "reboot --all"])
def test_other_nodes_must_wait_for_the_repair(down, line):
    day = with_clock()
    down.add(2)
    assert "ceph.pgs-not-clean" in day.blockers(line)


@pytest.mark.parametrize("line", ["reboot pve02", "poweroff pve02", "reboot --all"])
def test_card_announces_the_pause_once(line):
    risks = render_risks(with_clock().plan(line), "en")
    assert sum("can pause" in block.text for block in risks) == 1


def test_return_card_has_complete_commands_and_no_move_of_a_guest_at_home():
    day = with_ha_and_ceph()
    day.run("reboot pve02", stop_at(phases.DRAIN))
    steps = day.plan("return pve02").steps
    assert format_batch("ha-manager migrate", steps) == "ha-manager migrate vm:200 pve02"
    assert format_batch("ha-manager set", steps) == "ha-manager set vm:200 --state started"
    assert {step.key_commands for step in steps if "return-guest" in step.argv} == {()}
