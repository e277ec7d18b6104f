"""The placement model against recordings of Proxmox VE 8.4."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from bot.actions.maintenance import enter
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import Ha
from bot.cluster.host.services import Daemons
from bot.cluster.operations.maintenance.facts import Args
from bot.cluster.pve.migration import MoveConditions
from bot.cluster.pve.resources import Resources
from bot.core.action import CommandResult, PerNode
from tests.actions.evacuate.helpers import STORAGES, FakeGuest, check, gather_facts
from tests.actions.maintenance.helpers import PVE02, PVE03, facts

_, *PARTS = re.split(
    r"^\$ (.*)\n", (Path(__file__).parents[2] / "data/real-pve-8.4/placement.txt").read_text(), flags=re.MULTILINE
)
OUTPUTS = dict(zip(PARTS[::2], PARTS[1::2], strict=True))
NODES = ("pve01", "pve02", "pve03")


def output(pattern, prefix=""):
    (text,) = (text for command, text in OUTPUTS.items() if re.search(pattern, command))
    return CommandResult("pve01", 0, prefix + text)


def scheduler(status):
    rules = HaRules.parse(output("groups.cfg", "==> /etc/pve/ha/rules.cfg <==\n\n==> /etc/pve/ha/groups.cfg <==\n"))
    return HaScheduler(NODES, HaResources.parse(output("resources.cfg")), rules, Ha.parse(output(status)))


def test_maintenance_moved_each_service_to_its_only_candidate():
    before, after = scheduler("manager_status +# on pve01"), scheduler("manager_status +# on pve02")
    moved = {sid: node for sid, (node, _) in after.status.services.items() if sid in after.status.running}
    assert moved == {sid: next(iter(before.candidates(sid, NODES[1:])), "pve01") for sid in moved}
    assert before.pinning_rules("vm:103", NODES[1:]) == ("pin1",)
    assert [after.return_obstacle(f"vm:{id_}", "pve01", NODES[1:]) for id_ in (100, 101, 102)] == [
        "",
        "",
        "nofailback 1",
    ]


def test_memory_use_is_read_without_memhost():
    assert Resources.parse(output("/cluster/resources")).guests[100].used == 87883909


@pytest.mark.parametrize(
    ("vmid", "config", "refusal"),
    [
        (105, "memory: 128", None),
        (110, "usb0: host=1234:5678", "evacuate.local-devices"),
        (111, "ide2: local:iso/a.iso,media=cdrom", "evacuate.local-cdrom"),
        (113, "scsi0: only1:113/vm-113-disk-0.raw,size=8M", "evacuate.no-eligible-target"),
        (114, "usb0: mapping=dongle", "evacuate.no-eligible-target"),
    ],
)
def test_the_configuration_gives_the_same_verdict_as_the_api(vmid, config, refusal):
    storages = {"storages": f"{STORAGES}\ndir: only1\n\tnodes pve01\n"}
    by_config = gather_facts(FakeGuest(vmid, runs=False, config=config), files=storages)
    answer = f"guest qemu {vmid} 0\n+{output(f'qemu/{vmid}/').stdout.strip()}\nall 1\n"
    reported = PerNode({"pve01": MoveConditions.parse(CommandResult("pve01", 0, answer))}, {})
    by_api = replace(gather_facts(FakeGuest(vmid, runs=False), files=storages), conditions=reported)
    for known in (by_config, by_api):
        assert [finding.code for finding in check(known) if finding.blocks] == ([refusal] if refusal else [])


@pytest.mark.parametrize(("state", "refusals"), [("inactive", ["ha.idle-master-stopped"]), ("active", [])])
def test_without_resources_maintenance_needs_the_last_masters_crm(state, refusals):
    unit = f"Id=pve-ha-crm.service\nLoadState=loaded\nActiveState={state}\nSubState=dead\nResult=success\nExecMainStatus=0\nExecMainCode=0\n"
    daemons = PerNode({PVE03: Daemons.parse(CommandResult(PVE03, 0, unit))}, {})
    known = facts(ha=Ha.parse(output("# idle")), services=HaResources(), daemons=daemons)
    assert [finding.code for finding in enter.check(Args(PVE02), known) if finding.blocks] == refusals
