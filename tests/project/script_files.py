"""The script files, the constants that are built from them, and the pinned hashes of those."""

from pathlib import Path
from pkgutil import resolve_name
from typing import NamedTuple

ROOT = Path(__file__).parents[2]
SCRIPT_FILES = sorted([*ROOT.glob("bot/**/*.sh"), *ROOT.glob("bot/**/*.pl")])


class Pin(NamedTuple):
    file: str  # relative to bot/
    constant: str  # MODULE:NAME, in the file's package
    digest: str

    @property
    def text(self):
        """What the node receives."""
        package = ".".join(Path("bot", self.file).parent.parts)
        value = resolve_name(f"{package}.{self.constant}")
        return value if isinstance(value, str) else value[2]  # perl -le SCRIPT


# Before you change a hash, read "Change a script" in docs/development/node-scripts.md.
PINS = (
    Pin("actions/certs/remove_ca.sh", "renew_ca:_ARCHIVE_SCRIPT", "d5f1c999b900"),
    Pin("actions/certs/remove_ca.sh", "archive:_SCRIPT", "11abb4e27dcd"),
    Pin("actions/corosync/restore/restore.sh", "steps:_SCRIPT", "0c1558ed0055"),
    Pin("actions/corosync/service/restart.sh", "scripts:_RESTART", "749ad677ec32"),
    Pin("actions/corosync/service/start.sh", "scripts:_START", "cd1db8217833"),
    Pin("actions/daemon/spare.sh", "restart:_SPARE_SCRIPT", "7aa4213844de"),
    Pin("actions/daemon/start.sh", "start_step:_SCRIPT", "2fecf1ff7032"),
    Pin("actions/guest/backup/archives.pl", "scripts:ARCHIVES", "cb9b6dabd9cc"),
    Pin("actions/guest/backup/follow.sh", "scripts:FOLLOW", "21e04833315a"),
    Pin("actions/guest/backup/start.sh", "scripts:START", "7e9be382a5a2"),
    Pin("actions/guest/resume.sh", "resume:_SCRIPT", "8f152ff69e0b"),
    Pin("actions/guest/backup/summary.pl", "scripts:_SUMMARY", "8833292cb9f2"),
    Pin("actions/guest/thaw/running_freeze.pl", "scripts:_READ", "92a46b672b2a"),
    Pin("actions/guest/thaw/freeze_status.pl", "scripts:_READ", "92a46b672b2a"),
    Pin("actions/guest/thaw/send_thaw.pl", "scripts:_THAW", "0138ea554b46"),
    Pin("actions/guest/thaw/thaw.sh", "scripts:STEP", "1ef5adf1f8fd"),
    Pin("actions/logs/journal.pl", "journal:Journal.COMMAND", "60b76abbe847"),
    Pin("actions/pmxcfs/backup.sh", "script:_SCRIPT", "8329e28f51eb"),
    Pin("actions/recover/start.sh", "scripts:START", "63ec3e36beb4"),
    Pin("actions/remove/delnode_and_lower_votes.sh", "quorum:_SCRIPT", "0ef2141ba6b2"),
    Pin("actions/remove/archive_node.sh", "scripts:_ARCHIVE", "ce132e1534ef"),
    Pin("actions/reset/separate.sh", "plan:SCRIPT", "e5fa8ab9a93e"),
    Pin("cli/init/read_copy_first.sh", "copy_first:_SCRIPT", "dbd7ca4067cc"),
    Pin("cli/init/login_prelude.sh", "node_login:_PRELUDE", "a85b459265b1"),
    Pin("cli/init/inspect_login.sh", "node_login:_INSPECT", "7b09ae93ed34"),
    Pin("cluster/operations/rollback.sh", "rollback:_SCRIPT", "b91779d1d550"),
    Pin("cluster/operations/guests/force_functions.sh", "force:_FORCE_FUNCTIONS", "a9b1f7d565b3"),
    Pin("cluster/operations/guests/reset_vm.sh", "force:RESET", "052338ac184c"),
    Pin("cluster/operations/guests/timed_force.sh", "force:TIMED", "21ec3a77c9e1"),
    Pin("cluster/operations/restore/restore.pl", "step:PERL_SCRIPT", "e5a8a4ff5c9e"),
    Pin("cluster/operations/restore/restore.sh", "step:SCRIPT", "8c5d792dc80a"),
    Pin("cluster/operations/sync_job.sh", "sync_job:_SYNC", "e4e3636f86c2"),
    Pin("cluster/backups/newest_backups.pl", "listing:_REDUCE", "372b7c9f7977"),
    Pin("cluster/certs/certificates.pl", "facts:_PERL", "302b7a6f6619"),
    Pin("cluster/changes/conf_reload.sh", "conf_reload:_SCRIPT", "4281d30e1f2c"),
    Pin("cluster/changes/conf_fault.sh", "conf_swap:_FAULT_FUNCTION", "9fdf8f7d7534"),
    Pin("cluster/changes/conf_swap.sh", "conf_swap:_SCRIPT", "2a5f78c7eb37"),
    Pin("cluster/quorum/fingerprints.sh", "fingerprints:_SCRIPT", "43ef2dd3c127"),
    Pin("cluster/ha/disarm_functions.sh", "disarm_script:DISARM_FUNCTIONS", "6c8fc8e81037"),
    Pin("cluster/ha/live_status.pl", "live_status:ARGV", "2863e5b691bb"),
    Pin("cluster/ha/await_lrms.sh", "shutdown:_AWAIT_LRMS", "4bec7681af0c"),
    Pin("cluster/health/host/bond_ports.pl", "bond_ports:_PERL", "caecf1c77b94"),
    Pin("cluster/host/guest_support.pl", "guest_support:GuestSupport.ARGV", "54f949733eec"),
    Pin("cluster/host/logs/kernel_log.pl", "kernel_log_scripts:PERL_READ", "8f43d46bf92c"),
    Pin("cluster/host/daemon_probe.pl", "daemon_probe:_PERL", "6b78200ee76c"),
    Pin("cluster/host/logs/error_log.pl", "error_log:ErrorLog.ARGV", "d8b0622c15df"),
    Pin("cluster/host/logs/journal_entries.pl", "error_log:ErrorLog.ARGV", "d8b0622c15df"),
    Pin("cluster/pve/tasks/task_excerpt.pl", "history:TaskLogs.COMMAND", "d04791f4efb7"),
    Pin("cluster/task_records/new_activity.pl", "new_activity:NewActivity.COMMAND", "ac2a5ad3a56d"),
    Pin("cluster/host/logs/previous_boot.pl", "previous_boot:_PERL", "65a22b61477a"),
    Pin("cluster/host/unit_faults.pl", "unit_faults:UnitFaults.ARGV", "8c6e5ff07af9"),
    Pin("cluster/links/failover_test.sh", "failover_test:_SCRIPT", "e0dbd77ab519"),
    Pin("cluster/operations/evacuate/request_migration.sh", "scripts:_REQUEST", "ca27bfeb2f60"),
    Pin("cluster/operations/evacuate/arrival_probe.sh", "scripts:_PROBE", "e400b7ee2080"),
    Pin("cluster/operations/maintenance/failed_migrations.pl", "scripts:FAILED_MIGRATIONS", "873899575869"),
    Pin("cluster/operations/maintenance/maintenance_probe.sh", "scripts:_PROBE", "90258fe4c7ca"),
    Pin("cluster/operations/reboot/shutdown_probe.sh", "boot:_WAIT_BOOT", "df6b78508213"),
    Pin("cluster/operations/reboot/shutdown_probe.sh", "boot:_WAIT_OFF", "d6d03512bd8c"),
    Pin("cluster/packages/efi_boot.pl", "efi_boot:EfiBoot.ARGV", "f360e03f014f"),
    Pin("cluster/packages/check_esps.sh", "next_boot:_CHECK_ESPS", "67c8c260a2c0"),
    Pin("cluster/pve/guests/guest_snapshots.pl", "snapshots:_READ", "e38731144de2"),
    Pin("cluster/pve/guests/guest_volumes.pl", "volumes:_READ", "311306a0d9af"),
    Pin("cluster/pve/guests/guest_agent.pl", "file_systems:_COMMAND", "f48237f59a3c"),
    Pin("cluster/pve/guests/guest_addresses.pl", "addresses:_COMMAND", "9209825d292c"),
    Pin("cluster/pve/guests/guest_freeze_status.pl", "addresses:_COMMAND", "9209825d292c"),
    Pin("cluster/pve/guests/power_orders.pl", "exits:_PERL", "938c27126976"),
    Pin("cluster/pve/guests/failed_thaws.pl", "exits:_PERL", "938c27126976"),
    Pin("cluster/pve/guests/guest_exits.pl", "exits:_PERL", "938c27126976"),
    Pin("cluster/pve/move_conditions.sh", "migration:SCRIPT", "f9e054ac4f91"),
    Pin("cluster/pve/move_conditions.sh", "migration:RANGE_SCRIPT", "378708a1f600"),
    Pin("cluster/pve/guests/is_stopped.sh", "state:IS_STOPPED", "13e5a9408124"),
    Pin("cluster/pve/resources.pl", "resources:_FROM_FILES", "a9a7cdb9a390"),
    Pin("cluster/pve/rrd_history.pl", "rrd_history:_COMMAND", "e84637a36160"),
    Pin("cluster/pve/shared_move_conditions.sh", "migration:SHARED_SCRIPT", "baf08873d8eb"),
    Pin("cluster/pve/guests/vmid_traces.pl", "vmid_traces:VmidTraces.ARGV", "88fd8ba1b2c9"),
    Pin("cluster/pve/storage/shared_volumes.pl", "shared_volumes:SharedVolumes.COMMAND", "5572f22f402d"),
    Pin("cluster/pve/storage/server_space.pl", "backup_server:_SCRIPT", "b946b47d721e"),
    Pin("cluster/pve/storage/storage_space.pl", "space:StorageSpace.ARGV", "4a990ec12c88"),
    Pin("cluster/pve/storage/cluster_space.pl", "space:ON_NODES", "9cf8ff1b8992"),
    Pin("cluster/room_guard.sh", "room:_GUARD", "ffc37557b143"),
    Pin("cluster/operations/ha_at_rest.sh", "disk_copies:_AT_REST", "8ef78a0f8cae"),
    Pin("cluster/operations/pools_are_intact.sh", "disk_copies:_CHECK", "4f4adfa68017"),
    Pin("cluster/pve/zpool_status.pl", "pools:_ZPOOL_PERL", "d3d9dd0f760a"),
    Pin("cluster/pveceph/may_stop.sh", "scripts:MAY_STOP", "0b66aa157019"),
    Pin("cluster/pveceph/may_stop.sh", "scripts:INSPECT", "4b36c24475fe"),
    Pin("cluster/pveceph/data_survives.sh", "scripts:DATA_SURVIVES", "4a311ac7a253"),
    Pin("connectors/ssh/list_key_files.sh", "key_copy:_LIST", "d02be14b5778"),
    Pin("connectors/ssh/supervisor.pl", "supervisor:SUPERVISOR", "de5a146f6169"),
    Pin("connectors/ssh/start_step.sh", "step_unit:_START_SCRIPT", "001650e7d8f2"),
)
