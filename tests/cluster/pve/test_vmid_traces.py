"""The reads of what is left of a VMID, run by Perl."""

import subprocess

import pytest

from bot.cluster.pve.guests.vmid_traces import NextId, VmidTraces
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.core.action import CommandResult, ParseError
from tests.support.recorded_host import recorded

FILES = {
    ".members": "{}",
    "datacenter.cfg": "keyboard: en-us\nnext-id: enforce=1,lower=200,unique=1,upper=300\n",
    "virtual-guest/used-guest-ids": "200-202\n204\n",
    "user.cfg": "user:ann@pve:1:0:::::\nacl:1:/vms/203:ann@pve:PVEVMAdmin:\nacl:1:/vms:@ops:PVEVMUser:\n",
    "firewall/205.fw": "",
    "firewall/cluster.fw": "",
    "ha/rules.cfg": "node-affinity: rack1\n\tresources vm:206,ct:207\n\tnodes pve01:2\n",
    "nodes/pve02/lxc/208.conf.abandoned": "",
    "nodes/pve02/lxc/209.conf": "",
}


def read(root):
    argv = [word.replace("/etc/pve", str(root)) for word in VmidTraces.ARGV]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    return VmidTraces.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr))


def test_every_file_is_read(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert read(tmp_path) == VmidTraces(
        NextId(200, 300, is_unique=True, is_enforced=True),
        used=(range(200, 203), range(204, 205)),
        permissions={203},
        firewalls={205},
        ha_rules={206, 207},
        abandoned={208: ("pve02",)},
    )


def test_unmounted_etc_pve_is_not_taken_for_a_clean_one(tmp_path):
    with pytest.raises(ParseError):
        read(tmp_path)


@pytest.mark.parametrize(
    ("used", "taken", "vmid"),
    [
        ((), set(), 100),
        ((range(50, 60), range(100, 102), range(103, 104)), {102, 104}, 105),
        ((range(100, 108), range(102, 104)), set(), 108),
        ((range(100, 109),), {109}, None),
        ((range(500, 600),), set(range(100, 110)), None),
    ],
)
def test_unused_vmid(used, taken, vmid):
    assert VmidTraces(NextId(upper=110), used).find_unused(taken) == vmid


def test_only_an_enforced_option_rejects_a_vmid():
    used = (range(200, 201),)
    assert not VmidTraces(NextId(lower=300, is_unique=True), used).is_rejected(200)
    assert not VmidTraces(NextId(is_enforced=True), used).is_rejected(200)
    assert VmidTraces(NextId(lower=300, is_enforced=True)).is_rejected(200)


def test_owners_of_local_volumes():
    volumes = LocalVolumes(
        {"local": {"100/disk.raw": 0}, "tank": {"tank": 0, "subvol-101-disk-0": 0}, "lvm": {"root": 0}}
    )
    assert list(volumes.list_owners()) == [(100, "local:100/disk.raw"), (101, "tank:subvol-101-disk-0")]


def test_recorded_abandoned_guest():
    traces = VmidTraces.parse(recorded(VmidTraces, "abandoned"))
    assert traces.abandoned == {99971: ("pve03",)}
    assert traces.find_unused(set()) == 101
