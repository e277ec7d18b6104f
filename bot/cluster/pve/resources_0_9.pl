## resources.pl as 0.9.0 released it, for the readers of that release. It must never change.
## Arguments: none.
## Exit codes: 0; or pvesh's, which takes over if a file is unreadable or a storage has a third-party plugin.
## Source: pve-manager 9.2.11, API2/Cluster.pm (resources) and API2Tools.pm; pve-storage 9.1.7, Plugin.pm (parse_config).
sub ask_api { exec "pvesh", "get", "/cluster/resources", "--output-format", "json" or exit 127 }
## pmxcfs generates these files anew whenever another process opens them, which can tear a long read.
sub generated_file {
    my $earlier = "";
    for (1 .. 5) {
        my $text = join "\n", file_lines("/etc/pve/$_[0]");
        return $text if $text && $text eq $earlier;
        $earlier = $text;
    }
    ask_api();
}
sub row {
    my %fields = @_;
    for my $key (keys %fields) {
        my $value = $fields{$key} // "";
        $fields{$key} = $key =~ /^(type|node|name|status|lock|storage)$/
            ? '"' . ($value =~ s/([^\w .-])/sprintf "\\u%04x", ord $1/ger) . '"'
            : $value =~ /^\d+([.]\d+)?(e[+-]\d+)?$/ ? $value + 0 : 0;
    }
    return "{" . join(",", map qq("$_":$fields{$_}), sort keys %fields) . "}";
}
my ($members, $vmlist, $rrd) = map generated_file($_), qw(.members .vmlist .rrd);
my (%published, @rows);
for (split /\n/, $rrd) { my ($key, @values) = split /:/; $published{$key} = \@values if @values > 1 }
my %is_online = $members =~ /"([^"]+)": [{] "id": \d+, "online": (\d)/g;
my ($this_node) = $members =~ /"nodename": "([^"]+)"/ or ask_api();
my @nodes = exists $is_online{$this_node} ? sort keys %is_online : $this_node;

while ($vmlist =~ /"(\d+)": [{] "node": "([^"]+)", "type": "(\w+)"/g) {
    my %guest = (vmid => $1, node => $2, type => $3, status => "unknown");
    my $values = $published{"pve-vm-9.0/$guest{vmid}"} || $published{"pve2.3-vm/$guest{vmid}"};
    @guest{qw(name status maxcpu maxmem mem memhost)} = @$values[1, 2, 5, 7, 8, 15] if $values;
    my $folder = $guest{type} eq "lxc" ? "lxc" : "qemu-server";
    for (file_lines("/etc/pve/nodes/$guest{node}/$folder/$guest{vmid}.conf")) {
        last if /^\[/;
        $guest{lock} = $1 if /^lock:\s*(\S+)/;
    }
    push @rows, row(%guest);
}
for my $node (@nodes) {
    my $values = $published{"pve-node-9.0/$node"} || $published{"pve2-node/$node"};
    next if !$values || %is_online && !$is_online{$node};
    push @rows, row(type => "node", node => $node, status => "online",
        maxcpu => $values->[4], maxmem => $values->[7], mem => $values->[8]);
}
my %is_shared_type = ((map { $_, 0 } qw(btrfs dir esxi lvm lvmthin zfspool)),
    map { $_, 1 } qw(cephfs cifs drbd glusterfs iscsi iscsidirect nfs pbs rbd zfs));
my (%storages, $section);
for (file_lines("/etc/pve/storage.cfg")) {
    if (/^([^\s#]+):\s*(\S+)\s*$/) { $section = $storages{$2} = {type => $1} }
    elsif (/^\s+([^\s#]+)\s*(.*?)\s*$/ && $section) { $section->{$1} = length $2 ? $2 : 1 }
    elsif (!/\S/) { undef $section }
}
$storages{local} = {type => "dir"} if ($storages{local}{type} // "") ne "dir";
delete $storages{local}{nodes};
for my $id (sort keys %storages) {
    my $storage = $storages{$id};
    my ($is_disabled, $is_shared) = map { ($_ // "") =~ /^(1|on|yes|true)$/i ? 1 : 0 } @$storage{qw(disable shared)};
    $is_shared |= $is_shared_type{$storage->{type}} // ask_api();
    next if $is_disabled;
    for my $node (@nodes) {
        next if $storage->{nodes} && !grep $_ eq $node, split /[\s,;]+/, $storage->{nodes};
        my $values = $published{"pve-storage-9.0/$node/$id"} || $published{"pve2-storage/$node/$id"};
        push @rows, row(type => "storage", storage => $id, node => $node, shared => $is_shared,
            $values ? (status => "available", maxdisk => $values->[1], disk => $values->[2]) : (status => "unknown"));
    }
}
print "[" . join(",", @rows) . "]";
