"""Snapshots and rollbacks. A container's disk shows its age by a marker file, and a VM's by its count of boots."""

import re
import shlex
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from urllib.parse import unquote

from tests.acceptance.cleanup import REPLICATED_CT, REPLICATED_VM, SHARED_STORAGE, ZFS_STORAGE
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

_RUNNING_VM, _STOPPED_VM = 99978, 99979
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


def _several_snapshots(bed: Testbed) -> None:
    """Each deletion rewrites the configuration's digest and its chain of parents, under the plan's later steps."""
    bed.add_shared_storage()
    home, other_home = bed.nodes[:2]
    running = create_vm(home, _RUNNING_VM, SHARED_STORAGE, disk_format="qcow2")
    stopped = create_vm(other_home, _STOPPED_VM, SHARED_STORAGE, disk_format="qcow2")
    home.run(f"for name in s1 s2 s3 s4; do qm snapshot {running.vmid} $name; done")
    other_home.run(f"qm stop {stopped.vmid}; for name in s1 t2 t3 t4 t5; do qm snapshot {stopped.vmid} $name; done")

    line = f"guest delsnapshot {running.vmid},{stopped.vmid} s4,s1,{running.vmid}/s2"
    bed.team.wait_until_allowed(line)
    bed.team.expect_refusal(f"{line},typo", "has no snapshot typo")
    bed.team.change(line, "Delete 4 snapshots", "s1 (", "s2 (", "s4 (", "no such snapshot")
    _expect_snapshots(home, running, "s3")
    _expect_snapshots(other_home, stopped, "t2", "t3", "t4", "t5")
    assert re.findall(r"^parent: (.*)", read_config(home, running.vmid), re.MULTILINE) == ["s3"]
    running.wait_for_write(home)

    rest = f"guest delsnapshot {stopped.vmid} t4,t5"
    with _wrapped(other_home, "qemu-img", "snapshot -d t3", "echo 'Input/output error' >&2; exit 1"):
        bed.team.expect_failure(f"guest delsnapshot {stopped.vmid} t2,t3,t4,t5", rest)
    _expect_snapshots(other_home, stopped, "t3", "t4", "t5")
    other_home.run(f"qm unlock {stopped.vmid}; qm delsnapshot {stopped.vmid} t3")
    bed.team.wait_until_allowed(rest)
    bed.team.change(rest)
    _expect_snapshots(other_home, stopped)
    home.run(f"qm stop {running.vmid}; qm destroy {running.vmid}")
    other_home.run(f"qm destroy {stopped.vmid}")


def _expect_snapshots(node: Node, vm: Vm, *names: str) -> None:
    in_config = re.findall(r"^\[(.+)\]", read_config(node, vm.vmid), re.MULTILINE)
    listing = node.run(f"qemu-img snapshot -U -l {shlex.quote(vm.disk_path)}")
    in_image = re.findall(r"^\d+\s+(\S+)", listing, re.MULTILINE)
    assert sorted(in_config) == sorted(in_image) == [*names], f"{vm} lists {in_config}, and its disk has {in_image}"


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


def _delayed(node: Node, program: str, arguments: str) -> AbstractContextManager[None]:
    return _wrapped(node, program, arguments, f"sleep {_DELAY_S}; touch {_WRAPPERS}/delayed")


@contextmanager
def _wrapped(node: Node, program: str, arguments: str, commands: str) -> Iterator[None]:
    """Mount a wrapper over the program, which runs the commands before each call whose arguments begin so."""
    node.run(f"""# wrap {program}
mkdir -p {_WRAPPERS}; cd {_WRAPPERS}
cp "$(command -v {program})" {program}
cat >wrapper <<'END'
#!/bin/sh
case "$*" in "{arguments} "*) {commands} ;; esac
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
        _several_snapshots,
        Stage.CLUSTER,
        "One `guest delsnapshot` deletes several snapshots of two VMs on qcow2, and continues after a failure halfway",
        needs=("vms",),
    ),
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
