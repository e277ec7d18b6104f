"""Give each running guest a process with the traces that Proxmox VE looks for: a PID file and sockets."""

import os
import signal
import time

from .files import NODE, read, write
from .guests import all_guests, status_file

QEMU_RUN = "/var/run/qemu-server"
_PLACEHOLDER = r"""use IO::Socket::UNIX;
my ($socket, $status_file, $ready_file, $stamp) = @ARGV;
unlink $socket unless $socket =~ s/^@/\0/;
my $server = IO::Socket::UNIX->new(Local => $socket, Listen => 5) or die "$socket: $!";
open my $ready, ">", $ready_file; print $ready "$$ $stamp"; close $ready;
$SIG{PIPE} = "IGNORE";
while (my $client = $server->accept) {
    print $client qq({"QMP": {}}\n);
    open my $file, "<", $status_file; my $status = <$file>;
    print $client /query-status/ ? qq({"return": {"status": "$status"}}\n) : qq({"return": {}}\n) while <$client>;
}"""


class GuestProcesses:
    """Follows the status files. Each start writes that file, so its time tells a restart."""

    def __init__(self) -> None:
        self.running: dict[int, tuple[int, int]] = {}  # the PID and the stamp, by VMID

    def follow(self, guests: dict[int, tuple[str, str]]) -> None:
        stamps = {vmid: _stamp(vmid, NODE) for vmid, (node, _) in guests.items() if node == NODE}
        for vmid, (pid, stamp) in list(self.running.items()):
            if stamps.get(vmid) != stamp:
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)
                write(_ready_file(vmid, NODE), "")
                del self.running[vmid]
        for vmid, stamp in stamps.items():
            if stamp and vmid not in self.running:
                self.running[vmid] = _spawn(vmid, guests[vmid][1], stamp), stamp


def pid_of(vmid: int) -> str:
    return read(_ready_file(vmid, NODE)).partition(" ")[0]


def wait_until_followed(vmid: int) -> None:
    """Wait for the daemon on the guest's node, so that a command has had its effect when it returns."""
    node = all_guests()[vmid][0]
    end = time.monotonic() + 10
    while int(read(_ready_file(vmid, node)).partition(" ")[2] or 0) != _stamp(vmid, node) and time.monotonic() < end:
        time.sleep(0.02)


def _stamp(vmid: int, node: str) -> int:
    file = status_file(vmid, node)
    return 0 if read(file, "stopped") == "stopped" else os.stat(file).st_mtime_ns


def _ready_file(vmid: int, node: str) -> str:
    return f"{status_file(vmid, node)}.ready"


def _spawn(vmid: int, kind: str, stamp: int) -> int:
    pid_file = f"{QEMU_RUN}/{vmid}.pid"
    socket = f"{QEMU_RUN}/{vmid}.qmp" if kind == "qemu" else f"@/var/lib/lxc/{vmid}/command"
    os.makedirs(QEMU_RUN, exist_ok=True)
    arguments = (socket, status_file(vmid, NODE), _ready_file(vmid, NODE), str(stamp), "-pidfile", pid_file)
    pid = os.posix_spawn("/usr/bin/perl", ("perl", "-e", _PLACEHOLDER, *arguments), {})
    if kind == "qemu":
        write(pid_file, f"{pid}\n")
    return pid
