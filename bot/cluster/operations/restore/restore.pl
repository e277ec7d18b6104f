## Restore a backup under an unused VMID, through the API method behind `qmrestore` and `pct restore`.
##
## Those tools write the backup's config unlocked, and their options cannot remove a setting. So this script filters
## each config before Proxmox writes it, and keeps the lock "create" until the guest is complete.
## Follows qemu-server 8.0.6 to 9.2.26 (API2/Qemu.pm: create_vm; QemuServer.pm: restore_vma_archive and
## restore_proxmox_backup_archive) and pve-container 5.2 to 6.1.30 (API2/LXC.pm: create_vm; LXC/Create.pm).
##
## restore.sh puts it in single quotes, so the code must have none.
##
## Arguments: qemu|lxc VMID ARCHIVE STORAGE copy|return STOP_FILE
## Output: the task's log, and a container's progress. After a failure, the last lines say whether anything is left.
## Exit codes: 0 the guest is complete and unlocked; 1 it is not.
##
use strict;
use warnings;
use POSIX ();

my ($kind, $vmid, $archive, $storage, $mode, $stop_file) = @ARGV;
my ($is_vm, $is_copy) = ($kind eq "qemu", $mode eq "copy");
my ($api, $class) = $is_vm ? qw(PVE::API2::Qemu PVE::QemuConfig) : qw(PVE::API2::LXC PVE::LXC::Config);
my $firewall = "/etc/pve/firewall/$vmid.fw";
my $root = "/var/lib/lxc/$vmid/rootfs";
my $earlier_firewall = "$firewall.before-restore";
my (%earlier_volumes, $is_reserved, $is_stopped);
$| = 1;

for my $module (qw(PVE::RPCEnvironment PVE::INotify PVE::Storage PVE::Tools), $api) {
    require($module =~ s{::}{/}gr . ".pm");
}
PVE::RPCEnvironment->setup_default_cli_env();
my ($write_config, $destroy_config) = map { $class->can($_) } qw(write_config destroy_config);
## The task is another process, so it notes the volumes that it creates in a nameless file.
open(my $created, "+>>", undef) or die "cannot create a temporary file: $!\n";

sub list_volumes {
    my $listed = PVE::Storage::vdisk_list(PVE::Storage::config(), $storage, $vmid);
    return grep { !$earlier_volumes{$_} } map { $_->{volid} } @{ $listed->{$storage} };
}

