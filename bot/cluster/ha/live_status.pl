## Print the states that `ha-manager status` shows, from the same files, without its timestamps and watchdog states.
## It follows API2/HA/Status.pm, and get_verbose_service_state and count_active_services in HA/Tools.pm
## (pve-ha-manager 5.2.0). Steps quote this script for the shell, so it has no single quotes.
##
## Arguments: none
## Output: "quorum OK", "master NODE (STATE)", "fencing STATE", "lrm NODE (STATE)" and "service SID (NODE, STATE)".
## Exit codes: 0 printed; otherwise /etc/pve is not mounted, or a file is unreadable or in an unknown format.
##
my $decoder = eval { require JSON::XS; JSON::XS->new } || do { require JSON::PP; JSON::PP->new };
sub text {
    open my $file, "<", "/etc/pve/$_[0]" or return $!{ENOENT} ? "" : die "$_[0]: $!\n";
    ## pmxcfs limits a file to 1 MiB. Unlike buffered reads, one large read does not mix two versions of a small file.
    sysread($file, my $text, 1 << 21) // die "$_[0]: $!\n";
    return $text;
}
## While a file is being replaced, it is missing for a moment.
sub json {
    eval { $decoder->decode(text($_[0])) }
        || do { select undef, undef, undef, 0.1; $decoder->decode(text($_[0]) || "{}") };
}
sub health { my $age = time - $_[0]; $age > 30 ? "old timestamp - dead?" : $age < -2 ? "detected time drift!" : "active" }
my $vmlist = text(".vmlist") || die "/etc/pve is not mounted\n";
my %homes = $vmlist =~ /"(\d+)"\s*:\s*\{[^{}]*"node"\s*:\s*"([^"]+)"/g;
## Without guests, the file has only its version.
%homes or $vmlist =~ /^\s*\{\s*("version"\s*:\s*\d+)?[\s,]*("ids"\s*:\s*\{\s*\})?\s*\}\s*$/ or die ".vmlist has an unknown format\n";
my ($manager, %wanted) = json("ha/manager_status");
die "manager_status has an unknown format\n"
    if !$manager->{service_status} && grep { ref eq "HASH" && grep /^(vm|ct):/, keys %$_ } values %$manager;
for (split /\n\s*\n/, text("ha/resources.cfg")) {
    my ($kind, $id) = /^(vm|ct):\s*(\d+)\s*$/m or next;
    $wanted{"$kind:$id"} = /^\s+state\s+(?!enabled)(\w+)/m ? $1 : "started";
}
my ($services, $disarm) = ($manager->{service_status} || {}, $manager->{disarm});
## Without quorum, pmxcfs clears the write bits.
my $quorate = (stat "/etc/pve/nodes")[2] & 0200;
print "quorum", $quorate ? "OK" : "No quorum";
my $master = $manager->{master_node} && $manager->{timestamp} ? health($manager->{timestamp}) : "";
$master = "idle" if $master && $master ne "active" && $quorate && !%wanted;
print "master $manager->{master_node} ($master)" if $master;
print "fencing", $disarm ? $disarm->{state} : $master eq "active" ? "armed" : "standby";
my %busy = map { ($_->{node} // "" => 1, $_->{target} // "" => 1) }
    grep { ($_->{state} // "stopped") !~ /^(stopped|freeze|error|request_start)$/ } values %$services;
for my $node (sort keys %{ $manager->{node_status} }) {
    my $lrm = json("nodes/$node/lrm_status");
    my ($mode, $state) = ($lrm->{mode} || "active", $lrm->{state} || "unknown");
    my $health = $lrm->{timestamp} && health($lrm->{timestamp});
    print "lrm $node", "(" . (!$health ? "unable to read lrm status"
        : $health ne "active" && $mode !~ /^(maintenance|disarm)$/ ? $health
        : $mode ne "active" ? "$mode mode"
        : $state eq "wait_for_agent_lock" && !$busy{$node} ? "idle" : $state) . ")";
}
for my $sid (sort keys %{ { %wanted, %$services } }) {
    my ($service, $wanted, $home) = ($services->{$sid}, $wanted{$sid}, $homes{ $sid =~ s/.*://r });
    my $now = $service && $service->{state} || "queued";
    my $state = $disarm && $disarm->{mode} eq "ignore" ? "ignore"
        : !$wanted ? "deleting"
        : $wanted eq "ignored" ? "ignored"
        : !$home ? "not found"
        : $now eq "stopped" && $wanted eq "started" || $now eq "started" && !$service->{running} ? "starting"
        : $now eq "started" && $wanted =~ /^(stopped|disabled)$/ ? "stopping"
        : $now eq "stopped" && $wanted eq "disabled" ? "disabled"
        : $now eq "error" && $wanted eq "disabled" ? "clearing error flag" : $now;
    print "service $sid", "(" . (($service ? $service->{node} : $home) // "---") . ", $state)";
}
