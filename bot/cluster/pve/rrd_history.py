"""The last day of a guest's or a node's statistics, from the RRD files behind the web interface's graphs.

Every member keeps its own copy, of all guests and nodes. Proxmox VE 9 has a value for each minute, and 8 for each half
hour. After an upgrade the older values stay in the old file (pve-cluster 8.1.3 and 9.1.6: RRD.pm, pmxcfs/status.c).
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar, Literal, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

MINUTES = 24 * 60
Series = tuple[float | None, ...]
"""A value for each of the last `MINUTES`, oldest first; None where nothing was recorded."""

# The start has a margin: for a range that the one-minute values do not cover entirely, RRDtool returns half hours.
_SCRIPT = r"""
require RRDs;
my ($kind, $id) = @ARGV[-2, -1];
my $end = 60 * int(time / 60);
my @daemon = -S "/var/run/rrdcached.sock" ? ("--daemon", "unix:/var/run/rrdcached.sock") : ();
print "end", $end;
for my $file (grep -e, map "/var/lib/rrdcached/db/$_", "pve2-$kind/$id.old", "pve2-$kind/$id", "pve-$kind-9.0/$id") {
    my ($time, $step, $names, $rows) = RRDs::fetch($file, "AVERAGE", "-s", $end - 86280, "-e", $end - 1, "-r", 60, @daemon);
    die RRDs::error(), "\n" if RRDs::error();
    my @columns = grep $names->[$_] =~ /^(cpu|iowait|mem|maxmem|memused|memtotal|netin|netout|diskread|diskwrite)$/, 0 .. $#$names;
    print "step", $step, @$names[@columns];
    for my $row (@$rows) {
        print $time, map { defined ? sprintf("%.4g", $_) : "U" } @$row[@columns] if grep defined, @$row[@columns];
        $time += $step;
    }
}
"""
_COMMAND = perl_read("rrd-history", _SCRIPT)


@dataclass(frozen=True)
class RrdHistory:
    """The averages by Proxmox VE's name for them. `cpu` and `iowait` are shares; the rest are bytes, or bytes a second."""

    MASKS: ClassVar[Masks] = NO_SECRETS

    by_name: Mapping[str, Series] = field(default_factory=dict)

    @staticmethod
    def argv(kind: Literal["vm", "node"], name: str) -> tuple[str, ...]:
        """Return the command for a node's name, or for the VMID of a VM or container."""
        return (*_COMMAND, kind, name)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        first, _, rest = output.stdout.partition("\n")
        if not first.startswith("end "):
            raise ParseError(f"line 1: {first[:80]!r}")
        start_s = int(first.removeprefix("end ")) - 60 * MINUTES
        by_name: dict[str, list[float | None]] = {}
        step_s, names = 0, list[str]()
        for number, line in enumerate(rest.splitlines(), 2):
            key, *words = line.split() or [""]
            if key == "step" and words:
                step_s, names = int(words[0]), words[1:]
                continue
            if not key.isdecimal() or not words or len(words) != len(names):
                raise ParseError(f"line {number}: {line[:80]!r}")
            until = (int(key) - start_s) // 60  # a row has the time at which its interval ends
            minutes = range(max(0, until - step_s // 60), min(until, MINUTES))
            for name, word in zip(names, words, strict=True):
                if word != "U" and math.isfinite(value := float(word)):
                    series = by_name.get(name) or by_name.setdefault(name, [None] * MINUTES)
                    for minute in minutes:
                        series[minute] = value
        return cls({name: tuple(series) for name, series in by_name.items()})


def merge_series(copies: Sequence[RrdHistory], name: str) -> Series:
    """Fill the gaps in the first copy from the others: a member records nothing while it is down."""
    candidates = [copy.by_name[name] for copy in copies if name in copy.by_name]
    merged = []
    for minute in range(MINUTES):
        recorded = (series[minute] for series in candidates if series[minute] is not None)
        merged.append(next(recorded, None))
    return tuple(merged)
