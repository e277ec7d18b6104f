"""`guest restore` beside a running original: what the copy holds and lacks, and what a failure leaves."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from tests.acceptance.cleanup import BACKUP_PATH, BACKUP_STORAGE, FAULTY_STORAGE, SHARED_STORAGE, remove_storage
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed, add_storage
from tests.acceptance.vms import Vm, create_vm
from tests.demo.request_cards import Card, until

_CT, _CT_COPY, _VM, _VM_COPY = 99960, 99961, 99962, 99963
_DATA_MIB = 24
_BOUND = f"{BACKUP_PATH}/bound"
_HOOK = f"{BACKUP_PATH}/snippets/hook.sh"
_HOOK_LOG = f"{BACKUP_PATH}/hook.log"
_SMALL_PATH = f"/mnt/pve/{FAULTY_STORAGE}"
_FILL = f"cat /dev/zero >{_SMALL_PATH}/filler || true"
_RESTORE_CT = f"guest restore {_CT} --as {_CT_COPY}"
_RESTORE_VM = f"guest restore {_VM} --as {_VM_COPY}"
_SHARED_KEYS = r"^(onboot|tags|hookscript|mp0|dev0|serial0|virtio1|args|lxc\.mount\.entry|lock):"
_PROGRESS_S = 90


def _restore_copy(bed: Testbed) -> None:
    node = bed.nodes[2]
    with _original_container(bed, node) as checksum:
        node.run(f"pct exec {_CT} -- sh -c 'echo newer >/data'; : >{_HOOK_LOG}")
        original = node.run(f"lxc-info -p {_CT}; cat /etc/pve/local/lxc/{_CT}.conf")
        bed.team.change(_RESTORE_CT, "mp0")
        _expect_isolated(node, f"lxc/{_CT_COPY}", f"lxc/{_CT}", "mp0", "hookscript", "lxc.mount.entry")
        assert not bed.nodes_running(_CT_COPY), "the copy was started"

        bed.team.change(f"guest start {_CT_COPY}")
        assert _read_checksum(node, _CT_COPY) == checksum, "the copy does not hold the data of the backup"
        node.run(f"pct exec {_CT_COPY} -- sh -c 'mkdir -p /bound; echo copy >/bound/owner'")
        assert node.run(f"cat {_BOUND}/owner") == "original", "the copy has written to the original's bind mount"
        assert "master" not in node.run(f"ip link show veth{_CT_COPY}i0"), "the copy is on the bridge"
        assert not node.run(f"cat {_HOOK_LOG}"), "the copy has run the original's hook script"
        assert node.run(f"lxc-info -p {_CT}; cat /etc/pve/local/lxc/{_CT}.conf") == original, "the original has changed"
        assert node.run(f"pct exec {_CT} -- cat /data") == "newer", "the original's data has changed"


def _restore_vm(bed: Testbed) -> None:
    node = bed.nodes[2]
    with _backup_storage(bed, node):
        original = create_vm(node, _VM, SHARED_STORAGE, "--net0 virtio,bridge=vmbr0 --args=-no-reboot --onboot 1")
        node.run(f"qm stop {_VM}; qm set {_VM} --virtio1 {SHARED_STORAGE}:0.004,backup=0")
        node.run(f"dd if=/dev/urandom of={original.disk_path} bs=1M seek=1 count=3 conv=notrunc")
        checksum = node.run(f"sha256sum <{original.disk_path}")
        archive = _back_up(node, _VM)
        node.run(f"qm start {_VM}")

        with _damaged(node, archive):
            bed.team.attempt_change(_RESTORE_VM, "failed")
            _expect_nothing_left(node, _VM_COPY)
        bed.team.wait_until_allowed(_RESTORE_VM)
        bed.team.change(_RESTORE_VM)
        _expect_isolated(node, f"qemu-server/{_VM_COPY}", f"qemu-server/{_VM}", "args")
        volume = node.run(f"sed -n 's/^virtio0: \\([^,]*\\).*/\\1/p' /etc/pve/local/qemu-server/{_VM_COPY}.conf")
        copy = Vm(_VM_COPY, node.run(f"pvesm path {volume}"))
        assert node.run(f"sha256sum <{copy.disk_path}") == checksum, "the copy's disk differs from the backup"

        bed.team.change(f"guest start {_VM_COPY}")
        for vm in (copy, original):
            counters = vm.wait_for_write(node)
            assert (counters.boots, counters.conflicts) == (2, 0), f"{vm} has counted {counters}"
        node.run(f"qm stop {_VM}; qm destroy {_VM}")


def _restore_failures(bed: Testbed) -> None:
    node = bed.nodes[2]
    with _original_container(bed, node) as checksum:
        with _damaged(node, node.run(f"ls {BACKUP_PATH}/dump/*.zst")):
            bed.team.attempt_change(_RESTORE_CT, "failed")
            _expect_nothing_left(node, _CT_COPY)

        with _slow_restores(node):
            card = _begin_restore(bed)
            bed.team.stop_from(card)
            bed.team.await_result(_RESTORE_CT, card, "stopped")
            _expect_nothing_left(node, _CT_COPY)
            _fill_the_target(bed, node)

        bed.team.change(f"{_RESTORE_CT} --storage {SHARED_STORAGE}")
        node.run(f"pct start {_CT_COPY}")
        for vmid in (_CT, _CT_COPY):
            assert _read_checksum(node, vmid) == checksum, f"the data of container {vmid} differs"


def _fill_the_target(bed: Testbed, node: Node) -> None:
    """The target is full at the request, and then fills up during the restore."""
    node.run(f"mkdir -p {_SMALL_PATH}; mount -t tmpfs -o size=256M tmpfs {_SMALL_PATH}")
    add_storage(node, FAULTY_STORAGE, {"type": "dir", "path": _SMALL_PATH, "nodes": node.name})
    line = f"{_RESTORE_CT} --storage {FAULTY_STORAGE}"
    node.run(_FILL)
    node.wait_for(f"grep -q '/{node}/{FAULTY_STORAGE}:' /etc/pve/.rrd")
    bed.team.expect_refusal_code(line, "restore.no-space")

    node.run(f"rm {_SMALL_PATH}/filler")
    bed.team.wait_until_allowed(line)
    card = _begin_restore(bed, line)
    node.run(_FILL)
    bed.team.await_result(line, card, "failed")
    _expect_nothing_left(node, _CT_COPY, FAULTY_STORAGE)
    remove_storage(node, FAULTY_STORAGE)


def _restore_power_cut(bed: Testbed) -> None:
    node = bed.nodes[2]
    with _original_container(bed, node) as checksum:
        with _slow_restores(node):
            card = _begin_restore(bed)
            node.cut_power()
            node.power_on()
            node.wait_until_ready()
        card.becomes("in an unknown state", 300)

        config = node.run(f"cat /etc/pve/local/lxc/{_CT_COPY}.conf")
        assert re.findall(_SHARED_KEYS, config, re.MULTILINE) == ["lock"], f"the rest could do harm\n{config}"
        node.run(f"pct start {_CT_COPY} 2>&1 | grep -F 'locked (create)'")
        removal = f"pct unlock {_CT_COPY}; pct destroy {_CT_COPY}"
        card.tells(removal)
        node.run(removal)
        _expect_nothing_left(node, _CT_COPY)
        bed.team.answer_cannot_tell(card)
        until(lambda: "may have run" in card.text or None, lambda: card.text, _PROGRESS_S)
        node.wait_for(f"lxc-info -s {_CT} | grep -q RUNNING")
        assert _read_checksum(node, _CT) == checksum, "the original's data has changed"


@contextmanager
def _backup_storage(bed: Testbed, node: Node) -> Iterator[None]:
    """Also remove the copies, which lack the tag by which the suite's cleanup knows its guests."""
    bed.add_shared_storage()
    folder = {"type": "dir", "path": BACKUP_PATH, "content": "backup,snippets", "nodes": node.name}
    add_storage(node, BACKUP_STORAGE, folder)
    try:
        yield
    finally:
        node.run(f"""# remove the copies
cd /etc/pve/local
if test -e lxc/{_CT_COPY}.conf; then pct unlock {_CT_COPY} || true; pct destroy {_CT_COPY} --force 1; fi
if test -e qemu-server/{_VM_COPY}.conf; then qm stop {_VM_COPY} --skiplock 1; qm destroy {_VM_COPY} --skiplock 1; fi""")
    remove_storage(node, BACKUP_STORAGE)
    node.run(f"rm -r {BACKUP_PATH}")


