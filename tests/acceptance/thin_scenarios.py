"""Guest care on Proxmox's default setup: LVM-thin, and Linux VMs with a guest agent."""

import shlex
import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.acceptance import thin_pool
from tests.acceptance.cleanup import BACKUP_PATH, BACKUP_STORAGE
from tests.acceptance.guest_checks import (
    expect_container_marker,
    expect_ha_state,
    read_config,
    without_ha_failure,
    write_container_marker,
)
from tests.acceptance.linux_vms import LinuxVm
from tests.acceptance.safety import CLUSTER
from tests.acceptance.scenario import Scenario
from tests.acceptance.team import Reply
from tests.acceptance.testbed import HA_LINUX_VM, Stage, Testbed
from tests.demo.request_cards import until

_NEEDS = ("linux_image", "volume_group")
_RESTORED_VM = 99982
_CT = 99983
_LARGE_VM = 99984
_SID = f"vm:{HA_LINUX_VM}"
_HA_START = f"ha set {_SID} --state started"
_WARNING = "⚠️"
_PROBLEM = "⛔"


def _thin_rollback(bed: Testbed) -> None:
    with without_ha_failure(bed):
        for vm in bed.linux_vms:
            vm.write_markers("saved", sync=False)
            _change_without_warning(bed, f"guest snapshot {vm.vmid} ordinary", "waiting for confirmation")
            vm.write_markers("later")
            _change_without_warning(bed, f"guest rollback {vm.vmid} ordinary", "is lost")
            vm.expect_markers("saved")

            vm.write_markers("kept")
            _change_without_warning(bed, f"guest delsnapshot {vm.vmid} ordinary")
            volumes = thin_pool.read_volumes(vm.node, vm.vmid)
            assert not any(name.endswith("_ordinary") for name in volumes), f"LVM still has the snapshot: {volumes}"
            vm.expect_markers("kept")
        expect_ha_state(bed.nodes[2], _SID, "started")


def _thin_backup(bed: Testbed) -> None:
    vm, _ = bed.linux_vms
    vm.write_markers("archived", sync=False)
    _change_without_warning(bed, f"guest backup {vm.vmid} --storage {BACKUP_STORAGE}", "waiting for confirmation")
    vm.write_markers("later")

    archive = vm.node.run(f"ls -t {BACKUP_PATH}/dump/vzdump-qemu-{vm.vmid}-*.vma.zst | head -n 1")
    vm.node.run(f"qmrestore {archive} {_RESTORED_VM} --storage {thin_pool.STORAGE}; qm start {_RESTORED_VM}")
    LinuxVm(vm.node, _RESTORED_VM).expect_markers("archived")
    vm.node.run(f"qm stop {_RESTORED_VM}; qm destroy {_RESTORED_VM}")
    vm.expect_markers("later")


def _thin_container(bed: Testbed) -> None:
    node = bed.nodes[2]
    bed.create_container(node, _CT, thin_pool.STORAGE)
    write_container_marker(node, _CT, "saved")
    _change_without_warning(bed, f"guest snapshot {_CT} ordinary", "waiting for confirmation")
    write_container_marker(node, _CT, "later")
    _change_without_warning(bed, f"guest backup {_CT} --storage {BACKUP_STORAGE}", "waiting for confirmation")
    archived = node.run(f"tar -xOf {BACKUP_PATH}/dump/vzdump-lxc-{_CT}-*.tar.zst ./marker")
    assert archived == "later", f"the archive of container {_CT} has the marker “{archived}”"

    _change_without_warning(bed, f"guest rollback {_CT} ordinary", "is lost")
    _change_without_warning(bed, f"guest delsnapshot {_CT} ordinary")
    expect_container_marker(node, _CT, "saved")
    bed.destroy_container(node, _CT)