sub list_created {
    seek($created, 0, 0);
    return map { s/\n//r } <$created>;
}

sub is_shared {
    my ($line) = @_;
    return 1 if $line =~ m{^(?:@SHARED_OPTION@)};
    return 0 if $line !~ m{^(?:@DISK_OPTION@)};
    my ($volume) = $line =~ m{[ ,=](\Q$storage\E:(?:$vmid/)?(?:vm|base)-$vmid-[^,]+)};
    return !$volume || $earlier_volumes{$volume};
}

sub isolate {
    my ($conf) = @_;
    my @lost;
    for my $key (sort grep { !ref $conf->{$_} && defined $conf->{$_} } keys %$conf) {
        if (is_shared("$key: $conf->{$key}")) {
            push @lost, "$key: " . delete $conf->{$key};
        } elsif ($key =~ /^net\d+$/) {
            $conf->{$key} = join ",", (grep { !/^link_down=/ } split /,/, $conf->{$key}), "link_down=1";
        }
    }
    if (my $raw = $conf->{lxc}) {
        push @lost, grep { is_shared($_) } map { "$_->[0]: $_->[1]" } @$raw;
        $conf->{lxc} = [grep { !is_shared("$_->[0]: $_->[1]") } @$raw];
    }
    return if !@lost;
    my $note = join "\n", "@NOTES_HEADING@", "", map { "    $_" } @lost;
    $conf->{description} = join "\n\n", grep { length } $conf->{description}, $note;
}

sub clean_config {
    my %conf = %{ $_[0] };
    delete @conf{ grep { /^unused\d+$/ } keys %conf };
    isolate(\%conf) if $is_copy;
    return \%conf;
}

## After a power cut, `qm destroy` and `pct destroy` then remove the new volumes, and none of an earlier guest.
sub attach_created {
    my ($conf) = @_;
    my %is_used = map { $_ => 1 } map { split /[,=]/ } grep { defined } values %$conf;
    my @unused = grep { !$is_used{$_} } list_created();
    $conf->{"unused$_"} = $unused[$_] for 0 .. $#unused;
}

## tar only fills the page cache. If a thin or sparse volume then has no room, neither tar nor umount reports it.
sub flush_files {
    open(my $mounts, "<", "/proc/mounts") or die "cannot read /proc/mounts: $!\n";
    for my $path (grep { m{^\Q$root\E(/|$)} } map { (split)[1] =~ s/\\([0-7]{3})/chr oct $1/ger } <$mounts>) {
        system("sync", "-f", $path) == 0 or die "cannot write the files to $storage, which may be full\n";
    }
}

sub replace {
    my ($name, $code) = @_;
    no strict "refs";
    no warnings "redefine";
    *$name = $code;
}

sub intercept_proxmox {
    replace("${class}::write_config", sub {
        my ($self, $id, $conf) = @_;
        my $locked = clean_config({ %$conf, lock => "create" });
        attach_created($locked);
        $write_config->($self, $id, $locked);
        ## Version 9.3 reads the new guest's identity back from the argument (AbstractConfig.pm: create_and_lock_config).
        $conf->{meta} = $locked->{meta} if defined $locked->{meta};
        $is_reserved = 1;
    });
    ## The VMID stays taken until `clean_up` is done, so that whatever has it by then is this restore's.
    replace("${class}::destroy_config", sub { });
    my $allocate = \&PVE::Storage::vdisk_alloc;
    replace("PVE::Storage::vdisk_alloc", sub {
        my $volume = $allocate->(@_);
        syswrite($created, "$volume\n");
        $class->write_config($vmid, $class->load_config($vmid));
        return $volume;
    });
    my $merge_config = \&PVE::LXC::Create::restore_configuration;
    replace("PVE::LXC::Create::restore_configuration", sub {
        flush_files();
        $merge_config->(@_);
    });
    ## It would attach an earlier guest's volumes as unused disks, which are deleted together with the VM.
    replace("PVE::QemuServer::rescan", sub { });
    ## It would add a second address to the original's name in DNS (pve-network, SDN/Vnets.pm).
    replace("PVE::Network::SDN::Vnets::add_next_free_cidr", sub { }) if $is_copy;
}

## Neither tar nor proxmox-backup-client prints its progress.
sub print_progress {
    my ($task) = @_;
    my $written = 0;
    for my $pid (split " ", `pgrep -s $task "^(tar|proxmox-backup)"`) {
        open(my $io, "<", "/proc/$pid/io") or next;
        my ($bytes) = join("", <$io>) =~ /^wchar: (\d+)/m;
        $written = $bytes if ($bytes // 0) > $written;
    }
    printf "extracted %d MiB\n", $written >> 20 if $written >> 20;
}

## Proxmox takes a signal during its early checks for a failure of those, and goes on. So the signal is repeated.
sub watch_task {
    my ($parent) = @_;
    my $signal_at = 0;
    for (my $second = 1; getppid() == $parent; $second++) {
        sleep 1;
        my $must_signal = -e $stop_file && $second >= $signal_at;
        my $must_print = !$is_vm && $second % @PROGRESS_S@ == 0;
        next if !$must_signal && !$must_print;
        my ($task) = `pgrep -P $parent -f "^task UPID:"` =~ /(\d+)/ or next;
        print_progress($task) if $must_print;
        next if !$must_signal;
        kill "TERM", -$task;
        $signal_at = $second + @SIGNAL_AGAIN_S@;
    }
}

sub restore {
    ## With `lock`, even a Proxmox that wrote the config in another way would leave the guest locked.
    my %options = (node => PVE::INotify::nodename(), vmid => $vmid, storage => $storage, lock => "create");
    %options = (%options, $is_vm ? (archive => $archive) : (ostemplate => $archive, restore => 1));
    $options{unique} = 1 if $is_copy;
    my ($upid) = $api->create_vm(\%options);
    my $status = PVE::Tools::upid_read_status($upid);
    die "$status\n" if $status !~ /^(OK|WARNINGS: \d+)$/;
}

sub unlock {
    my $conf = clean_config($class->load_config($vmid));
    delete $conf->{lock};
    $write_config->($class, $vmid, $conf);
}

sub put_firewall_back {
    rename($earlier_firewall, $firewall) or die "cannot rename $earlier_firewall: $!\n";
}

## Proxmox VE 8 keeps a failed VM's config, and no version cleans up after a killed task.
sub clean_up {
    my ($had_firewall) = @_;
    if (!$is_vm && system("mountpoint", "-q", $root) == 0) {
        system("umount", "-R", $root) == 0 or die "$root is still mounted\n";
    }
    my %is_created = map { $_ => 1 } list_created();
    for my $volume (grep { $is_created{$_} } list_volumes()) {
        eval { PVE::Storage::vdisk_free(PVE::Storage::config(), $volume); 1 } or print $@;
    }
    unlink $firewall if !$had_firewall;
    my @left = list_volumes();
    die "cannot remove @left\n" if @left;
    $destroy_config->($class, $vmid);
}

$SIG{TERM} = $SIG{INT} = sub { $is_stopped = 1 };
my $parent = $$;
my $watcher = fork() // die "cannot fork: $!\n";
if (!$watcher) {
    watch_task($parent);
    POSIX::_exit(0);
}

## Proxmox overwrites an earlier guest's rules, and version 8 deletes them if a container's restore fails.
my ($had_firewall, $must_put_back);
my $is_restored = eval {
    %earlier_volumes = map { $_ => 1 } list_volumes();
    $had_firewall = -e $firewall;
    PVE::Tools::file_copy($firewall, $earlier_firewall) if $had_firewall;
    $must_put_back = $had_firewall;
    intercept_proxmox();
    die "stopped before it began\n" if $is_stopped || -e $stop_file;
    restore();
    if ($must_put_back) {
        put_firewall_back();
        $must_put_back = 0;
        print "kept the existing firewall rules in $firewall\n";
    }
    $class->lock_config($vmid, \&unlock);
    1;
};
my $error = $@ =~ s/\s+$//r;
kill "KILL", $watcher;
waitpid($watcher, 0);
$is_stopped = 1 if unlink $stop_file;
exit 0 if $is_restored;

eval { put_firewall_back(); 1 } or print "left behind: $@" if $must_put_back;
if (!$is_reserved || eval { $class->lock_config($vmid, sub { clean_up($had_firewall) }); 1 }) {
    print "nothing of this restore is left\n";
} else {
    print "left behind: guest $vmid, incomplete: $@";
}
print "@STOPPED_MARK@\n" if $is_stopped;
print STDERR "ERROR: $error\n";
exit 1;
