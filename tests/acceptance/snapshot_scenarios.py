"""Snapshots and rollbacks. A container's disk shows its age by a marker file, and a VM's by its count of boots."""

import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import unquote

from tests.acceptance.cleanup import REPLICATED_CT, REPLICATED_VM, ZFS_STORAGE
from tests.acceptance.guest_checks import (
    expect_boots,
    expect_container_marker,
    expect_ha_state,
    read_config,
    read_tasks,
    without_ha_failure,
    write_container_marker,
)
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, HA_VM, PLAIN_CT, PLAIN_VM, Stage, Testbed
from tests.acceptance.vms import Vm, create_vm

_REASON = "Mise à jour, 更新"
_DELAY_S = 30  # HA looks for stopped guests every 10 s
_WRAPPERS = "/var/tmp/acceptance-slow"  # /run does not allow programs


def _vm_rollback(bed: Testbed) -> None:
    node = bed.nodes[2]
    name = _take_described_snapshots(bed, PLAIN_VM, HA_VM)
    with without_ha_failure(bed), _delayed(node, "qemu-img", "snapshot -a"):
        for vmid in (PLAIN_VM, HA_VM):
            vm = bed.vms[vmid]
            saved_boots = _boot_twice(vm, node)
            _roll_back_slowly(bed, vmid, name)
            expect_boots(vm, node, saved_boots + 1)
        expect_ha_state(node, f"vm:{HA_VM}", "started")

    vm = bed.vms[HA_VM]
    listing = f"qemu-img snapshot -U -l {shlex.quote(vm.disk_path)}"
    assert name in node.run(listing), f"the disk of {vm} has lost snapshot {name}"
    _delete_snapshot(bed, HA_VM, name)
    assert name not in node.run(listing), f"the disk of {vm} still has snapshot {name}"


def _ram_rollback(bed: Testbed) -> None:
    """The VMs continue without a boot.

    A VM may find its disk ahead of its RAM once: QEMU resumes it when the RAM is saved, before the disk's snapshot.
    Source: pve-qemu-kvm 10.0.2-4, savevm-async.c: process_savevm_finalize.
    """
    node = bed.nodes[2]
    bed.team.change(f"guest snapshot {PLAIN_VM},{HA_VM} with-ram --ram", "waiting for approval")
    with without_ha_failure(bed):
        for vmid in (PLAIN_VM, HA_VM):
            vm = bed.vms[vmid]
            node.run(f"qm reset {vmid}")
            expect_boots(vm, node, vm.planned_boots + 1)
            bed.team.change(f"guest rollback {vmid} with-ram", "saved RAM")
            expect_boots(vm, node, vm.planned_boots - 1)
            vm.known_conflicts = vm.read_counters(node).conflicts
            assert vm.known_conflicts <= 1, f"{vm} ran twice or lost a write"
        expect_ha_state(node, f"vm:{HA_VM}", "started")


def _container_rollback(bed: Testbed) -> None:
    node = bed.nodes[2]
    for vmid in (PLAIN_CT, HA_CT):
        write_container_marker(node, vmid, "saved")
    name = _take_described_snapshots(bed, PLAIN_CT, HA_CT)
    with without_ha_failure(bed), _delayed(node, "zfs", "rollback"):
        for vmid in (PLAIN_CT, HA_CT):
            write_container_marker(node, vmid, "later")
            _roll_back_slowly(bed, vmid, name)
            expect_container_marker(node, vmid, "saved")
        expect_ha_state(node, f"ct:{HA_CT}", "started")


def _replicated_rollback(bed: Testbed) -> None:
    """A container in HA and a VM outside it. Their jobs run only when asked to."""
    target, _, node = bed.nodes
    vm = bed.vms[REPLICATED_VM] = create_vm(node, REPLICATED_VM, ZFS_STORAGE)
    node.run(f"pvesr create-local-job {REPLICATED_VM}-0 {target} --schedule yearly")
    bed.create_replicated_container(node, target)
    node.run(f"ha-manager add ct:{REPLICATED_CT}")
    write_container_marker(node, REPLICATED_CT, "saved")
    bed.wait_for_ha(node, f"ct:{REPLICATED_CT}")
    bed.team.change_alone(f"guest snapshot {REPLICATED_CT},{REPLICATED_VM} first")

    write_container_marker(node, REPLICATED_CT, "later")
    saved_boots = _boot_twice(vm, node)
    node.run(f"pct snapshot {REPLICATED_CT} newer")
    for vmid in (REPLICATED_CT, REPLICATED_VM):
        node.run(f"pvesr run --id {vmid}-0")
    dataset = shlex.quote(f"{bed.inventory.zfs_pool}/subvol-{REPLICATED_CT}-disk-0")
    read_replica = f'cat "$(zfs get -Ho value mountpoint {dataset})/marker"'
    assert target.run(read_replica) == "later", "the container was not replicated"
    assert vm.read_counters(target).boots == saved_boots + 2, f"{vm} was not replicated"

    list_snapshots = f"zfs list -Ho name -t snapshot {dataset}"
    snapshots = node.run(list_snapshots)
    bed.team.expect_refusal(f"guest rollback {REPLICATED_CT} first", "newer than first: newer")
    assert node.run(list_snapshots) == snapshots, "the refused rollback has changed the snapshots"
    _delete_snapshot(bed, REPLICATED_CT, "newer")
    assert "@newer" not in node.run(list_snapshots), "ZFS still has the deleted snapshot"

    with without_ha_failure(bed):
        bed.team.change(f"guest rollback {REPLICATED_CT} first", f"the replica on {target}")
        expect_container_marker(node, REPLICATED_CT, "saved")
        expect_ha_state(node, f"ct:{REPLICATED_CT}", "started")
    assert target.run(read_replica) == "saved", "the container's replica was not rolled back"

    bed.team.change(f"guest rollback {REPLICATED_VM} first", f"the replica on {target}")
    expect_boots(vm, node, saved_boots + 1)
    assert vm.read_counters(target).boots in {saved_boots, saved_boots + 1}, f"the replica of {vm} was not rolled back"


