## Reduce a storage's list of backups to the newest of each guest.
##
## Arguments: LIMIT_S NODE STORAGE [GUEST]
## Output: "VMID TYPE NEWEST NEWEST_CORRUPT" for each guest, in Unix seconds, with 0 for none.
##   Before those, "protected VMID TYPE TIME" for each protected backup that the bot has made.
##   With GUEST, only "VMID TYPE TIME SIZE VERIFICATION FLAGS VOLUME NOTE" for each of its backups.
##   FLAGS has p if it is protected, e if it is encrypted, and always a dot.
##   GUEST is a VMID, or a name to look for in the notes.
## Exit codes: 0 listed; 3 pvesh failed or did not answer in time; otherwise Perl's, as for invalid JSON.

my ($limit, $node, $storage, $guest) = @ARGV;
my @filter = ($guest // "") =~ /^\d+$/ ? ("--vmid", $guest) : ();
sub fail { print STDERR "$_[0]\n"; exit 3 }
## pvesh gets its own pipe and is never waited for after the limit, since a dead NFS server can make it unkillable.
pipe my $reader, my $writer or die "pipe: $!";
my $pid = fork // die "fork: $!";
unless ($pid) {
    open STDOUT, ">&", $writer and open STDERR, ">&", $writer or exit 126;
    exec "pvesh", "get", "/nodes/$node/storage/$storage/content", "--content", "backup", @filter, "--output-format", "json";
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
    next unless "$vmid $type $time" =~ /^\d{1,9} (qemu|lxc) \d{1,12}$/;
    if (defined $guest) {
        my ($note) = ($item->{notes} // "") =~ /^(.*)/;
        next unless @filter ? $vmid == $guest : $note =~ /(?<![\w.-])\Q$guest\E(?![\w.-])/i;
        ## A word that is cut in two may be a secret that the masks no longer recognize.
        $note = substr($note, 0, 300) =~ s/\S*$//ar if length $note > 300;
        my $state = ($item->{verification}{state} // "") =~ /^(ok|failed)\z/ ? $1 : "none";
        my $volume = $item->{volid} =~ s/[^!-~]/?/gr;
        my $flags = ($item->{protected} ? "p" : "") . ($item->{encrypted} ? "e" : "") . ".";
        print join(" ", $vmid, $type, $time, int($item->{size} // 0), $state, $flags, $volume,
            $note =~ s/[\x00-\x1f\x7f]/ /gr), "\n";
        next;
    }
    ## An unfinished snapshot on Proxmox Backup Server has size 1 (PBSPlugin.pm).
    next unless ($item->{size} // 0) > 1;
    print "protected $vmid $type $time\n" if $item->{protected} and index($item->{notes} // "", "@MARKER@") >= 0;
    my $is_corrupt = ($item->{verification}{state} // "") eq "failed" ? 1 : 0;
    my $times = $newest{"$vmid $type"} //= [0, 0];
    $times->[$is_corrupt] = $time if $time > $times->[$is_corrupt];
}
print "$_ @{$newest{$_}}\n" for sort keys %newest;
