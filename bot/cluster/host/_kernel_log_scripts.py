"""The scripts that summarize the kernel log on a node."""

from functools import partial

from bot.cluster.host import _kernel_messages as messages
from bot.cluster.parsing._perl_read import perl_read

HOURS = 24
MAX_KILLS = 20  # of VMs or by the host, and as many others

# --lines bounds the cost of a flood, which --grep would not. Errors and warnings have a limit each. A corrected machine
# check and the cgroup of a killed process are logged as information, so they are looked up by text and by time.
RELEASED_SCRIPT = (
    r"""log() { journalctl -k -b --no-pager --all --output=short-unix --lines=10000 "$@" || echo failed; echo end; }
echo "now $(date +%s) $(cat /proc/uptime)"
found=$({ log @SINCE@ --priority=err; log @SINCE@ --priority=warning..warning
  log @SINCE@ 'MESSAGE=mce: [Hardware Error]: Machine check events logged'; } | awk '
/^failed$/ { print }
/^end$/ { if (lines >= 10000) print "partial"; lines = 0 }
!/^[0-9]/ { next }
{ lines++; text = $0 }
!sub(/^[^ ]+ [^ ]+ kernel: /, "", text) || /critical target error.*(DISCARD|WRITE_ZEROES)/ { next }
text ~ /^(Memory cgroup out|Out) of memory.*: Killed process/ {
  k = text ~ /^Out|[(]kvm[)]/; kill[k, kills[k]++ % 20] = $0; next }
{ @VOLATILE@ }
match(text, "^(@WANTED@)") { key = substr(text, 1, RLENGTH)
  if (!(key in count) && ++keys > 100) { if (keys == 101) print "partial"; next }
  count[key]++; last[key] = $0 }
END { for (key in count) print "fault", count[key], substr(last[key], 1, 300)
  for (k = 0; k < 2; k++) if (kills[k]) { from = ""
    for (i = kills[k] > 20 ? kills[k] - 20 : 0; i < kills[k]; i++) {
      print "kill", substr(kill[k, i % 20], 1, 160); split(kill[k, i % 20], at, "."); if (from == "") from = at[1] }
    print "kills", from, at[1], k ? kills[k] : 0 } }') || exit
printf '%s\n' "$found"
printf '%s\n' "$found" | while read -r word from to _; do
  [ "$word" = kills ] && log --since="@$((from - 10))" --until="@$((to + 1))" |
    grep -a '^[0-9.]* [^ ]* kernel: oom-kill:' | tail -n 20 | sed 's/^/victim /'
done
case $found in *fault*)
  for disk in /sys/class/ata_port/*/device/host*/target*/*/block/*; do [ -e "$disk" ] && echo "ata $disk"; done
  for map in $(grep -ls ^mpath- /sys/block/dm-*/dm/uuid); do echo paths $(ls "${map%/dm/uuid}/slaves"); done
  for dm in $(printf '%s\n' "$found" | grep -aoE 'dm-[0-9]+' | sort -u); do
    echo "name $dm $(cat "/sys/block/$dm/dm/name" 2>/dev/null)"
  done
esac
echo end"""
    .replace("@SINCE@", f"--since=-{HOURS}h")
    .replace("@VOLATILE@", "; ".join(f'sub("{old}", "{new}", text)' for old, new in messages.RELEASED_VOLATILE))
    .replace("@WANTED@", messages.RELEASED_WANTED)
)  # fmt: skip

_PERL_SCRIPT = r"""
# Return whether a limit was reached, then the newest lines in their order. With --since, journalctl 252 needs
# --reverse to return the newest.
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
# AppArmor can flood the notices. That leaves no gap, because sysfs has the count of every mounted file system.
my (undef, @notices) = journal(1000, "--since=-@HOURS@h", "--priority=notice..notice");
count_faults("fault", qr~^(@EXT4_UNREPAIRED@)~, @notices);

# The boot has its own query, so that later messages cannot displace it.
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
        or @NIC_WORKS@;
    print "bound", $device if -e "/sys/bus/pci/devices/$device/driver";
}
if (%count) {
    print "ata", $_ for glob "/sys/class/ata_port/*/device/host*/target*/*/block/*";
    for my $map (glob "/sys/block/dm-*") {
        print "paths", names_in("$map/slaves") if grep /^mpath-/, file_lines("$map/dm/uuid");
    }
}
print "end";
"""
# igc detaches a dead NIC and leaves its operstate up, but a detached device has no speed. Reading the speed takes the
# RTNL lock, which a hung driver can hold, so only lost NICs are asked.
_NIC_WORKS = r"""
sub nic_works {
    my ($device) = @_;
    return 0 unless grep / \Q$device\E: (?:PCIe link lost|Adapter removed)/, map keys %$_, values %latest;
    for my $name ($device, names_in("/sys/bus/pci/devices/$device/net")) {
        return 1 if value_of("/sys/class/net/$name/operstate") eq "up" and length value_of("/sys/class/net/$name/speed");
    }
    return 0;
}"""
_build_read = partial(
    perl_read,
    "kernel-log",
    HOURS=HOURS,
    MAX_KILLS=MAX_KILLS,
    VOLATILE="; ".join(f"s~{old}~{new}~" for old, new in messages.VOLATILE),
    NOISE=messages.NOISE,
    REFUSED_COMMAND=messages.REFUSED_COMMAND,
    WANTED=messages.WANTED,
    EXT4_UNREPAIRED=messages.EXT4_UNREPAIRED,
)
PERL_READ = _build_read(
    _PERL_SCRIPT + _NIC_WORKS, LASTING=f"{messages.LASTING}|{messages.NIC_REMOVED}", NIC_WORKS="nic_works($device)"
)
PERL_READ_0_6 = _build_read(
    _PERL_SCRIPT, LASTING=messages.LASTING, NIC_WORKS='value_of("/sys/class/net/$device/operstate") eq "up"'
)
