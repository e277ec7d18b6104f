## Test what the cluster's guests need from this node: KVM, and the host paths in their configurations.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: one record per line, then "end". A path comes last, and has no control characters.
## Exit codes: 0 listed; any other if the configurations cannot be listed.

use POSIX ();
my $native = (POSIX::uname())[4];
my $true = qr/^(1|on|yes|true)$/i;
print "kvm", open(my $device, "<", "/dev/kvm") ? "yes" : $!{EACCES} ? "unknown" : "no";
sub needs_kvm { defined $_[0]{kvm} ? $_[0]{kvm} =~ $true : ($_[0]{arch} // $native) eq $native }
## The options now and after the pending changes, which a start applies, and the sources of required raw bind mounts.
sub options_of {
    my ($section, %now, %pending, @binds) = ("");
    for (file_lines($_[0])) {
        if (/^\[(.*)\]/) { $section = lc $1; next }
        my ($key, $value) = /^([a-z][\w.-]*)\s*[:=]\s*(.*?)\s*$/ or next;
        $pending{$key} = $value if $section =~ /^(pve:)?pending$/;
        next if $section;
        $now{$key} = $value;
        next if $key ne "lxc.mount.entry";
        my ($source, undef, undef, $flags) = split " ", $value;
        push @binds, $source =~ s/\\040/ /gr if ",$flags," =~ /,r?bind,/ and ",$flags," !~ /,optional,/;
    }
    my %next = (%now, %pending);
    delete @next{$pending{delete} =~ /[\w-]+/g};
    ## A start creates what lies below the last two.
    return \%now, \%next, grep m{^/} && !m{^/(proc/|var/lib/lxc/|usr/lib/[^/]+/lxc/)}, @binds;
}
my @needs;
opendir my $nodes, "/etc/pve/nodes" or die "/etc/pve/nodes: $!\n";
for my $folder (map { ("/etc/pve/nodes/$_/lxc", "/etc/pve/nodes/$_/qemu-server") } names_in("/etc/pve/nodes")) {
    for my $id (map /^(\d{1,9})[.]conf$/, names_in($folder)) {
        my ($now, $next, @binds) = options_of("$folder/$id.conf");
        my ($is_vm, $is_template) = ($folder !~ /lxc$/, scalar($now->{template} =~ $true));
        print "emulated", $id, "now" if $is_vm and $is_template || !needs_kvm($now);
        print "emulated", $id, "next" if $is_vm and $is_template || !needs_kvm($next);
        next if $is_template;
        my @paths = map ["lxc.mount.entry", "any", $_], @binds;
        for my $key (sort grep /^(rootfs|(mp|dev|ide|sata|scsi|virtio|efidisk|tpmstate|serial|parallel)\d+)$/, keys %$next) {
            my ($path) = $next->{$key} =~ m{(?:^|,)(?:(?:volume|file|path)=)?(/[^,]*)} or next;
            my $is_device = $key =~ /^(dev|serial|parallel)/;
            push @paths, [$key, $is_device ? "device" : $is_vm || $path =~ m{^/dev/} ? "any" : "directory", $path];
        }
        next unless @paths;
        print "onboot", $id if $now->{onboot} =~ $true;
        print "hook", $id if grep /^(hookscript|lxc[.]hook[.]pre-(start|mount))$/, keys %$next;
        push @needs, map [$id, @$_], @paths;
    }
}
sub state_of {
    my (undef, undef, $type, $path) = @{$_[0]};
    return $!{ENOENT} || $!{ENOTDIR} ? "missing" : "unknown" unless stat $path;
    return "no-directory" if $type eq "directory" and not -d _;
    return "no-device" if $type eq "device" and not(-b _ or -c _);
    return "present";
}
## A hung mount blocks stat, so children call it, without this read's output. Neighbouring paths share a child.
my (%slot_of, @slots, @children, @states);
for my $index (0 .. $#needs) {
    my ($top) = $needs[$index][3] =~ m{^((?:/[^/]*){1,3})};
    $slot_of{$top} = keys(%slot_of) % @CHILDREN@ unless exists $slot_of{$top};
    push @{$slots[$slot_of{$top}]}, $index;
}
pipe my $answers, my $writer or die "pipe: $!\n";
for my $slot (grep defined, @slots) {
    my $child = fork // next;
    if ($child) { push @children, $child; next }
    POSIX::close($_) for 0 .. 2;
    syswrite $writer, "$_ " . state_of($needs[$_]) . "\n" for @$slot;
    POSIX::_exit(0);
}
close $writer;
eval {
    local $SIG{ALRM} = sub { die };
    alarm @WAIT_S@;
    while (<$answers>) { $states[$1] = $2 if /^(\d+) (\S+)/ }
    alarm 0;
};
kill "KILL", @children;
for my $index (grep $states[$_] ne "present", 0 .. $#needs) {
    my ($id, $key, undef, $path) = @{$needs[$index]};
    print "path", $id, $key, $states[$index] // "unknown", substr $path =~ tr/\0-\37\177/?/r, 0, 300;
}
print "end";