@contextmanager
def _original_container(bed: Testbed, node: Node) -> Iterator[str]:
    """Yield the checksum of the data in its backup."""
    with _backup_storage(bed, node):
        bed.create_container(node, _CT, SHARED_STORAGE, size_gib=1 / 16)
        node.run(f"""# share the node's files with container {_CT}
pct exec {_CT} -- dd if=/dev/urandom of=/data bs=1M count={_DATA_MIB}; pct exec {_CT} -- sync; pct stop {_CT}
mkdir -p {_BOUND} {BACKUP_PATH}/snippets; echo original >{_BOUND}/owner; chmod 777 {_BOUND} {_BOUND}/owner
printf '#!/bin/sh\\necho "$@" >>{_HOOK_LOG}\\n' >{_HOOK}; chmod +x {_HOOK}
pct set {_CT} --mp0 {_BOUND},mp=/bound --hookscript {BACKUP_STORAGE}:snippets/hook.sh --net0 name=eth0,bridge=vmbr0
echo 'lxc.mount.entry: {_BOUND} raw none bind,create=dir 0 0' >>/etc/pve/local/lxc/{_CT}.conf""")
        _back_up(node, _CT)
        node.run(f"pct start {_CT}")
        yield _read_checksum(node, _CT)
        bed.destroy_container(node, _CT)


