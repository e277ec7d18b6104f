"""The command line that runs several reads in one SSH exec, and the frames in which their results return.

A Perl supervisor gives each read its own pipes and is the only writer to the channel. It prints `GREETING`, then one
frame as each read ends: `INDEX STATUS STARTED_MS STDOUT_BYTES STDERR_BYTES`, a newline, and that many bytes. Output is
counted, never scanned, so it cannot forge a frame. See ARCHITECTURE.md.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import islice

from bot.connectors.ssh.command_line import KILL_AFTER_S, NO_STDIN, SUDO, wrap_with_timeout
from bot.connectors.ssh.reader import Reader
from bot.core.action import MAX_OUTPUT_BYTES, RemoteCommand
from bot.core.errors import BotError

GREETING = b"pve-cluster-bot batch 1\n"
TIMED_OUT, SIGNALLED = -1, -2  # in place of an exit code
SLOTS = 8  # reads that start together
SLOT_S = 0.2  # a read that takes longer gives up its slot, so hung reads cannot starve the queue
MAX_READS = 64
MAX_LINE_BYTES = 32_000  # every server accepts a payload of 32,768 bytes (RFC 4253, 6.1)
CLOCK_TICK_MS = 10  # resolution of /proc/uptime

_CAP_CHARACTERS = 12  # room for the cap in the line
_MAX_HEADER_BYTES = 64
_HEADER = re.compile(rb"(\d+) (-[12]|\d{1,3}) (\d+) (\d+) (\d+)")

# Loads no module: perl-base lacks Time::HiRes, and the others cost more start-up time than a read takes.
_SUPERVISOR = r"""
my ($slots, $slot_s, $grace_s, $max_bytes) = splice @ARGV, 0, 4;
my (@queue, @running, @dying);
while (@ARGV) {
    my ($limit, $count) = splice @ARGV, 0, 2;
    push @queue, {id => scalar @queue, limit => $limit, argv => [splice @ARGV, 0, $count], text => ["", ""]};
}
$0 = "pve-cluster-bot reads";
open my $uptime, "<", "/proc/uptime" or die "/proc/uptime: $!";
sub now { sysseek $uptime, 0, 0; sysread $uptime, my $text, 64 or die "/proc/uptime: $!"; 0 + $text }
my ($begun, $out) = (now(), "pve-cluster-bot batch 1\n");
# F_SETFL, O_NONBLOCK: a client that stops reading must not suspend the time limits.
fcntl STDOUT, 4, 2048;
$SIG{CHLD} = $SIG{PIPE} = sub {};
sub start {
    my $job = shift;
    pipe $job->{pipes}[0], my $stdout and pipe $job->{pipes}[1], my $stderr or die "pipe: $!";
    $job->{started} = now();
    $job->{pid} = fork // die "fork: $!";
    return $job if $job->{pid};
    setpgrp;
    open STDOUT, ">&", $stdout and open STDERR, ">&", $stderr or exit 126;
    # The alarm survives exec, and ends the read if the supervisor is killed.
    alarm $job->{limit} + $grace_s + 1;
    my $argv = $job->{argv};
    # If the program cannot run, env reports it with the same message and exit code as for a single read.
    exec {$argv->[0]} @$argv or exec "env", @$argv or exit 127;
}
sub report {
    my ($job, $status) = @_;
    my $text = delete $job->{text};
    $out .= sprintf "%d %d %d %d %d\n%s%s",
        $job->{id}, $status, 1000 * ($job->{started} - $begun), map(length, @$text), @$text;
}
while (@queue or @running or @dying or length $out) {
    my $now = now();
    push @running, start(shift @queue) while @queue and $slots > grep { $now < $_->{started} + $slot_s } @running;
    my ($readable, $writable, $wait_s) = ("", "", 0.05);
    for my $job (@running) {
        my @open = grep $_, @{$job->{pipes}};
        vec($readable, fileno $_, 1) = 1 for @open;
        # SIGCHLD may arrive just before select.
        $wait_s = 0.002 unless @open;
    }
    vec($writable, 1, 1) = 1 if length $out;
    $readable = "" if select($readable, $writable, undef, $wait_s) < 0;
    $now = now();
    for my $job (@running) {
        my ($pipes, $text) = @$job{"pipes", "text"};
        for my $n (0, 1) {
            next unless $pipes->[$n] and vec $readable, fileno $pipes->[$n], 1;
            (sysread($pipes->[$n], my $chunk, 65536) // next) or undef $pipes->[$n];
            # The extra byte shows that the output was cut.
            $text->[$n] .= substr $chunk, 0, $max_bytes + 1 - length $text->[$n];
        }
        # WNOHANG: never wait for a process, which may be stuck in the kernel.
        if (not $pipes->[0] and not $pipes->[1] and waitpid($job->{pid}, 1) > 0) {
            report($job, $? & 127 ? -2 : $? >> 8);
        } elsif ($now >= $job->{started} + $job->{limit}) {
            kill "TERM", -$job->{pid};
            $job->{text} = ["", ""];
            report($job, -1);
            push @dying, $job;
        }
    }
    @running = grep $_->{text}, @running;
    for my $job (splice @dying) {
        waitpid $job->{pid}, 1;
        if ($now >= $job->{started} + $job->{limit} + $grace_s) { kill "KILL", -$job->{pid} }
        elsif (kill 0, -$job->{pid}) { push @dying, $job }
    }
    next unless length $out;
    my $sent = syswrite STDOUT, $out;
    # Any error but EAGAIN means that the client is gone.
    if (defined $sent) { substr $out, 0, $sent, "" } elsif ($! != 11) { $out = ""; @queue = () }
}
"""
_ONE_LINE = " ".join(re.sub(r"(?m)^ *#.*", "", _SUPERVISOR).split())
# These variables would make Perl count characters instead of bytes (perlrun).
_PERL = "env -u PERL_UNICODE -u PERLIO -u PERL5OPT LC_ALL=C perl"
_PREFIX = f"exec {_PERL} -e {shlex.quote(_ONE_LINE)} {SLOTS} {SLOT_S} {KILL_AFTER_S}"


class FramingError(BotError):
    """The node sent something that the supervisor does not write."""


@dataclass(frozen=True)
class Frame:
    """The result of one read. `started_ms` counts from the start of the supervisor."""

    index: int
    status: int
    started_ms: int
    stdout: bytes
    stderr: bytes

    def encode(self, max_bytes: int = MAX_OUTPUT_BYTES) -> bytes:
        stdout, stderr = self.stdout[: max_bytes + 1], self.stderr[: max_bytes + 1]
        return f"{self.index} {self.status} {self.started_ms} {len(stdout)} {len(stderr)}\n".encode() + stdout + stderr


class FrameParser:
    """Parses the supervisor's output, skipping whatever the login shell printed before the greeting."""

    def __init__(self, max_bytes: int = MAX_OUTPUT_BYTES) -> None:
        self._max_bytes = max_bytes
        self._buffer = bytearray()
        self._is_greeted = False

    def feed(self, chunk: bytes) -> Iterator[Frame]:
        """Yield the frames that `chunk` completes. Raise `FramingError`."""
        self._buffer += chunk
        if not self._is_greeted:
            before, greeting, after = self._buffer.partition(GREETING)
            self._is_greeted = bool(greeting)
            self._buffer = after if greeting else before[-len(GREETING) :]
        while self._is_greeted and (frame := self._next()):
            yield frame

    def _next(self) -> Frame | None:
        header, newline, _ = self._buffer[:_MAX_HEADER_BYTES].partition(b"\n")
        if not newline and len(header) < _MAX_HEADER_BYTES:
            return None
        if not newline or not (match := _HEADER.fullmatch(header)):
            raise FramingError
        index, status, started_ms, stdout_bytes, stderr_bytes = map(int, match.groups())
        if max(stdout_bytes, stderr_bytes) > self._max_bytes + 1:
            raise FramingError
        start = len(header) + 1
        end = start + stdout_bytes + stderr_bytes
        if len(self._buffer) < end:
            return None
        body = bytes(self._buffer[start:end])
        del self._buffer[:end]
        return Frame(index, status, started_ms, body[:stdout_bytes], body[stdout_bytes:])


def batch_line(calls: Sequence[RemoteCommand], *, sudo: bool, reader: Reader | None = None) -> str:
    """Return the line for the login shell. The supervisor runs as the login user; only the reads run under sudo."""
    max_bytes = max((call.max_bytes for call in calls), default=MAX_OUTPUT_BYTES)
    return f"{_PREFIX} {max_bytes}" + "".join(_arguments(call, sudo=sudo, reader=reader) for call in calls) + NO_STDIN


def parse_batch_line(line: str) -> list[tuple[str, ...]] | None:
    """Return the commands of a `batch_line`, or None for any other line. For simulated nodes."""
    if not line.startswith(_PREFIX):
        return None
    words = iter(shlex.split(line.removeprefix(_PREFIX).removesuffix(NO_STDIN))[1:])
    return [tuple(islice(words, int(next(words)))) for _timeout in words]


def parse_batch_cap(line: str) -> int:
    """Return the size at which the supervisor of a `batch_line` cuts each stream. For simulated nodes."""
    return int(line.removeprefix(_PREFIX).split(maxsplit=1)[0])


def split_batches(calls: Sequence[RemoteCommand], *, sudo: bool, reader: Reader | None = None) -> Iterator[slice]:
    """Split `calls` into runs that fit one exec each."""
    room = MAX_LINE_BYTES - len(_PREFIX) - _CAP_CHARACTERS - len(NO_STDIN)
    start = used = 0
    for index, call in enumerate(calls):
        size = len(_arguments(call, sudo=sudo, reader=reader).encode())
        if index > start and (used + size > room or index - start == MAX_READS):
            yield slice(start, index)
            start, used = index, 0
        used += size
    if calls:
        yield slice(start, len(calls))


def _arguments(call: RemoteCommand, *, sudo: bool, reader: Reader | None) -> str:
    return _quote(call.argv, call.timeout_s, sudo=sudo, reader=reader)


@lru_cache(maxsize=256)  # every node gets the same commands
def _quote(argv: tuple[str, ...], timeout_s: int, *, sudo: bool, reader: Reader | None) -> str:
    # sudoers lists the words of a single read, and only root's timeout(1) can end root's processes.
    words = (*SUDO, *wrap_with_timeout(argv, timeout_s)) if sudo else argv
    words = (reader and reader.command(argv, timeout_s)) or words
    return f" {timeout_s} {len(words)} {shlex.join(words)}"
