## Summarize the kernel's faults and OOM kills, and the present state of the devices that they name. Both PERL_READ and
## PERL_READ_0_6 are built from this file.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: one record per line, then "end". "failed" marks a failed query, and "partial" a limit that was reached.
## Exit codes: 0, unless journalctl cannot be started.

## Return whether a limit was reached, then the newest lines in their order. With --since, journalctl 252 needs
## --reverse to return the newest.
sub journal {
    my $limit = shift;
    my @command = (qw(journalctl -k -b --no-pager --all --output=short-unix --reverse), "--lines=$limit", @_);
    my $pid = open my $pipe, "-|", @command or die "journalctl: $!\n";
    my ($total, @lines);
    while (my $line = <$pipe>) {
        next unless $line =~ /^\d/;
        $total++;
        next if $line =~ m~^\S+ \S+ kernel: (?:@NOISE@)~;
        chomp $line;
        unshift @lines, $line;
        if (@lines >= 10000) { kill "TERM", $pid; close $pipe; return 1, @lines }
    }
    close $pipe or print "failed";
    return $total >= $limit, @lines;
}
## A firmware error spans several lines. Append the part and the device to the line with its severity.
sub join_firmware_records {
    my $header;
    for (@_) {
        my ($detail) = /Hardware Error.: +(.*)/ or next;
        $header = \$_ if $detail =~ /^event severity/;
        $$header .= "; $detail" if $header and $detail =~ /^(section_type|device_id):/;
    }
}
my (%count, %latest, $is_partial, @severe_kills, @other_kills);
sub count_faults {
    my ($record, $wanted, @lines) = @_;
    for my $line (@lines) {
        local ($_) = $line =~ /^\S+ \S+ kernel: (.*)/ or next;
        next if m~@REFUSED_COMMAND@~;
        ## Normalize the details that vary, so that repetitions count as one fault.
        @VOLATILE@;
        my ($fault) = /$wanted/ or next;
        if (not $count{$record}{$fault} and keys %{$count{$record}} >= 100) { $is_partial = 1; next }
        $count{$record}{$fault}++;
        $latest{$record}{$fault} = substr $line, 0, 300;
    }
}
sub value_of { return join "", file_lines($_[0]) }

my $uptime = value_of("/proc/uptime");
print "now", $^T, $uptime;
## Errors and warnings have a limit each. A corrected machine check is logged as information, so it is looked up by
## text.
my $machine_check = "MESSAGE=mce: [Hardware Error]: Machine check events logged";
for my $filter ("--priority=err", "--priority=warning..warning", $machine_check) {
    my ($is_cut, @lines) = journal(50000, "--since=-@HOURS@h", $filter);
    $is_partial ||= $is_cut;
    join_firmware_records(@lines);
    count_faults("fault", qr~^(@WANTED@)~, @lines);
    for (grep /^\S+ \S+ kernel: (Memory cgroup out|Out) of memory.*: Killed process/, @lines) {
        if (/kernel: Out|[(]kvm[)]/) { push @severe_kills, $_ } else { push @other_kills, $_ }
    }
}
## AppArmor can flood the notices. That leaves no gap, because sysfs has the count of every mounted file system.
my (undef, @notices) = journal(1000, "--since=-@HOURS@h", "--priority=notice..notice");
count_faults("fault", qr~^(@EXT4_UNREPAIRED@)~, @notices);

## The boot has its own query, so that later messages cannot displace it.
my $booted = int($^T - $uptime);
my $window_start = $^T - @HOURS@ * 3600;
if ($booted < $window_start) {
    my %earlier;
    for my $until (grep $_ <= $window_start, $booted + 300, $window_start) {
        my (undef, @lines) = journal(2000, "--until=@" . $until, "--priority=warning");
        $earlier{$_} = 1 for @lines;
    }
    count_faults("earlier", qr~^(@LASTING@)~, sort keys %earlier);
}
print "partial" if $is_partial;
for my $record (sort keys %count) {
    print $record, $count{$record}{$_}, $latest{$record}{$_} for sort keys %{$count{$record}};
}
for my $kills (\@other_kills, \@severe_kills) {
    my @recent = last_of(@MAX_KILLS@, @$kills) or next;
    print "kill", substr $_, 0, 160 for @recent;
    my ($from, $to) = map /^(\d+)/, @recent[0, -1];
    print "kills", $from, $to, $kills == \@severe_kills ? scalar @$kills : 0;
    ## The cgroup of a killed process is logged as information, so it is looked up by time.
    my (undef, @around) = journal(10000, "--since=@" . ($from - 10), "--until=@" . ($to + 1));
    print "victim", $_ for last_of(@MAX_KILLS@, grep /^\S+ \S+ kernel: oom-kill:/, @around);
}

print "tainted", 0 + value_of("/proc/sys/kernel/tainted");
print "md", $_ for grep /^md| blocks|recovery|resync/, file_lines("/proc/mdstat");
my %mentioned = map { $_ => 1 } map /\w(?:[\w.:-]*\w)?/g, map values %$_, values %latest;
for my $device (names_in("/sys/fs/ext4")) {
    my $errors = value_of("/sys/fs/ext4/$device/errors_count");
    next unless length $errors and $errors || $mentioned{$device};
    print "ext4", $device, $errors, 0 + value_of("/sys/fs/ext4/$device/last_error_time");
    $mentioned{$device} = 1;
}
for my $device (sort keys %mentioned) {
    print "name", $device, value_of("/sys/block/$device/dm/name") if $device =~ /^dm-\d+$/;
    print "name", $device, $1 if value_of("/sys/block/$device/loop/backing_file") =~ m~/(vm-\d+-[\w.-]+)(/disk.raw)?$~;
    if (my ($id) = $device =~ /^rbd(\d+)$/) {
        my $is_snapshot = value_of("/sys/bus/rbd/devices/$id/current_snap") =~ /\w/;
        print "name", $device, value_of("/sys/bus/rbd/devices/$id/name") unless $is_snapshot;
    }
    print "working", $device if value_of("/sys/class/nvme/$device/state") eq "live"
        or nic_works($device);
    print "bound", $device if -e "/sys/bus/pci/devices/$device/driver";
}
if (%count) {
    print "ata", $_ for glob "/sys/class/ata_port/*/device/host*/target*/*/block/*";
    for my $map (glob "/sys/block/dm-*") {
        print "paths", names_in("$map/slaves") if grep /^mpath-/, file_lines("$map/dm/uuid");
    }
}
print "end";

## igc detaches a dead NIC and leaves its operstate up, but a detached device has no speed. Reading the speed takes the
## RTNL lock, which a hung driver can hold, so only lost NICs are asked.
sub nic_works {
    my ($device) = @_;
    return 0 unless grep / \Q$device\E: (?:PCIe link lost|Adapter removed)/, map keys %$_, values %latest;
    for my $name ($device, names_in("/sys/bus/pci/devices/$device/net")) {
        return 1 if value_of("/sys/class/net/$name/operstate") eq "up" and length value_of("/sys/class/net/$name/speed");
    }
    return 0;
}
