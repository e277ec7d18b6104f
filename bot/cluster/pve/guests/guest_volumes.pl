## Test the volumes and files of a guest on this node, now and in one of its snapshots. Nothing is activated.
## perl_read() adds its helper functions.
##
## Arguments: VMID SNAPSHOT, which is "current" for none.
## Output: "SECTION KIND STATE KEY VOLUME PLACE" with tabs for each fault, "SECTION hook" if it has one, then "end".
##   guest_volumes.py describes the fields.
## Exit codes: 0 tested; any other if the configuration cannot be read.

use POSIX ();
($,, $ENV{LC_ALL}) = ("\t", "C");
my (undef, $vmid, $snapshot) = @ARGV;
my ($section, $id, %options, %storages, %listings, %hangs) = "current";
my $true = qr/^(|1|on|yes|true)$/i;
for (map file_lines("/etc/pve/local/$_/$vmid.conf"), "qemu-server", "lxc") {
    $section = $1 =~ s/^(pve:)?pending$/current/ir if /^\[(.+)\]/;
    my ($key, $value) = /^([a-z][\w.-]*)\s*[:=]\s*(.*?)\s*$/ or next;
    ## A start applies the pending changes.
    delete @{$options{$section}}{$value =~ /[\w-]+/g} if $key eq "delete";
    $key .= " $value" if $key eq "lxc.mount.entry";
    $options{$section}{$key} = $value;
}
$options{current} or die "cannot read the configuration of guest $vmid\n";
for (file_lines("/etc/pve/storage.cfg")) {
    $storages{$id = $2} = {type => $1} if /^([\w-]+):\s*(\S+)/;
    $storages{$id}{$1} = $2 if /^\s+([\w-]+)\s*(.*?)\s*$/;
}
@{$storages{local}}{"type", "path"} = ("dir", "/var/lib/vz");
sub is_on { defined $_[0] and $_[0] =~ $true }
## What the code prints, or undef if it fails or hangs. It runs without this read's output, which it would hold open.
sub within {
    my ($seconds, $code) = @_;
    my $child = open(my $pipe, "-|") // return;
    unless ($child) { open STDERR, ">", "/dev/null"; $| = 1; $code->(); POSIX::_exit(0) }
    my $text = eval { local ($/, $SIG{ALRM}) = (undef, sub { die }); alarm $seconds; <$pipe> // "" };
    alarm 0;
    return close($pipe) ? $text : undef if defined $text;
    kill "KILL", $child;
    ## Closing the pipe would wait for the child.
    $hangs{$id} = $pipe;
    return;
}
sub listing {
    my @command = @_;
    return $listings{"@command"} //= within(8, sub { exec @command or POSIX::_exit(1) });
}
sub path_state {
    my ($path) = @_;
    my $state = within(2, sub { print stat($path) ? "" : $!{ENOENT} || $!{ENOTDIR} ? "missing" : "unknown" });
    return ($state // "unknown") =~ s/\n//r;
}
## When LVM refuses a new thin volume (LVM 2.03, thin_manip.c: thin_pool_below_threshold), or is about to.
sub pool_state {
    my (undef, $flags, undef, undef, $data, $metadata, $metadata_size, @profiles) = @{$_[0] // []};
    return "pool-failed" if $flags =~ /^.{4}[cC]|^.{8}[FM]/;
    return "unknown" if $metadata eq "";
    my ($profile) = map "--metadataprofile=$_", grep $_, @profiles;
    my $setting = listing("lvmconfig", "--typeconfig", "full", $profile // (), "activation/thin_pool_autoextend_threshold");
    my $threshold = $setting =~ /=(\d\d?)$/ ? $1 : 100;
    my $metadata_limit = $metadata_size > 16 << 20 ? 100 - 100 * (4 << 20) / $metadata_size : 75;
    return "data-full" if $flags =~ /^.{8}D/ or $data >= 100;
    return "metadata-full" if $metadata >= $metadata_limit - 0.01;
    return "over-threshold" if $data > $threshold or $metadata > $threshold;
    return "low-metadata" if $metadata >= 95 or $metadata >= $metadata_limit - 1 or $metadata >= $threshold - 1;
    return $data >= $threshold - 1 ? "low-space" : "";
}
sub test_lvm {
    my ($storage, $name, $saved) = @_;
    my $fields = "lv_name,lv_attr,lv_size,vg_free,data_percent,metadata_percent,lv_metadata_size,lv_profile,vg_profile";
    my $place = "$storage->{vgname}/$name";
    my $rows = listing(qw(lvs --noheadings --nosuffix --units b --separator : -o), $fields, $storage->{vgname});
    return $place, "unknown" unless defined $rows;
    my %volumes = map { ($_->[0], $_) } map [split /:/], split " ", $rows;
    my $copy = $volumes{$name =~ s/^(.+?)([.]qcow2)?$/snap_$1_$saved$2/r};
    my @states = ($volumes{$name} ? () : "missing", $saved && !$copy ? "no-snapshot" : ());
    return $place, @states, pool_state($volumes{$storage->{thinpool}}) if $storage->{type} eq "lvmthin";
    return $place, @states, $copy && is_on($storage->{saferemove}) && $copy->[3] < $copy->[2] ? "no-room" : ();
}
sub test_file {
    my ($storage, $root, $name, $saved) = @_;
    my ($content, $file) = $name =~ m{^(iso|snippets)/(.+)} ? ($1, $2) : $name =~ m{(\d+/[^/]+)$} ? ("images", $1) : return;
    return $root, "no-storage" if $content eq "iso" and ($storage->{content} // "iso") !~ /iso/;
    my ($folder) = ($storage->{"content-dirs"} =~ /$content=([^,]+)/, $content =~ s{iso}{template/iso}r);
    my $is_subvolume = $storage->{type} eq "btrfs" && $content eq "images" && $file =~ /[.](raw|subvol)$/;
    my $path = "$root/$folder/" . ($is_subvolume ? $file =~ s/[.]raw$//r : $file);
    my $state = path_state($path);
    my $mount = $storage->{type} !~ /^(dir|btrfs)$/ || is_on($storage->{is_mountpoint}) ? $root : $storage->{is_mountpoint};
    $state = "unknown" if $state and $mount =~ m{^(/.*?)/*$} and index("@{[file_lines(q(/proc/mounts))]}", " $1 ") < 0;
    return $path, $state if $state eq "unknown" or not $saved;
    my $copy = "";
    if ($is_subvolume or is_on($storage->{"snapshot-as-volume-chain"})) {
        $copy = path_state($is_subvolume ? "$path\@$saved" : $path =~ s{([^/]+)$}{snap-$saved-$1}r);
    } else {
        my $names = listing(qw(qemu-img snapshot -l -U), $path);
        $copy = $state || (defined $names ? "missing" : "unlisted") if $names !~ /^\d+\s+\Q$saved\E\s/m;
    }
    my $is_low = listing("stat", "-f", "-c", "%f %S", $root) =~ /^(\d+) (\d+)/ && $1 * $2 < 64 << 20;
    return $path, $state, $copy =~ s/missing/no-snapshot/r, $is_low ? "low-space" : ();
}
## Where the volume is, and its faults. $saved names a snapshot that it must have.
sub test_volume {
    my ($volume, $saved) = @_;
    ($id, my $name) = split /:/, $volume, 2;
    my $storage = $storages{$id};
    return $id, "no-storage" if not $storage or is_on($storage->{disable});
    return $id, "unknown" if $hangs{$id};
    my ($type, $pool, $own_name) = ($storage->{type}, $storage->{pool}, $name =~ s{.*/}{}r);
    return test_lvm($storage, $own_name, $saved) if $type =~ /^lvm(thin)?$/;
    if ($type =~ /^(btrfs|cephfs|cifs|dir|glusterfs|nfs)$/) {
        return test_file($storage, $storage->{path} // "/mnt/pve/$id", $name, $saved);
    }
    if ($type eq "zfspool") {
        my $names = listing(qw(zfs list -H -o name -d 1), $pool) // return $pool, "unknown";
        return "$pool/$own_name", $names =~ m{/\Q$own_name\E$}m ? () : "missing";
    }
    return if $type ne "rbd" or $storage->{monhost} or not $saved;
    my $image = join "/", $pool // "rbd", $storage->{namespace} // (), $own_name;
    my $names = listing(qw(rbd snap ls --format json), $image) // return $image, "unlisted";
    return $image, $names =~ /"name":\s*"\Q$saved\E"/ ? () : "no-snapshot";
}
## The kind of what an option names, then each volume or path. A start regenerates a cloud-init image.
sub needs_of {
    my ($key, $value) = @_;
    return "file", $value =~ /([\w.-]+:[^,]+)/g if $key =~ /^(hookscript|cicustom|vmstate)$/;
    if ($key =~ /^lxc.mount.entry/) {
        my ($source, undef, undef, $flags) = split " ", $value;
        return if ",$flags," !~ /,r?bind,/ or ",$flags," =~ /,optional,/;
        return "path", grep m{^/(?!proc/|var/lib/lxc/|usr/lib/)}, $source =~ s/\\040/ /gr;
    }
    return unless $key =~ /^(rootfs|(mp|dev|ide|sata|scsi|virtio|efidisk|tpmstate|serial|parallel)\d+)$/;
    my ($volume) = $value =~ /(?:^|,)(?:(?:volume|file|path)=)?([^,=]+)(?:,|$)/;
    return "path", $volume if $volume =~ m{^/};
    return if $volume !~ m{^[\w.-]+:(?!//|[\d.]+$)} or $volume =~ /vm-\d+-cloudinit/;
    return $value =~ /media=cdrom/ ? "file" : "disk", $volume;
}
for my $name ("current", grep $_ ne "current", $snapshot) {
    my $settings = $options{$name} // {};
    print $name, "hook" if grep /^(hookscript|lxc[.]hook[.]pre-(start|mount))$/, keys %$settings;
    delete $settings->{cicustom} unless grep /:\S*vm-\d+-cloudinit/, values %$settings;
    for my $key (sort keys %$settings) {
        my ($kind, @volumes) = needs_of($key, $settings->{$key});
        ## The shared start checks test the current host paths.
        next if $kind eq "path" and $name eq "current";
        ## A container's backup leaves some mount points out of its temporary snapshot.
        my $saved = $kind eq "disk" && $name ne "current" && "$name $key" !~ /^vzdump mp/ ? $name : "";
        for my $volume (@volumes) {
            my ($place, @states) = $kind eq "path" ? ($volume, path_state($id = $volume)) : test_volume($volume, $saved);
            ## A rollback or deletion begins by activating the storage of the saved RAM, like that of a disk.
            $kind = "disk" if $key eq "vmstate" and grep /^(no-storage|unknown)$/, @states;
            print $name, $kind, $_, $key =~ s/ .*//r, map tr/\0-\37\177/?/r, $volume, $place for grep $_, @states;
        }
    }
}
print "end";
close STDOUT;
POSIX::_exit(0);
