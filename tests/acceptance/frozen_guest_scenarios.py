"""A VM whose backup is killed between its freeze and its thaw."""

import time

from tests.acceptance.cleanup import BACKUP_PATH, BACKUP_STORAGE
from tests.acceptance.hung_snapshot_scenarios import create_linux_vm
from tests.acceptance.linux_vms import LinuxVm
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed, add_storage

_TASKS = "/var/log/pve/tasks/active"
# It prints a line on the VM's console after each write, which shows a freeze without the agent's help.
_WRITER = "while :; do date >/root/acceptance-clock; sync; echo wrote >/dev/ttyS0; sleep 1; done"


def _frozen_vm(bed: Testbed) -> None:
    vm = create_linux_vm(bed)
    thaw = f"guest thaw {vm.vmid}"
    add_storage(vm.node, BACKUP_STORAGE, {"type": "dir", "path": BACKUP_PATH, "content": "backup", "nodes": vm.node})
    vm.run(f"({_WRITER}) </dev/null >/dev/null 2>&1 &")
    assert _writes(vm), f"{vm} does not write before its backup"
    bed.team.expect_refusal_code(thaw, "guest.not-frozen")

    started = time.time()
    worker = _hold_backup_in_freeze(vm)
    bed.team.expect_refusal_code(thaw, "guest.freeze-running", "running backup")
    _expect_frozen(vm)

    vm.node.run(f"kill -KILL {worker}")
    alert = bed.team.open_alert("has frozen its file systems", since=started)
    details = bed.team.open_report(f"guests {vm.vmid}")
    assert thaw in details.commands, f"the details do not offer a thaw\n{details.text}"
    _expect_frozen(vm)
    bed.team.change_from(alert, thaw)
    assert _writes(vm), f"{vm} does not write after the thaw"
    bed.team.change_by_button(f"guest unlock {vm.vmid}", since=started)
    bed.team.wait_for_alert("no longer reported as frozen", since=started)

    _thaw_past_shutdown(bed, vm)
    vm.write_markers("thawed")
    vm.expect_markers("thawed")
    bed.team.ask(f"tasks dismiss {vm.vmid} --reason intended")
    vm.destroy()
    vm.node.run(f"pvesm remove {BACKUP_STORAGE}")


def _thaw_past_shutdown(bed: Testbed, vm: LinuxVm) -> None:
    """A frozen agent refuses the shutdown, whose task then waits with the VM's configuration locked."""
    vm.node.run(f"qm guest cmd {vm.vmid} fsfreeze-freeze")
    line = f"guest shutdown {vm.vmid} --timeout 180"
    shutdown = bed.team.begin_change(line)
    vm.node.wait_for(f"grep -q ':qmshutdown:{vm.vmid}:.* 0$' {_TASKS}")
    bed.team.change_alone(f"guest thaw {vm.vmid}")
    assert shutdown.state == "running", f"the thaw waited for the shutdown\n{shutdown.text}"
    assert _writes(vm), f"{vm} does not write after the thaw"
    bed.team.await_result(line, shutdown, "failed")


def _hold_backup_in_freeze(vm: LinuxVm) -> int:
    """Suspend vzdump's worker while the agent is freezing the VM, and return its PID."""
    vm.hang_next_freeze()
    vm.node.run(f"setsid -f vzdump {vm.vmid} --storage {BACKUP_STORAGE} >/tmp/acceptance-vzdump 2>&1 </dev/null")
    vm.node.wait_for(f"grep -q fs-freeze /tmp/acceptance-vzdump && ss -xH src '*/{vm.vmid}.qga' | grep -q .")
    worker = int(vm.node.run(f"sleep 2; grep -m 1 ':vzdump:{vm.vmid}:' {_TASKS}").split(":")[2], 16)
    vm.node.run(f"kill -STOP {worker}; rm /tmp/acceptance-vzdump")
    vm.release_freeze()
    vm.node.run("sleep 5")
    return worker


def _expect_frozen(vm: LinuxVm) -> None:
    assert not _writes(vm), f"{vm} writes, although it should be frozen"


def _writes(vm: LinuxVm) -> bool:
    console = f"UNIX-CONNECT:/run/qemu-server/{vm.vmid}.serial0"
    return "wrote" in vm.node.run(f"timeout 8 socat -u {console} - 2>/dev/null || true")


SCENARIOS = (
    Scenario(
        _frozen_vm,
        Stage.CLUSTER,
        "`guest thaw` is refused during a backup's freeze, works once the backup is killed, and passes a stuck shutdown",
        ("linux_image", "vms"),
    ),
)
