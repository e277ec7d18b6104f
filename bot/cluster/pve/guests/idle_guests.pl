## List the guests with `onboot` that do not run. This continues guest_exits.pl, whose variables and functions it uses.
##
## Arguments: none.
## Output: "booted TIME", then "idle VMID ENDED IS_LOCKED IS_LEFT_OFF" for each. ENDED is its last exit in this boot
##   that neither a backup nor a slow shutdown explains, or 0. guest_exits.py describes the flags.
## Exit codes: as guest_exits.pl.

my (%is_locked, %is_vm, %ended, @backups, $has_startall_failed);
for my $folder ("qemu-server", "lxc") {
    for my $id (map /^(\d+)[.]conf$/, names_in("/etc/pve/local/$folder")) {
        next if -d "/sys/fs/cgroup/lxc/$id/ns" || -d "/sys/fs/cgroup/qemu.slice/$id.scope";
        my $config = join "\n", file_lines("/etc/pve/local/$folder/$id.conf");
        $config =~ s/^\[.*//ms;
        next if $config !~ /^onboot: *(1|on|yes|true) *$/m;
        $is_locked{$id} = $config =~ /^lock:/m ? 1 : 0;
        $is_vm{$id} = $folder ne "lxc";
    }
}
## Before the oldest task of a rotated index, the cause of an exit is unknown.
my ($history_start) = (map(/^UPID:(?:[^:]*:){3}(\w{8}):/ ? hex $1 : (), file_lines("@TASKS@/index.1")), 0);
for (map file_lines("@TASKS@/$_"), %is_locked ? qw(index.1 index active) : ()) {
    my ($started, $type, $id, $finished, $status) =
        /^UPID:(?:[^:]*:){3}(\w{8}):(vzdump|startall):(\d*):\S*(?: [01]\b)?(?: (\w{8}) (\S+))?/ or next;
    push @backups, { id => $id, from => hex $started, to => hex($finished // "FFFFFFFF") } if $type eq "vzdump";
    $has_startall_failed = 1 if $type eq "startall" and hex $started >= $booted and ($status // "OK") !~ /^(OK|WARNINGS:)/;
}
sub is_excused {
    my ($id, $at) = @_;
    return 1 if $at < $history_start;
    ## A backup of a stopped VM starts and ends QEMU.
    for my $backup (grep { $is_vm{$id} and $_->{id} eq $id || $_->{id} eq "" } @backups) {
        return 1 if $backup->{from} <= $at and $at <= $backup->{to} + @EXIT_LAG_S@;
    }
    ## A guest may still go down after its shutdown task has timed out.
    for my $task (grep { $_->{has_failed} && $_->{type} =~ /stop|shutdown/ } tasks_of($id)) {
        return 1 if $task->{from} <= $at and $at <= $task->{to} + @SLOW_SHUTDOWN_S@;
    }
    return 0;
}
my @messages = map { $is_vm{$_} ? "Starting cleanup for $_" : "pve-container\@$_.service: Deactivated successfully." }
    sort keys %is_locked;
for (@messages ? journal(qw(--reverse --lines=2000), map "MESSAGE=$_", @messages) : ()) {
    my ($at, $id) = /^(\d+).* (?:pve-container[@]|Starting cleanup for )(\d+)/ or next;
    $ended{$id} //= $at unless is_excused($id, $at);
}
sub is_left_off {
    my ($id) = @_;
    my $task = (tasks_of($id))[-1] or return 0;
    return 1 if $has_startall_failed and $task->{to} < $booted;
    return 0 unless $task->{has_failed} and $task->{type} =~ /reboot|igrate/;
    return ($ended{$id} // 0) >= $task->{from} ? 1 : 0;
}
print "booted", $booted;
print "idle", $_, $ended{$_} // 0, $is_locked{$_}, is_left_off($_) for sort keys %is_locked;
