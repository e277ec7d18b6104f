## List the guest volumes on some storages, whether or not a configuration refers to them.
##
## Arguments: STORAGE...
## Output: for each storage that answered, "volume VMID VOLUME" for each volume, then "storage STORAGE".
## Exit codes: 0, unless the storages cannot be read.
## Source: pve-storage 9.1.26, Storage.pm: vdisk_list.
require PVE::Cluster;
require PVE::Storage;
PVE::Cluster::cfs_update();
my $config = PVE::Storage::config();
## On this error, run_command kills the storage's client.
$SIG{ALRM} = sub { die "got timeout\n" };
for my $id (grep $config->{ids}{$_}, @ARGV) {
    alarm 5;
    my $listing = eval { PVE::Storage::vdisk_list($config, $id) } or next;
    print "volume", $_->{vmid}, $_->{volid} for grep $_->{vmid}, @{$listing->{$id} // []};
    print "storage", $id;
}
