## The functions with which a script reads journal entries. Its `$journal` is a pipe from `journalctl --output=export`,
## and its `$covered` matches the covered units.
##
## Arguments: none
## Exit codes: none, it only defines functions.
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
