"""The bot recognizes its own work, and other changes wait for it only if they must."""

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.acceptance import apt_repository
from tests.acceptance.cleanup import (
    BACKUP_PATH,
    BACKUP_STORAGE,
    RESTORE_VZDUMP_CONF,
    SAVED_VZDUMP_CONF,
    SHARED_STORAGE,
    remove_storage,
)
from tests.acceptance.guest_checks import expect_boots, read_config, read_tasks, without_ha_failure
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, HA_VM, PLAIN_CT, PLAIN_VM, Stage, Testbed, add_storage
from tests.acceptance.vm_scenarios import expect_vms_on
from tests.acceptance.vms import Vm, create_vm
from tests.demo.request_cards import Card, until

_VM, _STOPPED_VM = 99950, 99951
_BACKUP = f"guest backup {_VM} --storage {BACKUP_STORAGE}"
_REBOOT = f"guest reboot {_VM}"
_LIMITED_KIB = 3072  # of the VM's 4 MiB, the first passes at once
_STALE_LOCK_S = 65  # a lock counts as stale only after a minute
_ENDLESS_MIGRATION_KIB_S = 16  # less than the VM writes
_POLL_S = 65
_GIVE_UP_S = 300
_CUT_FLAG = "/etc/pve/acceptance-cut"


def _watched_update(bed: Testbed) -> None:
    home = bed.nodes[2]
    on_each(bed.nodes, apt_repository.create)
    bed.team.change_alone("updates refresh")
    line = "update --all --no-reboot --soak 10s"
    time.sleep(2 * _POLL_S)  # a new bot first reports the power cuts of earlier scenarios
    bed.team.wait_until_allowed(line)
    started, started_on_node = time.time(), home.run("date +%s")
    incidents = _read_incidents(bed)
    with without_ha_failure(bed):
        bed.team.change(line)
    time.sleep(_POLL_S)

    assert all(map(apt_repository.is_upgraded, bed.nodes)), "a node was not upgraded"
    for vmid in (PLAIN_VM, HA_VM, PLAIN_CT, HA_CT):
        tasks = read_tasks(home, vmid, started_on_node)
        assert {"qmigrate", "vzmigrate"}.intersection(tasks), f"guest {vmid} did not leave {home} meanwhile"
    expect_vms_on(bed, home)
    bed.team.expect_no_alert(since=started)
    new_incidents = [incident for incident in _read_incidents(bed) if incident not in incidents]
    assert not new_incidents, f"the update has left incidents: {new_incidents}"
    on_each(bed.nodes, apt_repository.remove)


def _read_incidents(bed: Testbed) -> list[dict]:
    events = json.loads(bed.team.shell("audit", "list", "--json", "--limit", "10000"))["events"]
    return [event for event in events if event["kind"] == "incident.began"]


def _reboot_behind_backup(bed: Testbed) -> None:
    """Each reboot gets its own backup, because one would supersede the other."""
    node = bed.nodes[2]
    team = bed.team
    add_storage(node, BACKUP_STORAGE, {"type": "dir", "path": BACKUP_PATH, "content": "backup", "nodes": node})
    node.run(f"cp -p /etc/vzdump.conf {SAVED_VZDUMP_CONF}")
    with _extra_vm(bed, SHARED_STORAGE) as vm:
        team.wait_until_allowed(_REBOOT)
        started = node.run("date +%s")
        with team.pending_change(_REBOOT):
            backup = _begin_slow_backup(bed, took_s=45)
        team.await_success(_BACKUP, backup)

        backup = _begin_slow_backup(bed, took_s=_STALE_LOCK_S + 45)
        locked_at = time.monotonic()
        reboot = team.begin_change(_REBOOT, "Will wait behind", backup.request_id)
        time.sleep(max(0, locked_at + _STALE_LOCK_S - time.monotonic()))
        for line in (f"guests {_VM}", "tasks", "overview"):
            report = team.open_report(line)
            assert "unlock" not in f"{report.text} {report.commands}", f"`{line}` advises an unlock\n{report.text}"
        assert "lock: backup" in read_config(node, _VM), "the backup ended before the reports"
        team.await_success(_BACKUP, backup)
        team.await_success(_REBOOT, reboot)

        tasks = [task for task in read_tasks(node, _VM, started) if task in {"vzdump", "qmreboot"}]
        assert tasks == ["vzdump", "qmreboot", "vzdump", "qmreboot"], f"{vm} had the tasks {tasks}"
        vm.wait_for_write(node)
    node.run(RESTORE_VZDUMP_CONF)
    remove_storage(node, BACKUP_STORAGE)


def _begin_slow_backup(bed: Testbed, took_s: int) -> Card:
    """Return once the VM is locked."""
    node = bed.nodes[2]
    node.run(f"echo 'bwlimit: {_LIMITED_KIB // took_s}' >/etc/vzdump.conf")
    card = bed.team.begin_change(_BACKUP)
    node.wait_for(f"grep -qx 'lock: backup' /etc/pve/local/qemu-server/{_VM}.conf")
    return card


