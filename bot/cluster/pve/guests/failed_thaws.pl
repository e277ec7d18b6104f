## Find the running guests whose snapshot or backup logged a failed thaw, and ask only their agents.
## A guest's logs are searched back to its start, or to a task that has found it in order.
## This continues power_orders.pl, whose variables and functions it uses.
##
## Arguments: the program that asks a guest's agent.
## Output: "thaw VMID TASK LINE" for the lines of its last logs, where TASK counts from the newest,
##   "agent VMID REPLY", and then "end".
## Exit codes: as guest_exits.pl.

my @running = grep $is_running{$_}, sort keys %is_running;
my @copies = grep $_->{type} =~ /^(vzdump|qmsnapshot|vzsnapshot)$/ && $_->{from} >= $booted, map tasks_of($_), @running, "";
my (@searched, $searched_bytes);
for my $copy (sort { $b->{from} <=> $a->{from} } @running ? @copies : ()) {
    push @searched, $copy;
    last if ($searched_bytes += length log_of($copy)) > @MAX_LOG_BYTES@;
}
my $suspicious = qr~@THAW_TROUBLE@~;
my %agents;
## A task that was killed between the freeze and the thaw logs neither. If a shell started it, its status is
## "got unexpected control message" (pve-common 9.2.15, RESTEnvironment.pm: tee_worker).
sub was_killed { return $_[0]{has_failed} && $_[0]{line} =~ /interrupt|unexpected (status|control message)|broken pipe/ }
for my $id (grep(was_killed($_) || log_of($_) =~ $suspicious, @searched) ? @running : ()) {
    my ($boot) = reverse grep $_->{type} =~ /start|reset|reboot|rollback/ && !$_->{has_failed}, tasks_of($id);
    my ($number, $is_suspect, $is_agent_needed);
    for my $copy (grep { $_->{id} eq $id || $_->{id} eq "" and $_->{from} >= $boot->{from} } @searched) {
        my $log = $copy->{type} eq "vzdump" ? part_about($id, $copy) : log_of($copy);
        next if $log eq "" && $copy->{type} eq "vzdump" or $log =~ /^@SAVES_RAM@/m;
        my $is_unfinished = $log !~ /^INFO: Finished Backup/m;
        my @logged = grep m~@FREEZE_LINES@~, split "\n", $log;
        if ($log =~ $suspicious) {
            $is_suspect = ++$number;
            print "thaw", $id, $number, substr $_, 0, 400 for last_of(40, @logged);
        } elsif ($copy->{is_running} and $is_unfinished) {
            $is_agent_needed = 1;
        } elsif (was_killed($copy) and $is_unfinished) {
            $is_suspect ||= $is_vm{$id};
        } elsif (not grep /skipping|not running|unable to|problems|failed/, @logged) {
            last;
        }
    }
    next unless $is_suspect and $is_vm{$id};
    $is_agent_needed ||= grep $_->{type} eq "qmclone" && $_->{is_running}, tasks_of($id);
    if ($is_agent_needed or keys %agents >= @MAX_AGENTS@) { print "agent", $id, "busy" }
    else { open $agents{$id}, "-|", "perl", "-le", $ARGV[-1], $id }
}
for my $id (sort keys %agents) {
    my $reply = readline($agents{$id}) // next;
    print "agent", $id, $reply =~ /^agent \{\s*"return"/ ? 'agent {"return": []}' : substr $reply =~ s/\n//r, 0, 400;
}
print "end";
