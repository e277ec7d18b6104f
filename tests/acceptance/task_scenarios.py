"""Scenarios in which Proxmox's tasks fail behind the bot's back, and later succeed."""

import re
import time
from datetime import UTC, datetime

from tests.acceptance.audits import check_tasks, check_vm
from tests.acceptance.cleanup import FAULTY_STORAGE, SHARED_STORAGE, remove_storage
from tests.acceptance.guest_checks import expect_container_marker, write_container_marker
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed, add_storage
from tests.acceptance.vms import create_vm

_CT = 99910
_CLONE = 99911
_VM = 99912
_LOOP = "ha.migration-loop"
_MOUNT_POINT = f"/mnt/pve/{FAULTY_STORAGE}"
_VM_DIRECTORY = "/run/acceptance-vm"


def _failed_tasks(bed: Testbed) -> None:
    node = bed.nodes[0]
    bed.add_shared_storage()
    bed.create_container(node, _CT, SHARED_STORAGE)
    node.run(f"mkdir -p {_MOUNT_POINT}; mount -t tmpfs tmpfs {_MOUNT_POINT}")
    settings = {"type": "dir", "path": _MOUNT_POINT, "content": "rootdir,backup", "nodes": node.name}
    add_storage(node, FAULTY_STORAGE, settings)
    node.run(f"pct stop {_CT}")
    _fail_clones(bed, node)
    _fail_pruning(bed, node)
    bed.destroy_container(node, _CT)
    remove_storage(node, FAULTY_STORAGE)


def _fail_clones(bed: Testbed, node: Node) -> None:
    clone = f"pct clone {_CT} {_CLONE} --full 1 --storage {FAULTY_STORAGE}"
    node.run(f"mount -o remount,ro {_MOUNT_POINT}")
    node.run(f"! {clone}")
    _expect_no_finding(bed)  # a single slip
    node.run(f"! {clone}")
    for line in ("diagnose", "storage", f"guests {_CT}"):
        bed.team.expect_reply(line, f"vzclone {_CT} failed 2 times", "Read-only file system", FAULTY_STORAGE)
    assert list(check_tasks(bed.team)), "the audit misses the failed clones"

    node.run(f"mount -o remount,rw {_MOUNT_POINT}; cd /; {clone}; pct destroy {_CLONE}")
    _expect_no_finding(bed)


def _fail_pruning(bed: Testbed, node: Node) -> None:
    backup = f"vzdump {_CT} --storage {FAULTY_STORAGE} --prune-backups keep-last=1"
    old_archive = f"{_MOUNT_POINT}/dump/vzdump-lxc-{_CT}-2020_01_01-00_00_00.tar"
    node.run(f"touch {old_archive}; mount --bind {old_archive} {old_archive}")  # a mount point cannot be deleted
    for _ in range(2):
        node.run(f"cd /; ! {backup}")
    assert node.run(f"find {_MOUNT_POINT}/dump -name '*.tar*' -size +0"), "vzdump wrote no archive"
    for line in ("diagnose", "backups"):
        bed.team.expect_reply(line, str(_CT), "Device or resource busy")

    node.run(f"umount {old_archive}; cd /; {backup}")
    _expect_no_finding(bed)


def _failed_migration(bed: Testbed) -> None:
    home, *others = bed.nodes
    bed.add_shared_storage()
    for node in bed.nodes:
        node.run(f"mkdir -p {_VM_DIRECTORY}")
    vm = create_vm(home, _VM, SHARED_STORAGE, f"--args '-chardev file,id=acceptance,path={_VM_DIRECTORY}/log'")
    broken = _planned_target(bed, home)
    (healthy,) = (node for node in others if node is not broken)

    broken.run(f"rm -r {_VM_DIRECTORY}")
    for _ in range(2):
        home.run(f"! qm migrate {_VM} {broken} --online")
    quotes = (f"from {home} to {broken}", f"Could not open '{_VM_DIRECTORY}/log'")
    for line in ("diagnose", f"guests {_VM}", f"reboot {home} --dry-run"):
        bed.team.expect_reply(line, *quotes)
    bed.team.change(f"evacuate {home}", *quotes)
    assert vm.running_on(bed.nodes) == [healthy], f"{vm} does not run on {healthy} alone"

    broken.run(f"mkdir {_VM_DIRECTORY}")
    bed.team.change(f"guest migrate {_VM} {broken}", *quotes)
    _expect_no_finding(bed)
    violations = list(check_vm(vm, bed.nodes))
    assert not violations, "; ".join(violations)
    broken.run(f"qm stop {_VM}; qm destroy {_VM}")
    for node in bed.nodes:
        node.run(f"rm -r {_VM_DIRECTORY}")


