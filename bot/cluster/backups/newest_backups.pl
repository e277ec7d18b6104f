## Reduce a storage's list of backups to the newest of each guest.
##
## Arguments: LIMIT_S NODE STORAGE
## Output: "VMID TYPE NEWEST NEWEST_CORRUPT" for each guest, in Unix seconds, with 0 for none.
##   Before those, "protected VMID TYPE TIME" for each protected backup that the bot has made.
## Exit codes: 0 listed; 3 pvesh failed or did not answer in time; otherwise Perl's, as for invalid JSON.

my ($limit, $node, $storage) = @ARGV;
sub fail { print STDERR "$_[0]\n"; exit 3 }
## pvesh gets its own pipe and is never waited for after the limit, since a dead NFS server can make it unkillable.
pipe my $reader, my $writer or die "pipe: $!";
my $pid = fork // die "fork: $!";
unless ($pid) {
    open STDOUT, ">&", $writer and open STDERR, ">&", $writer or exit 126;
    exec "pvesh", "get", "/nodes/$node/storage/$storage/content", "--content", "backup", "--output-format", "json";
    die "cannot start the API client: $!\n";
}
close $writer;
$SIG{ALRM} = sub { kill "KILL", $pid; fail "no answer within $limit s" };
alarm $limit;
my @lines = grep /\S/, <$reader>;
waitpid $pid, 0;
alarm 0;
my ($json) = grep /^\[[{\]]/, @lines;
fail join("", map { s/^(.{500}).*(.{500})$/$1 $2/r } @lines > 10 ? @lines[-10 .. -1] : @lines) || "no output"
    if $? or not $json;
my $decoder = eval { require JSON::XS; JSON::XS->new } || do { require JSON::PP; JSON::PP->new };
my %newest;
for my $item (@{$decoder->decode($json)}) {
    my ($vmid, $type, $time) = map { $_ // "" } @$item{"vmid", "subtype", "ctime"};
    ## An unfinished snapshot on Proxmox Backup Server has size 1 (PBSPlugin.pm).
    next unless "$vmid $type $time" =~ /^\d{1,9} (qemu|lxc) \d{1,12}$/ and ($item->{size} // 0) > 1;
    print "protected $vmid $type $time\n" if $item->{protected} and index($item->{notes} // "", "@MARKER@") >= 0; my $is_corrupt = ($item->{verification}{state} // "") eq "failed" ? 1 : 0;
    my $times = $newest{"$vmid $type"} //= [0, 0];
    $times->[$is_corrupt] = $time if $time > $times->[$is_corrupt];
}
print "$_ @{$newest{$_}}\n" for sort keys %newest;
