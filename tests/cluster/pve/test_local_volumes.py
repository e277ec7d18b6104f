"""The read of local volumes, run on real files."""

import os
import subprocess

import pytest

from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.core.action import CommandResult, ParseError

CONFIG = """\
dir: local
\tpath {root}/vz

btrfs: custom
\tcontent-dirs iso=cds,images=own/disks
\tpath {root}/custom

dir: empty
\tpath {root}/empty

dir: unmounted
\tpath {root}/missing

dir: everywhere
\tpath {root}/vz
\tshared 1

dir: off
\tdisable
\tpath {root}/vz

nfs: nas
\tpath {root}/vz

lvmthin: thin
\tthinpool data
\tvgname pve

lvm: gone
\tvgname other

zfspool: tank
\tmountpoint /tank
\tpool rpool/data
"""
PROGRAMS = {
    "lvs": 'case "$*" in *" pve") printf "  1700000001 data\\n  1700000002 vm-100-disk-0\\n" ;; *) exit 5 ;; esac',
    "zfs": 'printf "1700000003\\trpool/data\\n1700000004\\trpool/data/vm-100-disk-0\\n"',
}


def test_unshared_storages_are_listed_unless_that_fails(tmp_path):
    for name in ("vz/images/100/vm-100-disk-0.qcow2", "custom/own/disks/100/vm-100-disk-0/disk.raw", "empty/images/a"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).touch()
    for name, body in PROGRAMS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "storage.cfg").write_text(CONFIG.format(root=tmp_path))
    argv = [word.replace("/etc/pve", str(tmp_path)) for word in LocalVolumes.ARGV]
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    done = subprocess.run(argv, capture_output=True, text=True, check=False, env=env)
    found = LocalVolumes.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr))

    assert [*found.by_storage] == ["local", "custom", "empty", "thin", "tank"]
    assert found.created_s("thin:vm-100-disk-0") == 1700000002
    assert found.created_s("tank:base-9-disk-0/vm-100-disk-0") == 1700000004
    assert found.created_s("local:9/base-9-disk-0.qcow2/100/vm-100-disk-0.qcow2") is not None
    assert found.created_s("custom:100/vm-100-disk-0.raw") is not None
    assert found.created_s("local:101/vm-100-disk-0.qcow2") is None
    assert found.created_s("local:100/vm-100-disk-0.raw") is None


def test_recorded_directory_storage():
    """Recorded on Proxmox VE 9.2, after `qm create 103` and `pvesm alloc local 110 vm-110-disk-0.raw 10M`."""
    recorded = (
        "storage local dir\n"
        "1798431412 /var/lib/vz/images/103/vm-103-disk-0.raw\n"
        "1798431495 /var/lib/vz/images/110/vm-110-disk-0.raw\n"
    )
    found = LocalVolumes.parse(CommandResult("pve01", 0, recorded, ""))
    assert found.created_s("local:110/vm-110-disk-0.raw") == 1798431495


@pytest.mark.parametrize("text", ["1700000000 vm-100-disk-0\n", "storage a lvm\nvm-100-disk-0\n"])
def test_unexpected_line_is_rejected(text):
    with pytest.raises(ParseError):
        LocalVolumes.parse(CommandResult("pve01", 0, text, ""))
