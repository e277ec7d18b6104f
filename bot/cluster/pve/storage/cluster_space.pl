## Run the read of storage_space.pl on several nodes at once. It logs in as a migration does.
## perl_read() adds its helper functions.
##
## Arguments: the read's program. NODES lists the nodes, and GUESTS the VMIDs whose present nodes are added.
## Output: "NODE holds VMID" for each guest, then the read's lines behind their node's name, or "NODE offline".
## Exit codes: 0. A node that did not answer lacks its "end".
## Source: pve-cluster 9.1.6, SSHInfo.pm.
my (undef, $program) = @ARGV;
my ($members, $vmlist) = map join(" ", file_lines("/etc/pve/$_")), ".members", ".vmlist";
my ($here) = $members =~ /"nodename":\s*"([^"]+)"/;
my %nodes = map { ($_, 1) } split " ", $ENV{NODES};
for my $vmid (split " ", $ENV{GUESTS}) {
    $vmlist =~ /"$vmid":\s*\{[^}]*"node":\s*"([^"]+)"/ or next;
    $nodes{$1} = 1;
    print $1, "holds", $vmid;
}
my %pipes;
for my $node (sort keys %nodes) {
    my @command = ("perl", "-le", $program);
    if ($node ne $here) {
        my ($entry) = $members =~ /"\Q$node\E":\s*(\{[^{}]*\})/;
        if ($entry =~ /"online":\s*0/) { print $node, "offline"; next }
        my ($address) = $entry =~ /"ip":\s*"([^"]+)"/ or next;
        my $keys = "/etc/pve/nodes/$node/ssh_known_hosts";
        my @options = ("BatchMode=yes", "HostKeyAlias=$node");
        push @options, "UserKnownHostsFile=$keys", "GlobalKnownHostsFile=none" if -f $keys;
        ## \x27 is a single quote.
        my $quoted = "\x27" . ($program =~ s/\x27/\x27"\x27"\x27/gr) . "\x27";
        @command = (qw(ssh -n -e none), map(("-o", $_), @options), "root\@$address", "perl -le $quoted");
    }
    open $pipes{$node}, "-|", "timeout", "40", @command or delete $pipes{$node};
}
for my $node (sort keys %pipes) {
    chomp(my @lines = readline $pipes{$node});
    print $node, $_ for @lines;
}