def _followed_shutdown(bed: Testbed) -> None:
    """The VM ignores its power button, so the step stays active throughout."""
    witness, _, node = bed.nodes
    vm = bed.vms[PLAIN_VM]
    is_shutting_down = f"pgrep -f '^task UPID:.*:qmshutdown:{PLAIN_VM}:'"
    shutdown = bed.team.begin_change(f"guest shutdown {PLAIN_VM} --timeout 1800")
    node.wait_for(is_shutting_down)
    with _unreachable_from_here(node, witness):
        until(lambda: "stop" in shutdown.buttons or None, lambda: shutdown.text, _GIVE_UP_S)  # once it is silent
        bed.team.stop_from(shutdown)
        shutdown.becomes("in an unknown state", _GIVE_UP_S)
    node.wait_for(is_shutting_down)
    if "did_not" in shutdown.buttons:  # the bot may already have found the step
        bed.team.answer_did_not_run(shutdown)
    shutdown.becomes("running", _GIVE_UP_S)
    node.run(is_shutting_down)

    bed.team.change(f"guest shutdown {PLAIN_VM} --force", "Will stop", shutdown.request_id)
    shutdown.becomes("stopped")
    assert not vm.running_on(bed.nodes), f"{vm} still runs"
    bed.team.change(f"guest start {PLAIN_VM}")
    expect_boots(vm, node, vm.planned_boots + 1)


@contextmanager
def _unreachable_from_here(node: Node, witness: Node) -> Iterator[None]:
    """Drop this machine's SSH traffic to the node, for as long as a file exists that the witness can delete."""
    node.run(f"""# shut this machine out
touch {_CUT_FLAG}
case ${{SSH_CLIENT%% *}} in *:*) family=ip6 ;; *) family=ip ;; esac
rules="add table inet acceptance; add chain inet acceptance i {{ type filter hook input priority 0; }}"
rules="$rules; add rule inet acceptance i $family saddr ${{SSH_CLIENT%% *}} tcp dport 22 drop"
systemd-run --quiet -p RuntimeMaxSec=600 -p 'ExecStopPost=nft delete table inet acceptance' \\
  sh -ec "sleep 3; nft '$rules'; while test -e {_CUT_FLAG}; do sleep 0.2; done"
""")
    try:
        until(lambda: not node.responds() or None, lambda: f"{node} still responds behind its nftables rules")
        yield
    finally:
        witness.run(f"rm {_CUT_FLAG}")


def _start_beside_migration(bed: Testbed) -> None:
    """The copy of the disk cannot finish until its bandwidth limit is lifted."""
    target, _, home = bed.nodes
    migrate = f"guest migrate {_VM} {target}"
    limit = f"migration={_ENDLESS_MIGRATION_KIB_S}"
    add_storage(home, BACKUP_STORAGE, {"type": "dir", "path": BACKUP_PATH, "content": "images", "bwlimit": limit})
    stopped_vm = create_vm(target, _STOPPED_VM, SHARED_STORAGE)
    target.run(f"qm stop {_STOPPED_VM}")
    with _extra_vm(bed, BACKUP_STORAGE) as vm:
        home.run(f"dd if=/dev/urandom of={vm.disk_path} bs=1M seek=1 count=3 conv=notrunc,fsync")
        bed.team.wait_until_allowed(migrate)
        with bed.team.running_change(migrate):
            monitor = f"pvesh create /nodes/{home}/qemu/{_VM}/monitor --command"
            home.wait_for(f"{monitor} 'info block-jobs' | grep -q mirror", _GIVE_UP_S)
            start = bed.team.begin_change(f"guest start {_STOPPED_VM}")
            start.becomes("done", _GIVE_UP_S)
            stopped_vm.wait_for_write(target)
            assert "lock: migrate" in read_config(home, _VM), "the migration ended before the start"
            for job in ("mirror-virtio0", "drive-virtio0"):  # the name depends on the machine version
                home.run(f"{monitor} 'block_job_set_speed {job} 0'")
        assert vm.running_on(bed.nodes) == [target], f"{vm} does not run on {target} alone"
    target.run(f"qm stop {_STOPPED_VM}; qm destroy {_STOPPED_VM}")
    remove_storage(home, BACKUP_STORAGE)


@contextmanager
def _extra_vm(bed: Testbed, storage: str) -> Iterator[Vm]:
    """Run a VM that obeys its power button on the third node, and destroy it wherever it runs afterwards."""
    vm = create_vm(bed.nodes[2], _VM, storage)
    yield vm
    (host,) = vm.running_on(bed.nodes)
    host.run(f"qm stop {_VM}; qm destroy {_VM}")


SCENARIOS = (
    Scenario(
        _watched_update,
        Stage.MIXED,
        "An `update --all` that migrates VMs and containers raises no alert, and leaves no incident",
        needs=("vms", "test_repository"),
    ),
    Scenario(
        _reboot_behind_backup,
        Stage.MIXED,
        "Reboots wait out the bot's backup of their VM, and no report advises an unlock",
        needs=("vms",),
    ),
    Scenario(
        _followed_shutdown,
        Stage.MIXED,
        "A lost shutdown is followed again, and a forced stop takes over from it",
        needs=("vms",),
    ),
    Scenario(_start_beside_migration, Stage.MIXED, "A start runs during a slow migration to its node", needs=("vms",)),
)
