"""The read behind `logs`: a node's newest journal lines, from the covered units only.

The node never searches the text. A search before masking would reveal a secret, one character at a time.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, NamedTuple, Self

from bot.cluster.host.unit_kinds import IDENTIFIERS, LOG_UNIT_PATTERN, SPAWN_FAILED_ID
from bot.cluster.parsing._perl_read import perl_read
from bot.core.action import CommandResult, ParseError
from bot.core.masks import Masks
from bot.core.redact import redact_log

# It prints "TIME NUMBER" for each line, newest first. A line's first occurrence adds "UNIT PROGRAM >TEXT".
# An installed reader answers with its own version of this script (see `_read_names.py`), so keep that format.
_SCRIPT = r"""
my ($source, $boot, $since, $until, $limit) = @ARGV[1 .. 5];
my $covered = qr'\A@UNITS@\z';
my @options = qw(--reverse --all --quiet --no-pager --output=export);
push @options, "--output-fields=MESSAGE,MESSAGE_ID,SYSLOG_IDENTIFIER,UNIT,_SYSTEMD_UNIT,_TRANSPORT,_PID,_UID";
push @options, "--boot=-1" if $boot eq "previous";
push @options, sprintf "--until=\@%d", $until / 1e6 + 1 if $until;
if ($source eq "kernel") { push @options, "_TRANSPORT=kernel" }
elsif ($source ne "all") { push @options, "--unit=$source" }
push @options, "--unit=$source\@*" if $source =~ /^(ceph-|zfs-|nut-|systemd-|pve-container|pve-dbus|ifup|dnsmasq)[a-z-]*$/;
push @options, "--unit=$source-*", "--unit=$source.target" if $source =~ /^(ceph|nut|zfs)$/;
my $pid = open my $journal, "-|", "journalctl", @options or die "journalctl: $!\n";

# See systemd's "Journal Export Format".
sub next_entry {
    my %entry;
    while (my $line = <$journal>) {
        chomp $line;
        return \%entry if $line eq "";
        my ($name, $value) = split /=/, $line, 2;
        unless (defined $value) {
            read $journal, my $size, 8;
            read $journal, $value, 1 + unpack "V", $size;
        }
        $entry{$name} = $value;
    }
    return;
}

# Any process can choose its UNIT and SYSLOG_IDENTIFIER. journald sets the fields with an underscore.
sub covered_unit {
    my ($entry) = @_;
    return "-" if $entry->{_TRANSPORT} eq "kernel";
    my $unit = $entry->{_PID} eq "1" ? $entry->{UNIT} || "-" : $entry->{_SYSTEMD_UNIT};
    $unit ||= $entry->{UNIT} if $entry->{_UID} eq "0" and $entry->{MESSAGE_ID} eq "@SPAWN_FAILED@";
    return $unit if $unit =~ $covered or $unit =~ /\A(-|\d+\.scope|[\w-]+\.target)\z/;
    return if $entry->{_PID} eq "1" or $entry->{_UID} ne "0";
    return if $unit !~ /\A(|(session|run)-[\w-]+\.scope|(cron|pve-cluster-bot-[\w.-]+)\.service)\z/;
    my $program = $entry->{SYSLOG_IDENTIFIER};
    return $program =~ $covered || $program =~ /\A(@IDENTIFIERS@)\z/ ? "-" : "";
}