def _failed_drain(bed: Testbed) -> None:
    home = bed.nodes[0]
    bed.add_shared_storage()
    home.run(f"mkdir -p {_VM_DIRECTORY}")  # without it, the VM cannot start on another node
    vm = create_vm(home, _VM, SHARED_STORAGE, f"--args '-chardev file,id=acceptance,path={_VM_DIRECTORY}/log'")
    home.run(f"ha-manager add vm:{_VM}")
    home.wait_for(f"ha-manager status | grep -q 'service vm:{_VM} ({home}, started)'", 180)

    line = f"maintenance enter {home}"
    bed.team.wait_until_allowed(line)
    result = bed.team.await_result(line, bed.team.begin_change(line), "failed")
    assert f"HA keeps trying to migrate guest {_VM}" in result.text, f"the result lacks the loop\n{result.text}"
    assert f"the first on {datetime.now(UTC).year}-" in result.text, f"the loop is misdated\n{result.text}"

    home.run(f"ha-manager crm-command node-maintenance disable {home}; ha-manager remove vm:{_VM}")
    home.wait_for(
        f"! ha-manager status | grep -qE 'vm:{_VM}|maintenance mode' && ! qm config {_VM} | grep -q ^lock", 180
    )
    assert vm.running_on(bed.nodes) == [home], f"{vm} does not run on {home} alone"
    home.run(f"qm stop {_VM}; qm destroy {_VM}; rm -r {_VM_DIRECTORY}")


def _failed_container_drain(bed: Testbed) -> None:
    """The container's disk fits on no other node."""
    *others, home = bed.nodes
    for node in bed.nodes:
        node.run(f"mkdir -p {_MOUNT_POINT}")
    for node in others:
        node.run(f"mount -t tmpfs -o size=512k tmpfs {_MOUNT_POINT}")
    add_storage(home, FAULTY_STORAGE, {"type": "dir", "path": _MOUNT_POINT})
    bed.create_container(home, _CT, FAULTY_STORAGE, size_gib=0.125)
    write_container_marker(home, _CT, "kept")
    home.run(f"ha-manager add ct:{_CT}")
    bed.wait_for_ha(home, f"ct:{_CT}")

    started = time.time()
    _drain_until_down(bed, f"maintenance enter {home} --accept space")
    for words in (["status"], ["ha"], ["guests"]):
        assert _read_loops(bed, *words) == ["bad"], f"`{words[0]}` has no Problem about container {_CT}"
    bed.team.expect_reply("overview", f"CT {_CT} is down")
    alert = bed.team.open_alert(f"CT {_CT} is down", since=started)
    bed.team.change_from(alert, f"maintenance leave {home}")
    _expect_container_back(bed, home)

    _drain_until_down(bed, f"reboot {home} --accept space")
    bed.team.change(f"return {home}")
    _expect_container_back(bed, home)

    home.run(f"ha-manager remove ct:{_CT}")
    home.wait_for(f"! ha-manager status | grep -q ct:{_CT}")
    bed.destroy_container(home, _CT)
    for node in bed.nodes:
        remove_storage(node, FAULTY_STORAGE)


def _drain_until_down(bed: Testbed, line: str) -> None:
    bed.team.wait_until_allowed(line)
    result = bed.team.attempt_change(line, "failed")
    assert f"Problem · CT {_CT} is down" in result.text, f"the result has no Problem about it\n{result.text}"
    assert not bed.nodes_running(_CT), f"container {_CT} runs"


def _expect_container_back(bed: Testbed, home: Node) -> None:
    assert bed.nodes_running(_CT) == [home], f"container {_CT} does not run on {home} alone"
    expect_container_marker(home, _CT, "kept")
    for word in ("status", "ha"):
        assert not _read_loops(bed, word), f"`{word}` still says that HA keeps trying"


def _read_loops(bed: Testbed, *words: str) -> list[str]:
    """Return the level of each finding about a migration that HA retries."""
    return [finding["severity"] for finding in bed.team.read_report(*words)["findings"] if finding["code"] == _LOOP]


def _planned_target(bed: Testbed, home: Node) -> Node:
    home.wait_for(f"grep -q '/{_VM}:.*:running:' /etc/pve/.rrd", 60)
    plan = bed.team.ask(f"evacuate {home} --dry-run")
    for node in bed.nodes:
        if re.search(rf"{_VM}.* to {node}\b", plan):
            return node
    raise AssertionError(f"the plan does not move VM {_VM}\n{plan}")


def _expect_no_finding(bed: Testbed) -> None:
    """Check while the guest exists, because its removal ends a finding too."""
    violations = list(check_tasks(bed.team))
    assert not violations, "; ".join(violations)


SCENARIOS = (
    Scenario(_failed_tasks, Stage.CLUSTER, "Reports quote failing clones and backups until one succeeds"),
    Scenario(
        _failed_migration,
        Stage.CLUSTER,
        "Cards quote a failed migration, and `evacuate` avoids its target",
        needs=("vms",),
    ),
    Scenario(
        _failed_drain, Stage.CLUSTER, "A drain ends once HA has failed three times to migrate a VM", needs=("vms",)
    ),
    Scenario(
        _failed_container_drain,
        Stage.CLUSTER,
        "A container that a failing drain keeps down is a Problem; `maintenance leave` and `return` bring it back",
    ),
)