def _failed_freeze(bed: Testbed) -> None:
    vm, _ = bed.linux_vms
    vm.write_markers("saved")
    vm.set_freeze_hook('test "$1" != freeze')
    _expect_unfrozen_copies(bed, vm, "failed-hook", "unable to freeze guest fs")
    vm.set_freeze_hook("true")

    vm.run("(sleep 10; kill -STOP $PPID) >/dev/null 2>&1 &")  # the script's parent is the agent
    vm.node.wait_for(f"! qm guest cmd {vm.vmid} ping")
    _expect_unfrozen_copies(bed, vm, "hung-agent", "skipping guest filesystem freeze")
    bed.team.change(f"guest rollback {vm.vmid} hung-agent")
    vm.expect_markers("saved")


def _expect_unfrozen_copies(bed: Testbed, vm: LinuxVm, snapshot: str, log_line: str) -> None:
    for line in (f"guest snapshot {vm.vmid} {snapshot}", f"guest backup {vm.vmid} --storage {BACKUP_STORAGE}"):
        _expect_verdict(bed.team.attempt_change(line, "done"), _WARNING, "crash-consistent", log_line)
    report = bed.team.ask(f"guests {vm.vmid}")
    assert "guest thaw" not in report, f"{vm} was never frozen, but its details advise a thaw\n{report}"


def _failed_thaw(bed: Testbed) -> None:
    """Proxmox VE loses the agent's socket between the freeze and the thaw."""
    vm, _ = bed.linux_vms
    socket = f"/run/qemu-server/{vm.vmid}.qga"
    remedy = f"guest thaw {vm.vmid}"
    started = time.time()
    with thin_pool.before_lvcreate(vm.node, f"snap_vm-{vm.vmid}-disk-0_frozen", f"mv {socket} {socket}.hidden"):
        result = bed.team.attempt_change(f"guest snapshot {vm.vmid} frozen", "failed")
    details = bed.team.open_report(f"guests {vm.vmid}")
    vm.node.run(f"mv {socket}.hidden {socket}")
    _expect_verdict(result, _PROBLEM, "guest-fsfreeze-thaw problems")
    _expect_verdict(details, _PROBLEM, remedy)

    assert "frozen" in vm.node.run(f"qm guest cmd {vm.vmid} fsfreeze-status"), f"{vm} is not frozen"
    _expect_verdict(bed.team.open_report(f"guests {vm.vmid}"), _PROBLEM, "are frozen")
    alert = bed.team.open_alert(f"{CLUSTER}: {vm} was not thawed", since=started)  # not the request's card
    assert remedy in alert.commands, f"the alert lacks the remedy\n{alert.text}"
    for line in ("status", "overview"):
        bed.team.expect_reply(line, "was not thawed")
    bed.team.change_from(result, remedy)
    vm.write_markers("thawed")
    vm.expect_markers("thawed")
    report = bed.team.ask(f"guests {vm.vmid}")
    assert _PROBLEM not in report, f"the details of the thawed {vm} still show a problem\n{report}"
    bed.team.wait_for_alert("no longer reported as frozen", since=started)


def _failed_backup_thaw(bed: Testbed) -> None:
    """As `_failed_thaw`. The freeze hook holds the backup up while the socket is hidden."""
    vm, _ = bed.linux_vms
    socket = f"/run/qemu-server/{vm.vmid}.qga"
    remedy = f"guest thaw {vm.vmid}"
    line = f"guest backup {vm.vmid} --storage {BACKUP_STORAGE}"
    vm.hang_next_freeze()
    logs = f"find /var/log/pve/tasks -name '*:vzdump:{vm.vmid}:*' -newermt @{vm.node.run('date +%s')}"
    card = bed.team.begin_change(line)
    vm.node.wait_for(f"grep -q fs-freeze /dev/null $({logs}) && ss -xH src '*/{vm.vmid}.qga' | grep -q .", 300)
    vm.node.run(f"mv {socket} {socket}.hidden")
    vm.release_freeze()
    result = bed.team.await_result(line, card, "done")
    vm.node.run(f"mv {socket}.hidden {socket}")
    _expect_verdict(result, _PROBLEM, "was not thawed")

    assert "frozen" in vm.node.run(f"qm guest cmd {vm.vmid} fsfreeze-status"), f"{vm} is not frozen"
    bed.team.expect_reply("diagnose", "was not thawed")
    bed.team.change_from(result, remedy)
    vm.write_markers("thawed")
    vm.expect_markers("thawed")


