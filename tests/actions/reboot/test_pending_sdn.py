"""Pending SDN changes. The files follow pve-network 1.3.0; they were not recorded."""

import json

import pytest

from bot.cluster.operations.reboot.pending_sdn import PendingSdn, check_pending_sdn
from bot.core.action import CommandResult, ParseError, PerNode, Severity
from bot.core.i18n import verbatim

NODE, SUBNET = "pve01", "lan-2001:db8::-64"
RANGES = ["start-address=2001:db8::10,end-address=2001:db8::20", "start-address=2001:db8::30,end-address=2001:db8::40"]
APPLIED = {
    "version": 3,
    "zones": {"ids": {"lan": {"type": "vlan", "bridge": "vmbr0", "nodes": {"pve01": 1, "pve02": 1}}}},
    "vnets": {"ids": {"web": {"type": "vnet", "zone": "lan", "tag": 20, "vlanaware": 1, "alias": "Web servers"}}},
    "subnets": {"ids": {SUBNET: {"type": "subnet", "vnet": "web", "dhcp-range": RANGES}}},
    "controllers": {"ids": {}},
}
FILES = {
    ".running-config": json.dumps(APPLIED),
    "zones.cfg": "vlan: lan\n\tbridge vmbr0\n\tnodes pve02,pve01\n",
    "vnets.cfg": "vnet: web\n\tzone lan\n\talias Web servers\n\ttag 20\n\tvlanaware 1\n",
    "subnets.cfg": f"subnet: {SUBNET}\n\tvnet web\n" + "".join(f"\tdhcp-range {one}\n" for one in RANGES),
}


def parse(files):
    paths = {path: files.get(path.rpartition("/")[2]) for path in PendingSdn.ARGV[4:]}
    stdout = "\n".join(f"==> {path} <==\n{text}" for path, text in paths.items() if text is not None)
    missing = [path for path, text in paths.items() if text is None]
    stderr = "".join(f"head: cannot open '{path}' for reading: No such file or directory\n" for path in missing)
    return PendingSdn.parse(CommandResult(NODE, int(bool(missing)), stdout, stderr))


@pytest.mark.parametrize(
    ("files", "changed"),
    [
        ({}, ()),
        (FILES, ()),
        (FILES | {"vnets.cfg": FILES["vnets.cfg"].replace("20", "21")}, ("vnets/web",)),
        (FILES | {"zones.cfg": "vlan: lan\n\tbridge vmbr0\n"}, ("zones/lan",)),
        (FILES | {"subnets.cfg": ""}, (f"subnets/{SUBNET}",)),
        (FILES | {"fabrics.cfg": "ospf_fabric: core\n\tarea 0\n"}, ("fabrics/core",)),
        ({"zones.cfg": "simple: first\n"}, ("zones/first",)),
    ],
)
def test_unapplied_changes_warn(files, changed):
    sdn = parse(files)
    assert sdn.changed == changed
    found = check_pending_sdn(PerNode({NODE: sdn}, {}), NODE)
    assert [(one.code, one.blocks) for one in found] == [("reboot.sdn-pending", False)] * bool(changed)


@pytest.mark.parametrize("text", ["{", "[]", '{"zones": 1}', '{"zones": {"ids": {"a": 1}}}'])
def test_a_damaged_state_is_not_checked(text):
    with pytest.raises(ParseError):
        parse({".running-config": text})
    assert check_pending_sdn(PerNode({}, {NODE: verbatim(text)}), NODE)[0].level is Severity.UNKNOWN
