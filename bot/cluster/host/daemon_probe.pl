## List the processes of the Proxmox VE daemons, and test from one process whether their ports answer.
## perl_read() fills in the placeholders and adds its helper functions.
##
## Arguments: none.
## Output: the lines of ps, then "port PORT STATUS": 0 answered, 1 closed without an answer, REFUSED or TIMED_OUT.
## Exit codes: 0 probed; 1 ps or ss failed; 127 one of them is missing.

use Socket qw(getaddrinfo AI_NUMERICHOST SOCK_NONBLOCK SOCK_STREAM);
print for output_of("ps", "-C", "@PROBED@", "-o", "ppid=,stat=,etimes=,comm=");
## ps exits with 1 if no process matches.
exit 1 if $? and $? >> 8 != 1;
## The addresses come from ss because of LISTEN_IP.
my @listeners = output_of("ss", "-Hltn", "@FILTER@");
exit 1 if $?;
my @probes;
for my $listener (@listeners) {
    my ($host, $port) = (split " ", $listener)[3] =~ /^\[?(.*?)\]?:(\d+)$/ or next;
    my ($error, $address) = getaddrinfo($host eq "*" ? "127.0.0.1" : $host, $port, {flags => AI_NUMERICHOST});
    if ($error) { print "port", $port, @REFUSED@; next }
    socket my $socket, $address->{family}, SOCK_STREAM | SOCK_NONBLOCK, 0 or die "socket: $!\n";
    connect $socket, $address->{addr};
    push @probes, {port => $port, socket => $socket};
}
$SIG{PIPE} = "IGNORE";
my $left_s = @WAIT_S@;
while ($left_s > 0 and my @waiting = grep !defined $_->{status}, @probes) {
    my ($readable, $writable) = ("", "");
    vec($_->{is_sent} ? $readable : $writable, fileno $_->{socket}, 1) = 1 for @waiting;
    (my $ready, $left_s) = select $readable, $writable, undef, $left_s;
    next if $ready <= 0;
    for my $probe (@waiting) {
        my $socket = $probe->{socket};
        if (vec $writable, fileno $socket, 1) {
            ## A worker rejects HEAD at once, before TLS or authentication (pve-http-server 6.0.5, AnyEvent.pm).
            $probe->{is_sent} = syswrite $socket, "HEAD / HTTP/1.0\n\n" or $probe->{status} = @REFUSED@;
        } elsif (vec $readable, fileno $socket, 1) {
            $probe->{status} = sysread($socket, my $reply, 4096) ? 0 : 1;
        }
    }
}
print "port", $_->{port}, $_->{status} // @TIMED_OUT@ for @probes;
