## Print one page of the journal for `logs`, newest line first.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: logs SOURCE BOOT SINCE UNTIL LIMIT
##   SOURCE        a unit, "kernel" or "all"
##   BOOT          "previous" or "any"
##   SINCE, UNTIL  Unix microseconds; an UNTIL of 0 sets no end
##   LIMIT         the number of distinct lines that ends the page
## Output: "TIME NUMBER" for each line, to which its first occurrence adds "UNIT PROGRAM >TEXT". Then "end" or "more
##   TIME".
## Exit codes: 0 the page is complete; otherwise journalctl failed.

my ($source, $boot, $since, $until, $limit) = @ARGV[1 .. 5];
my $covered = qr'\A@UNITS@\z';
my @options = qw(--reverse --all --quiet --no-pager --output=export);
push @options, "--output-fields=MESSAGE,MESSAGE_ID,SYSLOG_IDENTIFIER,UNIT,_SYSTEMD_UNIT,_TRANSPORT,_PID,_UID";
push @options, "--boot=-1" if $boot eq "previous";
push @options, sprintf "--until=\@%d", $until / 1e6 + 1 if $until;
if ($source eq "kernel") { push @options, "_TRANSPORT=kernel" }
elsif ($source ne "all") { push @options, "--unit=$source" }
push @options, "--unit=$source\@*" if $source =~ /^(ceph-|zfs-|nut-|systemd-|pve-container|pve-dbus|ifup|dnsmasq)[a-z-]*$/;
push @options, "--unit=$source-*", "--unit=$source.target" if $source =~ /^(ceph|nut|zfs)$/;
my $pid = open my $journal, "-|", "journalctl", @options or die "journalctl: $!\n";

@ENTRY_FUNCTIONS@

sub finish { print @_; kill "KILL", $pid; exit }

my (%numbers, $count, $bytes, $previous, $is_late);
## End the page after a second, however few lines matched.
$SIG{ALRM} = sub { $is_late = 1 };
alarm 1;
while (my $entry = next_entry()) {
    my $at = $entry->{__REALTIME_TIMESTAMP};
    next if $until and $at > $until;
    finish("end") if $at < $since;
    ## Lines can share a time, at which the next page could not resume.
    finish("more", $at) if $previous and $at != $previous and ($is_late or $count >= $limit or $bytes > 1e6);
    $previous = $at;
    my $unit = covered_unit($entry) or next;
    my $program = substr($entry->{SYSLOG_IDENTIFIER} || $unit, 0, 40) =~ tr{A-Za-z0-9()./@_-}{_}cr;
    for my $text (lines_of($entry->{MESSAGE}, $unit)) {
        my $line = "$unit $program >$text";
        my $row = $numbers{$line} || ($numbers{$line} = ++$count) . " $line";
        $bytes += length "$at $row";
        print $at, $row;
    }
}
close $journal or exit 1;
print "end";
