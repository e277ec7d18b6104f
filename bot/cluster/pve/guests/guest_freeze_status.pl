## Part of guest_agent.pl: find out whether the agent refused the query because the VM is frozen.
## qemu-ga 10.0 then says only "the command is not allowed".
##
## Arguments: those of that script.
## Output: frozen, refused, or busy for the freeze of a replication.
## Exit codes: 0
if ($reply =~ /^\{\s*"error"/) {
    syswrite $agent, qq({"execute": "guest-fsfreeze-status"}\n);
    finish("refused") if next_line() !~ /"return": ?"frozen"/;
    ## A replication has no task, and holds only this lock (pve-guest-common 6.0.2, GuestHelpers.pm).
    my ($device, $inode) = stat "/var/lock/pve-manager/pve-migrate-$vmid" or finish("frozen");
    my $file = sprintf "%02x:%02x:%d", $device >> 8 & 0xfff, $device & 0xff | $device >> 12 & 0xfff00, $inode;
    finish(grep(/ $file /, file_lines("/proc/locks")) ? "busy" : "frozen");
}
