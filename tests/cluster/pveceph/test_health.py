"""Ceph's health, from recordings of the real program."""

import subprocess

import pytest

from bot.cluster.pve.ceph import Ceph
from bot.cluster.pveceph import health
from bot.cluster.pveceph.health import CephStatus
from bot.core.action import CommandResult, ParseError, PerNode, Severity
from bot.demo.cluster.program import ProcessOutput
from tests.support.recorded_ceph import NODE, run_recorded


def status(state, changes=None):
    return CephStatus.parse(run_recorded(state, CephStatus.ARGV, changes))


def findings(*states):
    return list(health.check_health(PerNode(dict(enumerate(map(status, states))), {})))


def test_muted_checks_are_left_out():
    assert status("healthy") == CephStatus(
        is_set_up=True, health="HEALTH_OK", osds=4, osds_up=4, monitors=3, monitors_up=3
    )


def test_a_stopped_node_causes_only_expected_warnings():
    assert status("node-down").figures == {"osds": 4, "osds_up": 2, "monitors": 3, "monitors_up": 2}
    found = findings("node-down")
    assert {"MON_DOWN", "OSD_DOWN", "OSD_FLAGS"} < {finding.text.values["check"] for finding in found}
    assert all(map(health.is_restart_effect, found))


@pytest.mark.parametrize(("state", "code"), [("error", "ceph.error"), ("no-quorum", "ceph.unresponsive")])
def test_outages_are_problems_that_no_reboot_excuses(state, code):
    (finding,) = findings(state)
    assert (finding.code, finding.level) == (code, Severity.BAD)
    assert not health.is_restart_effect(finding)


def reported(code, message, *, is_error=False):
    own = CephStatus(is_set_up=True, health="HEALTH_WARN", checks=(health.HealthCheck(code, message, is_error),))
    [finding] = health.check_health(PerNode(dict.fromkeys(("pve01", "pve02"), own), {}))
    return finding


@pytest.mark.parametrize(
    ("code", "level"), [("AUTH_INSECURE_SERVICE_TICKETS", Severity.WARNING), ("AUTH_BAD_CAPS", Severity.BAD)]
)
def test_errors_are_judged_by_code(code, level):
    assert reported(code, "text", is_error=True).level is level


@pytest.mark.parametrize("code", ["AUTH_INSECURE_SERVICE_KEY_TYPE", "AUTH_INSECURE_SERVICE_TICKETS"])
def test_authentication_bypass_is_a_warning_that_allows_reboots(code):
    finding = reported(code, "text", is_error=True)
    assert (finding.code, finding.level, finding.blocks) == ("ceph.insecure-keys", Severity.WARNING, False)
    assert "pve-cephx-rotate-service-keys" in finding.fix.render("en")
    assert code in health.HARMLESS_CHECKS


def test_old_client_keys_stay_a_note():
    assert reported("AUTH_INSECURE_CLIENT_KEY_TYPE", "text").level is Severity.NOTE


@pytest.mark.parametrize(("monitor", "nodes"), [("pve02", ("pve02",)), ("a", ())])
def test_clock_skew_is_a_warning_about_the_monitors_node(monitor, nodes):
    finding = reported("MON_CLOCK_SKEW", f"clock skew detected on mon.{monitor}")
    assert (finding.level, finding.subject.nodes) == (Severity.WARNING, nodes)
    assert finding.fix.values.get("nodes", "") == "".join(nodes)


def test_a_missing_manager_is_not_excused():
    unexpected = [finding for finding in findings("no-manager") if not health.is_restart_effect(finding)]
    assert [finding.text.values["check"] for finding in unexpected] == ["MGR_DOWN"]


def test_one_node_that_reaches_the_monitors_is_enough():
    assert findings("no-quorum", "healthy") == []


@pytest.mark.parametrize("state", ["not-set-up", "healthy"], ids=["unconfigured", "external"])
@pytest.mark.parametrize("conf", [ProcessOutput(exit=1), ProcessOutput("[global]\n")], ids=["no-file", "no-monitor"])
def test_a_client_alone_is_not_a_cluster(state, conf):
    """PegaProx/project-pegaprox#402 took installed tools for a Ceph cluster."""
    assert status(state, {"cat /etc/pve/ceph.conf": conf}) == CephStatus()


def test_nothing_runs_without_the_server_packages(tmp_path):
    ran = subprocess.run(CephStatus.ARGV, executable="/bin/sh", env={"PATH": tmp_path}, capture_output=True, check=True)
    assert ran.stdout + ran.stderr == b""


def test_unmounted_pmxcfs_means_unknown():
    with pytest.raises(ParseError):
        status("healthy", {"cat /etc/pve/.members": ProcessOutput(exit=1)})


@pytest.mark.integration
def test_a_hung_client_is_ended(tmp_path):
    for name, body in {"ceph": "exec sleep 60", "ceph-mon": "", "cat": "echo mon_host"}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o700)
    ran = subprocess.run(CephStatus.ARGV, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, timeout=10, check=False)
    assert ran.returncode == health.NO_RESPONSE


@pytest.mark.parametrize("text", ["{", "[]", '{"health": {"status": "HEALTH_OK", "checks": 1}}'])
def test_other_output_is_rejected(text):
    with pytest.raises(ParseError):
        CephStatus.parse(CommandResult(NODE, 0, text))


def test_daemon_placement():
    assert Ceph.parse(run_recorded("healthy", Ceph.ARGV)).on("pve03") == ("mon.pve03", "osd.3")


def test_syntax_error_in_ceph_conf_is_neither_absence_nor_silence():
    assert [finding.code for finding in findings("conf-error")] == ["ceph.conf-unreadable"]
    with pytest.raises(ParseError, match="cannot read ceph"):
        Ceph.parse(run_recorded("conf-error", Ceph.ARGV))


@pytest.mark.parametrize(("monitors", "warnings"), [(1, 1), (2, 1), (3, 0)])
def test_fewer_than_three_monitors_are_a_warning(monitors, warnings):
    assert len([*health.check_monitor_count(monitors)]) == warnings
