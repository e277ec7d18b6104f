## Print a running guest's network interfaces, from its QEMU guest agent or from the container's network namespace.
##
## Arguments: VMID
## Output: "agent REPLY", "container JSON", or one word: stopped, no-agent, busy, no-answer or too-long.
## Exit codes: 0 for any of these; otherwise a program failed.
use IO::Socket::UNIX;
my $vmid = $ARGV[-1];
sub finish { print @_; exit }
my @sockets = file_lines("/proc/net/unix") or die "cannot read /proc/net/unix\n";

## As in pve-container 6.1.10, LXC.pm (list_active_containers, get_interfaces). Nothing runs inside the container.
if (grep m{ \@/var/lib/lxc/$vmid/command$}, @sockets) {
    my ($pid) = map /^PID:\s+(\d+)$/, output_of("timeout", @LIMIT_S@, "lxc-info", "-n", $vmid, "-p");
    finish($? ? "no-answer" : "stopped") unless $pid;
    my $json = join "", output_of("timeout", @LIMIT_S@, "nsenter", "-t", $pid, "--net", "--", "ip", "--json", "address");
    exit 1 if $?;
    finish(length $json > @MAX_BYTES@ ? "too-long" : "container $json");
}

## QEMU listens on this socket only if the VM was started with the agent enabled, and serves one client at a time.
## A further entry is a client, such as a backup that waits for the file systems to freeze. Never queue behind it.
finish("stopped") unless grep m{/run/qemu-server/$vmid[.]qmp$}, @sockets;
my $entries = grep m{/run/qemu-server/$vmid[.]qga$}, @sockets;
finish($entries ? "busy" : "no-agent") if $entries != 1;
$SIG{ALRM} = $SIG{PIPE} = sub { finish("no-answer") };
alarm @LIMIT_S@;
my $agent = IO::Socket::UNIX->new("/run/qemu-server/$vmid.qga") or finish("no-answer");
my ($input, $received) = ("", 0);
sub next_line {
    while (index($input, "\n") < 0) {
        $received += sysread($agent, $input, 65536, length $input) || finish("no-answer");
        finish("too-long") if $received > @MAX_BYTES@;
    }
    return substr($input, 0, index($input, "\n") + 1, "") =~ s/\s+\z//r;
}

## The query follows only once the agent has answered, so a hung agent is left with nothing but a guest-sync.
## Its late reply has no 0xFF, unlike that of guest-sync-delimited, so Proxmox VE skips it (QMPClient.pm: mux_input).
## A frozen agent answers guest-sync, and refuses the query.
my $id = 1 + int rand 1e9;
syswrite $agent, qq({"execute": "guest-sync", "arguments": {"id": $id}}\n);
1 until next_line() =~ /"return": ?$id\b/;
syswrite $agent, qq({"execute": "guest-network-get-interfaces"}\n);
my $reply = next_line();
@ON_REFUSAL@alarm 0;
finish("agent", $reply);
