"""`update` and `reboot` take the precautions that their packages and the cluster call for, and no others."""

from dataclasses import replace

import pytest

from bot.cluster.operations.reboot import phases, restarts
from bot.cluster.operations.reboot.facts import RECORD_KEY
from bot.cluster.packages.transaction import PackageChange
from bot.cluster.pve.run_record import RunRecord
from bot.commands.plans.summary import describe_quorum
from bot.core.action import Severity
from bot.demo.cluster.model import packages
from bot.demo.cluster.simulated import pve_prod
from tests.actions.patch_day.harness import NODES, PLAIN, PatchDay, codes, stop_at, with_ha_and_ceph

pytestmark = pytest.mark.integration

FIVE = (*NODES, "pve04", "pve05")


def upgrades(*names):
    return tuple(PackageChange(name, "1.0", "1.1") for name in names)


@pytest.fixture
def publish(monkeypatch):
    """Return a function that leaves only the named updates pending on a cluster."""

    def only(day, *names):
        monkeypatch.setattr(packages, "_UPDATES", upgrades(*names))
        for node in day.cluster.situation.layout.nodes:
            day.change_packages(node, updated=frozenset({"pve-manager"}))
        return day

    return only


def cluster(**layout):
    return PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, **layout)))


def drains(plan):
    return any(step.phase == phases.DRAIN for step in plan.steps)


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        ("tzdata ca-certificates libssl3t64 libcurl3t64-gnutls vim-tiny pve-docs zlib1g:i386", (False, False, False)),
        ("libnss3 samba-libs libsmbclient0 libunbound8 python3-cryptography", (False, False, False)),
        ("pve-qemu-kvm pve-manager lxc-pve lxcfs zfsutils-linux open-iscsi libc6 vendor-agent", (True, False, False)),
        ("corosync corosync-qdevice libknet1t64 libqb100 pve-cluster", (True, True, False)),
        ("openvswitch-switch ifupdown2 frr wireguard-tools bird2 tinc libreswan", (True, False, True)),
    ],
)
def test_classification(names, expected):
    for name in names.split():
        changes = upgrades("tzdata", name)
        judged = (restarts.needs_drain, restarts.restarts_cluster, restarts.restarts_network)
        assert tuple(approvals(changes) for approvals in judged) == expected, name


def test_a_removal_needs_a_drain():
    assert restarts.needs_drain([PackageChange("rsync", "1.0", "")])


def test_tzdata_is_installed_under_running_guests(publish):
    day = publish(with_ha_and_ceph(), "tzdata")
    day.change(tasks=(("pve03", "vzdump", ""),))
    initial, plan = day.service_state(), day.plan("update pve02")
    assert "update.in-place" in codes(plan)
    assert not drains(plan)
    assert not any(step.disrupts for step in plan.steps)
    report = day.run("update pve02")
    assert (report.level, report.commands) == (Severity.GOOD, ("update pve03",))
    assert "back in service" not in report.headline.render("en")
    assert day.service_state() == initial
    assert "tzdata" in day.cluster.situation.packages_of("pve02").updated


@pytest.mark.parametrize("layout", [{}, {"nodes": NODES[:2]}, {"standalone": True}], ids=str)
def test_an_update_in_place_records_the_guests_that_must_still_run(publish, layout):
    day = publish(cluster(**layout), "tzdata")
    assert RunRecord.from_json("pve01", day.plan("update pve01").preconditions[RECORD_KEY]).kept
    assert day.run("update pve01").level is Severity.GOOD


@pytest.mark.parametrize("option", ["--drain", "--reboot", "--to pve03", "--shutdown 201"])
def test_a_drain_can_be_requested(publish, option):
    plan = publish(with_ha_and_ceph(), "tzdata").plan(f"update pve02 {option}")
    assert drains(plan)
    assert "update.in-place" not in codes(plan)


def test_an_update_in_place_brings_back_what_an_earlier_run_moved(publish):
    day = publish(with_ha_and_ceph(), "tzdata")
    initial = day.service_state()
    day.run("update pve02 --drain", stop_at(phases.INSTALL))
    assert day.service_state() != initial
    assert day.run("update pve02").level is Severity.GOOD
    assert day.service_state() == initial


