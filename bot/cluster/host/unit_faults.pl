## List the units that failed, restart in a loop or were dropped from the boot, with the log of their last run.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: lines that start with "other", "system", "looping", "unit" or "log".
## Exit codes: 0 listed; 1 systemctl failed; 127 systemctl or journalctl is missing.

my $covered = qr'^@COVERED@$';
## perl-base has no JSON parser. The value keeps its JSON escapes.
sub field { return $_[0] =~ /"$_[1]" ?: ?"((?:[^"\\]++|\\.)*+)"/ ? $1 : "" }
sub unit_of { return (field($_[0], "UNIT") || field($_[0], "_SYSTEMD_UNIT")) =~ s/\\\\/\\/gr }
sub print_entry {
    my ($kind, $unit, $entry) = @_;
    my @fields = map { qq("$_":") . field($entry, $_) . '"' } qw(__REALTIME_TIMESTAMP MESSAGE);
    print "log", $kind, $unit, field($entry, "__MONOTONIC_TIMESTAMP") || 0, "{" . join(",", @fields) . "}";
}
## Passes entries to a function until it returns false, or a limit is reached. Returns whether it read them all.
sub scan_journal {
    my $visit = shift;
    my $pid = open my $pipe, "-|", qw(journalctl --boot --quiet --no-pager --output=json),
        "--output-fields=MESSAGE,PRIORITY,SYSLOG_IDENTIFIER,UNIT,_SYSTEMD_UNIT", @_ or exit 127;
    my $is_cut;
    local $SIG{ALRM} = sub { $is_cut = 1; kill "KILL", $pid };
    ## The read's own time limit may be an alarm too, so it is restored below.
    my $read_limit = alarm 2;
    while (my $entry = <$pipe>) {
        $is_cut = 1 if $. > 3000 || !$visit->($entry);
        last if $is_cut;
    }
    alarm $read_limit;
    kill "KILL", $pid;
    close $pipe;
    return !$is_cut;
}

my (@failed, %inactive, %may_loop, %reason, %failures, %last_failure_us);
my $phase = "running";
my @rows = output_of(qw(systemctl list-units --all --plain --no-legend --full --no-pager));
exit 1 if $?;
for (@rows) {
    my ($unit, $load, $active, $sub, $job) = split;
    my $has_job = $job =~ /^(?:re)?start$/;
    $phase = "starting" if $has_job && $unit eq "multi-user.target";
    $phase = "stopping" if $has_job && $unit eq "shutdown.target";
    ## Guests, login sessions and the bot's own steps are not services of the node.
    next if $unit =~ /\.scope$|^(?:pve-container(?:-debug)?|lxc|user|user-runtime-dir)\@|^pve-cluster-bot-/;
    next if $load =~ /^(?:masked|not-found)$/;
    if ($sub =~ /^auto-restart/ || $active eq "failed" && !$has_job) {
        if ($unit =~ $covered) { push @failed, $unit } else { print "other", $unit if $active eq "failed" }
    }
    $may_loop{$unit} = 1 if $active !~ /^(?:inactive|failed)$/ && $unit =~ $covered;
    $inactive{$unit} = 1 if $active eq "inactive" && !$has_job && $unit =~ $covered;
}
print "system", $phase, int((file_lines("/proc/uptime"))[0]);

sub record_failure {
    my ($entry) = @_;
    my ($result) = field($entry, "MESSAGE") =~ /: Failed with result '([a-z-]+)'/;
    $failures{unit_of($entry)}{field($entry, "__REALTIME_TIMESTAMP")} = $result if $result;
    return 1;
}
my @warnings = qw(--identifier=systemd --priority=warning);
## Until journald runs, systemd logs through the kernel, and only the text names the unit.
my $is_complete = scan_journal(sub {
    my $message = field($_[0], "MESSAGE") =~ s/\\\\/\\/gr;
    $reason{$1} = $_[0] if $message =~ m{Job (\S+)/start deleted to break ordering cycle};
    $reason{unit_of($_[0])} = $_[0] if $message =~ /^Dependency failed for /;
    return record_failure($_[0]);
}, @warnings);
scan_journal(\&record_failure, @warnings, qw(--reverse --lines=200)) if !$is_complete;

## A unit in a restart loop runs between its failures. It has recovered once it outlasts two such attempts.
for my $unit (grep { $may_loop{$_} } sort keys %failures) {
    my @times_us = last_of(3, sort keys %{$failures{$unit}});
    my $two_attempts_s = ($times_us[-1] - $times_us[0]) / 1e6;
    my $age_s = time - $times_us[-1] / 1e6;
    next if @times_us < 3 || $two_attempts_s > 600 || $age_s > $two_attempts_s;
    $last_failure_us{$unit} = $times_us[-1];
    print "looping", $unit, $failures{$unit}{$times_us[-1]};
    push @failed, $unit if !grep { $_ eq $unit } @failed;
}
my @idle = grep { $reason{$_} || /^(?!systemd-).*\.service$/ } sort keys %inactive;
print_entry("dropped", $_, $reason{$_}) for grep { $reason{$_} } @idle;
if (@failed || @idle) {
    my $shown = join "\t", output_of("systemctl", "show", "--property=@PROPERTIES@", "--", @failed, @idle);
    exit 1 if $?;
    print "unit", $_ for split /\t\t/, $shown;
}

## journald can lose the unit of a process that exits at once. --unit then misses why systemd could not execute it.
sub unit_matches {
    my @about = map { "UNIT=$_" } @_;
    my @own_lines = map { "_SYSTEMD_UNIT=$_" } @_;
    return @own_lines, "+", @about, "_PID=1", "+", @about, "_UID=0", "MESSAGE_ID=@SPAWN_FAILED@";
}

## Read each unit's last run backwards. The second pass is for those that a talkative unit crowded out.
my %pending = map { $_ => 1 } grep { defined } @failed[0 .. 23];
my (%scanned, %printed, %started_us);
for (1, 2) {
    delete @pending{keys %scanned};
    last if !%pending;
    scan_journal(sub {
        my ($entry) = @_;
        my $unit = unit_of($entry);
        my $message = field($entry, "MESSAGE");
        my $at_us = field($entry, "__REALTIME_TIMESTAMP");
        return 1 if !$pending{$unit};
        return 1 if $last_failure_us{$unit} && $at_us > $last_failure_us{$unit};
        my $kind = field($entry, "PRIORITY") =~ /[0-3]/ || $message =~ /@ERROR_WORDS@/i ? "error" : "output";
        $kind = "systemd" if field($entry, "SYSLOG_IDENTIFIER") eq "systemd";
        my $is_start = $kind eq "systemd" && $message =~ /^(?:Starting|Mounting) /;
        ## A program that fails at once can log its error just before systemd logs "Started".
        if ($started_us{$unit}) {
            $is_start = $kind eq "systemd" || $started_us{$unit} - $at_us > 1e6;
        } elsif ($kind eq "systemd" && $message =~ /^Started /) {
            $started_us{$unit} = $at_us;
            return 1;
        }
        delete $pending{$unit} if ++$scanned{$unit} > 300 || $is_start;
        ## Blank lines, stack frames and resource accounting.
        my $is_noise = $message =~ /^\s*(?:$|\d+: )|: Consumed /;
        $is_noise = 1 if $started_us{$unit} && $kind eq "output";
        my $limit = $kind eq "output" ? 1 : 8;
        print_entry($kind, $unit, $entry) if !$is_start && !$is_noise && $printed{$unit}{$kind}++ < $limit;
        return scalar %pending;
    }, "--reverse", unit_matches(sort keys %pending));
}

## The unit that systemd generates for rrdcached's init script has RemainAfterExit=yes, so it stays active after a crash.
## The process is found by its PID file, because a container may run an rrdcached too.
for (grep /^rrdcached\.service +loaded /, @rows) {
    my (undef, undef, $active, $sub, $job) = split;
    print "rrdcached stopping" if $active eq "deactivating";
    print "rrdcached starting" if $active eq "activating" || $active =~ /^(?:inactive|failed)$/ && $job =~ /^(?:re)?start$/;
    next if $sub ne "exited";
    my $pid = int((file_lines("/run/rrdcached.pid"))[0]);
    print "rrdcached crashed" if (file_lines("/proc/$pid/comm"))[0] ne "rrdcached";
}
