"""What the card of a running, failed or stopped change says."""

import re

from tests.acceptance.cleanup import (
    BACKUP_PATH,
    BACKUP_STORAGE,
    FAULTY_STORAGE,
    RESTORE_VZDUMP_CONF,
    SAVED_VZDUMP_CONF,
    SHARED_STORAGE,
    remove_storage,
)
from tests.acceptance.failed_start_scenarios import HOOK_MESSAGE, add_failing_hookscript
from tests.acceptance.scenario import Scenario
from tests.acceptance.team import Reply
from tests.acceptance.testbed import Stage, Testbed, add_storage
from tests.acceptance.vms import create_vm
from tests.demo.request_cards import Card, until

_VM, _OTHER_VM, _CT = 99930, 99931, 99932
_WAIT_S = 300
_MIGRATION_KIB_S = 128  # the VM dirties 64 KiB of the mirror each second, so half of this never converges
_SLEEP_S = 10  # what the step waits if another start may be under way


def _failed_cards(bed: Testbed) -> None:
    node = bed.nodes[0]
    bed.add_shared_storage()
    create_vm(node, _VM, SHARED_STORAGE, obeys_acpi=False)
    bed.create_container(node, _CT, SHARED_STORAGE)
    bed.team.wait_until_allowed(f"guest shutdown {_VM}")
    card = _await_end(bed.team.begin_change(f"guest shutdown {_VM} --timeout 5"), "failed")
    bed.team.change_from(Reply(card.message), f"guest shutdown {_VM} --force")

    node.run(f"pct stop {_CT}")
    hookscript = add_failing_hookscript(node)
    for tool, vmid in (("qm", _VM), ("pct", _CT)):
        node.run(f"{tool} set {vmid} --hookscript {hookscript}")
        _expect_failed_start(bed, vmid)
    _expect_failed_backup(bed)
    node.run(f"qm set {_VM} --delete hookscript; pct set {_CT} --delete hookscript")
    remove_storage(node, FAULTY_STORAGE)
    node.run(f"qm destroy {_VM}")
    bed.destroy_container(node, _CT)


def _expect_failed_start(bed: Testbed, vmid: int) -> None:
    bed.team.wait_until_allowed(f"guest start {vmid}")
    card = _await_end(bed.team.begin_change(f"guest start {vmid}"), "failed")
    for text in (card.text, card.tells("is stopped")):
        assert text.count("did not start") == 1, f"the error is not given once\n{text}"
        assert "Undo" not in text, f"nothing happened that could be undone\n{text}"
    log = _open_task_log(bed, card)
    assert HOOK_MESSAGE in log, log

    events = bed.team.read_report("audit", "request", card.request_id)["data"]["events"]
    (took_us,) = (event["detail"]["took_us"] for event in events if event["kind"] == "run.finished")
    bed.progress(f"the start of {vmid} failed after {took_us / 1e6:.1f} s")
    assert took_us < _SLEEP_S * 1e6, "the failed start has slept"


def _expect_failed_backup(bed: Testbed) -> None:
    """vzdump has to start a stopped VM, which its hookscript refuses."""
    node = bed.nodes[0]
    add_storage(node, BACKUP_STORAGE, {"type": "dir", "path": BACKUP_PATH, "content": "backup", "nodes": node})
    line = f"guest backup {_VM} --storage {BACKUP_STORAGE}"
    bed.team.wait_until_allowed(line)
    card = _await_end(bed.team.begin_change(line), "failed")
    assert card.text.count("hookscript error") == 1, f"the error is not given once\n{card.text}"
    assert "vzdump" in _open_task_log(bed, card)
    remove_storage(node, BACKUP_STORAGE)


def _open_task_log(bed: Testbed, card: Card) -> str:
    shown = Reply(card.message)
    commands = [command for command in shown.commands if command.startswith("tasks log ")]
    assert commands, f"the card does not offer the task's log\n{card.text}"
    log = bed.team.follow(shown, commands[0]).text
    assert "TASK ERROR" in log, f"this is not the failed task's log\n{log}"
    return log


def _stopped_backup(bed: Testbed) -> None:
    node = bed.nodes[0]
    bed.add_shared_storage()
    for vmid in (_VM, _OTHER_VM):
        create_vm(node, vmid, SHARED_STORAGE)
    bed.create_container(node, _CT, SHARED_STORAGE)
    add_storage(node, BACKUP_STORAGE, {"type": "dir", "path": BACKUP_PATH, "content": "backup", "nodes": node})
    node.run(f"cp -p /etc/vzdump.conf {SAVED_VZDUMP_CONF}; echo 'bwlimit: 100' >/etc/vzdump.conf")  # 40 s for a VM
    line = f"guest backup {_VM},{_OTHER_VM},{_CT} --storage {BACKUP_STORAGE}"
    bed.team.wait_until_allowed(line)
    card = bed.team.begin_change(line)
    _await_headline(card, rf"VM {_OTHER_VM} \d+% · ")
    bed.team.stop_from(card)
    _await_end(card, "stopped")
    node.run(RESTORE_VZDUMP_CONF)

    for text in (card.text, card.tells("Stopped by")):
        assert re.search(rf"Backed up VM {_VM}\b.* VM {_OTHER_VM}\b.*CT {_CT}\b.* are not backed up", text), text
        assert "Problem" not in text, f"a deliberate stop is reported as a Problem\n{text}"
    archives = node.run(f"pvesm list {BACKUP_STORAGE}")
    assert re.findall(r"vzdump-\w+-(\d+)-", archives) == [str(_VM)], f"the result does not match\n{archives}"
    remove_storage(node, BACKUP_STORAGE)
    for vmid in (_VM, _OTHER_VM):
        node.run(f"qm stop {vmid}; qm destroy {vmid}")
    bed.destroy_container(node, _CT)


def _migration_progress(bed: Testbed) -> None:
    node, target, _ = bed.nodes
    add_storage(node, BACKUP_STORAGE, {"type": "dir", "path": BACKUP_PATH, "content": "images"})  # local to each node
    vm = create_vm(node, _VM, BACKUP_STORAGE)
    node.run(f"dd if=/dev/urandom of={vm.disk_path} bs=1M seek=1 count=3 conv=notrunc,fsync")
    node.run(f"pvesh set /cluster/options --bwlimit migration={_MIGRATION_KIB_S}")
    try:
        line = f"guest migrate {_VM} {target}"
        bed.team.wait_until_allowed(line)
        card = bed.team.begin_change(line)
        _await_headline(card, r"Disk \d+% · ")
        assert "stop" not in card.buttons, f"Stop cannot interrupt a migration\n{card.text}"
        bed.team.await_success(line, card)
    finally:
        node.run("pvesh set /cluster/options --delete bwlimit")
    target.run(f"qm stop {_VM}; qm destroy {_VM}")
    remove_storage(node, BACKUP_STORAGE)


def _await_headline(card: Card, pattern: str) -> None:
    until(lambda: re.search(pattern, card.text.splitlines()[0]), lambda: f"no progress\n{card.text}", _WAIT_S)


def _await_end(card: Card, state: str) -> Card:
    card.becomes(state, _WAIT_S)
    return card


SCENARIOS = (
    Scenario(
        _failed_cards,
        Stage.CLUSTER,
        "The card of a failed shutdown leads to force, and that of a failed start or backup to the task's log",
        needs=("vms",),
    ),
    Scenario(_stopped_backup, Stage.CLUSTER, "A backup's progress, and its result after Stop", needs=("vms",)),
    Scenario(_migration_progress, Stage.CLUSTER, "A migration's progress in the card's headline", needs=("vms",)),
)
