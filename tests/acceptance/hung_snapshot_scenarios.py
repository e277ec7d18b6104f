"""A snapshot that waits for a guest agent whose freeze hook hangs."""

import time

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.guest_checks import expect_ha_state, read_config, without_ha_failure
from tests.acceptance.linux_vms import LinuxVm
from tests.acceptance.scenario import Scenario
from tests.acceptance.team import Reply
from tests.acceptance.testbed import PLAIN_LINUX_VM, SHARED_CT, Stage, Testbed
from tests.demo.request_cards import Card, until

_SNAPSHOT = "hung"
_NEIGHBOR_CT = 99914
_AGENT_TIMEOUT_S = 180


def _hung_snapshot(bed: Testbed) -> None:
    other, _, node = bed.nodes
    vm = create_linux_vm(bed)
    homes = {SHARED_CT: other, _NEIGHBOR_CT: node}
    for vmid, home in homes.items():
        bed.create_container(home, vmid, SHARED_STORAGE)
        home.run(f"pct stop {vmid}")
    snapshot = begin_hung_snapshot(bed, vm)

    for vmid, home in homes.items():
        bed.team.change_alone(f"guest start {vmid}")
        assert bed.nodes_running(vmid) == [home], f"container {vmid} does not run on {home}"
    until(lambda: "guest agent to freeze" in snapshot.text or None, lambda: snapshot.text, _AGENT_TIMEOUT_S)
    snapshot.tells("guest agent to freeze")

    queued = bed.team.begin_change("pmxcfs backup", "Will wait behind", snapshot.request_id, "alice")
    bed.team.change(f"guest shutdown {_NEIGHBOR_CT} --force")
    assert snapshot.state == "running", f"the snapshot did not hang\n{snapshot.text}"
    assert queued.state == "approved and queued", f"a change of the whole cluster did not wait\n{queued.text}"

    vm.release_freeze()
    bed.team.await_success("guest snapshot", snapshot)
    bed.team.await_success("pmxcfs backup", queued)
    vm.expect_markers("saved")
    for vmid, home in homes.items():
        bed.destroy_container(home, vmid)
    vm.destroy()


def _stop_hung_snapshot(bed: Testbed) -> None:
    """Follow the last resort that the refusal of a forced stop gives, first outside HA."""
    vm = create_linux_vm(bed)
    sid = f"vm:{vm.vmid}"
    _stop_by_advice(bed, vm)
    vm.node.run(f"ha-manager add {sid}")
    bed.wait_for_ha(vm.node, sid)
    with without_ha_failure(bed):
        _stop_by_advice(bed, vm)
    expect_ha_state(vm.node, sid, "started")
    vm.node.run(f"ha-manager remove {sid}")
    vm.destroy()


def _stop_by_advice(bed: Testbed, vm: LinuxVm) -> None:
    snapshot = begin_hung_snapshot(bed, vm)
    refusal = bed.team.open_report(f"guest shutdown {vm.vmid} --force")
    commands = [code for code in refusal.code_spans if code.startswith(("qm ", "ha-manager "))]
    assert commands, f"the refusal gives no way out\n{refusal.text}"
    for command in commands:
        bed.progress(command)
        vm.node.run(command)
        if command.endswith("ignored"):
            time.sleep(30)
    until(lambda: snapshot.state != "running" or None, lambda: snapshot.text, _AGENT_TIMEOUT_S)
    assert vm.read_status() == "stopped", f"{vm} still runs"
    time.sleep(60)  # as advised
    clear_snapshot_lock(bed, vm, bed.team.open_report("diagnose"))
    bed.team.change(f"guest start {vm.vmid}")
    vm.expect_markers("saved")


def create_linux_vm(bed: Testbed) -> LinuxVm:
    """Start a VM on the third node and the shared storage, with the marker "saved"."""
    vm = LinuxVm(bed.nodes[2], PLAIN_LINUX_VM)
    bed.progress(f"creating {vm} on {vm.node}")
    bed.add_shared_storage()
    vm.create(bed.inventory.linux_image, SHARED_STORAGE, "qcow2")
    vm.wait_for_agent()
    vm.write_markers("saved")
    return vm


def begin_hung_snapshot(bed: Testbed, vm: LinuxVm) -> Card:
    vm.hang_next_freeze()
    card = bed.team.begin_change(f"guest snapshot {vm.vmid} {_SNAPSHOT}")
    vm.node.wait_for(f"grep -qx 'lock: snapshot' /etc/pve/local/qemu-server/{vm.vmid}.conf")
    return card


def clear_snapshot_lock(bed: Testbed, vm: LinuxVm, advice: Reply) -> None:
    """Follow the advice, including its second attempt: the disks lack the snapshot, so a plain deletion fails."""
    unlock = f"qm unlock {vm.vmid}"
    delete = f"qm delsnapshot {vm.vmid}"
    for words in (unlock, delete, "--force"):
        assert words in advice.text, f"the advice lacks `{words}`\n{advice.text}"
    bed.progress(f"clearing the lock of {vm}")
    vm.node.run(f"{unlock}; {delete} {_SNAPSHOT} || {{ {unlock}; {delete} {_SNAPSHOT} --force; }}")
    config = read_config(vm.node, vm.vmid)
    assert "lock:" not in config, f"{vm} is still locked\n{config}"
    assert "snapstate:" not in config, f"{vm} still has its unfinished snapshot\n{config}"


_NEEDS = ("vms", "linux_image")
SCENARIOS = (
    Scenario(
        _hung_snapshot,
        Stage.CLUSTER,
        "Starts and a forced stop run beside a hung snapshot, and a change of the cluster waits for it",
        _NEEDS,
    ),
    Scenario(_stop_hung_snapshot, Stage.CLUSTER, "The advice for stopping that VM, in and outside HA", _NEEDS),
)
