"""Ceph's pools, placement groups and monitor quorum. Unlike `ok-to-stop`, one read answers for every node."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.cluster.pveceph.health import CephStatus
from bot.core.action import CommandResult, ParseError

# The client waits for minutes without monitor quorum, and indefinitely for a manager.
_CEPH = ("timeout", "-k", "1", "5", "ceph")
_POOL = re.compile(r"^pool (\d{1,10}) '(.*)' (?:replicated|erasure) .*?\bmin_size (\d{1,4}) (.*)", re.MULTILINE)
_UP = re.compile(r"^osd\.(\d{1,10}) +up ", re.MULTILINE)


@dataclass(frozen=True)
class CephPool:
    """A pool. A placement group blocks all I/O while fewer than `min_size` of its OSDs are up."""

    name: str
    min_size: int
    is_cephfs: bool = False


@dataclass(frozen=True)
class CephOsdMap:
    """The pools by ID, and the OSDs that are up."""

    ARGV: ClassVar[tuple[str, ...]] = (*_CEPH, "osd", "dump")

    pools: Mapping[int, CephPool] = field(default_factory=dict)
    up: frozenset[int] = frozenset()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        _require_success(output)
        if not re.search(r"^(epoch |osd\.)\d", output.stdout, re.MULTILINE):
            raise ParseError(f"line 1: not an OSD map: {output.stdout[:80]!r}")
        pools = {
            int(id_): CephPool(name, int(min_size), "cephfs" in rest.partition(" application ")[2])
            for id_, name, min_size, rest in _POOL.findall(output.stdout)
        }
        return cls(pools, frozenset(map(int, _UP.findall(output.stdout))))


@dataclass(frozen=True)
class CephPlacementGroups:
    """The distinct acting sets of each pool's placement groups, by pool ID."""

    ARGV: ClassVar[tuple[str, ...]] = (*_CEPH, "pg", "dump", "pgs_brief", "--format", "json")
    MAX_BYTES: ClassVar[int] = 16 << 20

    acting: Mapping[int, frozenset[frozenset[int]]] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        _require_success(output)
        document = read_json(output.stdout)
        found: dict[int, set[frozenset[int]]] = {}
        try:
            if not document["pg_ready"]:
                raise ParseError("the Ceph manager has not heard from all OSDs yet")
            for group in document.get("pg_stats", ()):
                found.setdefault(int(group["pgid"].partition(".")[0]), set()).add(frozenset(map(int, group["acting"])))
        except (KeyError, TypeError, AttributeError) as error:
            raise ParseError(f"line 1: not a list of placement groups: {error}") from error
        return cls({pool: frozenset(sets) for pool, sets in found.items()})


@dataclass(frozen=True)
class CephQuorum:
    """The names of the monitors in quorum; empty if Ceph is not set up or did not respond."""

    ARGV: ClassVar[tuple[str, ...]] = CephStatus.ARGV

    names: frozenset[str] = frozenset()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        is_responding = CephStatus.parse(output).health
        return cls(frozenset(map(str, read_json(output.stdout)["quorum_names"])) if is_responding else frozenset())


def _require_success(output: CommandResult) -> None:
    if output.exit != 0 or output.truncated:
        raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
