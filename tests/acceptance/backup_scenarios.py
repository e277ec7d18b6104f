"""Manual backups, where every setting asks vzdump to stop the guest and to prune."""

import re

from tests.acceptance.cleanup import BACKUP_PATH, BACKUP_STORAGE, RESTORE_VZDUMP_CONF, SAVED_VZDUMP_CONF
from tests.acceptance.guest_checks import expect_ha_state, without_ha_failure
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, HA_VM, PLAIN_CT, PLAIN_VM, Stage, Testbed, add_storage

_OLD_ARCHIVES = {
    PLAIN_VM: f"vzdump-qemu-{PLAIN_VM}-2020_01_01-00_00_00.vma",
    HA_VM: f"vzdump-qemu-{HA_VM}-2020_01_01-00_00_00.vma",
    PLAIN_CT: f"vzdump-lxc-{PLAIN_CT}-2020_01_01-00_00_00.tar",
    HA_CT: f"vzdump-lxc-{HA_CT}-2020_01_01-00_00_00.tar",
}
_HARMFUL_DEFAULTS = "mode: stop\nremove: 1\nprune-backups: keep-last=1\n"
_SLOW_DEFAULTS = f"{_HARMFUL_DEFAULTS}bwlimit: 40\n"  # KiB/s, so 100 s for a VM's 4 MiB
_READ_PIDS = (
    f"cat /run/qemu-server/{PLAIN_VM}.pid /run/qemu-server/{HA_VM}.pid; lxc-info -p {PLAIN_CT}; lxc-info -p {HA_CT}"
)


def _guest_backup(bed: Testbed) -> None:
    node = bed.nodes[2]
    settings = {"type": "dir", "path": BACKUP_PATH, "content": "backup", "prune-backups": "keep-last=1", "nodes": node}
    add_storage(node, BACKUP_STORAGE, settings)
    node.run(f"mkdir -p {BACKUP_PATH}/dump; cd {BACKUP_PATH}/dump; truncate -s 1M {' '.join(_OLD_ARCHIVES.values())}")
    pids = node.run(_READ_PIDS)

    with without_ha_failure(bed):
        node.run(f"cp -p /etc/vzdump.conf {SAVED_VZDUMP_CONF}; printf '{_SLOW_DEFAULTS}' >/etc/vzdump.conf")
        _back_up_beside_another_change(bed)
        node.run(f"printf '{_HARMFUL_DEFAULTS}' >/etc/vzdump.conf")
        bed.team.change(f"guest backup {PLAIN_VM},{PLAIN_CT},{HA_CT} --storage {BACKUP_STORAGE}", "Nothing is pruned")
        node.run(RESTORE_VZDUMP_CONF)

    assert node.run(_READ_PIDS) == pids, "a backup has restarted a guest"
    for sid in (f"vm:{HA_VM}", f"ct:{HA_CT}"):
        expect_ha_state(node, sid, "started")
    marks = node.run(f"pvesm prune-backups {BACKUP_STORAGE} --dry-run 1")
    for vmid, old_archive in _OLD_ARCHIVES.items():
        assert re.search(rf"{old_archive} .* keep$", marks, re.MULTILINE), f"{old_archive} was displaced\n{marks}"
        assert re.search(rf"vzdump-\w+-{vmid}-.* protected$", marks, re.MULTILINE), f"{vmid} has no new backup\n{marks}"


def _back_up_beside_another_change(bed: Testbed) -> None:
    node = bed.nodes[2]
    is_locked = f"grep -qx 'lock: backup' /etc/pve/local/qemu-server/{HA_VM}.conf"
    with bed.team.running_change(f"guest backup {HA_VM} --storage {BACKUP_STORAGE}"):
        node.wait_for(is_locked)
        bed.team.change(f"guest snapshot {PLAIN_VM} beside-backup")
        findings = bed.team.read_report("guest", "shutdown", str(HA_VM), "--force", "--dry-run")["findings"]
        codes = [finding["code"] for finding in findings]
        assert "guest.force-awaits-backup" in codes, f"a forced stop would not wait for the backup: {codes}"
        assert node.run(f"! {is_locked} || echo locked"), "the backup ended before the other change"


SCENARIOS = (
    Scenario(
        _guest_backup,
        Stage.MIXED,
        "`guest backup` of VMs and containers with `keep-last=1` prunes and stops nothing, and lets another change run",
        needs=("vms",),
    ),
)
