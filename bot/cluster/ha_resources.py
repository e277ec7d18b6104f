"""What HA was told to look after: `/etc/pve/ha/resources.cfg`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self
from urllib.parse import unquote

from bot.action import Output
from bot.cluster.section_config import Entry, of_file

IGNORED = "ignored"


@dataclass(frozen=True)
class HaResource:
    """*state*: the one that was asked for. *group*: until Proxmox VE 8, "" for none. *failback*: it returns to a better node.
    *settings*: all but the state, by the options of `ha-manager add`.
    """

    state: str
    group: str = ""
    failback: bool = True
    settings: Mapping[str, str] = field(default_factory=dict, compare=False)


@dataclass(frozen=True)
class HaResources:
    """By `vm:100` and the like. Of what is ignored HA keeps its hands off (ha-manager(1))."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/ha/resources.cfg")

    by_sid: Mapping[str, HaResource] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: Output) -> Self:
        return cls({f"{entry.type}:{entry.id}": _resource(entry) for entry in of_file(output)})

    def group(self, sid: str) -> str:
        return self.by_sid[sid].group if sid in self.by_sid else ""

    def manages(self, sid: str) -> bool:
        return sid in self.by_sid and self.by_sid[sid].state != IGNORED


def _resource(entry: Entry) -> HaResource:
    failback = "failback" not in entry.keys or entry.has("failback")
    # A comment is written with its odd letters as %20 and the like (Tools.pm, encode_text).
    settings = {key: unquote(value) for key, value in entry.keys.items() if key != "state"}
    return HaResource(entry.keys.get("state", "started"), entry.keys.get("group", ""), failback, settings)
