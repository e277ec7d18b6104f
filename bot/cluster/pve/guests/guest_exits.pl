## List each guest's last task and failed start, and the last day's unexpected exits, whatever followed them.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: one record per line, then "end". "failed" marks a failed query.
## Exit codes: 0 listed; 127 journalctl is missing.

## --lines bounds each query. With --since, journalctl 252 needs --reverse to return the newest lines.
sub journal {
    my @lines = output_of(qw(journalctl -b -q --no-pager --output=short-unix), @_);
    print "failed" if $?;
    return @lines;
}
my ($uptime) = file_lines("/proc/uptime");
my $booted = $^T - int $uptime;
my $yesterday = $^T - 86400;
my (%order, %is_start, %until, %failure, %should_run, %unit, %gone, %tasks, %containers, %ends);
for my $line (grep /^UPID:/, map file_lines("@TASKS@/$_"), qw(index.1 index active)) {
    my ($upid, @result) = split " ", $line;
    shift @result if $result[0] =~ /^[01]$/;
    my ($ended, $status) = @result;
    my ($process_start, $started, $type, $id) = (split /:/, $upid)[3 .. 6];
    print "startall", $started if $type eq "startall" and not @result;
    next if $type !~ /^(qm|vz)(start|stop|shutdown|suspend|reboot|m?igrate|create|restore|rollback|destroy)$/;
    next if $line =~ /already running/;
    my $has_failed = $status !~ /^(OK|WARNINGS:|)$/;
    $containers{$id} = 1 if $type eq "vzstart";
    $tasks{$id}{"$started-$process_start"} =
        { type => $type, from => hex $started, to => hex($ended // "FFFFFFFF"), has_failed => $has_failed };
    ## Task times are hexadecimal and of equal length, so they compare as strings.
    next if "$started-$process_start" lt $order{$id};
    $order{$id} = "$started-$process_start";
    $is_start{$id} = $type =~ /start$/;
    $until{$id} = $is_start{$id} ? $started : $ended // "FFFFFFFF";
    $failure{$id} = $is_start{$id} && $has_failed && $line;
    ## A container's reboot includes its start. A VM's is followed by a start task.
    $should_run{$id} = $type =~ /start$|^vzreboot$/ && defined $ended && !$has_failed;
}
sub tasks_of { my $by_start = $tasks{$_[0]} // {}; return map $by_start->{$_}, sort keys %$by_start }
for my $id (sort keys %until) {
    print "task", $id, $is_start{$id} ? "start" : "other", $until{$id};
    next unless $failure{$id} || $should_run{$id} and $id =~ /^\d+$/;
    my $is_running = -d "/sys/fs/cgroup/lxc/$id/ns" || -d "/sys/fs/cgroup/qemu.slice/$id.scope";
    next if not $failure{$id} and ($is_running or hex $until{$id} < $booted);
    my $config = join "\n", map file_lines("/etc/pve/local/$_/$id.conf"), "qemu-server", "lxc";
    $config =~ s/^\[.*//ms;
    print "start", $id, substr $failure{$id}, 0, 500 if $failure{$id};
    next if $config !~ /^onboot: *(1|on|yes|true) *$/m;
    ## A backup stops a container without a task, but locks it.
    if ($failure{$id}) { print "onboot", $id } elsif ($config !~ /^lock:/m) { print "expected", $id }
}
## Record a recent exit, unless a task caused it. A failed migration should have left the VM running.
sub record_end {
    my ($id, $at) = @_;
    return if $at < $yesterday;
    my $was_started;
    for my $task (tasks_of($id)) {
        my $is_start = $task->{type} =~ /start$/;
        my $can_stop = $task->{has_failed} ? $task->{type} ne "qmigrate" : !$is_start;
        ## HA can try to start a dead guest before its exit is logged. That start fails, but is not the cause.
        $can_stop = 0 if $is_start and $was_started;
        return if $can_stop and $task->{from} <= $at and $at <= $task->{to} + @SETTLE_S@;
        $was_started = $task->{type} =~ /start$|^vzreboot$/ && !$task->{has_failed};
    }
    return $ends{$id}{$at} = 1;
}
my (@failed_units, @vm_ends);
for (journal(qw(-t systemd --priority=warning --lines=2000))) {
    next unless /Failed with result .(oom-kill|signal|core-dump)/;
    next unless /^\S+ \S+ \S+ (?:(\d+)[.]scope|pve-container[@](\d+)[.]service): /;
    my $id = $1 // $2;
    $unit{$id} = $_;
    push @failed_units, "$id $_" if record_end($id, int);
}
print "unit", $_ for last_of(100, @failed_units), map "$_ $unit{$_}", sort keys %unit;
for (journal(qw(-t qmeventd --lines=2000))) {
    my ($at, $id) = /^(\d+).* Starting cleanup for (\d+)$/ or next;
    push @vm_ends, $at if record_end($id, $at);
    ## A VM's exit is the first one after its last task, because a backup also starts and ends QEMU.
    if (not exists $until{$id}) { $gone{$id} = $at }
    elsif ($at - ($is_start{$id} ? 0 : @SETTLE_S@) > hex $until{$id}) { $gone{$id} //= $at }
}
print "exit", 0 + $is_start{$_}, $gone{$_}, $_ for sort keys %gone;
$containers{$_} = 1 for map /^(\d+)[.]conf$/, names_in("/etc/pve/local/lxc");
if (my @stops = map "MESSAGE=pve-container\@$_.service: Deactivated successfully.", keys %containers) {
    for (journal("--since=\@$yesterday", qw(--reverse --lines=500), @stops)) {
        my ($at, $id) = /^(\d+).* pve-container[@](\d+)/ or next;
        record_end($id, $at);
    }
}
for my $id (sort keys %ends) {
    print "container", $id if $containers{$id};
    for my $at (last_of(20, sort keys %{$ends{$id}})) {
        my ($next) = grep $_->{from} >= $at, tasks_of($id);
        print "ended", $id, $at, $next && $next->{type} =~ /start$/ ? $next->{from} : 0;
    }
}
## qmeventd is silent if an incoming VM dies before its configuration has arrived. Two starts in a row show that.
for my $id (grep /^\d+$/ && !$ends{$_}, sort keys %tasks) {
    my $was_started;
    for my $task (grep $_->{from} > $yesterday && $_->{from} > $booted, tasks_of($id)) {
        my $is_start = $task->{type} eq "qmstart";
        if ($was_started and $is_start) { print "restart", $id, $task->{from}; push @vm_ends, $task->{from} }
        $was_started = $is_start && !$task->{has_failed};
    }
}
## One query covers all exits. If it is cut short, the next one resumes at the newest exit that it has not reached.
my @pending = sort { $a <=> $b } @vm_ends, values %gone;
for my $query (1 .. 3) {
    last unless @pending;
    my @span = ("--since=@" . ($pending[0] - @RESTART_S@), "--until=@" . ($pending[-1] + 1));
    my @lines = reverse grep /^\d/, journal(@span, qw(-t QEMU -t kernel -t systemd-coredump --reverse --lines=2000));
    print "crash", substr $_, 0, 400 for last_of(100, grep m~@CRASH@~, @lines);
    last if @lines < 2000;
    my $newest = $pending[-1];
    @pending = grep $_ < $newest && $_ - @WINDOW_S@ <= $lines[0], @pending;
}
print "end";