def test_two_nodes_install_without_the_reboot():
    day = cluster(nodes=NODES[:2])
    assert day.blockers("update pve01") == ["maintenance.quorum-at-risk"]
    [ask] = [finding.command for finding in day.ask("update pve01").report.findings if finding.command]
    assert ask == "update pve01 --no-reboot"
    first = day.run(ask)
    assert (first.level, first.commands) == (Severity.GOOD, ("update pve02 --no-reboot",))
    last = day.run(first.commands[0])
    assert (last.level, last.commands, last.data["nodes_done"]) == (Severity.GOOD, (), [])


@pytest.mark.parametrize(("name", "asks"), [("qemu-server", ("update pve02",)), ("corosync", ())])
def test_two_nodes_are_offered_only_what_quorum_allows(publish, name, asks):
    day = publish(cluster(nodes=NODES[:2]), "tzdata", name)
    day.change_packages("pve01", updated=frozenset({"pve-manager", name}))
    report = day.run("update pve01")
    assert (report.level, report.commands) == (Severity.GOOD, asks)


def test_a_stopped_update_in_place_is_finished_or_undone(publish):
    day = publish(PatchDay(), "tzdata")
    initial, report = day.service_state(), day.run("update pve02", stop_at(phases.INSTALL))
    assert report.commands == ("update pve02", "return pve02")
    for ask in report.commands:
        other = day.copy()
        assert other.run(ask).level is Severity.GOOD, other.output
        assert other.service_state() == initial


@pytest.mark.parametrize("name", ["corosync", "pve-cluster", "ifupdown2"])
def test_two_nodes_cannot_risk_the_membership(publish, name):
    day = publish(cluster(nodes=NODES[:2]), name)
    assert day.blockers("update pve01 --no-reboot") == ["maintenance.quorum-at-risk"]
    found = codes(day.ask("update pve01").report)
    assert ("update.may-disconnect" in found, "update.possible-without-reboot" in found) == (True, False)


@pytest.mark.parametrize(("name", "is_gated"), [("openvswitch-switch", True), ("qemu-server", False)])
def test_a_network_restart_is_gated_on_ceph(publish, name, is_gated):
    plan = publish(with_ha_and_ceph(), name).plan("update pve02")
    *waits, install = (step for step in plan.steps if step.phase == phases.INSTALL)
    assert any("ceph-may-stop" in wait.argv for wait in waits) == ("ok-to-stop" in install.guard) == is_gated
    assert any("ceph-clean" in step.argv for step in plan.steps) == is_gated
    assert publish(cluster(ceph=NODES[:2]), name).ask("update pve02").blocked == is_gated


@pytest.mark.parametrize("ceph", [(), FIVE])
def test_a_node_is_updated_while_another_is_off(ceph):
    day = cluster(nodes=FIVE, ceph=ceph)
    day.cluster.power("pve05", "off")
    found = codes(day.plan("update pve01"))
    assert "reboot.offline-tolerated" in found
    assert ("ceph.stop-degraded" in found) == bool(ceph)
    report = day.run("update pve01")
    assert (report.level, report.commands) == (Severity.GOOD, ("update pve02",)), day.output


def test_a_stopped_run_with_ha_is_finished_or_undone_while_a_member_is_off():
    day = cluster(nodes=FIVE)
    day.run("ha add 100")
    day.cluster.power("pve05", "off")
    initial, plan = day.service_state(), day.plan("reboot pve01")
    assert "Tolerates no more failures" in describe_quorum(plan.before, plan.after, plan.findings).render("en")
    report = day.run("reboot pve01", stop_at(phases.RECOVER))
    assert report.commands == ("reboot pve01", "return pve01")
    for ask in report.commands:
        other = day.copy()
        assert other.run(ask).level is Severity.GOOD, other.output
        assert other.service_state() == initial


def test_the_demo_can_be_updated_as_it_starts():
    assert "reboot.offline-tolerated" in codes(PatchDay(pve_prod(ceph=True)).plan("update pve01"))


def test_ceph_may_lack_the_margin_that_quorum_has():
    day = cluster(nodes=FIVE, ceph=("pve01", "pve02", "pve05"))
    day.cluster.power("pve05", "off")
    assert day.blockers("reboot pve01") == ["ceph.not-ok-to-stop"]
    assert day.run("reboot pve03").level is Severity.GOOD


def test_findings_do_not_grow_with_the_packages(publish):
    plan = publish(PatchDay(), *(f"package{number}" for number in range(300))).plan("update pve02")
    assert sum(len(finding.text.render("en")) for finding in plan.findings) < 1000