def _deleted_iso(bed: Testbed) -> None:
    node = bed.nodes[2]
    iso = f"{BACKUP_STORAGE}:iso/installer.iso"
    path = node.run(f"pvesm path {iso}")
    with without_ha_failure(bed):
        for vm in bed.linux_vms:
            node.run(f"truncate -s 1M {path}; qm set {vm.vmid} --ide2 {iso},media=cdrom")
            rollback = _prepare_rollback(vm, "installed")
            node.run(f"qm set {vm.vmid} --ide2 none,media=cdrom; rm {path}")
            bed.team.expect_refusal_code(rollback, "guest.cannot-start", iso, "--accept no-start")
            vm.expect_markers("later")

            result = bed.team.attempt_change(f"{rollback} --accept no-start", "done")
            if vm.vmid == HA_LINUX_VM:
                expect_ha_state(node, _SID, "stopped")
            assert vm.read_status() == "stopped", f"{vm} did not stay stopped"
            bed.team.expect_refusal_code(f"guest start {vm.vmid}", "guest.cannot-start", iso)
            _run_advice(bed, result, "qm set")
            bed.team.change(f"guest start {vm.vmid}")
            vm.expect_markers("saved")
        expect_ha_state(node, _SID, "started")


def _full_pool(bed: Testbed) -> None:
    vm, _ = bed.linux_vms
    rollback = _prepare_rollback(vm, "before-full")
    with _without_loss_to_full_pool(bed, vm):
        with bed.team.superseded_change(rollback):
            vm.node.run(thin_pool.FILL)
        bed.team.expect_refusal_code(rollback, "guest.pool-full")
        bed.team.expect_refusal_code(f"{rollback} --accept space", "guest.pool-full")
    bed.team.change(rollback)
    vm.expect_markers("saved")


def _filling_pool(bed: Testbed) -> None:
    """A hook script fills the pool while the approved rollback stops the VM, and so after the step's guard."""
    node = bed.nodes[2]
    hook = f"{BACKUP_STORAGE}:snippets/fill.sh"
    path = node.run(f"pvesm path {hook}")
    script = f'#!/bin/sh -e\ntest "$2" = pre-stop || exit 0\n{thin_pool.FILL}'
    node.run(f"# write the hook script\nprintf '%s\\n' {shlex.quote(script)} >{path}; chmod 755 {path}")
    with without_ha_failure(bed):
        for vm in reversed(bed.linux_vms):
            rollback = _prepare_rollback(vm, "before-filling")
            node.run(f"qm set {vm.vmid} --hookscript {hook}")
            with _without_loss_to_full_pool(bed, vm):
                bed.team.attempt_change(rollback, "failed")
            node.run(f"qm set {vm.vmid} --delete hookscript")
            bed.team.change(rollback)
            vm.expect_markers("saved")
        expect_ha_state(node, _SID, "started")


