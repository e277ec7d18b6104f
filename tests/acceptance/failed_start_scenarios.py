"""Scenarios in which a guest does not start, for reasons that the bot has no check for."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.acceptance.audits import check_vm
from tests.acceptance.cleanup import FAULTY_STORAGE, SHARED_STORAGE, remove_storage
from tests.acceptance.guest_checks import expect_boots
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.team import Reply, Team
from tests.acceptance.testbed import Stage, Testbed, add_storage
from tests.acceptance.vms import Vm, create_vm
from tests.demo.request_cards import until

_VM = 99950
_SID = f"vm:{_VM}"
_DETAILS = f"guests {_VM}"
_START = f"guest start {_VM}"
_HA_START = f"ha set {_SID} --state started"
_POLL_TIMEOUT_S = 240
_MOUNT_POINT = f"/mnt/pve/{FAULTY_STORAGE}"
_HOOKSCRIPT = f"{_MOUNT_POINT}/snippets/license.sh"
HOOK_MESSAGE = "no seat is left on lic01"
_WRITE_HOOKSCRIPT = f"""# write the hookscript
mkdir -p {_MOUNT_POINT}/snippets
cat >{_HOOKSCRIPT} <<'END'
#!/bin/sh
test "$2" = pre-start || exit 0
echo '{HOOK_MESSAGE}' >&2
exit 3
END
chmod +x {_HOOKSCRIPT}"""
_MOUNT_FULL_LOG = """# mount a full file system on /var/log, around the journal
image=$(mktemp -p /var/tmp); folder=$(mktemp -d)
truncate -s 16M $image; mkfs.ext4 -q $image; mount -o loop $image $folder; rm $image
mkdir -p $folder/journal $folder/pve/tasks
cp -p /var/log/pve/tasks/active /var/log/pve/tasks/index $folder/pve/tasks
dd if=/dev/zero of=$folder/filler bs=1k || sync -f $folder
i=0; while mkdir $folder/filler$i; do i=$((i + 1)); done
mount --make-private $folder
mount --bind /var/log/journal $folder/journal
mount --rbind $folder /var/log
mount --make-rprivate $folder; umount -R $folder; rmdir $folder"""


def _failed_starts(bed: Testbed) -> None:
    node = bed.nodes[0]
    vm = _create_stopped_vm(bed, node)
    _fail_in_hookscript(bed, node, vm)
    node.run(f"qm stop {_VM}")
    _fail_under_ha(bed, node, vm)
    _destroy_vm(bed, node, vm)


def add_failing_hookscript(node: Node) -> str:
    """Return the volume of a hookscript that refuses every start."""
    node.run(f"mkdir -p {_MOUNT_POINT}; mount -t tmpfs tmpfs {_MOUNT_POINT}")
    add_storage(node, FAULTY_STORAGE, {"type": "dir", "path": _MOUNT_POINT, "content": "snippets", "nodes": node.name})
    node.run(_WRITE_HOOKSCRIPT)
    return f"{FAULTY_STORAGE}:snippets/license.sh"


def _fail_in_hookscript(bed: Testbed, node: Node, vm: Vm) -> None:
    node.run(f"qm set {_VM} --onboot 1 --hookscript {add_failing_hookscript(node)}")
    node.run(f"pvenode startall --vms {_VM}")  # as at boot
    _expect_in_task_log(bed.team, _find_reason(bed.team, HOOK_MESSAGE, _START), HOOK_MESSAGE)
    details = bed.team.open_report(_DETAILS)  # the log has replaced them

    node.run(f"qm set {_VM} --delete hookscript,onboot")
    remove_storage(node, FAULTY_STORAGE)
    bed.team.change_from(details, _START)
    _expect_recovery(bed.team, node, vm)


def _fail_under_ha(bed: Testbed, node: Node, vm: Vm) -> None:
    reason = "'no-such-device' is not a valid device model name"
    node.run(f"qm set {_VM} --args '-device no-such-device'")
    _let_ha_fail(node)
    _expect_in_task_log(bed.team, _find_reason(bed.team, reason, _HA_START), reason)
    details = bed.team.open_report(_DETAILS)

    node.run(f"qm set {_VM} --delete args")
    bed.team.change_from(details, _HA_START)
    _expect_recovery(bed.team, node, vm)


def _full_log_disk(bed: Testbed) -> None:
    node = bed.nodes[1]
    vm = _create_stopped_vm(bed, node)
    with _full_var_log(node):
        _let_ha_fail(node)
        details = _open_details(bed.team, _HA_START)
        assert "No space left on device" in details.text, f"the details lack the reason\n{details.text}"
        assert _HA_START not in details.commands, f"the details offer a refused start\n{details.text}"
        bed.team.expect_refusal(_HA_START, "/var/log")
        errors = bed.team.read_errors("guests", str(_VM))
        assert any(error.startswith("pve-ha-lrm: ") for error in errors), f"the journal is not quoted: {errors}"
        bed.team.expect_reply("status", f"/var/log on {node} is full")
    bed.team.change_from(bed.team.open_report(_DETAILS), _HA_START)
    _expect_recovery(bed.team, node, vm)
    _destroy_vm(bed, node, vm)


@contextmanager
def _full_var_log(node: Node) -> Iterator[None]:
    node.run(_MOUNT_FULL_LOG)
    try:
        yield
    finally:
        node.run("mount --make-rprivate /var/log; umount -l /var/log")


def _create_stopped_vm(bed: Testbed, node: Node) -> Vm:
    bed.add_shared_storage()
    vm = create_vm(node, _VM, SHARED_STORAGE)
    node.run(f"qm stop {_VM}")
    return vm


def _let_ha_fail(node: Node) -> None:
    node.run(f"ha-manager add {_SID} --max_relocate 0")
    node.wait_for(f"ha-manager status | grep -qF '{_SID} ({node}, error)'", 300)


def _open_details(team: Team, retry: str) -> Reply:
    """Press the guest's first button in `overview`, which quotes no error and so must not lead with the retry."""
    overview = _await_overview(team, is_troubled=True)
    first = next((command for command in overview.commands if command in {_DETAILS, retry}), None)
    assert first == _DETAILS, f"`overview` does not lead with the guest's details\n{overview.text}"
    return team.follow(overview, _DETAILS)


