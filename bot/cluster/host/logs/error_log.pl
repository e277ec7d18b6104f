## Print the error lines of the last week from the units that `logs` covers, in two passes that each go back in time.
## The first has the warnings and errors. The second has errors that QEMU and the kernel log at a lower priority,
## and the lines in which an HA worker that logged an error names its resource.
##
## Arguments: errors
## Output: "TIME PID NUMBER" for each line, to which its first occurrence adds "PRIORITY UNIT PROGRAM >TEXT".
##   "more TIME" if a limit left lines of that time or earlier unread. Then "end".
## Exit codes: 0 the output is complete; otherwise journalctl failed.

my $covered = qr'\A@UNITS@\z';
my @options = qw(--since=-7d --reverse --all --quiet --no-pager --output=export);
push @options, "--output-fields=MESSAGE,MESSAGE_ID,PRIORITY,SYSLOG_IDENTIFIER,UNIT,_SYSTEMD_UNIT,_TRANSPORT,_PID,_UID";
my ($journal, $count, $bytes, %numbers, %repeats, %lines_by_program, %ha_workers);

@ENTRY_FUNCTIONS@

## A flood from one program must not push out the lines of the others.
sub print_entry {
    my ($entry, $unit) = @_;
    my $at = $entry->{__REALTIME_TIMESTAMP};
    my $program = substr($entry->{SYSLOG_IDENTIFIER} || $unit, 0, 40) =~ tr{A-Za-z0-9()./@_-}{_}cr;
    my $text = join " ", reverse lines_of($entry->{MESSAGE}, $unit) or return;
    $text = substr($text, 0, 2000) =~ s/(?<!\S)\S*$/[...]/r if length $text > 2000;
    my $line = int($entry->{PRIORITY}) . " $unit $program >$text";
    my $row = $numbers{$line};
    unless ($row) {
        my $lines = ++$lines_by_program{$program};
        print "more", $at if $lines == 301;
        return if $lines > 300;
        $row = ($numbers{$line} = ++$count) . " $line";
    }
    return if ++$repeats{$line} > @MAX_REPEATS@;
    $bytes += length "$at $row";
    print $at, int($entry->{_PID} || 0), $row;
}

sub print_pass {
    my ($is_wanted, @matches) = @_;
    my $pid = open $journal, "-|", "journalctl", @options, @matches or die "journalctl: $!\n";
    my $is_late;
    $bytes = 0;
    $SIG{ALRM} = sub { $is_late = 1 };
    alarm 1;
    while (my $entry = next_entry()) {
        if ($is_late or $bytes > 4e5) {
            print "more", $entry->{__REALTIME_TIMESTAMP};
            kill "KILL", $pid;
            close $journal;
            return;
        }
        next unless defined $entry->{PRIORITY} and $is_wanted->($entry);
        my $unit = covered_unit($entry) or next;
        print_entry($entry, $unit);
    }
    close $journal or exit 1;
}

sub is_warning {
    my ($entry) = @_;
    return 0 if $entry->{PRIORITY} > 4;
    $ha_workers{$entry->{_PID}} = 1 if $entry->{SYSLOG_IDENTIFIER} eq "pve-ha-lrm";
    return 1;
}

sub is_quiet_error {
    my ($entry) = @_;
    my ($program, $message) = @$entry{qw(SYSLOG_IDENTIFIER MESSAGE)};
    return 0 if $entry->{PRIORITY} <= 4;
    return $ha_workers{$entry->{_PID}} && $message =~ /\bservice (status )?(vm|ct):/ if $program eq "pve-ha-lrm";
    return $program =~ /\A(QEMU|kernel)\z/ && $message =~ /@ERROR_WORDS@/i && $message !~ /^audit:/;
}

print_pass(\&is_warning, "--priority=warning");
print_pass(\&is_quiet_error, map "--identifier=$_", qw(pve-ha-lrm QEMU kernel));
print "end";
