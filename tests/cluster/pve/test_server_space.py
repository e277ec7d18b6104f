"""Run the read of Proxmox Backup Server's space, with stand-ins for Proxmox VE's modules."""

import os
import subprocess

from bot.cluster.pve.storage.backup_server import Datastore, ServerSpace
from bot.core.action import CommandResult

# The replies follow DataStoreStatus in proxmox-backup 4.2.15, api2/admin/datastore.rs.
STORAGE_MODULE = """
package PVE::Storage;
my %replies = (
    ext4 => {total => 4e15, used => 3.8e15, avail => 0, "backend-type" => "filesystem"},
    bucket => {total => 64, used => 60, avail => 4, "backend-type" => "s3"},
    old => {total => 10, used => 1, avail => 8},
    nas => {total => 1, used => 1, avail => 1},
);
sub config { {ids => {nas => {type => "nfs"}, map { ($_, {type => "pbs"}) } qw(ext4 bucket old off)}} }
sub PVE::Storage::PBSPlugin::run_client_cmd { $_[2] eq "status" && $replies{$_[1]} or die "cannot connect" }
1;
"""


def test_each_server_that_answers_is_listed(tmp_path):
    (tmp_path / "PVE").mkdir()
    (tmp_path / "PVE/Storage.pm").write_text(STORAGE_MODULE)
    (tmp_path / "PVE/Cluster.pm").write_text("sub PVE::Cluster::cfs_update {} 1;")
    argv = ServerSpace.argv(["off", "ext4", "nas", "missing", "bucket", "old"])
    environment = {**os.environ, "PERL5LIB": str(tmp_path)}
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, check=False)
    assert ServerSpace.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr)).by_storage == {
        "ext4": Datastore(3_800_000_000_000_000, 0, is_on_s3=False),
        "bucket": Datastore(60, 4, is_on_s3=True),
        "old": Datastore(1, 8, is_on_s3=None),
    }
