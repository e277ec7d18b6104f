"""The demo's switches, as the bot's commands see them."""

import time
from contextlib import closing
from dataclasses import replace

import pytest

from bot.cluster.parsing.journal import parse_journal
from bot.core.units import SECOND_US
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.handlers.processes import running_guests
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.reboot import Reboot, RebootPhase
from bot.demo.cluster.output.files import journal
from bot.demo.cluster.simulated import pve_new
from bot.demo.cluster.workloads import sample_cluster
from bot.demo.nodes import SimulatedNodes
from tests.actions.patch_day.harness import PatchDay

pytestmark = pytest.mark.integration  # simulated guards run in a real shell


@pytest.fixture
def day():
    return PatchDay(sample_cluster(pve_new()))


@pytest.fixture
def nodes(tmp_path, day):
    with closing(SimulatedNodes.start(tmp_path, day.cluster)) as started:
        yield started


def codes(day, line):
    return {finding.code for finding in day.ask(line).report.findings}


def change_conf(day, change):
    day.cluster.change(lambda state: pmxcfs.write(state, "new01", conf=change(state.member_conf("new01"))))


@pytest.mark.parametrize("fault", ["off", "freeze"])
def test_boot_starts_only_onboot_guests(nodes, day, fault):
    nodes.guest_fault(120, "down", is_on=True)
    nodes.guest_fault(121, "down", is_on=False)
    assert running_guests(day.cluster.situation, "new02") == {121}
    nodes.power("new02", fault)
    nodes.power("new02", "on")
    assert running_guests(day.cluster.situation, "new02") == {120}


def test_reboot_starts_onboot_guests(nodes, day):
    nodes.guest_fault(120, "down", is_on=True)
    day.cluster.power("new02", "off")
    day.cluster.change(lambda state: state.with_reboot("new02", Reboot(RebootPhase.DOWN, 0)))
    assert running_guests(day.cluster.situation, "new02") == {120}


def test_ha_restarts_a_killed_resource(nodes, day):
    nodes.guest_fault(130, "down", is_on=True)
    nodes.guest_fault(131, "down", is_on=True)
    assert running_guests(day.cluster.situation, "new03") == {130, 132, 133}


@pytest.mark.parametrize(
    ("line", "stays_frozen"), [("guest reboot 120 --force", False), ("guest migrate 120 new01", True)]
)
def test_freeze_lasts_as_long_as_the_operating_system(nodes, day, line, stays_frozen):
    nodes.guest_fault(120, "frozen", is_on=True)
    assert "guest.thaw-failed" in codes(day, "guests 120")
    day.run(line)
    assert (120 in day.cluster.situation.unthawed_guests) is stays_frozen


def test_paused_vm_is_down_until_it_is_resumed(nodes, day):
    nodes.guest_fault(120, "paused", is_on=True)
    assert "guest.paused-without-task" in codes(day, "status")
    day.run("guest resume 120")
    assert "guest.paused-without-task" not in codes(day, "status")


@pytest.mark.parametrize("name", ["local-lvm", "nfs"])
def test_storage_fills_and_is_freed(nodes, day, name):
    before = day.ask("storage").report
    nodes.storage("new02", name, is_full=True)
    assert nodes.state()["nodes"][1]["storages"][name]
    assert day.ask("storage").report.level != before.level
    nodes.storage("new02", name, is_full=False)
    assert day.ask("storage").report.level == before.level


def test_unknown_storage_is_named(nodes):
    with pytest.raises(ValueError, match="Storages: local-lvm, nfs"):
        nodes.storage("new02", "tank", is_full=True)


def test_added_link_can_be_cut(nodes, day):
    layout = day.cluster.situation.layout

    def add_link(conf):
        members = (replace(one, addresses=(*one.addresses, (2, layout.management(one.name)))) for one in conf.members)
        return replace(conf, members=tuple(members))

    with pytest.raises(ValueError, match="no link 2"):
        nodes.link("new02", 2, up=False)
    change_conf(day, add_link)
    nodes.link("new02", 2, up=False)
    assert [day.cluster.situation.connected("new01", "new02", link) for link in range(3)] == [True, True, False]
    assert nodes.state()["nodes"][1]["links"] == {"0": True, "1": True, "2": False}


def test_link_failure_is_logged_when_it_happens(nodes, day):
    before_s = time.time()
    nodes.link("new02", 1, up=False)
    after_s = time.time()
    lines = parse_journal(journal(day.cluster.situation, "new01", after_s + 600))
    (failure,) = (line for line in lines if "is down" in line.text)
    assert before_s <= failure.at_us / SECOND_US <= after_s + 1


def test_qnetd_lists_the_cluster_by_its_own_name(day):
    change_conf(day, lambda conf: replace(conf, name="lab").with_qdevice("10.0.1.100"))
    assert day.cluster.run("qnetd", ("corosync-qnetd-tool", "-l")).stdout == 'Cluster "lab":\n'


def test_reset_disables_the_storages_that_it_detaches(day):
    argv = ("sh", "-c", "", "separate", "new03", "--detach-storages", "nfs")
    for stage in resolve_program(argv).stages:
        day.cluster._run_stage("new03", stage)
    assert "nfs: nfs\n\tdisable\n" in dict(day.cluster.situation.pve_of("new03").files)["storage.cfg"]
    assert "disable" not in dict(day.cluster.situation.pve_of("new01").files)["storage.cfg"]