def _back_up(node: Node, vmid: int) -> str:
    """Return the archive's path."""
    node.run(f"vzdump {vmid} --storage {BACKUP_STORAGE} --compress zstd")
    return node.run(f"ls {BACKUP_PATH}/dump/vzdump-*-{vmid}-*.zst")


@contextmanager
def _damaged(node: Node, archive: str) -> Iterator[None]:
    """Change only the checksum at the archive's end, so that all data is written before the damage shows."""
    overwrite = f"dd of={archive} bs=1 seek=$(($(stat -c %s {archive}) - 4)) conv=notrunc"
    node.run(f"cp -p {archive} {BACKUP_PATH}/intact; printf oops | {overwrite}")
    yield
    node.run(f"mv {BACKUP_PATH}/intact {archive}")


@contextmanager
def _slow_restores(node: Node) -> Iterator[None]:
    """Make the container's restore take 48 s."""
    node.run(f"pvesh set /cluster/options --bwlimit restore={_DATA_MIB * 1024 // 48}")
    try:
        yield
    finally:
        node.run("pvesh set /cluster/options --delete bwlimit")


def _begin_restore(bed: Testbed, line: str = _RESTORE_CT) -> Card:
    card = bed.team.begin_change(line)
    until(lambda: "MiB restored" in card.text or None, lambda: f"no progress is shown\n{card.text}", _PROGRESS_S)
    return card


def _read_checksum(node: Node, vmid: int) -> str:
    return node.run(f"pct exec {vmid} -- sha256sum /data")


def _expect_isolated(node: Node, copy: str, original: str, *noted_keys: str) -> None:
    config, other = (node.run(f"cat /etc/pve/local/{name}.conf") for name in (copy, original))
    assert not re.findall(_SHARED_KEYS, config, re.MULTILINE), f"the copy shares something\n{config}"
    assert re.search(r"^net0: .*link_down=1", config, re.MULTILINE), f"the copy's link is up\n{config}"
    for identifier in re.findall(r"(?:[0-9A-F]{2}:){5}[0-9A-F]{2}|[0-9a-f]{8}-[0-9a-f-]{27}", other):
        assert identifier not in config, f"the copy has the original's {identifier}\n{config}"
    for key in ("onboot", "tags", *noted_keys):
        assert f"#    {key}" in config, f"the copy's notes lack {key}\n{config}"


def _expect_nothing_left(node: Node, vmid: int, storage: str = SHARED_STORAGE) -> None:
    left = node.run(f"{{ cat /etc/pve/.vmlist /proc/mounts; pvesm list {storage}; }} | grep -w {vmid} || true")
    assert not left, f"the restore has left something\n{left}"


SCENARIOS = (
    Scenario(
        _restore_copy,
        Stage.CLUSTER,
        "`guest restore` beside a running container with a bind mount and a hook script shares nothing with it",
    ),
    Scenario(
        _restore_vm,
        Stage.CLUSTER,
        "`guest restore` beside a running VM, from a damaged and from an intact archive",
        needs=("vms",),
    ),
    Scenario(
        _restore_failures,
        Stage.CLUSTER,
        "A damaged archive, a Stop and a full target leave nothing of a container's restore",
    ),
    Scenario(
        _restore_power_cut,
        Stage.CLUSTER,
        "A power cut during a restore leaves only a locked container, which the result says how to remove",
        needs=("power",),
    ),
)
