"""The arguments and facts of `logs`."""

import re
from dataclasses import dataclass, field
from typing import ClassVar, Self
from zoneinfo import ZoneInfo

from bot.actions.logs.journal import Journal
from bot.cluster.host.clock import Clock
from bot.cluster.host.identity import Identity
from bot.cluster.host.unit_kinds import LOG_UNIT_PATTERN
from bot.cluster.operations.rollout.args import Zone
from bot.cluster.pve.guests.index import GuestIndex
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.guest_selector import GuestSelector
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.times.parsing import Calendar, parse_since, parse_time_range
from bot.core.units import SECOND_US

_PAGE_LINES = 200  # distinct lines to read from each node
_SEARCH_LINES = 6000  # from all nodes together, because the bot masks each line before it searches
_GREP_MAX = 200
_LATEST_US = 4_102_444_800 * SECOND_US  # 2100
_UNIT_OF_PROGRAM = {
    "pmxcfs": "pve-cluster",
    "chronyd": "chrony",
    "smartd": "smartmontools",
    "zed": "zfs-zed",
    "pvesr": "pvescheduler",
}


class _Unit(str):
    __slots__ = ()

    def __new__(cls, word: str) -> Self:
        name = word.removesuffix(".service")
        name = _UNIT_OF_PROGRAM.get(name, name)
        if not re.fullmatch(LOG_UNIT_PATTERN, name):
            raise UserError(_NOT_COVERED.format(word=truncate(word)))
        return super().__new__(cls, name)


class _Time(str):
    __slots__ = ()
    SHOWN: ClassVar = "TIME"


class _SearchText(str):
    __slots__ = ()
    SHOWN: ClassVar = "TEXT"

    def __new__(cls, text: str) -> Self:
        if len(text) > _GREP_MAX:
            raise UserError(_GREP_TOO_LONG.format(most=_GREP_MAX))
        return super().__new__(cls, text)


class _Cursor(str):
    """Where a page starts: a time, and the number of lines of that time that earlier pages have shown."""

    at_us: int
    shown: int

    def __new__(cls, word: str) -> Self:
        match = re.fullmatch(r"([1-9][0-9]{0,15})\.([0-9]{1,6})", word)
        if match is None:
            raise ValueError(word)
        self = super().__new__(cls, word)
        self.at_us = int(match[1])
        self.shown = int(match[2])
        return self


@dataclass(frozen=True)
class Args:
    node: NodeName | None = None
    unit: _Unit | None = field(default=None, kw_only=True)
    guest: GuestSelector | None = field(default=None, kw_only=True)
    kernel: bool = field(default=False, kw_only=True)
    since: _Time | None = field(default=None, kw_only=True)
    until: _Time | None = field(default=None, kw_only=True)
    previous_boot: bool = field(default=False, kw_only=True)
    grep: _SearchText | None = field(default=None, kw_only=True)
    zone: Zone | None = field(default=None, kw_only=True)
    cursor: _Cursor | None = field(default=None, kw_only=True)

    def __post_init__(self) -> None:
        if sum(map(bool, (self.unit, self.guest, self.kernel))) > 1:
            raise UserError(_ONE_SOURCE)

    @property
    def time_zone(self) -> ZoneInfo:
        return ZoneInfo(self.zone or "UTC")


@dataclass(frozen=True)
class Facts:
    clocks: PerNode[Clock]
    journals: PerNode[Journal] = NOT_QUERIED
    guests: PerNode[GuestIndex] = NOT_QUERIED
    identities: PerNode[Identity] = NOT_QUERIED


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    """Only a guest's name needs /etc/pve, which may be what has failed."""
    nodes = list(facts.clocks.by_node)
    if not nodes:
        return {}
    since_us, until_us = resolve_period(args, facts)
    if args.cursor:
        until_us = args.cursor.at_us
    limit = max(_PAGE_LINES, _SEARCH_LINES // len(nodes)) if args.grep or args.guest else _PAGE_LINES
    source = args.unit or ("kernel" if args.kernel else "all")
    argv = Journal.argv(source, since_us, until_us, limit, previous_boot=args.previous_boot)
    index_nodes = nodes[:2] if args.guest and args.guest.id is None else []
    return {
        "journals": dict.fromkeys(nodes, argv),
        "guests": dict.fromkeys(index_nodes, GuestIndex.ARGV),
        "identities": dict.fromkeys(nodes if facts.clocks.errors else [], Identity.ARGV),
    }


def resolve_period(args: Args, facts: Facts) -> tuple[int, int]:
    """Return the first and last microsecond, or 0 for an open end. The nodes' clocks apply, as in their journals."""
    readings = sorted(clock.at_us for clock in facts.clocks.by_node.values())
    now_us = readings[len(readings) // 2]
    calendar = Calendar.at(now_us, args.time_zone)
    since_us = parse_since(args.since, calendar) if args.since else 0
    if since_us > now_us:
        raise UserError(_IN_THE_FUTURE.format(since=truncate(args.since or "")))
    if not args.until:
        return since_us, 0
    end = parse_time_range(args.until, calendar)
    start_us = parse_since(args.until, calendar)
    if start_us < since_us:  # a later hour of today, not of yesterday
        start_us = end.start_us
    until_us = start_us + max(end.end_us - end.start_us, SECOND_US) - 1
    if until_us < since_us:
        raise UserError(_REVERSED.format(since=truncate(args.since or ""), until=truncate(args.until)))
    return since_us, min(until_us, _LATEST_US)


_NOT_COVERED = Text(
    "`logs` does not cover the unit “{word}”. It covers systemd, Proxmox VE, corosync, Ceph, storage, networking, time "
    "and UPS tools, such as pvestatd, ceph-osd@2 or chrony. For the kernel, use --kernel."
)
_ONE_SOURCE = Text("Use only one of --unit, --guest and --kernel")
_GREP_TOO_LONG = Text("--grep takes at most {most} characters")
_IN_THE_FUTURE = Text("--since {since} is in the future")
_REVERSED = Text("--until {until} is before --since {since}")
