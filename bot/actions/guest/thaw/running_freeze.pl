## Part of guest_agent.pl: finish if an operation may be between its freeze and its thaw. A lock in the VM's
## configuration proves nothing, because a killed task leaves it behind. So only live processes count.
## These are all callers of guest_fs_freeze in qemu-server 9.2.26 and pve-guest-common 6.0.16.
##
## Arguments: those of that script.
## Output: backup, snapshot, clone, replication or import.
## Exit codes: 0, unless the tasks or the locks cannot be read.
sub lines_or_die { open my $file, "<", $_[0] or die "cannot read $_[0]: $!\n"; chomp(my @lines = <$file>); return @lines }
## /proc/locks can omit a lock, such as one whose first holder has exited. So try to share it, with LOCK_SH | LOCK_NB.
sub is_locked { open my $file, "<", $_[0] or return; return !flock $file, 5 }
sub lock_holders {
    my ($device, $inode) = stat $_[0] or return;
    my $file = sprintf "%02x:%02x:%d", $device >> 8 & 0xfff, $device & 0xff | $device >> 12 & 0xfff00, $inode;
    return map /^\d+: FLOCK +\w+ +\w+ +(-?\d+) $file /, lines_or_die("/proc/locks");
}
## vzdump takes its guests in turn, and needs a freeze only until QEMU's backup job has started. It can then run for
## hours with a VM that it failed to thaw (VZDump/QemuServer.pm: archive_pbs, archive_vma, archive_external).
sub backup_needs_freeze {
    my $needs_freeze;
    for (lines_or_die($_[0])) {
        $needs_freeze = $1 == $vmid if /^INFO: Starting Backup of VM (\d+) /;
        $needs_freeze = 0 if /^INFO: (issuing guest-agent .fs-thaw. command|started backup task |Finished Backup of VM )/;
        $needs_freeze = 0 if /^ERROR: Backup of VM \d+ failed/;
    }
    return $needs_freeze;
}
sub finish_if_needed {
    my %is_stopping;
    for (-e "@TASKS@/active" ? lines_or_die("@TASKS@/active") : ()) {
        my ($upid, $pid, $since, $folder, $type, $id) = /^(UPID:[^:]+:(\w+):(\w+):\w+(\w):([^:]+):([^:]*):\S+)/ or next;
        next unless $id eq $vmid or $type eq "vzdump" && $id eq "";
        ## The file can list a task that has died (pve-common 9.2.15, RESTEnvironment.pm: active_workers).
        my ($stat) = file_lines("/proc/" . hex($pid) . "/stat");
        my ($state, $started) = (split " ", $stat =~ s/.*\) //r)[0, 19];
        next if !$stat or $state eq "Z" or $started != hex $since;
        finish("backup") if $type eq "vzdump" and backup_needs_freeze("@TASKS@/$folder/$upid");
        finish("snapshot") if $type eq "qmsnapshot";
        finish("clone") if $type eq "qmclone";
        $is_stopping{hex $pid} = 1 if $type =~ /^qm(shutdown|reboot|stop)$/;
    }
    ## A replication has no task. A migration takes the same lock, and replicates too (Replication.pm: run_replication).
    finish("replication") if is_locked("/var/lock/pve-manager/pve-migrate-$vmid");
    ## An import of one of its disks is a task of the other VM (API2/Qemu.pm: $import_from_volid). A shutdown holds the
    ## same lock while it waits for the guest, which it may do because of the freeze.
    my $lock = "/var/lock/qemu-server/lock-$vmid.conf";
    finish("import") if is_locked($lock) and not grep $is_stopping{$_}, lock_holders($lock);
}
finish_if_needed();
