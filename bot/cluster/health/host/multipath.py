"""Compare the working paths of every multipath map with the known ones."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from statistics import median_low
from typing import ClassVar, Self

from bot.cluster.health.declaration import InRollout, declare_per_node
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import STARTUP_S
from bot.cluster.host.logs.kernel_log import scsi_disk_name
from bot.cluster.parsing.sections import build_read, match_line, split_sections
from bot.core.action import CommandResult, Finding, ParseError, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName, abbreviate

_STATUS = re.compile(r"(.+): \d+ \d+ multipath (.*)")
_WWID = re.compile(r"mpath-(\S+) (.+)")
_MAX_LISTED = 3


@dataclass(frozen=True)
class _Map:
    name: str
    wwid: str
    paths: int
    failed: tuple[str, ...]

    @property
    def working(self) -> int:
        return self.paths - len(self.failed)


@dataclass(frozen=True)
class MultipathMaps:
    """The kernel's view of each map. `multipath -ll` would probe the paths, and can hang on a failed one."""

    ARGV: ClassVar[tuple[str, ...]] = build_read(
        "multipath-maps",
        # Without --noflush, asking for the status makes every thin pool commit its metadata.
        status="if command -v multipath >/dev/null; then dmsetup status --target multipath --noflush || exit; fi",
        wwids="for file in $(grep -ls ^mpath- /sys/block/dm-*/dm/uuid); do "
        'read -r uuid <$file && read -r name <${file%uuid}name && echo "$uuid $name"; done',
    )
    MASKS: ClassVar[Masks] = NO_SECRETS

    maps: tuple[_Map, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        status, ids = split_sections(output, "status", "wwids")
        wwids = {row[2]: row[1] for row in (match_line(_WWID, line) for line in ids.splitlines())}
        maps = []
        for line in status.splitlines() if status != "No devices found" else ():
            name, fields = match_line(_STATUS, line).groups()
            try:
                paths = _parse_paths(iter(fields.split()))
            except (StopIteration, ValueError, KeyError) as error:
                raise ParseError(f"unexpected line: {line[:200]!r}") from error
            failed = tuple(_device_name(number) for number, works in paths if not works)
            maps.append(_Map(name, wwids.get(name, name), len(paths), failed))
        return cls(tuple(maps))


def _parse_paths(words: Iterator[str]) -> list[tuple[str, bool]]:
    """Return each path's device number and whether it works (drivers/md/dm-mpath.c, multipath_status)."""

    def skip(count: int) -> None:
        list(islice(words, count))

    skip(int(next(words)))  # features
    skip(int(next(words)))  # hardware handler
    groups, paths = int(next(words)), []
    skip(1)  # the next group to use
    for _ in range(groups):
        skip(1)  # the group's state, which says nothing about its paths
        skip(int(next(words)))
        count, selector_words = int(next(words)), int(next(words))
        for _ in range(count):
            paths.append((next(words), {"A": True, "F": False}[next(words)]))
            skip(1 + selector_words)  # the first is the number of past failures
    return paths


def _device_name(number: str) -> str:
    """Return the name of a SCSI disk, which follows from its device number. Other devices keep the number."""
    match = re.fullmatch(r"(\d+):(\d+)", number)
    return (match and scsi_disk_name(int(match[1]), int(match[2]))) or number


def _check(facts: Facts, node: NodeName, multipath: MultipathMaps) -> Iterator[Finding]:
    """Yield one finding for the node, because one cable usually carries a path of every map."""
    counts: dict[str, list[int]] = {}
    for each in facts.read(MultipathMaps).by_node.values() if multipath.maps else ():
        for map_ in each.maps:
            counts.setdefault(map_.wwid, []).append(map_.paths)
    faulty = [
        (map_, total)
        for map_ in sorted(multipath.maps, key=lambda map_: (map_.working, map_.name))
        if map_.working < (total := _expected_paths(map_, counts[map_.wwid])) or not map_.working
    ]
    if faulty:
        first, *others = (_describe(node, map_, total) for map_, total in faulty)
        if len(others) > _MAX_LISTED:
            others[_MAX_LISTED:] = [_MORE.format(n=len(others) - _MAX_LISTED)]
        level, fix = (Severity.WARNING, _CHECK_PATH) if faulty[0][0].working else (Severity.BAD, _CHECK_LUN)
        yield with_evidence(Finding(level, first, fix.format(node=node)), *others)


def _expected_paths(map_: _Map, counts: list[int]) -> int:
    """Compare with other nodes, because a deleted device, as after dev_loss_tmo, leaves no trace in the map."""
    return max(map_.paths, median_low(counts) if map_.paths > 1 else max(counts))


def _describe(node: NodeName, map_: _Map, total: int) -> Text:
    reasons = [_FAILED.format(n=len(map_.failed), paths=abbreviate(map_.failed))] if map_.failed else []
    if total > map_.paths:
        reasons.append(_ABSENT.format(n=total - map_.paths))
    why = join_texts(reasons, ", ") if reasons else _NO_DEVICE
    text = _DEGRADED if map_.working else _DOWN
    return text.format(node=node, map=map_.name, working=map_.working, total=total, why=why)


_DEGRADED = Text(
    "Multipath map {map} on {node} has {working} of {total} paths left: {why}", code="storage.multipath-degraded"
)
_DOWN = Text("Multipath map {map} on {node} has no working path: {why}", code="storage.multipath-down")
_FAILED = Text("{paths} {n:has|have} failed")
_ABSENT = Text("{n} {n:path|paths} that other nodes have {n:is|are} missing")
_NO_DEVICE = Text("all its devices are gone")
_MORE = Text("{n} more {n:map lacks|maps lack} paths")
_CHECK_PATH = Text("Check the path's cable, switch port and storage controller. On {node}: `multipath -ll`")
_CHECK_LUN = Text(
    "Check the storage server, its connections, and whether it still exports the LUN. On {node}: `multipath -ll`"
)
CHECK = declare_per_node(
    "multipath",
    Text("multipath"),
    MultipathMaps,
    _check,
    _DEGRADED,
    _DOWN,
    resolved=Text("No multipath map on {node} lacks a path"),
    rollout=InRollout.WAIT,
    traits=FindingTrait.DATA_RISK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    grace_s=STARTUP_S,
)