def _paused_by_snapshots(bed: Testbed) -> None:
    """Once the VMs are paused, the team only presses buttons."""
    node = bed.nodes[2]
    vmids = ",".join(str(vm.vmid) for vm in bed.linux_vms)
    resume = f"guest resume {vmids}"
    started = time.time()
    for vm in bed.linux_vms:
        vm.delete_snapshots()  # those of earlier scenarios, because only the five oldest get a button
        vm.write_markers("saved")
        node.run(f"qm snapshot {vm.vmid} nightly")  # so that each write needs a new block
    with without_ha_failure(bed):
        thin_pool.fill_with_snapshot(node, _LARGE_VM, "forgotten")
        for vm in bed.linux_vms:
            if vm.read_status() == "running":
                vm.begin_writing_markers("pending")
        for vm in bed.linux_vms:
            node.wait_for(f"qm status {vm.vmid} | grep -q io-error")

        alert = bed.team.open_alert(f"{vmids.replace(',', ', ')} on {node} are paused", since=started)
        assert f"disk error on {thin_pool.STORAGE}" in alert.text, f"the alert does not name the storage\n{alert.text}"
        assert resume not in alert.commands, f"the alert offers `{resume}` on a full pool"
        bed.team.expect_refusal_code(resume, "guest.resume-storage", thin_pool.STORAGE)
        bed.team.expect_reply(f"guest shutdown {HA_LINUX_VM} --force --dry-run", "Resuming it would keep its data")

        snapshots = bed.team.follow(alert, f"storage {thin_pool.STORAGE} --node {node}")
        bed.team.change_through_form(snapshots, f"guest delsnapshot {_LARGE_VM} forgotten")
        assert "A disk error had paused" in bed.team.last_result, bed.team.last_result
        bed.team.wait_for_alert("is full or offline now", since=started)
        assert "waiting for confirmation" in bed.team.change_by_button(resume, started), "the resume is not routine"
        for vm in bed.linux_vms:
            node.wait_for(
                f"qm guest exec {vm.vmid} -- grep -q pending /root/acceptance-marker | grep -q 'exitcode. : 0'"
            )
            vm.expect_markers("pending")
        bed.team.wait_for_alert("is paused by a disk error", since=started)
        expect_ha_state(node, _SID, "started")

    vm, _ = bed.linux_vms
    node.run(f"qm suspend {vm.vmid}")
    bed.team.change_alone(f"guest resume {vm.vmid}")
    vm.expect_markers("pending")
    node.run(f"qm destroy {_LARGE_VM}")
    for vm in bed.linux_vms:
        node.run(f"qm delsnapshot {vm.vmid} nightly")


@contextmanager
def _without_loss_to_full_pool(bed: Testbed, vm: LinuxVm) -> Iterator[None]:
    """The block fills the pool. Free it afterwards, and require that the VM runs with its latest data."""
    volumes = thin_pool.read_volumes(vm.node, vm.vmid)
    yield
    assert thin_pool.read_volumes(vm.node, vm.vmid) == volumes, f"a volume of {vm} was deleted or replaced"
    vm.node.wait_for(f"qm status {vm.vmid} | grep -qv stopped")
    _free_pool(bed)
    vm.expect_markers("later")


def _free_pool(bed: Testbed) -> None:
    bed.nodes[2].run(thin_pool.FREE)
    for vm in bed.linux_vms:
        if vm.read_status() == "io-error":
            vm.node.run(f"qm resume {vm.vmid}")


def _failed_rollback(bed: Testbed) -> None:
    """The pool fills once Proxmox VE has deleted the first disk. The second disk keeps its later data."""
    _, vm = bed.linux_vms
    disk = f"vm-{vm.vmid}-disk-0"
    rollback = _prepare_rollback(vm, "only-copy")
    with without_ha_failure(bed):
        with thin_pool.before_lvcreate(vm.node, disk, thin_pool.FILL):
            result = bed.team.attempt_change(rollback, "failed")
        assert disk not in thin_pool.read_volumes(vm.node, vm.vmid), f"{vm} has not lost its disk"
        assert "lock: rollback" in read_config(vm.node, vm.vmid), f"{vm} is not locked"
        expect_ha_state(vm.node, _SID, "stopped")

        unsafe_changes = (f"guest delsnapshot {vm.vmid} only-copy", f"guest start {vm.vmid}", _HA_START, rollback)
        for line in unsafe_changes:
            bed.team.expect_refusal(line)
        vm.node.run(f"qm unlock {vm.vmid}")
        for line in unsafe_changes:
            bed.team.expect_refusal_code(line, "guest.volume-missing")
        vm.node.run(f"qm set {vm.vmid} --lock rollback")  # the state for which the advice was given

        _run_advice(bed, result, "lvextend", "lvcreate -kn", "qm unlock")
        _free_pool(bed)
        _await_published_room(bed)
        bed.team.change_from_status(rollback)
        assert _has_unrestored_ha_state(bed), f"`status` does not report that HA keeps {vm} stopped"
        bed.team.change_from_status(_HA_START)
        vm.expect_markers("saved")
        expect_ha_state(vm.node, _SID, "started")
    assert not _has_unrestored_ha_state(bed), f"`status` still reports the HA state of {vm}"


