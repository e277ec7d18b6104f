## Put one query to a running VM's QEMU guest agent, and print its reply.
##
## Arguments: VMID
## Output: "agent REPLY", or one word: stopped, no-agent, busy, no-answer or too-long.
## Exit codes: 0 for any of these; otherwise a program failed.
use IO::Socket::UNIX;
my $vmid = $ARGV[-1];
sub finish { print @_; exit }
my @sockets = file_lines("/proc/net/unix") or die "cannot read /proc/net/unix\n";

@FOR_CONTAINER@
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
syswrite $agent, qq({"execute": "@QUERY@"}\n);
my $reply = next_line();
@ON_REFUSAL@alarm 0;
finish("agent", $reply);
