## Print one page of the journal for `logs`, newest line first.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: logs SOURCE BOOT SINCE UNTIL LIMIT
##   SOURCE        a unit, "kernel" or "all"
##   BOOT          "previous" or "any"
##   SINCE, UNTIL  Unix microseconds; an UNTIL of 0 sets no end
##   LIMIT         the number of distinct lines that ends the page
## Output: "TIME NUMBER" for each line, to which its first occurrence adds "UNIT PROGRAM >TEXT". Then "end" or "more
##   TIME". An installed reader answers with its own version of this script (see _read_names.py), so keep that format.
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

## See systemd's "Journal Export Format".
sub next_entry {
    my %entry;
    while (my $line = <$journal>) {
        chomp $line;
        return \%entry if $line eq "";
        my ($name, $value) = split /=/, $line, 2;
        unless (defined $value) {
            read $journal, my $size, 8;
            read $journal, $value, 1 + unpack "V", $size;
        }
        $entry{$name} = $value;
    }
    return;
}

## Any process can choose its UNIT and SYSLOG_IDENTIFIER. journald sets the fields with an underscore.
sub covered_unit {
    my ($entry) = @_;
    return "-" if $entry->{_TRANSPORT} eq "kernel";
    my $unit = $entry->{_PID} eq "1" ? $entry->{UNIT} || "-" : $entry->{_SYSTEMD_UNIT};
    $unit ||= $entry->{UNIT} if $entry->{_UID} eq "0" and $entry->{MESSAGE_ID} eq "@SPAWN_FAILED@";
    return $unit if $unit =~ $covered or $unit =~ /\A(-|\d+\.scope|[\w-]+\.target)\z/;
    return if $entry->{_PID} eq "1" or $entry->{_UID} ne "0";
    return if $unit !~ /\A(|(session|run)-[\w-]+\.scope|(cron|pve-cluster-bot-[\w.-]+)\.service)\z/;
    my $program = $entry->{SYSLOG_IDENTIFIER};
    return $program =~ $covered || $program =~ /\A(@IDENTIFIERS@)\z/ ? "-" : "";
}

## A private key can span entries, so that no pattern for a single line would find it.
my %in_key;
sub lines_of {
    my ($message, $unit) = @_;
    $message =~ s/\e\[[\d;]*[A-Za-z]//g;
    ## The masks see one line at a time, and would not recognize the later lines of a guest's notes.
    $message =~ s/@SETTINGS@[^\r\n]*\K[\r\n]\s*\S.*/ ***/s;
    ## The reason for a failed start follows QEMU's command line, and would be cut off.
    $message =~ s{/(?:kvm|qemu-system-\w+) \K-id \d.*(?=' failed: )}{***}s;
    my @lines = reverse grep /\S/, split /[\r\n]+/, $message;
    splice @lines, 50, -50, "[...]" if @lines > 100;
    for (@lines) {
        $in_key{$unit} = 1 if /-----END .*PRIVATE KEY/;
        $in_key{$unit} = 0 if s/-----BEGIN .*PRIVATE KEY.*/***/;
        $_ = "***" if m{^\s*[A-Za-z0-9+/]+(=*)\s*$} and ($1 or $in_key{$unit} or length >= 40);
        $_ = substr($_, 0, 2000) =~ s/(?<!\S)\S*$/[...]/r if length > 2000;
    }
    return @lines;
}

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