def _find_reason(team: Team, reason: str, retry: str) -> Reply:
    """Return the guest's details. They must show the reason above the retry."""
    details = _open_details(team, retry)
    assert reason in details.text_above(retry), f"“{reason}” is not above `{retry}`\n{details.text}"
    return details


def _expect_in_task_log(team: Team, details: Reply, reason: str) -> None:
    commands = [command for command in details.commands if command.startswith("tasks log ")]
    assert commands, f"no button opens the task's log\n{details.text}"
    log = team.follow(details, commands[0]).text
    for quote in (reason, "TASK ERROR"):
        assert quote in log, f"the task's log lacks “{quote}”\n{log}"


def _expect_recovery(team: Team, node: Node, vm: Vm) -> None:
    expect_boots(vm, node, vm.planned_boots + 1)
    _await_overview(team, is_troubled=False)
    errors = team.read_errors("guests", str(_VM))
    assert not errors, f"the repaired {vm} still shows errors: {errors}"


def _await_overview(team: Team, *, is_troubled: bool) -> Reply:
    """Wait for the poll of the health watch after which `overview` leads to the guest, or no longer does."""

    def has_changed() -> bool | None:
        time.sleep(5)
        (cluster,) = team.read_report("overview")["data"]["clusters"]
        return any(command.startswith(_DETAILS) for command in cluster["commands"]) == is_troubled or None

    until(has_changed, lambda: f"`overview` is wrong about VM {_VM}\n{team.ask('overview')}", _POLL_TIMEOUT_S)
    return team.open_report("overview")


def _destroy_vm(bed: Testbed, node: Node, vm: Vm) -> None:
    violations = list(check_vm(vm, bed.nodes))
    assert not violations, "; ".join(violations)
    node.run(f"ha-manager remove {_SID}; qm stop {_VM}; qm destroy {_VM}")


SCENARIOS = (
    Scenario(
        _failed_starts,
        Stage.CLUSTER,
        "One button of `overview` shows why a hookscript or bad `args` under HA stop a VM; the task's log; the retry",
        needs=("vms",),
    ),
    Scenario(
        _full_log_disk,
        Stage.CLUSTER,
        "A full /var/log stops HA's start without a task: the VM's details quote the journal, and `status` names it",
        needs=("vms",),
    ),
)
