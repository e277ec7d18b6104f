"""`ha add` warns of the disks and devices for which `guest migrate` refuses a guest."""

import pytest

from tests.actions.guest.extended_configs import NFS, ExtendedNodes, with_files
from tests.support.in_process import run

STORAGES = (NFS.format(id="nfs"), NFS.format(id="nonencrypted"), NFS.format(id="near") + "\tnodes pve01\n")
STATE = with_files({"storage.cfg": "\n".join(STORAGES)})
VM, CT = 100, 102


@pytest.mark.parametrize(
    ("vmid", "config", "warning"),
    [
        (VM, "scsi1: /dev/disk/by-id/ata-WD40,size=4T", "ha.local-devices"),
        (VM, "scsi1: backup=0,file=/dev/disk/by-path/pci-0000:00:17.0-ata-1", "ha.local-devices"),
        (VM, "hostpci0: 0000:01:00.0", "ha.local-devices"),
        (VM, "usb0: mapping=spice-dongle", "ha.local-devices"),
        (VM, "serial0: /dev/ttyS0", "ha.local-devices"),
        (VM, "virtiofs0: share", "ha.local-devices"),
        (VM, "amd-sev: std", "ha.local-devices"),
        (VM, "ide2: local:iso/debian.iso,media=cdrom", "ha.local-cdrom"),
        (VM, "ide2: cdrom,media=cdrom", "ha.local-cdrom"),
        (VM, "[old]\nide2: local:iso/debian.iso,media=cdrom", "ha.local-snapshot-volumes"),
        (VM, "scsi1: local-lvm:base-9-disk-0/vm-100-disk-1", "ha.local-disks"),
        (VM, "scsi1: near:100/vm-100-disk-1.raw", "ha.storage-on-one-node"),
        (CT, "mp0: /srv/data,mp=/data", "ha.local-mounts"),
        (VM, "scsi1: nonencrypted:100/vm-100-disk-1.raw\nscsi2: file=nfs:100/vm-100-disk-2.raw", None),
        (VM, "scsi1: /dev/mapper/san,shared=1\nserial0: socket\nusb0: spice", None),
        (VM, "ide0: none,media=cdrom\nide1: nfs:iso/debian.iso,media=cdrom", None),
        (VM, "ide2: local-lvm:vm-100-cloudinit,media=cdrom\nunused0: local-lvm:vm-100-disk-3", None),
        (CT, "mp0: /mnt/nas,mp=/data,shared=1\ndev0: /dev/net/tun", None),
    ],
)
def test_both_commands_agree(vmid, config, warning):
    nodes = ExtendedNodes(STATE, {vmid: config})
    added = run(nodes, f"ha add {vmid}")
    lacks_disks = warning in {"ha.local-disks", "ha.storage-on-one-node"}
    assert added.refused == lacks_disks, added.text
    if lacks_disks:
        added = run(nodes, f"ha add {vmid} --accept replication")
        assert "ha.target-without-disks" in added.codes
    assert not added.refused, added.text
    assert set(added.codes) - {"ha.arms-first-watchdog", "ha.target-without-disks"} == ({warning} if warning else set())
    migrated = run(nodes, f"guest migrate {vmid}")
    assert migrated.refused == bool(warning), migrated.text


@pytest.mark.parametrize("release", ["ha remove 100", "ha set 100 --state ignored"])
@pytest.mark.parametrize("storage", ["nfs:100/vm-100-disk-1.raw", "local-lvm:vm-100-disk-1"])
def test_undo_has_the_override_that_it_needs(release, storage):
    state = with_files({"ha/resources.cfg": "vm: 100\n\tstate started\n"}, STATE)
    undo = run(ExtendedNodes(state, {VM: f"scsi1: {storage}"}), release).plan.undo
    assert undo.render("en").endswith("--accept replication") == storage.startswith("local")
