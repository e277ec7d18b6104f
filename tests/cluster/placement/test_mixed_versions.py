"""The migrations that pve-manager 9.2.31 and 9.2.33 refuse, which the quick read does not ask the API about."""

import re

import pytest

from bot.cluster.host.versions import PveVersion
from bot.cluster.packages.transaction import PendingUpgrade
from bot.cluster.placement.checks import check_return
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.resources import Capacity, Resource, Resources
from bot.core.action import PerNode
from tests.actions.impact.site import CONTAINER, VM, Site
from tests.support.in_process import run

IDENTITY = "meta: creation-qemu=10.1.0,ctime=1700000000,rtime=1700000000000,uid=gaytemzugu3doobzmfrg"


def cluster(**versions):
    site = Site()
    for node, version in versions.items():
        site.edit(PveVersion.ARGV, lambda _, own=version: f"Status: install ok installed\nVersion: {own}\n", node)
    return site


@pytest.mark.parametrize(
    ("source", "target", "vmid", "meta", "is_refused"),
    [
        ("9.2.33", "9.2.32", CONTAINER, "", True),
        ("9.2.39", "9.2.32", CONTAINER, "", True),
        ("9.2.40", "9.2.32", CONTAINER, "", False),
        ("9.3.1", "9.2.11", CONTAINER, "", False),
        ("9.3.1", "9.2.11", CONTAINER, IDENTITY, True),
        ("9.3.1", "9.2.11", CONTAINER, "[pve:pending]", True),
        ("9.3.1", "9.2.11", VM, "[PENDING]", False),
        ("9.2.41", "8.4.21", VM, IDENTITY, True),
        ("9.3.0", "9.2.4", VM, IDENTITY, True),
        ("9.2.41", "9.2.32", VM, "", False),
        ("9.2.41", "9.2.33", VM, IDENTITY, False),
        ("9.2.32", "9.2.11", CONTAINER, "", False),
        ("9.2.11", "9.2.41", CONTAINER, "", False),
    ],
)
def test_target_that_would_drop_the_identity_is_refused(source, target, vmid, meta, is_refused):
    site = cluster(new03=source, new01=target)
    site.configure(vmid, meta or "meta: ctime=1700000000")
    result = run(site, f"guest migrate {vmid} new01")
    assert (result.refused, "needs pve-manager 9.2.33" in result.text) == (is_refused, is_refused)


def test_evacuation_uses_the_upgraded_node_or_is_refused():
    site = cluster(new03="9.2.41", new02="9.2.41", new01="9.2.11")
    site.configure(CONTAINER, IDENTITY)
    assert run(site, f"guest migrate {CONTAINER}").plan.preconditions["target"] == "new02"
    site = cluster(new03="9.3.1", new02="9.2.11", new01="9.2.11")
    assert not run(site, "evacuate new03").refused
    site.configure(CONTAINER, IDENTITY)
    assert run(site, "evacuate new03").refused


@pytest.mark.parametrize(("source", "is_checked"), [("9.2.30", False), ("9.2.31", True)])
def test_older_release_may_not_parse_the_configuration(source, is_checked):
    result = run(cluster(new03=source, new01="8.4.21"), f"guest migrate {CONTAINER} new01")
    assert not result.refused
    assert ("placement.config-check" in result.alarms) == is_checked


@pytest.mark.parametrize(("is_updated_first", "codes"), [(False, ["placement.cannot-return"]), (True, [])])
def test_vm_cannot_come_back_from_a_node_that_gives_it_an_identity(is_updated_first, codes):
    model = ClusterModel(
        Resources({100: Resource(100, "qemu", "old", "", "running", 1, 1)}, {"old": Capacity(4096, 0, 8)}),
        versions=PerNode({"old": PveVersion("9.2.11"), "new": PveVersion("9.2.41")}, {}),
    )
    found = check_return(model, "old", [100], {100: ["new"]}, versions=not is_updated_first)
    assert [finding.code for finding in found] == codes


@pytest.mark.parametrize(("old", "line"), [("new03", "reboot new03"), ("new01", f"return new01 --guests {CONTAINER}")])
def test_way_back_to_an_old_node_is_a_warning(old, line):
    site = cluster(**{node: "9.2.11" if node == old else "9.2.41" for node in ("new01", "new02", "new03")})
    if old == "new01":  # otherwise the container gets its ID while it is away
        site.configure(CONTAINER, IDENTITY)
    assert "placement.cannot-return" in run(site, line).alarms


@pytest.mark.parametrize(("offered", "is_refused"), [("9.2.41", False), ("9.2.30", True)])
def test_rollout_counts_on_the_update_of_the_older_nodes(offered, is_refused):
    site = cluster(new03="9.2.40", new01="9.2.11", new02="9.2.11")
    site.configure(CONTAINER, IDENTITY)
    site.edit(PendingUpgrade.ARGV, lambda text: re.sub(r"(Inst pve-manager \S+ \()\S+", rf"\g<1>{offered}", text))
    result = run(site, "update --all")
    assert (result.refused, "needs pve-manager 9.2.33" in result.text) == (is_refused, is_refused)


def test_return_to_an_older_minor_version_warns_once():
    site = cluster(new01="9.1.1", new02="9.2.41", new03="9.2.41")
    assert run(site, "return new01 --guests 130").alarms == ["guests.older-home"]
