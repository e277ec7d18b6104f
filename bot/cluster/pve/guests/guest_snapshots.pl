## Print a guest's snapshots, and for each the options that a rollback would change.
## Arguments: VMID
## Output: "file PATH", the current options, then "[NAME]" and the options of each snapshot, with "changed: KEY...".
##   Other values than those of $shown stay on the node, because they may hold passwords.
## Exit codes: 0 printed; otherwise no node has the guest, or its file is unreadable.
## Source: pve-guest-common 6.0.2, AbstractConfig.pm (__snapshot_copy_config, __snapshot_apply_config).
my $shown = qr/^(?:lock|parent|snaptime|snapstate|vmstate|vmstatestorage|agent|memory|cores|sockets|name|hostname
    |rootfs|(?:mp|ide|sata|scsi|virtio|efidisk|tpmstate)\d+@MORE_KEYS@)$/x;
my $not_reverted = qr/^(?:lock|parent|snaptime|snapstate|vmstate|vmgenid|meta|running.*|unused\d+)$/;
my ($path) = grep -e, map { ("/etc/pve/nodes/$_/qemu-server/$ARGV[1].conf", "/etc/pve/nodes/$_/lxc/$ARGV[1].conf") }
    names_in("/etc/pve/nodes");
my @lines = $path ? file_lines($path) : () or die "cannot read the configuration of guest $ARGV[1]\n";
my ($section, %options, %descriptions) = "";
for (@lines) {
    if (/^\[(.+)\]\s*$/) { $section = $1 }
    elsif (/^#(.*)/) { $descriptions{$section} //= $1 }
    elsif (/^([a-z][\w.-]*)\s*[:=]\s*(.*?)\s*$/) { $options{$section}{$1} .= $2 }
}
print "file", $path;
my $current = $options{""};
for my $name ("", grep { /^[\w-]+$/ && lc ne "pending" } sort keys %options) {
    my $saved = $options{$name};
    if ($name) {
        print "[$name]";
        print "#$descriptions{$name}" if $descriptions{$name};
        print "changed:", grep { !/$not_reverted/ && ($saved->{$_} // "") ne ($current->{$_} // "") }
            sort keys %{ { %$current, %$saved } };
    }
    print "$_: $saved->{$_}" for grep /$shown/, sort keys %$saved;
}