def _await_published_room(bed: Testbed) -> None:
    """`status` leads with the full pool until pvestatd has measured it again."""

    def has_room() -> bool | None:
        return f"{thin_pool.STORAGE} is full" not in bed.team.ask("status") or None

    until(has_room, lambda: "`status` still reports a full pool")


def _has_unrestored_ha_state(bed: Testbed) -> bool:
    return any(finding["code"] == "ha.service-not-restored" for finding in bed.team.read_report("status")["findings"])


def _prepare_rollback(vm: LinuxVm, snapshot: str) -> str:
    """Take a snapshot between the markers "saved" and "later". Return the command that rolls back to it."""
    vm.write_markers("saved")
    vm.node.run(f"qm snapshot {vm.vmid} {snapshot}")
    vm.write_markers("later")
    return f"guest rollback {vm.vmid} {snapshot}"


def _change_without_warning(bed: Testbed, line: str, *quotes: str) -> None:
    bed.team.change(line, *quotes)
    result = bed.team.last_result
    assert result.startswith("✅"), f"the result of `{line}` is not OK\n{result}"
    assert _WARNING not in result, f"the result of `{line}` has a warning\n{result}"


def _expect_verdict(reply: Reply, icon: str, *quotes: str) -> None:
    assert reply.text.startswith(icon), f"the reply does not begin with {icon}\n{reply.text}"
    for quote in quotes:
        assert quote in reply.text, f"the reply lacks “{quote}”\n{reply.text}"


def _run_advice(bed: Testbed, reply: Reply, *beginnings: str) -> None:
    """Run the reply's shell commands as they are shown, and in their order. Each beginning must be among them."""
    commands = [code for code in reply.code_spans if code.startswith(("lv", "qm "))]
    for beginning in beginnings:
        assert any(command.startswith(beginning) for command in commands), f"no advice for `{beginning}`\n{reply.text}"
    for command in commands:
        bed.progress(command)
        bed.nodes[2].run(command)


SCENARIOS = (
    Scenario(
        _thin_rollback,
        Stage.THIN,
        "`guest snapshot`, `rollback` and `delsnapshot` on LVM-thin, in and outside HA",
        _NEEDS,
    ),
    Scenario(_thin_backup, Stage.THIN, "The archive of `guest backup` restores by hand", _NEEDS),
    Scenario(_thin_container, Stage.THIN, "Snapshot, backup and rollback of a container on LVM-thin", _NEEDS),
    Scenario(_failed_freeze, Stage.THIN, "Snapshots and backups warn of a failed or skipped freeze", _NEEDS),
    Scenario(_failed_thaw, Stage.THIN, "A failed thaw alerts, and is in every summary; its remedy", _NEEDS),
    Scenario(_failed_backup_thaw, Stage.THIN, "A backup's failed thaw is a problem; its remedy", _NEEDS),
    Scenario(
        _deleted_iso,
        Stage.THIN,
        "A rollback to a deleted ISO needs `--accept no-start`; the repair, in and outside HA",
        _NEEDS,
    ),
    Scenario(_full_pool, Stage.THIN, "No rollback on a full pool, also if it was requested earlier", _NEEDS),
    Scenario(_filling_pool, Stage.THIN, "A pool that fills after the approval costs no disk, in or outside HA", _NEEDS),
    Scenario(
        _paused_by_snapshots,
        Stage.THIN,
        "From the alert about a pool full of snapshots to running VMs, by buttons",
        _NEEDS,
    ),
    # Last, because its advice enlarges the pool.
    Scenario(
        _failed_rollback,
        Stage.THIN,
        "A rollback under HA loses a disk: the refusals, the advised repair and the buttons of `status`",
        _NEEDS,
    ),
)
