## Print the bonds' configuration, driver state and links, without the configuration's comments.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: the sections @configured (bonds and their ports), @driver (the kernel's view) and @links, then @end.
## Exit codes: 0. A file that cannot be read counts as empty.

my $config = "/etc/network/interfaces";
my @lines = file_lines($config);
push @lines, map file_lines("$config.d/$_"), names_in("$config.d") if grep /^source.*interfaces.d/, @lines;
my ($interface, %is_auto, %is_ovs, %ports, %devices);
for my $line (@lines) {
    my ($key, @values) = split " ", $line =~ s/#.*//r;
    $interface = $values[0] if $key eq "iface";
    if ($key =~ /^(auto|allow-)/) { $is_auto{$_} = 1 for @values }
    $is_ovs{$interface} = 1 if $key eq "ovs_bonds";
    ## Either a bond names its ports, or a port names its bond.
    push @{$ports{$interface}}, @values if $key =~ /^(bond[-_](slaves|ports)|slaves|ovs_bonds)$/;
    push @{$ports{$values[0]}}, $interface if $key =~ /^bond[-_]master$/;
}
print "\@configured";
for my $bond (sort keys %ports) {
    print $bond, $is_auto{$bond} ? "auto" : "manual", $is_ovs{$bond} ? "ovs" : "linux", @{$ports{$bond}};
    $devices{$_} = 1 for $bond, @{$ports{$bond}};
}
print "\@driver";
for my $bond (names_in("@PROC@")) {
    $devices{$bond} = 1;
    for (file_lines("@PROC@/$bond")) {
        print "@PROC@/$bond:$_" if /^(MII Status|Slave Interface|.?Aggregator ID):/;
        $devices{$1} = 1 if /^Slave Interface: (\S+)/;
    }
}
print "\@links";
for my $device (sort keys %devices) {
    my @state = map file_lines("/sys/class/net/$device/$_"), "operstate", "flags";
    print $device, @state if @state == 2;
}
print "\@end";
