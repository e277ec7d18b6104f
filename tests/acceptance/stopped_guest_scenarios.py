"""Scenarios of guests that are set to start at boot, and stop."""

import time

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed
from tests.acceptance.vms import create_vm

_KILLED_CT = 99945
_STOPPED_CT = 99946
_VM = 99947
_STOPPED = "guest.stopped-without-task"
_TWO_POLLS_S = 130


def _kill_container(node: Node, vmid: int) -> None:
    node.run(f"kill -9 $(lxc-info -n {vmid} -pH)")


def _kill_vm(node: Node, vmid: int) -> None:
    """Wait for the only trace of the exit, which `qm cleanup` logs late on a busy node."""
    since = node.run(f"date +%s; kill -9 $(cat /run/qemu-server/{vmid}.pid)")
    node.wait_for(f"journalctl -q --since @{since} 'MESSAGE=Starting cleanup for {vmid}' | grep -q .")


def _wait_until_published(node: Node, vmid: int, status: str) -> None:
    node.wait_for(f"grep -aq '/{vmid}:[^:]*:[^:]*:{status}:' /etc/pve/.rrd")


def _expect_warning(bed: Testbed, node: Node, vmid: int, *, expected: bool) -> None:
    _wait_until_published(node, vmid, "stopped")
    for words in (["diagnose"], ["guests", str(vmid)]):
        findings = bed.team.read_report(*words)["findings"]
        warnings = [finding["message"] for finding in findings if finding["code"] == _STOPPED]
        assert any(str(vmid) in text for text in warnings) == expected, f"`{words[0]}` on guest {vmid}: {findings}"


def _killed_container(bed: Testbed) -> str:
    node = bed.nodes[2]
    bed.add_shared_storage()
    for vmid in (_KILLED_CT, _STOPPED_CT):
        bed.create_container(node, vmid, SHARED_STORAGE)
    started = time.time()
    _kill_container(node, _KILLED_CT)
    node.run(f"pct stop {_STOPPED_CT}")
    _expect_warning(bed, node, _KILLED_CT, expected=True)
    _expect_warning(bed, node, _STOPPED_CT, expected=False)

    bed.team.wait_for_alert("shut down from inside", since=started)
    took_s = time.time() - started
    assert took_s > 240, f"the alert came after {took_s:.0f} s"
    overview = bed.team.expect_reply("overview", f"test-{_KILLED_CT}")
    assert str(_STOPPED_CT) not in overview, f"the overview names a container that was stopped by a task\n{overview}"
    node.run(f"cd /; vzdump {_KILLED_CT} --storage local")
    time.sleep(_TWO_POLLS_S)
    posts = bed.team.read_posts(since=started)
    assert len(posts) == 1, "expected one alert\n" + "\n\n".join(posts)

    alert = bed.team.open_alert("shut down from inside", since=started)
    bed.team.follow(alert, f"guests dismiss {_KILLED_CT}")
    _expect_warning(bed, node, _KILLED_CT, expected=False)
    bed.team.change_from(alert, f"guest start {_KILLED_CT}")
    bed.team.wait_for_alert(f"Guest {_KILLED_CT} is running again", since=started)
    _kill_container(node, _KILLED_CT)
    _expect_warning(bed, node, _KILLED_CT, expected=True)

    for vmid in (_KILLED_CT, _STOPPED_CT):
        bed.destroy_container(node, vmid)
    node.run(f"rm -f /var/lib/vz/dump/vzdump-lxc-{_KILLED_CT}-*")
    return f"The alert came after {took_s:.0f} s"


def _killed_vm(bed: Testbed) -> None:
    """A backup in stop mode ends with a shutdown task, and restarts the VM without one."""
    node = bed.nodes[2]
    bed.add_shared_storage()
    create_vm(node, _VM, SHARED_STORAGE)
    backup = f"cd /; vzdump {_VM} --storage local"
    node.run(f"qm set {_VM} --onboot 1; {backup} --mode stop")
    _wait_until_published(node, _VM, "running")
    time.sleep(_TWO_POLLS_S)  # an exit just after a backup counts as its doing
    _kill_vm(node, _VM)
    _expect_warning(bed, node, _VM, expected=True)

    bed.team.ask(f"guests dismiss {_VM}")
    node.run(backup)
    _expect_warning(bed, node, _VM, expected=False)
    node.run(f"qm start {_VM}; qm stop {_VM}")
    time.sleep(_TWO_POLLS_S)
    node.run(backup)
    _expect_warning(bed, node, _VM, expected=False)
    node.run(f"qm destroy {_VM}; rm -f /var/lib/vz/dump/vzdump-qemu-{_VM}-*")


SCENARIOS = (
    Scenario(
        _killed_container, Stage.CLUSTER, "A killed container with `onboot` alerts once; both buttons of the alert"
    ),
    Scenario(_killed_vm, Stage.CLUSTER, "Backups neither hide a killed VM nor make a stopped one warn", ("vms",)),
)
