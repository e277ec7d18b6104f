## Print the tasks and config edits that a node has logged since the last read. No value of an edit is printed.
## Arguments: the name of the read, a journal cursor, and a place in the task index. "now" skips all that is there,
## and "start" nothing.
## Exit codes: 0, or 2 if the journal or the task list cannot be read.
my (undef, $cursor, $place) = @ARGV;
my $key = qr/(?:@KEYS@)/;

## Proxmox joins the sorted options and their values with spaces, and quotes nothing (qemu-server 9.2.6,
## API2/Qemu.pm: update_vm_api). A value can therefore imitate an option, but only a known name gets through.
sub key_names {
    my ($options) = @_;
    return $1 if $options =~ /\Aresize --disk ($key) /;
    my ($first) = $options =~ /\A-(\S+)/ or return;
    my %names = map { $_ => 1 } grep { $_ ge $first } $options =~ /(?:\A| )-($key)(?= |\z)/g;
    for my $list ($options =~ /(?:\A| )-(?:delete|revert) ((?:$key(?:[,; ]+|\z))+)/g) {
        $names{$_} = 1 for split /[,; ]+/, $list;
    }
    return sort keys %names;
}

## In the export format, a value with a line break follows its length.
sub next_entry {
    my ($journal) = @_;
    my %entry;
    while (my $line = <$journal>) {
        chomp $line;
        return \%entry if $line eq "";
        my ($name, $value) = split /=/, $line, 2;
        if (!defined $value) {
            read $journal, my $length, 8;
            read $journal, $value, unpack "V", $length;
            getc $journal;
        }
        $entry{$name} = $value;
    }
    return;
}

## pve-cluster's log_msg writes these lines as root, at daemon.info. No other user can forge _UID.
sub open_journal {
    open my $journal, "-|", qw(journalctl --no-pager --quiet --all --output=export), @_,
        "--output-fields=MESSAGE,_PID,_SYSTEMD_UNIT", qw(_TRANSPORT=syslog _UID=0 SYSLOG_FACILITY=3 PRIORITY=6)
        or do { warn "journalctl: $!\n"; exit 2 };
    return $journal;
}

my $journal = open_journal($cursor eq "now" ? "--lines=1" : $cursor eq "start" ? "--no-tail" : "--cursor=$cursor");
## A cursor's sequence number changes when journald flushes /run to the disk.
my ($boot, $monotonic) = $cursor =~ /;b=(\w+);m=(\w+)/;
my ($last, $is_found, $entries, $edits, $is_cut) = ("start", !$boot);
while (my $entry = next_entry($journal)) {
    $last = $entry->{__CURSOR};
    next if $cursor eq "now";
    if ($boot and $last =~ /;b=$boot;m=(\w+)/ and hex $1 <= hex $monotonic) {
        $is_found ||= $1 eq $monotonic;
        next;
    }
    my $unit = $entry->{_SYSTEMD_UNIT} || "-";
    my $at = int $entry->{__REALTIME_TIMESTAMP} / 1e6;
    if ($entry->{MESSAGE} =~ /\A<\S+> starting task (UPID:\S+:)\s*\z/) {
        print "unit", $unit, $1;
    } elsif (my ($user, $vmid, $options) = $entry->{MESSAGE} =~ /\A<(\S+)> update (?:VM|CT) (\d{1,9}): ?(.*?)\n?\z/s) {
        print "edit", $at, $entry->{_PID} || 0, $unit, $user, $vmid, key_names($options);
        $edits++;
    }
    last if $is_cut = ++$entries >= @MAX_ENTRIES@ || $edits >= @MAX_EDITS@;
}
close $journal or $is_cut or exit 2;
## If only the end of the journal is lost, a read from its start would repeat the rest.
if ($boot and $last eq "start" and my $entry = next_entry(open_journal("--lines=1"))) {
    $last = $entry->{__CURSOR};
}
print "more" if $is_cut;
print "lost journal" if !$is_found;
print "cursor", $last;

## An error can quote a value. These are the statuses of a task that left no result (pve-common 9.2.1, UPID.pm).
sub print_task {
    my ($upid, $end, $status) = @_;
    $status = "failed" if $status !~ /\A(?:OK|WARNINGS: \d+|unexpected status)\z/;
    print $upid, $end, $status;
}

## In this order, a task that ends, or an index that rotates meanwhile, is read twice instead of never.
my %lines;
for my $name (qw(active index index.1)) {
    open my $file, "<", "@DIRECTORY@/$name" or do { next if $!{ENOENT}; warn "$name: $!\n"; exit 2 };
    chomp(@{ $lines{$name} } = <$file>);
}

## Tasks are appended as they end, whatever the clock says. A crash can leave NUL bytes before an entry.
my (@ended, %is_listed);
for (@{ $lines{"index.1"} }, @{ $lines{index} }) {
    my ($upid, $id, $end, $status) = /(UPID:[\w-]+:(\w{8}:\w{8,9}:\w{8}):\S+:) ([0-9A-F]{8}) ?(.*)/ or next;
    push @ended, [$upid, $end, $status, "$id:$end"] if !$is_listed{$upid}++;
}
/\A(UPID:\S+:) 0\s*\z/ and !$is_listed{$1} and print $1 for @{ $lines{active} };
my $newest = @ended ? $ended[-1][3] : "start";
my ($position) = grep { $ended[$_][3] eq $place } 0 .. $#ended;
if ($place eq "now") {
    @ended = ();
} elsif (defined $position) {
    splice @ended, 0, $position + 1;
} elsif ($place ne "start") {
    print "lost index";
    ## A power cut can take the end of the index, and leave what was already read.
    @ended = grep { $_->[1] ge substr $place, -8 } @ended;
} elsif (@{ $lines{"index.1"} }) {
    print "lost index";
}
print_task(@$_) for @ended;
print "place", $newest;
