"""Guest counts from pmxcfs's .vmlist and .rrd.

`pvesh get /cluster/resources` uses the same files (API2Tools.pm). Reading them directly avoids Perl's startup cost
and works without quorum.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.core.action import CommandResult, ParseError

_FILES = ("/etc/pve/.vmlist", "/etc/pve/.rrd")
_LIMIT = 900_000
_HEADER = re.compile(r"^==> (\S+) <==\n", re.MULTILINE)
# pve2.3-vm until Proxmox VE 8, pve-vm-9.0 since: uptime, name, status, whether a template, time (pvestatd.pm).
_STATUS = re.compile(
    r"^(?:pve2\.3-vm|pve-vm-[\d.]+)/(\d{1,10}):[^:\n]*:[^:\n]*:([^:\n]*):(\d*):(\d{1,15})", re.MULTILINE
)


@dataclass(frozen=True)
class GuestCount:
    """One node's guests. Templates are not part of `total`; `unknown` guests have no published status."""

    running: int = 0
    total: int = 0
    templates: int = 0
    unknown: int = 0


@dataclass(frozen=True)
class _Status:
    state: str
    template: bool
    at_s: int


@dataclass(frozen=True)
class Guests:
    """Guest counts by node. An offline node's last states expire after five minutes (status.c)."""

    # Unlike cat, `head -v` labels each file.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(_LIMIT), *_FILES)

    by_node: Mapping[str, GuestCount]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        listed, rrd = _split_files(output)
        owners, states = _parse_vmlist(listed), _parse_rrd(rrd)
        return cls({node: _count([states.get(id_) for id_ in ids]) for node, ids in owners.items()})

    def on(self, node: str) -> GuestCount:
        return self.by_node.get(node, GuestCount())


def _split_files(output: CommandResult) -> tuple[str, str]:
    before, *parts = _HEADER.split(output.stdout)
    if before or tuple(parts[::2]) != _FILES:
        raise ParseError(f"line 1: {output.stdout[:80]!r}")
    listed, rrd = parts[1::2]
    if output.truncated or max(len(listed), len(rrd)) >= _LIMIT:
        raise ParseError(f"the output is too large (over {_LIMIT // 1000} kB)")
    return listed, rrd


def _parse_vmlist(listed: str) -> dict[str, list[int]]:
    """Return the guest IDs by node."""
    found: dict[str, list[int]] = {}
    document = read_json(listed, ".vmlist")
    try:
        for id_, guest in document.get("ids", {}).items():
            found.setdefault(str(guest["node"]), []).append(int(id_))
    except (KeyError, TypeError, AttributeError, ValueError) as error:
        raise ParseError(f".vmlist is not a list of guests: {error}") from error
    return found


def _parse_rrd(rrd: str) -> dict[int, _Status]:
    """Return the newest status of each guest. During an upgrade, a guest can have two entries."""
    statuses = [
        (int(id_), _Status(state, template == "1", int(at))) for id_, state, template, at in _STATUS.findall(rrd)
    ]
    return dict(sorted(statuses, key=lambda each: each[1].at_s))


def _count(guests: list[_Status | None]) -> GuestCount:
    own = [guest for guest in guests if not (guest and guest.template)]
    return GuestCount(
        running=sum(1 for guest in own if guest and guest.state == "running"),
        total=len(own),
        templates=len(guests) - len(own),
        unknown=own.count(None),
    )
