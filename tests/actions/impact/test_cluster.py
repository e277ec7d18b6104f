"""Quorum, Ceph and a node that is already dead."""

import json

import pytest

from bot.actions.recover.facts import TARGETS, TO_START
from bot.cluster.ha.log import FenceLog
from bot.cluster.pve.ceph import Ceph
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pveceph.maps import CephOsdMap, CephPlacementGroups
from bot.core.action import Severity
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from tests.actions.impact.site import HA_VM, Site
from tests.support.in_process import run
from tests.support.recorded_ceph import recorded


@pytest.fixture
def site():
    return Site()


def commands(result):
    return [finding.command for finding in result.findings if finding.command]


def test_all_nodes_are_listed_worst_first(site):
    site.configure(HA_VM, "scsi1: local-lvm:vm-130-disk-1")
    site.set_backups("121 qemu 1700000000 0\n")
    report = run(site, "impact").report
    worst = report.data["nodes"][0]
    assert (worst["node"], worst["level"]) == ("new03", "bad")
    assert (len(report.pairs), report.commands[0]) == (3, "impact new03")


def test_second_failure_loses_quorum_and_fences_the_other_ha_node(site):
    site.cluster.power("new02", "off")
    outage = site.outage()
    assert (outage["quorum"]["quorate"], outage["fenced_nodes"], outage["fenced_guests"]) == (
        False,
        ["new01"],
        [110, 111],
    )
    assert site.guest(HA_VM)["ha"] == "no-quorum"


def test_qdevice_vote_keeps_quorum_with_one_node_off():
    quorum = Site(SimulatedCluster(pve_prod())).outage("pve01")["quorum"]
    assert (quorum["present"], quorum["needed"], quorum["quorate"]) == (3, 3, True)


def test_recover_is_offered_only_for_a_silent_node_of_a_quorate_cluster(site):
    assert commands(site.impact()) == []
    site.cluster.service("new03", "corosync", runs=False)
    isolated = site.impact()
    assert (commands(isolated), "impact.may-still-run" in isolated.codes) == (["corosync log new03", "diagnose"], True)
    site.cluster.power("new03", "off")
    assert commands(site.impact()) == ["recover new03"]
    site.cluster.power("new02", "off")
    assert not any(command.startswith("recover") for command in commands(site.impact()))


@pytest.mark.parametrize(("age_s", "expected"), [(-20, [HA_VM]), (86_400, [])])
def test_recoveries_of_this_failure_are_listed(site, age_s, expected):
    site.cluster.power("new03", "off")
    site.impact()
    site.elapsed_s = 30
    line = {
        "MESSAGE": "recover service 'vm:130' from fenced node 'new03' to node 'new02'",
        "__REALTIME_TIMESTAMP": str(int(site.started_s - age_s) * 10**6),
    }
    site.edit(FenceLog.ARGV, lambda _: json.dumps(line) + "\n")
    outage = site.outage()
    assert [guest["id"] for guest in outage["recovered"]] == expected
    assert HA_VM not in [guest["id"] for guest in outage["guests"]]


def test_unknown_node_is_refused_with_the_members(site):
    assert "new01, new02, new03" in site.impact("pve09").text


def test_standalone_hosts_have_no_impact():
    assert run(Site(SimulatedCluster(pve_new())), "impact").report.level is Severity.UNKNOWN


def with_ceph(state, acting):
    """Use the recorded maps, in which pve01 has osd.0 and osd.1, pve02 osd.2 and pve03 osd.3."""
    site = Site(SimulatedCluster(pve_prod(ceph=True)))
    answers = recorded(state)
    groups = [{"pgid": f"{pool}.{n}", "acting": osds} for pool in (1, 2) for n, osds in enumerate(acting)]
    site.edit(Storages.ARGV, lambda text: f"{text}\nrbd: vms\n\tpool data\n\ncephfs: files\n\tcontent iso\n")
    site.edit(Ceph.ARGV, lambda _: answers["ceph node ls --format json"].stdout)
    site.edit(CephOsdMap.ARGV, lambda _: answers["ceph osd dump"].stdout)
    site.edit(CephPlacementGroups.ARGV, lambda _: json.dumps({"pg_ready": True, "pg_stats": groups}))
    return site


@pytest.mark.parametrize(
    ("state", "acting", "node", "blocked", "storages"),
    [
        ("healthy", [[0, 2, 3], [1, 3, 2]], "pve01", [], []),
        ("min-size", [[0, 2, 3]], "pve01", ["data"], ["vms", "files"]),
        ("healthy", [[0, 2, 3], [0, 1, 3]], "pve01", ["data", "meta"], ["vms", "files"]),
        ("node-down", [[2, 3]], "pve01", [], []),
        ("node-down", [[0, 2, 3]], "pve03", ["data", "meta"], ["vms", "files"]),
    ],
)
def test_pool_below_min_size_blocks_its_storages(state, acting, node, blocked, storages):
    outage = with_ceph(state, acting).outage(node)
    assert (outage["ceph"]["blocked_pools"], [one["id"] for one in outage["storages"]]) == (blocked, storages)


def test_monitor_that_is_already_down_counts():
    site = with_ceph("healthy", [[0, 2, 3]])
    assert site.outage("pve01")["ceph"]["quorum"] is True
    site.cluster.power("pve03", "off")
    assert site.outage("pve01")["ceph"]["quorum"] is False


def test_unread_ceph_map_is_not_a_healthy_one():
    site = with_ceph("healthy", [[0, 2, 3]])
    site.refuse(CephPlacementGroups.ARGV)
    outage = site.outage("pve01")
    assert outage["ceph"]["not_checked"]
    assert [one["unknown"] for one in outage["storages"]] == [True, True]


def test_ceph_is_asked_once_for_all_nodes():
    site = with_ceph("healthy", [[0, 2, 3]])
    run(site, "impact")
    assert sum(call.argv == CephPlacementGroups.ARGV for call in site.asked) == 1


@pytest.mark.parametrize("node", ["new03", ""])
def test_offer_of_recover_names_the_guests_that_it_would_not_start(site, node):
    def named():
        return [one.subject.guests for one in site.impact(node).findings if one.code == "impact.stay-stopped"]

    site.edit(GuestIndex.ARGV, lambda text: text.replace("131.conf:onboot: 1", "131.conf:onboot: 0"))
    assert named() == []
    site.cluster.power("new03", "off")
    planned = run(site, "recover new03").plan.preconditions
    assert 131 in named()[0]
    assert {*named()[0]} <= {*map(int, planned[TARGETS])} - {*planned[TO_START]}