def _take_described_snapshots(bed: Testbed, *vmids: int) -> str:
    """Return the default name, which must be the same for all guests."""
    bed.team.change(f'guest snapshot {",".join(map(str, vmids))} --reason "{_REASON}"')
    names = set()
    for vmid in vmids:
        config = unquote(read_config(bed.nodes[2], vmid))
        section = re.search(r"^\[(snap-\d{8}-\d{4})\]\n#(.*)", config, re.MULTILINE)
        assert section, f"guest {vmid} has no described snapshot with a dated name\n{config}"
        assert "alice" in section[2].lower(), f"the description lacks the requester: {section[2]}"
        assert section[2].endswith(_REASON), f"the description lacks the reason: {section[2]}"
        names.add(section[1])
    assert len(names) == 1, f"one request gave different names: {names}"
    return names.pop()


def _delete_snapshot(bed: Testbed, vmid: int, name: str) -> None:
    bed.team.change(f"guest delsnapshot {vmid} {name}")
    assert f"[{name}]" not in read_config(bed.nodes[2], vmid), f"guest {vmid} still has snapshot {name}"


def _roll_back_slowly(bed: Testbed, vmid: int, name: str) -> None:
    node = bed.nodes[2]
    started = node.run(f"rm -f {_WRAPPERS}/delayed; date +%s")
    bed.team.change(f"guest rollback {vmid} {name}", "is lost")
    assert node.run(f"ls {_WRAPPERS}/delayed || true"), f"the rollback of guest {vmid} was not delayed"
    tasks = [task[2:] for task in read_tasks(node, vmid, started) if task.endswith(("rollback", "start"))]
    assert tasks == ["rollback", "start"], f"guest {vmid} was not started once, after its rollback: {tasks}"


@contextmanager
def _delayed(node: Node, program: str, arguments: str) -> Iterator[None]:
    """Mount a wrapper over the program, which waits before each call whose arguments begin so."""
    node.run(f"""# delay {program}
mkdir -p {_WRAPPERS}; cd {_WRAPPERS}
cp "$(command -v {program})" {program}
cat >wrapper <<'END'
#!/bin/sh
case "$*" in "{arguments} "*) sleep {_DELAY_S}; touch {_WRAPPERS}/delayed ;; esac
exec {_WRAPPERS}/{program} "$@"
END
chmod 755 wrapper
mount --bind wrapper "$(command -v {program})"
""")
    try:
        yield
    finally:
        node.run(f'umount --lazy "$(command -v {program})"; rm -r {_WRAPPERS}')


def _boot_twice(vm: Vm, node: Node) -> int:
    """Return the earlier count. One boot would look like the one that follows a rollback."""
    earlier_boots = vm.planned_boots
    for _ in range(2):
        node.run(f"qm reset {vm.vmid}")
        expect_boots(vm, node, vm.planned_boots + 1)
    return earlier_boots


SCENARIOS = (
    Scenario(
        _vm_rollback,
        Stage.MIXED,
        "`guest snapshot`, a slow `rollback` and `delsnapshot` of VMs on qcow2, in and outside HA",
        needs=("vms",),
    ),
    Scenario(_ram_rollback, Stage.MIXED, "VMs continue from a snapshot with RAM, in and outside HA", needs=("vms",)),
    Scenario(
        _container_rollback,
        Stage.MIXED,
        "`guest snapshot` and a slow `rollback` of containers on ZFS, in and outside HA",
        needs=("vms", "zfs_pool"),
    ),
    Scenario(
        _replicated_rollback,
        Stage.MIXED,
        "`guest rollback` on ZFS reaches the replicas of a container and a VM, and keeps a newer snapshot",
        needs=("vms", "zfs_pool"),
    ),
)
