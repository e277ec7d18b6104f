## Report how the previous boot ended: what asked for its shutdown, or what was logged about its crash or reset.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: one record per line, then "clean" or "unclean"; only "now" if that boot has no entries. "failed" marks a
##   failed query.
## Exit codes: 0 reported; 1 journalctl cannot read that boot; 127 journalctl is missing.

sub boot_log { output_of(qw(journalctl --no-pager --quiet --output=short-unix -b), @_) }
sub journal { boot_log(-1, @_) }
my ($uptime) = file_lines("/proc/uptime");
print "now", $^T, $uptime;
my @end = journal("--lines=200");
exit 1 if $?;
my ($last) = last_of(1, grep /^\d/, @end) or exit;
print "last", $last =~ /^([^ ]+)/;
my $booted = $^T - int $uptime;
my $is_recent = $uptime < @REPORTED_S@;
if ($last =~ /systemd-journald.*: Journal stopped$/ or grep m~@SHUTDOWN@~, @end) {
    if ($is_recent and $booted - int $last >= @LONG_OUTAGE_S@) {
        ## Separate queries, so that the many lines of a shutdown do not displace its request.
        for my $sources ([qw(nut-monitor upsmon apcupsd systemd-logind qemu-ga sudo)], [qw(systemd kernel)]) {
            my @filter = ("--since=@" . (int($last) - 3600), map "--identifier=$_", @$sources);
            my @lines = reverse journal(@filter, qw(--reverse --lines=3000));
            print "failed" if $?;
            ## Of a command that sudo allowed, keep the user and the program. Its environment and arguments are private.
            s~^(\S+ \S+ sudo\S*:) +(\S+) : [A-Z]+=.*? COMMAND=(\S*/systemctl \S+|\S+).*~$1 $2 : COMMAND=$3~ for @lines;
            print "before", substr $_, 0, 300 for last_of(20, grep m~^[\d.]+ \S+ (@BEFORE@)~, @lines);
        }
    }
    print "clean";
    exit;
}
## The kernel logs the reason for a reset early in the next boot.
if ($is_recent) {
    my @start = reverse boot_log("--until=@" . ($booted + 120), qw(-k --reverse --lines=10000));
    print "failed" if $?;
    print "reset", substr $_, 0, 300 for last_of(10, grep m~^\S+ \S+ kernel: (@RESET_REASONS@)~, @start);
}
my $signs = qr~^(@SIGNS@)~;
my %latest;
for my $query ([qw(-k --priority=warning --lines=2000)], [qw(--identifier=watchdog-mux --lines=5)]) {
    for my $line (journal(@$query)) {
        my ($text) = $line =~ /^[0-9.]+ [^ ]+ (?:kernel|watchdog-mux[^ ]*): (?:[{]\d+[}])?(.*)/ or next;
        my ($sign) = $text =~ $signs or next;
        $latest{$sign =~ tr/0-9//dr} = $line;
    }
    print "failed" if $?;
}
print "sign", substr $_, 0, 300 for last_of(30, sort values %latest);
## A panic rarely reaches the journal. If the firmware kept it, systemd-pstore archives it at the next boot.
sub archived {
    my $path = shift;
    return map archived("$path/$_"), names_in($path) if not -l $path and -d _;
    return unless $path =~ m{/dmesg[.]txt$} and (stat $path)[9] >= $booted;
    return map /^<[0-4]>\[[ 0-9.]*\] (.*)/, file_lines($path);
}
print "pstore", substr $_, 0, 200 for last_of(5, grep /$signs/, archived("/var/lib/systemd/pstore"));
print "unclean";
