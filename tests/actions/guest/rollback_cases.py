"""The refusals that rest on a guest's volumes or on a snapshot's settings. test_snapshot_storage.py runs them."""

from dataclasses import replace

from tests.actions.guest.storage_node import COPY, DISK, FULL, GIB, Setup, lvs

ROLLBACK, DELETE, SNAPSHOT = "guest rollback 100 first", "guest delsnapshot 100 first", "guest snapshot 100"
IMAGE = f"100/{DISK}.qcow2"
LISTS_FIRST = {"qemu-img": "echo '1      first                0 B 2027-01-01 14:21:09  0000:00:00.000          0'"}
NO_SPACE = {"stat": "echo 0 4096"}
QCOW2 = Setup(f"local:{IMAGE}", files=(f"/var/lib/vz/images/{IMAGE}",), programs=LISTS_FIRST)
CHAIN = Setup(f"chain:{IMAGE}", files=(f"/var/chain/images/{IMAGE}", f"/var/chain/images/100/snap-first-{DISK}.qcow2"))
SAN = Setup(f"san:{DISK}.qcow2", programs=lvs(f"{DISK}.qcow2", f"{COPY}.qcow2", free=33 * GIB))
BTRFS = Setup(
    f"butter:100/{DISK}.raw", files=(f"/var/butter/images/100/{DISK}", f"/var/butter/images/100/{DISK}@first")
)
RBD = Setup(f"ceph:{DISK}", programs={"rbd": """echo '[{"id":4,"name":"first"}]'"""})
UNLISTED = (replace(RBD, programs={"rbd": "exit 2"}), replace(QCOW2, programs={"qemu-img": "exit 1"}))
TPM = "tpmstate0: chain:100/vm-100-disk-1.qcow2,size=4M,version=v2.0"
TPM_FILES = ("/var/chain/images/100/vm-100-disk-1.qcow2", "/var/chain/images/100/snap-first-vm-100-disk-1.qcow2")
TPM_IN_CHAIN = Setup(now=TPM, saved=TPM, files=TPM_FILES)
LOST_DISK = Setup(programs=lvs(COPY))
THRESHOLD = {"lvmconfig": "echo thin_pool_autoextend_threshold=80"}

REFUSALS = {
    "guest.pool-full": [
        (ROLLBACK, Setup(programs=FULL)),
        (f"{ROLLBACK} --accept space", Setup(programs=FULL, runs=False)),
        (f"{ROLLBACK} --accept space", Setup(programs=lvs(metadata=99.7))),
        (f"{ROLLBACK} --accept space", Setup(programs=lvs(metadata=76, metadata_size=8 << 20))),
        (f"{ROLLBACK} --accept space", Setup(programs=lvs(data=81) | THRESHOLD)),
        (ROLLBACK, Setup(programs=lvs(flags="twi-aotzM-"))),
        (ROLLBACK, Setup(programs=lvs(flags="twi-cotz--"))),
        (ROLLBACK, Setup(programs=lvs(data=99.5))),
        (ROLLBACK, Setup(programs=lvs(metadata=96))),
        (ROLLBACK, Setup(programs=lvs(data=80) | THRESHOLD)),
        (ROLLBACK, Setup(programs=lvs(metadata=80) | THRESHOLD)),
        (ROLLBACK, replace(CHAIN, programs=NO_SPACE)),
        (ROLLBACK, replace(SAN, programs=lvs(f"{DISK}.qcow2", f"{COPY}.qcow2", free=31 * GIB))),
    ],
    "guest.rollback-cannot-write": [
        (ROLLBACK, replace(QCOW2, programs=LISTS_FIRST | NO_SPACE)),
        (ROLLBACK, replace(BTRFS, programs=NO_SPACE)),
    ],
    "guest.snapshot-pool-full": [(SNAPSHOT, Setup(programs=FULL))],
    "guest.delsnapshot-cannot-write": [
        (DELETE, Setup(programs=lvs(flags="twi-aotzM-"))),
        (DELETE, replace(CHAIN, programs=NO_SPACE)),
    ],
    "guest.volume-missing": [
        *((line, LOST_DISK) for line in (ROLLBACK, DELETE, SNAPSHOT, "guest reboot 100")),
        *(
            (line, replace(LOST_DISK, runs=False))
            for line in ("guest start 100", "ha add 100 --accept replication", "guest backup 100 --storage local")
        ),
        (DELETE, Setup(now="scsi1: file=local-lvm:vm-100-disk-1,size=1G")),
        (
            DELETE,
            Setup(saved="efidisk0: local-lvm:vm-100-disk-1", programs=lvs(DISK, COPY, "snap_vm-100-disk-1_first")),
        ),
        (DELETE, replace(CHAIN, files=CHAIN.files[1:])),
        (DELETE, replace(BTRFS, files=BTRFS.files[1:])),
        (DELETE, replace(SAN, programs=lvs(f"{COPY}.qcow2"))),
        (DELETE, Setup(f"tank:{DISK}", programs={"zfs": "echo tank"})),
    ],
    "guest.snapshot-missing": [
        (ROLLBACK, Setup(programs=lvs(DISK))),
        (DELETE, Setup(programs=lvs(DISK))),
        (DELETE, Setup(saved="scsi1: local-lvm:vm-100-disk-1")),
        (ROLLBACK, replace(CHAIN, files=CHAIN.files[:1])),
        (ROLLBACK, replace(BTRFS, files=BTRFS.files[:1])),
        (ROLLBACK, replace(QCOW2, programs={"qemu-img": ":"})),
        (ROLLBACK, replace(RBD, programs={"rbd": "echo []"})),
        (ROLLBACK, Setup("tank:vm-7-disk-0", programs={"zfs": "echo tank/vm-7-disk-0"})),
    ],
    "guest.volume-unavailable": [
        (ROLLBACK, Setup(programs={"lvs": "exit 5"})),
        (DELETE, Setup(programs={"lvs": "exit 5"})),
        (ROLLBACK, Setup(f"nfs:{IMAGE}")),
        (ROLLBACK, Setup(f"removed:{DISK}")),
        (f"{ROLLBACK} --accept no-start", Setup(saved="vmstate: removed:vm-100-state-first")),
    ],
    "guest.snapshot-not-listed": [(line, setup) for line in (ROLLBACK, DELETE) for setup in UNLISTED],
    "guest.tpm-in-chain": [(DELETE, TPM_IN_CHAIN)],
    "guest.snapshot-incomplete": [(ROLLBACK, Setup(saved="snapstate: prepare"))],
    "guest.newer-snapshots": [
        (ROLLBACK, replace(CHAIN, saved=f"[second]\nscsi0: {CHAIN.volume}\nsnaptime: 1900000000")),
    ],
    "guest.unknown-snapshot": [("guest rollback 100 second", Setup())],
}
TESTED_SEPARATELY = (
    "guest.backup-vanished",  # in test_rollback_settings.py
    "guest.delsnapshot-after-failed-rollback",  # in test_snapshot_storage.py, like the next two
    "guest.machine-too-old",
    "guest.tpm-needs-update",
    "guest.rollback-shared-disks",  # in test_rollback_settings.py
    "guest.no-snapshots",  # in test_snapshots.py, like the next
    "guest.snapshot-needed",
    "guest.too-many-snapshots",  # in test_deletion_lists.py
)
