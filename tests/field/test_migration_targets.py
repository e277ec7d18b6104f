"""A target that lacks the guest's VLAN or QEMU version, or whose disk fails, is a last resort."""

import pytest

from bot.actions.guest.reads import GuestState
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.host.network.bridges import Bridges
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.machines import QemuPackages
from bot.cluster.pve.tasks.history import TaskHistory
from tests.field.journal import task
from tests.field.planning import PlanningNodes
from tests.field.player import load
from tests.support.in_process import run

BRIDGE = 'bridge vmbr0 1\nport eno1\n[{"ifname":"eno1","vlans":[{"vlan":1,"flags":["PVID","Egress Untagged"]},%s]}]\n'
HEALTHY = {
    Bridges: BRIDGE % '{"vlan":2,"vlanEnd":4094,"flags":[]}',
    QemuPackages: "pve-qemu-kvm\t10.1.2-3\nqemu-server\t9.1.1\n",
}
DISK_ERRORS = (
    "now @NOW@ 900000.00 1.00\nfault 4 @NOW-240@.000000 pve01 kernel: "
    "I/O error, dev sda, sector 41828376 op 0x0:(READ) flags 0x0 phys_seg 8 prio class 0\nend\n"
)
FAULTS = [
    ({Bridges: BRIDGE % '{"vlan":10},{"vlan":20}'}, "placement.vlan-missing", "vmbr0 on pve01 does not carry VLAN 30"),
    (
        {QemuPackages: "pve-qemu-kvm\t10.0.2-4\nqemu-server\t9.1.1\n"},
        "placement.qemu-too-old",
        "560 vm560 (may need QEMU 10.1, but pve01 has 10.0)",
    ),
    ({KernelLog: DISK_ERRORS}, "placement.target-hardware-fault", "pve01 logged 4 I/O errors on disk sda"),
]


def cluster(**outputs):
    """VM 560 runs on pve03, in VLAN 30."""
    changes = {}
    for node, state in load("0-control").items():
        published = "pve-vm-9.0/560:900:vm560:running:0:@NOW-4@:2:0.1:1073741824:536870912\n"
        files = {
            "/etc/pve/.vmlist": '{"version": 1, "ids": {"560": {"node": "pve03", "type": "qemu"}}}',
            "/etc/pve/.rrd": published + state["files"]["/etc/pve/.rrd"],
            "/etc/pve/nodes/pve03/qemu-server/560.conf": "name: vm560\nnet0: virtio,bridge=vmbr0,tag=30\n",
        }
        answers = HEALTHY | outputs.get(node, {})
        commands = {" ".join(one.ARGV): [0, out, ""] for one, out in answers.items()}
        commands[" ".join(GuestState.argv(GuestEntry(560, "qemu", "pve03")))] = [0, "status: running\npid: 7\n", ""]
        changes[node] = {"files": files, "commands": commands}
    return PlanningNodes("0-control", changes)


@pytest.mark.parametrize(("outputs", "code", "words"), FAULTS)
def test_such_a_target_is_avoided_and_a_named_one_gets_a_finding(outputs, code, words):
    assert "to pve01" in run(cluster(), "evacuate pve03").text
    chosen = run(cluster(pve01=outputs), "evacuate pve03")
    assert ("to pve02" in chosen.text, chosen.alarms) == (True, [])
    for line in ("guest migrate 560 pve01", "evacuate pve03 --to pve01"):
        named = run(cluster(pve01=outputs), line)
        assert (named.refused, named.alarms) == (code == "placement.vlan-missing", [code])
        assert any(words in one.text.render("en") for one in named.findings)


@pytest.mark.parametrize("line", ["evacuate pve03", "reboot pve03"])
def test_a_fault_on_the_source_changes_nothing(line):
    result = run(cluster(pve03={KernelLog: DISK_ERRORS}), line)
    assert (result.refused, result.alarms) == (False, run(cluster(), line).alarms)


@pytest.mark.parametrize("line", ["guest migrate 560 pve01", "evacuate pve03"])
def test_plan_mentions_a_failed_migration_until_one_succeeds(line):
    failed = {TaskHistory: task("qmigrate", 560, 630, "migration problems")}
    result = run(cluster(pve01=failed), line)
    assert (result.refused, result.alarms) == (False, ["guest.migration-failed-before"])
    assert run(cluster(pve01=failed, pve02={TaskHistory: task("qmigrate", 560, 100)}), line).alarms == []
