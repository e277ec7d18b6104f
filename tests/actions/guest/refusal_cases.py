"""The refusals of `guest` by finding code, with each command that must give them. test_refusals.py runs the cases."""

from dataclasses import dataclass, field, replace

from bot.actions.guest import scripts
from bot.demo.cluster.handlers.guests.api import NODE_MEMORY
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import ClusterState, Power
from tests.actions.guest.commands_helpers import (
    BACKUP,
    HA,
    ONE_OFF,
    PREFERS_HOME,
    STANDALONE,
    TEMPLATE,
    ha_state,
    in_ha,
    locked,
    status,
    with_rule,
    written,
)
from tests.actions.guest.extended_configs import NFS, ExtendedNodes, with_files
from tests.actions.guest.force_helpers import FROZEN, IN_ERROR, NO_MONITOR
from tests.actions.guest.resume_helpers import FULL
from tests.actions.patch_day.harness import PLAIN
from tests.support.in_process import run


@dataclass(frozen=True)
class Case:
    """`lines` are separated by semicolons. `edit` is one of `EditedNodes`, and `configs` are those of `ExtendedNodes`."""

    lines: str
    state: ClusterState = PLAIN
    edit: tuple[str, str, str] | None = None
    configs: dict[int, str] = field(default_factory=dict)
    protected: tuple[int, ...] = ()

    def ask(self, line):
        nodes = ExtendedNodes(self.state, self.configs, [self.edit] if self.edit else [])
        return run(nodes, f"guest {line}", protected_guests=frozenset(self.protected))


def in_maintenance(*nodes, state=HA):
    return written(state, ha=replace(state.pve_of("pve01").ha, asked=nodes))


def paused(word="paused", state=PLAIN):
    return replace(state, paused_guests=((100, word),))


def migration(config, storage=""):
    return Case("migrate 100", with_files({"storage.cfg": storage}), configs={100: config})


def backup_job(vmid, storage):
    return f"vzdump: job{vmid}\n\tschedule 02:00\n\tstorage {storage}\n\tvmid {vmid}\n\n"


STOPS = "shutdown 100; reboot 100; shutdown 100 --force; reboot 100 --force"
CARE = "snapshot 100; rollback 100 first; delsnapshot 100 first; backup 100 --storage local"
WITH_SNAPSHOT = written(snapshots=(GuestSnapshot(100, "first", 1_798_813_269),))
HA_STOPPED = in_ha("vm:101", "stopped")
NAS = with_files({"storage.cfg": NFS.format(id="nas")})
PINNED = with_rule("node-affinity: home\n\tresources vm:100\n\tnodes pve01\n\tstrict 1\n")
DISK, ISO = "scsi1: local-lvm:vm-100-disk-1,size=1G", "ide2: local:iso/debian.iso,media=cdrom"
RESOURCES, CONDITIONS = "cluster-resources", "move-conditions"
NO_KVM = ("guest-support", "kvm yes", "kvm no")