# A private key can span entries, so that no pattern for a single line would find it.
my %in_key;
sub lines_of {
    my ($message, $unit) = @_;
    $message =~ s/\e\[[\d;]*[A-Za-z]//g;
    # The masks see one line at a time, and would not recognize the later lines of a guest's notes.
    $message =~ s/@SETTINGS@[^\r\n]*\K[\r\n]\s*\S.*/ ***/s;
    # The reason for a failed start follows QEMU's command line, and would be cut off.
    $message =~ s{/(?:kvm|qemu-system-\w+) \K-id \d.*(?=' failed: )}{***}s;
    my @lines = reverse grep /\S/, split /[\r\n]+/, $message;
    splice @lines, 50, -50, "[...]" if @lines > 100;
    for (@lines) {
        $in_key{$unit} = 1 if /-----END .*PRIVATE KEY/;
        $in_key{$unit} = 0 if s/-----BEGIN .*PRIVATE KEY.*/***/;
        $_ = "***" if m{^\s*[A-Za-z0-9+/]+(=*)\s*$} and ($1 or $in_key{$unit} or length >= 40);
        $_ = substr($_, 0, 2000) =~ s/(?<!\S)\S*$/[...]/r if length > 2000;
    }
    return @lines;
}

sub finish { print @_; kill "KILL", $pid; exit }

my (%numbers, $count, $bytes, $previous, $is_late);
$SIG{ALRM} = sub { $is_late = 1 };
alarm 1;
while (my $entry = next_entry()) {
    my $at = $entry->{__REALTIME_TIMESTAMP};
    next if $until and $at > $until;
    finish("end") if $at < $since;
    # Lines can share a time, at which the next page could not resume.
    finish("more", $at) if $previous and $at != $previous and ($is_late or $count >= $limit or $bytes > 1e6);
    $previous = $at;
    my $unit = covered_unit($entry) or next;
    my $program = substr($entry->{SYSLOG_IDENTIFIER} || $unit, 0, 40) =~ tr{A-Za-z0-9()./@_-}{_}cr;
    for my $text (lines_of($entry->{MESSAGE}, $unit)) {
        my $line = "$unit $program >$text";
        my $row = $numbers{$line} || ($numbers{$line} = ++$count) . " $line";
        $bytes += length "$at $row";
        print $at, $row;
    }
}
close $journal or exit 1;
print "end";
"""
_SETTINGS = re.compile(r"(?:update VM \d+|starting new backup job): ")
_ROW = re.compile(r"(\d{1,16}) (\d+)(?: (\S+) (\S+) >(.*))?")
_LAST_ROW = re.compile(r"end|more (\d{1,16})")
# systemd 252, then 257.
_NO_BOOT = re.compile(r"Data from the specified boot|Specifying boot ID or boot offset|No journal boot entry found")


def drop_note_lines(output: str) -> str:
    """Remove all but the first line of each entry that quotes settings. The reader of 0.6.0 returns them.

    The lines of an entry share their time, and come last line first.
    """
    if not _SETTINGS.search(output):
        return output
    rows = output.split("\n")
    matches = [_ROW.fullmatch(row) for row in rows]
    definitions: dict[str, str] = {}  # by the number of the line
    first_rows: dict[str, int] = {}  # by the time of the entry
    for index, match in enumerate(matches):
        if match and _SETTINGS.search(definitions.setdefault(match[2], match.string[match.end(2) :])):
            first_rows[match[1]] = index
    kept = []
    for index, match in enumerate(matches):
        if match is None:
            kept.append(rows[index])
        elif index >= first_rows.get(match[1], 0):
            # A removed row may have defined a line that another entry repeats.
            kept.append(f"{match[1]} {match[2]}{definitions.pop(match[2], '')}")
    return "\n".join(kept)


class Message(NamedTuple):
    """A masked line. `unit` is "-" for the kernel, and for a program outside a covered unit."""

    unit: str
    program: str
    text: str


@dataclass(frozen=True)
class Journal:
    """Part of a node's journal.

    Attributes:
        entries: Each line with its time in Unix microseconds, newest first.
        unread_us: The time of the newest entry that a limit left unread, if any.
        has_boot: False if the previous boot was requested and the journal has none.
    """

    COMMAND: ClassVar = perl_read(
        "logs",
        _SCRIPT,
        UNITS=LOG_UNIT_PATTERN,
        IDENTIFIERS="|".join(IDENTIFIERS),
        SPAWN_FAILED=SPAWN_FAILED_ID,
        SETTINGS=_SETTINGS.pattern,
    )
    ARGUMENTS: ClassVar = (f"all|kernel|{LOG_UNIT_PATTERN}", "any|previous", "[0-9]{1,19}", "[0-9]{1,16}", "[0-9]{1,4}")
    MASKS: ClassVar[Masks] = Masks(free_text=(r"^\d+ \d+ \S+ \S+ >\K.+",))
    MAX_BYTES: ClassVar[int] = 4 << 20

    entries: tuple[tuple[int, Message], ...] = ()
    unread_us: int | None = None
    has_boot: bool = True

    @classmethod
    def argv(cls, source: str, since_us: int, until_us: int, limit: int, *, previous_boot: bool) -> tuple[str, ...]:
        """Read `all`, `kernel` or a unit, for a second or `limit` distinct lines. Times are inclusive; 0 is open."""
        return (*cls.COMMAND, source, "previous" if previous_boot else "any", str(since_us), str(until_us), str(limit))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Errors quote no log line, because they may be logged."""
        if _NO_BOOT.search(output.stderr):
            return cls(has_boot=False)
        if "reader: invalid arguments" in output.stderr:
            raise ParseError("the reader lacks this unit. Update it: pve-cluster-bot init root@NODE --read-only")
        *rows, last_row = drop_note_lines(output.stdout).removesuffix("\n").split("\n")
        ending = _LAST_ROW.fullmatch(last_row)
        if output.exit != 0 or ending is None:
            raise ParseError(f"line {len(rows) + 1}: incomplete, exit code {output.exit}. {output.stderr}".strip())
        messages: dict[str, Message] = {}
        entries = []
        for number, row in enumerate(rows, 1):
            match = _ROW.fullmatch(row)
            if match and match[3]:
                messages[match[2]] = Message(match[3], match[4], " ".join(redact_log(match[5]).split()))
            if match is None or match[2] not in messages:
                raise ParseError(f"line {number}: expected a journal entry")
            entries.append((int(match[1]), messages[match[2]]))
        return cls(tuple(entries), int(ending[1]) if ending[1] else None)
