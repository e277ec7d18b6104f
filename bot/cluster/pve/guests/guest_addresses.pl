## Part of guest_agent.pl: print the network interfaces of a running container, from its network namespace.
##
## Arguments: those of that script.
## Output: "container JSON", or one word: stopped, no-answer or too-long.
## Exit codes: 0 for any of these; otherwise a program failed.
## As in pve-container 6.1.10, LXC.pm (list_active_containers, get_interfaces). Nothing runs inside the container.
if (grep m{ \@/var/lib/lxc/$vmid/command$}, @sockets) {
    my ($pid) = map /^PID:\s+(\d+)$/, output_of("timeout", @LIMIT_S@, "lxc-info", "-n", $vmid, "-p");
    finish($? ? "no-answer" : "stopped") unless $pid;
    my $json = join "", output_of("timeout", @LIMIT_S@, "nsenter", "-t", $pid, "--net", "--", "ip", "--json", "address");
    exit 1 if $?;
    finish(length $json > @MAX_BYTES@ ? "too-long" : "container $json");
}
