"""Scenarios of guests that are set to start at boot, and stop or are paused."""

import time

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed
from tests.acceptance.vms import create_vm

_KILLED_CT = 99945
_STOPPED_CT = 99946
_VM = 99947
_OTHER_VM = 99948
_STOPPED = "guest.stopped-without-task"
_PAUSED = "guest.paused-without-task"
_TWO_POLLS_S = 130
_HOOK = "/var/tmp/acceptance-backup-hook"
_IS_JOB_RUNNING = "grep -qE ':vzdump::[^ ]* 0$' /var/log/pve/tasks/active"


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
    for line in overview.splitlines():
        is_reported = str(_STOPPED_CT) in line and "No enabled backup job covers" not in line
        assert not is_reported, f"the overview names a container that was stopped by a task\n{overview}"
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


def _kill_during_other_backups(bed: Testbed, node: Node) -> None:
    """A task that backs several guests up has no VMID. Its hook script holds it until the VM is dead."""
    create_vm(node, _OTHER_VM, SHARED_STORAGE)
    bed.create_container(node, _STOPPED_CT, SHARED_STORAGE)
    node.run(f"""# write the hook script
printf '%s\\n' '#!/bin/sh' 'test "$1" != backup-end || while test -e {_HOOK}.hold; do sleep 1; done' >{_HOOK}
chmod 755 {_HOOK}; touch {_HOOK}.hold""")
    job = f"vzdump {_OTHER_VM} {_STOPPED_CT} --storage local --script {_HOOK}"
    node.run(f"cd /; setsid {job} </dev/null >/dev/null 2>&1 &")
    node.wait_for(_IS_JOB_RUNNING)
    _kill_vm(node, _VM)
    node.run(f"{_IS_JOB_RUNNING} && rm {_HOOK}.hold")
    node.wait_for(f"! {_IS_JOB_RUNNING}")
    bed.destroy_container(node, _STOPPED_CT)
    node.run(f"qm stop {_OTHER_VM}; qm destroy {_OTHER_VM}")
    node.run(f"rm -f {_HOOK} /var/lib/vz/dump/vzdump-*-{_OTHER_VM}-* /var/lib/vz/dump/vzdump-*-{_STOPPED_CT}-*")


def _killed_vm(bed: Testbed) -> None:
    """A backup in stop mode ends with a shutdown task, and restarts the VM without one."""
    node = bed.nodes[2]
    bed.add_shared_storage()
    create_vm(node, _VM, SHARED_STORAGE)
    started = time.time()
    backup = f"cd /; vzdump {_VM} --storage local"
    node.run(f"qm set {_VM} --onboot 1; {backup} --mode stop")
    _wait_until_published(node, _VM, "running")
    time.sleep(_TWO_POLLS_S)  # the watch sees it running
    bed.team.expect_no_alert_about([str(_VM)], since=started)
    _kill_during_other_backups(bed, node)
    _expect_warning(bed, node, _VM, expected=True)
    alert = bed.team.open_alert("shut down from inside", since=started)
    time.sleep(_TWO_POLLS_S)
    posts = [post for post in bed.team.read_posts(since=started) if f"VM {_VM}" in post]
    assert len(posts) == 1, "expected one alert\n" + "\n\n".join(posts)

    alert.button(f"guest start {_VM}")
    bed.team.follow(alert, f"guests dismiss {_VM}")
    node.run(backup)
    _expect_warning(bed, node, _VM, expected=False)
    node.run(f"qm start {_VM}; qm stop {_VM}")
    time.sleep(_TWO_POLLS_S)
    node.run(backup)
    _expect_warning(bed, node, _VM, expected=False)
    node.run(f"qm destroy {_VM}; rm -f /var/lib/vz/dump/vzdump-qemu-{_VM}-*")


def _expect_paused(bed: Testbed, vmids: list[int]) -> None:
    for word in ("status", "diagnose", "guests"):
        findings = [finding for finding in bed.team.read_report(word)["findings"] if finding["code"] == _PAUSED]
        named = [vmid for vmid in (_VM, _OTHER_VM) if any(str(vmid) in finding["message"] for finding in findings)]
        assert named == vmids, f"`{word}` reports {named} as paused instead of {vmids}: {findings}"
        assert all(finding["severity"] == "bad" for finding in findings), f"`{word}` is too mild: {findings}"


def _pause_without_task(node: Node, vmid: int) -> None:
    node.run(f"pvesh create /nodes/{node}/qemu/{vmid}/monitor --command stop")
    _wait_until_published(node, vmid, "paused")


def _paused_vm(bed: Testbed) -> None:
    """The other VM is paused on purpose, and then migrated."""
    *_, other_node, node = bed.nodes
    bed.add_shared_storage()
    vm = create_vm(node, _VM, SHARED_STORAGE, "--onboot 1")
    create_vm(node, _OTHER_VM, SHARED_STORAGE, "--onboot 1")
    started = time.time()
    node.run(f"qm suspend {_OTHER_VM}; qm migrate {_OTHER_VM} {other_node} --online")
    _wait_until_published(other_node, _OTHER_VM, "paused")
    _pause_without_task(node, _VM)
    alert = bed.team.open_alert(f"is paused on {node}", since=started)
    _expect_paused(bed, [_VM])
    bed.team.expect_reply("overview", f"is paused on {node}")

    bed.team.follow(alert, f"guests dismiss {_VM}")
    _expect_paused(bed, [])
    bed.team.change_from(alert, f"guest resume {_VM}")
    vm.wait_for_write(node)
    _expect_paused(bed, [])
    bed.team.expect_no_alert_about([str(_OTHER_VM)], since=started)

    node.run("sleep 40")  # for so long, a pause is put down to the request
    _pause_without_task(node, _VM)
    _expect_paused(bed, [_VM])
    node.run(f"qm stop {_VM}; qm destroy {_VM}")
    other_node.run(f"qm stop {_OTHER_VM}; qm destroy {_OTHER_VM}")


SCENARIOS = (
    Scenario(
        _killed_container, Stage.CLUSTER, "A killed container with `onboot` alerts once; both buttons of the alert"
    ),
    Scenario(
        _killed_vm,
        Stage.CLUSTER,
        "A VM killed during other guests' backup alerts once; a stopped VM's backup warns of nothing",
        ("vms",),
    ),
    Scenario(
        _paused_vm,
        Stage.CLUSTER,
        "A VM paused without a task alerts, unlike one paused on purpose; both buttons",
        ("vms",),
    ),
)
