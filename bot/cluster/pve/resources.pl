## Print the guests, nodes and storages as `pvesh get /cluster/resources` does, from the files behind that call.
## Arguments: none.
## Exit codes: 0; or pvesh's, which takes over if a file is unreadable or in an unknown format, or a storage has
##   a third-party plugin.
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
my $decoder = eval { require JSON::XS; JSON::XS->new } || do { require JSON::PP; JSON::PP->new };
## Return a JSON file's object, and the entries under $key. pmxcfs omits that key if there are none.
sub json_file {
    my ($name, $key) = @_;
    my $file = eval { $decoder->decode(generated_file($name)) };
    ask_api() if ref $file ne "HASH" || !$file->{$key} && grep ref($_), values %$file;
    my $entries = $file->{$key} // {};
    ask_api() if ref $entries ne "HASH" || grep ref($_) ne "HASH", values %$entries;
    return $file, $entries;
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
my ($members, $nodelist) = json_file(".members", "nodelist");
my (undef, $vmlist) = json_file(".vmlist", "ids");
my (%published, @rows);
my %time_column = (vm => 4, node => 2, storage => 0);
## The file ends with a null byte.
for (split /[\n\0]+/, generated_file(".rrd")) {
    my ($key, @values) = split /:/ or next;
    my ($kind) = $key =~ m{^(?|pve-(vm|node|storage)-9[.]0|pve2[.]3-(vm)|pve2-(node|storage))/} or ask_api();
    ## The time of publication shows whether the columns have moved.
    ask_api() if ($values[$time_column{$kind}] // "") !~ /^\d{9,10}$/;
    ask_api() if $kind eq "vm" && !%$vmlist;
    $published{$key} = \@values;
}
my %is_online = map { $_ => $nodelist->{$_}{online} // ask_api() } keys %$nodelist;
my $this_node = $members->{nodename} or ask_api();
my @nodes = exists $is_online{$this_node} ? sort keys %is_online : $this_node;

for my $vmid (sort keys %$vmlist) {
    my %guest = (vmid => $vmid, node => $vmlist->{$vmid}{node}, type => $vmlist->{$vmid}{type}, status => "unknown");
    ask_api() if $vmid =~ /\D/ || !$guest{node} || ($guest{type} // "") !~ /^(qemu|lxc)$/;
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
    elsif (!/^\s*#/) { ask_api() }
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
