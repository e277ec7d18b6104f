## List some guests' backups on one storage.
##
## Arguments: NODE STORAGE VMID...
## Output: "offset SECONDS" for the node's time zone, then "VMID TYPE TIME SIZE FLAGS" for each complete backup.
##   FLAGS has p if it is protected, m if the bot made it, and always a dot.
## Exit codes: 0 listed; otherwise pvesh failed, and has printed why.

my ($node, $storage, @vmids) = @ARGV;
my %is_wanted = map { $_ => 1 } @vmids;
open my $api, "-|", "pvesh", "get", "/nodes/$node/storage/$storage/content", "--content", "backup",
    (@vmids == 1 ? ("--vmid", @vmids) : ()), "--output-format", "json" or die "cannot start the API client: $!\n";
my ($json) = grep /^\[[{\]]/, <$api>;
close $api and $json or exit 1;
my $decoder = eval { require JSON::XS; JSON::XS->new } || do { require JSON::PP; JSON::PP->new };
require Time::Local;
my $now = time;
print "offset ", Time::Local::timegm(localtime $now) - $now, "\n";
for my $item (@{$decoder->decode($json)}) {
    my ($vmid, $type, $time, $size) = map { $_ // "" } @$item{"vmid", "subtype", "ctime", "size"};
    ## An unfinished snapshot on Proxmox Backup Server has size 1 (PBSPlugin.pm).
    next unless $is_wanted{$vmid} and "$type $time $size" =~ /^(qemu|lxc) \d+ \d+$/ and $size > 1;
    my $flags = ($item->{protected} ? "p" : "") . (index($item->{notes} // "", "@MARKER@") >= 0 ? "m" : "");
    print "$vmid $type $time $size $flags.\n";
}
