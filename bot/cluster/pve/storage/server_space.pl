## Ask Proxmox Backup Server for the space of some storages. `pvesm status` would contact every other storage too.
##
## Arguments: STORAGE...
## Output: "STORAGE USED AVAILABLE BACKEND" for each that answered, with sizes in bytes. BACKEND is "-" if not reported.
## Exit codes: 0, unless the storages cannot be read.
## Source: pve-storage 9.1.26, PBSPlugin.pm: status; proxmox-backup 4.2.15, api2/admin/datastore.rs: status.
require PVE::Cluster;
require PVE::Storage;
PVE::Cluster::cfs_update();
my $storages = PVE::Storage::config()->{ids};
## On this error, run_command kills the client.
$SIG{ALRM} = sub { die "got timeout\n" };
for my $id (grep { $storages->{$_} and $storages->{$_}{type} eq "pbs" } @ARGV) {
    alarm 5;
    my $status = eval { PVE::Storage::PBSPlugin::run_client_cmd($storages->{$id}, $id, "status") } or next;
    printf "%s %.0f %.0f %s\n", $id, $status->{used}, $status->{avail}, $status->{"backend-type"} // "-";
}
