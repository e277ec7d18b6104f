## Measure the pool behind each storage of this node, and what the guests' local volumes occupy. Nothing is activated.
## perl_read() adds its helper functions.
##
## Arguments: none.
## Output: these lines, with sizes in bytes, then "end". An inactive storage has none.
##   pool STORAGE NAME SIZE FREE, and for a thin pool METADATA_SIZE METADATA_USED CHUNK_SIZE ok|failed
##   unknown STORAGE, if it did not answer
##   volume STORAGE VMID NAME OCCUPIED, or NAME SIZE inactive for a thin volume that LVM cannot measure
## Exit codes: 0.
## Source: pve-storage 9.1.7, `status` and `list_images` of each plugin.
use POSIX ();
$ENV{LC_ALL} = "C";
my (%storages, %listings, @hung, $section);
for (file_lines("/etc/pve/storage.cfg")) {
    $section = $storages{$2} = {type => $1} if /^([\w-]+):\s*(\S+)/;
    $section->{$1} = $2 if /^\s+([\w-]+)\s*(.*?)\s*$/;
}
$storages{local} = {type => "dir", path => "/var/lib/vz"} if ($storages{local}{type} // "") ne "dir";
my $node = (POSIX::uname())[1] =~ s/[.].*//r;
my $mounts = join "\n", file_lines("/proc/mounts");
sub is_on { defined $_[0] and $_[0] =~ /^(|1|on|yes|true)$/i }
## A program's rows, or undef if it fails or hangs. It runs without this read's output, which it would hold open.
sub rows_of {
    my ($seconds, @command) = @_;
    return $listings{"@command"} if exists $listings{"@command"};
    my $child = open(my $pipe, "-|") // return;
    unless ($child) { open STDERR, ">", "/dev/null"; exec @command or POSIX::_exit(1) }
    my $text = eval { local ($/, $SIG{ALRM}) = (undef, sub { die }); alarm $seconds; <$pipe> // "" };
    alarm 0;
    ## Closing the pipe would wait for the child.
    unless (defined $text) { kill "KILL", $child; push @hung, $pipe }
    return $listings{"@command"} = defined $text && close($pipe) ? [split /\n/, $text] : undef;
}
sub print_volume { print "volume", $_[0], $1, $_[1], $_[2] if $_[1] =~ /^(?:vm|subvol|base|basevol)-(\d+)-\S+$/ }
sub measure_thin {
    my ($id, $storage) = @_;
    my $fields = "vg_name,lv_name,pool_lv,lv_attr,lv_size,data_percent,lv_metadata_size,metadata_percent,chunk_size";
    my $rows = rows_of(8, qw(lvs --noheadings --nosuffix --units b --separator : -o), $fields) or return;
    for (@$rows) {
        my ($group, $name, $pool, $flags, $size, $data, $metadata_size, $metadata, $chunk) = split /:/, s/\s//gr;
        next if $group ne $storage->{vgname};
        ## LVM rounds to a hundredth of a percent.
        my $used = $data >= 99.99 ? $size : int($size * ($data + 0.01) / 100);
        print_volume($id, $name, $data eq "" ? "$size inactive" : $used) if $pool eq $storage->{thinpool};
        next if $name ne $storage->{thinpool};
        my $has_failed = $flags =~ /^.{4}[cC]|^.{8}[FM]/;
        return if $metadata eq "" and not $has_failed;
        my $free = $has_failed || $flags =~ /^.{8}D/ ? 0 : int($size * (100 - $data) / 100);
        my @metadata = ($metadata_size + 0, int($metadata_size * $metadata / 100), $chunk + 0);
        print "pool", $id, "$group/$name", $size, $free, @metadata, $has_failed ? "failed" : "ok";
    }
    return 1;
}
sub measure_thick {
    my ($id, $storage) = @_;
    my $rows = rows_of(8, qw(vgs --noheadings --nosuffix --units b -o), "vg_name,vg_size,vg_free") or return;
    print "pool", $id, @$_ for grep $_->[0] eq $storage->{vgname}, map [split], @$rows;
    return 1;
}
sub datasets {
    my $rows = rows_of(8, qw(zfs list -Hp -o), "name,used,available") or return;
    return {map { my ($name, @figures) = split /\t/; ($name, \@figures) } @$rows};
}
## A dataset has the size of its pool, unless a quota leaves it less.
sub print_dataset {
    my ($id, $datasets, $name) = @_;
    my $pool = $name =~ s{/.*}{}r;
    my ($used, $free) = @{$datasets->{$name}};
    $used = $datasets->{$pool}[0] if $free >= 0.99 * $datasets->{$pool}[1];
    print "pool", $id, $pool =~ tr/ /?/r, $used + $free, $free;
}
sub measure_zfs {
    my ($id, $storage) = @_;
    my $datasets = datasets() or return;
    print_dataset($id, $datasets, $storage->{pool}) if $datasets->{$storage->{pool}};
    for my $name (sort keys %$datasets) {
        print_volume($id, "$1", $datasets->{$name}[0]) if $name =~ m{^\Q$storage->{pool}\E/([^/]+)$};
    }
    return 1;
}
## Like df's percentage, the size leaves out the blocks that are reserved for root.
sub measure_directory {
    my ($id, $path) = @_;
    my $rows = rows_of(2, "df", "-B1", "--output=fstype,used,avail,source", $path) or return;
    my ($type, $used, $free, $source) = split " ", $rows->[-1], 4;
    my $datasets = $type eq "zfs" && datasets();
    $free = 0 if $free < 0;
    if ($datasets and $datasets->{$source}) { print_dataset($id, $datasets, $source) }
    else { print "pool", $id, ($source =~ m{/} ? $source : $path) =~ tr/ /?/r, $used + $free, $free }
    return 1;
}
sub measure_files {
    my ($id, $storage) = @_;
    my $root = $storage->{path} // "/mnt/pve/$id";
    my $is_local = $storage->{type} =~ /^(dir|btrfs)$/;
    my $mount = !$is_local || is_on($storage->{is_mountpoint}) ? $root : $storage->{is_mountpoint};
    return 1 if $mount =~ m{^(/.*?)/*$} and index($mounts, " $1 ") < 0;
    measure_directory($id, $root) or return;
    return 1 if not $is_local or is_on($storage->{shared});
    my $images = "$root/" . ($storage->{"content-dirs"} =~ /images=([^,]+)/ ? $1 : "images");
    for my $folder (map "$images/$_", names_in($images)) {
        for my $name (names_in($folder)) {
            ## Btrfs keeps each raw image in a subvolume.
            print_volume($id, $name, 512 * (stat _)[12]) if -f "$folder/$name";
            print_volume($id, "$name.raw", 512 * (stat _)[12]) if -f "$folder/$name/disk.raw";
        }
    }
    return 1;
}
## Other types need their own client, so take what pvestatd has published.
sub copy_published {
    my ($id) = @_;
    my @rows = map m{^pve[\w.-]+/\Q$node/$id\E:(\d+):([\d.e+]+):([\d.e+]+)} ? [$1, $2, $3] : (), file_lines("/etc/pve/.rrd");
    my ($row) = sort { $b->[0] <=> $a->[0] } @rows;
    print "pool", $id, $id, map sprintf("%.0f", $_ < 0 ? 0 : $_), $row->[1], $row->[1] - $row->[2] if $row and $row->[1];
    return 1;
}
my %methods = (lvmthin => \&measure_thin, lvm => \&measure_thick, zfspool => \&measure_zfs);
$methods{$_} = \&measure_files for qw(btrfs cephfs cifs dir glusterfs nfs);
$| = 1;
for my $id (sort keys %storages) {
    my $storage = $storages{$id};
    next if is_on($storage->{disable}) or $storage->{nodes} and not grep $_ eq $node, split /[\s,;]+/, $storage->{nodes};
    ($methods{$storage->{type}} // \&copy_published)->($id, $storage) or print "unknown", $id;
}
## The directories for vzdump's temporary copies go by their path.
for my $path ("/var/tmp", map m{^tmpdir:\s*(/[\w./-]*)\s*$}, file_lines("/etc/vzdump.conf")) {
    measure_directory($path, $path) or print "unknown", $path;
}
print "end";
POSIX::_exit(0);
