"""The sample cluster for `guest restore`, and its refusals by finding code. test_restore.py runs the cases."""

from dataclasses import dataclass, replace

from bot.actions.guest import scripts
from bot.cluster.backups import archive_config, listing
from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.restores import delete_guest
from bot.demo.cluster.model.state import ClusterState, Power
from bot.demo.cluster.simulated import pve_new
from bot.demo.cluster.workloads import sample_cluster
from tests.actions.guest.commands_helpers import ask

SAMPLE = sample_cluster(pve_new())
NODES = SAMPLE.layout.nodes
WIKI = 131  # a VM of new03, with its disk and its backups on nfs
DELETED = delete_guest(SAMPLE, WIKI, "new03")
ABANDONED_FILE = f"nodes/new03/qemu-server/{WIKI}.conf.abandoned"


def with_files(files, state=SAMPLE):
    """Append text to files in /etc/pve."""
    old = dict(state.pve_of("new01").files)
    new = {name: f"{old.get(name, '')}\n{text}\n" for name, text in files.items()}
    return pmxcfs.write(state, "new01", files=tuple((old | new).items()))


def without_nodes(*nodes, state=SAMPLE):
    return replace(state, power=tuple((node, Power.OFF) for node in nodes))


def with_free(free, *nodes, state=SAMPLE):
    for node in nodes or NODES:
        state = thin_pools.with_free(state, node, free)
    return state


def in_backup(lines):
    """Return the edit that adds lines to the configuration in every backup."""
    return archive_config.NAME, "memory:", f"{lines}\nmemory:"


@dataclass(frozen=True)
class Case:
    """`edit` is one of `EditedNodes`."""

    line: str
    state: ClusterState = SAMPLE
    edit: tuple[str, str, str] | None = None

    def ask(self):
        return ask(f"guest restore {self.line}", self.state, *([self.edit] if self.edit else []))


FAILED_VERIFICATION = (listing.NAME, " none ", " failed ")
ABANDONED = with_files({ABANDONED_FILE: "name: wiki"}, DELETED)
REFUSALS = {
    "restore.vmids-unread": Case("131", edit=("vmid-traces", "end", "?")),
    "restore.no-backup": Case("999"),
    "restore.backups-unknown": Case("131", edit=(listing.NAME, " none ", " ? ")),
    "restore.no-good-backup": Case("131", edit=FAILED_VERIFICATION),
    "restore.unknown-backup": Case("131 local:backup/vzdump-qemu-131-2020_01_01-00_00_00.vma.zst"),
    "restore.unreadable-backup": Case("131", edit=(archive_config.NAME, "memory:", "?")),
    "restore.original-incomplete": Case("131", pmxcfs.write(SAMPLE, "new01", locks=((WIKI, "create"),))),
    "restore.no-vmid": Case("131", with_files({"datacenter.cfg": "next-id: lower=130,upper=134"})),
    "restore.vmid-in-use": Case("131 --as 131"),
    "restore.vmid-rejected": Case(
        "131",
        with_files({"datacenter.cfg": "next-id: unique=1,enforce=1", "virtual-guest/used-guest-ids": "131"}, DELETED),
    ),
    "restore.vmid-leftovers": Case("120 --as 131", DELETED),
    "restore.no-place": Case("131 --storage local"),
    "restore.no-space": Case("131 --storage local-lvm", with_free(1 << 30)),
    "restore.ha-resource-left": Case("131", with_files({"ha/resources.cfg": "vm: 131\n\tstate ignored"}, DELETED)),
    "restore.replication-left": Case("131", with_files({"replication.cfg": "local: 131-0\n\ttarget new01"}, DELETED)),
    "restore.still-running": Case("131", ABANDONED, (scripts.PROCESS_NAME, "absent", "running")),
    "restore.may-still-run": Case("131", ABANDONED, (scripts.PROCESS_NAME, "absent", "?")),
}
TESTED_SEPARATELY = {
    "restore.unusable-backup": "actions/guest/test_restore.py",
    "backup.name-in-notes": "cluster/backups/test_points.py",
}