SELECTION = {
    "guest.unknown-id": [Case("start 999")],
    "guest.unknown-name": [Case("start mail")],
    "guest.similar-names": [Case("start qemu")],
    "guest.wrong-type": [Case("start ct:101")],
    "guest.ambiguous-name": [Case("reboot qemu100", edit=("onboot", "qemu200", "qemu100"))],
}
SHARED = {
    "guest.no-quorum": [Case("start 101", ONE_OFF.with_power("pve02", Power.OFF))],
    "guest.node-offline": [
        Case(
            f"start 101; {STOPS}; migrate 100; unlock 100; resume 100; {CARE}",
            WITH_SNAPSHOT.with_power("pve01", Power.OFF),
        )
    ],
    "evacuate.pmxcfs-read-only": [Case("start 101", edit=(".members", '"quorate": 1', '"quorate": 0'))],
    "evacuate.read-failed": [
        Case("start 101", edit=(scripts.STATE_NAME, "status", "?")),
        Case("shutdown 100", HA, ("ha/resources.cfg", "vm: 100", "?")),
        Case("shutdown 100", HA, ("manager_status", "{", "?")),
        Case("migrate 100", edit=(CONDITIONS, "all", "?")),
    ],
    "guest.locked": [
        Case(f"start 101; {STOPS}; migrate 100; {CARE}", written(WITH_SNAPSHOT, locks=((100, "clone"), (101, "clone"))))
    ],
    "guest.stale-lock": [Case("start 101", locked(101, "backup"))],
    "guest.backup-running": [Case("unlock 100", locked(100, "backup"), BACKUP)],
    "guest.hibernated": [Case("unlock 101", locked(101, "suspended"))],
    "guest.template": [Case("start 101; shutdown 101; reboot 101; snapshot 101", edit=TEMPLATE)],
    "guest.paused": [Case("start 100; shutdown 100; reboot 100", edit=status("paused"))],
    "guest.halted": [Case("shutdown 100; snapshot 100; backup 100 --storage local", edit=status("io-error"))],
    "guest.ha-disarmed": [Case("shutdown 100", FROZEN)],
    "guest.ha-error": [Case("reboot 100", IN_ERROR)],
    "guest.ha-busy": [
        Case(STOPS, HA, ha_state("migrate")),
        Case("resume 100", paused(state=HA), ha_state("migrate")),
        Case("start 101", HA_STOPPED, ("manager_status", '"stopped"', '"migrate"')),
    ],
    "guest.ha-lrm-stale": [Case("shutdown 100", HA, ("lrm_status", '"timestamp":', '"timestamp":1,"x":'))],
    "guests.protected-shutdown": [
        Case(f"{STOPS}; shutdown 102,100; rollback 100 first", WITH_SNAPSHOT, protected=(100,))
    ],
}
POWER = {
    "guest.already-running": [Case("start 100; start 100,102")],
    "guest.runs-elsewhere": [Case("start 101; start 101,201", edit=(scripts.PROCESS_NAME, "absent", "running"))],
    "guest.cannot-start": [Case("start 101; reboot 100", edit=NO_KVM)],
    "guest.already-stopped": [Case("shutdown 101")],
    "guest.not-running": [Case("reboot 101")],
    "guest.reset-container": [Case("reboot 100,102 --force")],
    "guest.reset-no-monitor": [Case("reboot 100 --force", edit=NO_MONITOR)],
    "guest.reset-migrating": [Case("reboot 100 --force", edit=status("inmigrate"))],
    "guest.not-locked": [Case("unlock 100")],
    "guest.other-lock": [Case("unlock 100", locked(100, "rollback"))],
}
RESUME = {
    "guest.resume-stopped": [Case("resume 101")],
    "guest.resume-container": [Case("resume 102")],
    "guest.resume-no-monitor": [Case("resume 100", edit=NO_MONITOR)],
    "guest.not-paused": [Case("resume 100; resume 100,200")],
    "guest.paused-by-task": [Case("resume 100", paused(word)) for word in ("postmigrate", "prelaunch", "save-vm")],
    "guest.resume-halted": [Case("resume 100", paused(word)) for word in ("internal-error", "shutdown")],
    "guest.resume-storage": [Case("resume 100", FULL)],
}
MIGRATION = {
    "guest.standalone": [Case("migrate 100", STANDALONE)],
    "guest.already-on-node": [Case("migrate 100 pve01")],
    "guest.just-moved": [Case("migrate 100", edit=(CONDITIONS, "qemu 100", "qemu 109"))],
    "guests.protected-restart": [Case("migrate 102", protected=(102,))],
    "evacuate.unknown-target": [Case("migrate 100 pve09")],
    "evacuate.target-offline": [Case("migrate 100 pve03", ONE_OFF)],
    "evacuate.target-in-maintenance": [Case("migrate 100 pve03", in_maintenance("pve03"))],
    "evacuate.no-targets": [Case("migrate 100", in_maintenance("pve02", "pve03"))],
    "evacuate.no-eligible-target": [
        migration("scsi1: near:100/vm-100-disk-1.raw", NFS.format(id="near") + "\tnodes pve01")
    ],
    "evacuate.insufficient-memory": [Case("migrate 100 pve02", edit=(RESOURCES, str(NODE_MEMORY), str(1 << 30)))],
    "evacuate.guest-failed": [Case("migrate 100", edit=(RESOURCES, '"running"', '"io-error"'))],
    "evacuate.guest-status-unknown": [Case("migrate 100", edit=(RESOURCES, '"running"', '"unknown"'))],
    # The lock was set after the first round of reads.
    "evacuate.guest-locked": [Case("migrate 100", edit=("ipconfig", "100.conf:cores: 2", "100.conf:lock: clone"))],
    "evacuate.guest-hibernated": [
        Case("migrate 101", edit=("ipconfig", "101.conf:cores: 2", "101.conf:lock: suspended"))
    ],
    "evacuate.preconditions-unknown": [Case("migrate 100", edit=(CONDITIONS, "100 -", "100 255"))],
    "evacuate.ha-disarmed": [Case("migrate 100", FROZEN)],
    "evacuate.ha-failback": [Case("migrate 100", PREFERS_HOME)],
    "evacuate.ha-migrating": [Case("migrate 100", HA, ha_state("migrate"))],
    "evacuate.ha-pinned": [Case("migrate 100", in_maintenance("pve01", state=PINNED))],
    "evacuate.ha-service-state": [Case("migrate 100", IN_ERROR)],
    "evacuate.local-cdrom": [migration(ISO)],
    "evacuate.cdrom-in-snapshot": [migration(f"[old]\n{ISO}")],
    "evacuate.local-devices": [migration("hostpci0: 0000:01:00.0")],
    "evacuate.local-mounts": [Case("migrate 102", configs={102: "mp0: /srv,mp=/srv"})],
    "evacuate.local-snapshots": [migration(f"{DISK}\n[old]\n{DISK}")],
    "evacuate.linked-clones": [migration("scsi1: local-lvm:base-9-disk-0/vm-100-disk-1")],
    "placement.foreign-volume": [migration("scsi1: local-lvm:vm-999-disk-0")],
    "placement.volume-in-use": [Case("migrate 100", configs={100: DISK, 101: DISK})],
    "placement.aliased-volume": [
        migration(f"{DISK}\nscsi2: twin:vm-100-disk-1", "lvmthin: twin\n\tvgname pve\n\tthinpool data")
    ],
    "placement.storage-setting": [migration("scsi1: local:100/vm-100-disk-1.raw")],
    "placement.storage-type": [migration("scsi1: other:vm-100-disk-1", "thirdparty: other\n\tcontent images")],
}
BACKUPS = {
    "guest.backup-no-job": [Case("backup 100")],
    "guest.backup-several-storages": [
        Case("backup 100,101", with_files({"jobs.cfg": backup_job(100, "local") + backup_job(101, "nas")}, NAS))
    ],
    "guest.backup-storage-unusable": [Case("backup 100 --storage local-lvm")],
    "guest.backup-node-busy": [Case("backup 100 --storage local", replace(PLAIN, tasks=(("pve01", "vzdump", "101"),)))],
}
SNAPSHOTS = {
    "guest.snapshot-exists": [Case("snapshot 100 first", WITH_SNAPSHOT)],
    "guest.snapshot-reserved": [Case("snapshot 100 current")],
    "guest.container-ram": [Case("snapshot 102 --ram")],
}
REFUSALS = SELECTION | SHARED | POWER | RESUME | MIGRATION | BACKUPS | SNAPSHOTS
# These need a running bot or further reads. test_refusals.py checks that the file names the code.
TESTED_SEPARATELY = {
    "guest.shared-vmid": "commands/test_delegate_views.py",
    "guest.may-run-elsewhere": "drills/test_guest_care.py",
    "guest.reset-too-late": "services/execution/test_handover.py",
    "guest.in-request": "drills/test_own_work.py",
    **dict.fromkeys(
        (
            *("guest.freeze-running", "guest.not-frozen", "guest.thaw-agent-busy", "guest.thaw-container"),
            *("guest.thaw-no-agent", "guest.thaw-no-answer", "guest.thaw-refused", "guest.thaw-stopped"),
        ),
        "actions/guest/test_thaw.py",
    ),
    "guest.in-backup": "actions/guest/test_backup.py",
    "guest.backup-suspends-protected": "actions/guest/test_backup.py",
    "guest.backup-storage-inactive": "actions/guest/test_backup_checks.py",
    "guest.device-ram": "actions/guest/test_snapshot_checks.py",
    "backup.ambiguous": "cluster/backups/test_neighbors.py",
    "backup.namespace-masked": "cluster/backups/test_neighbors.py",
    "guest.snapshot-no-space": "actions/guest/test_snapshot_room.py",
    "guest.snapshot-no-state-storage": "actions/guest/test_snapshot_room.py",
    "guest.backup-no-space": "actions/guest/test_backup_checks.py",
    "guest.backup-displaces": "actions/guest/test_backup_checks.py",
    "guest.snapshot-unsupported": "actions/guest/test_snapshots.py",
    "placement.runs-disabled-job": "cluster/placement/test_harmful_moves.py",
    "placement.leaves-newer-disks": "drills/test_outdated_disks.py",
    "placement.cannot-run": "cluster/placement/test_start_needs.py",
    "placement.ha-overwrites-newer-disks": "drills/test_newer_disks.py",
    "placement.overwrites-newer-disks": "drills/test_newer_disks.py",
}
