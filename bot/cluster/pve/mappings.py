"""Resource mappings: the nodes that offer each mapped PCI device, USB device and directory."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import CONFIG_NOTES
from bot.cluster.parsing.section_config import MAX_FILE_BYTES, split_head_output
from bot.core.action import CommandResult
from bot.core.masks import Masks

_PATHS = {type_: f"/etc/pve/mapping/{type_}.cfg" for type_ in ("pci", "usb", "directory")}
# A section's header is only its name (pve-guest-common, Mapping/PCI.pm: parse_section_header).
_SECTION = re.compile(r"^([^\s#]\S*)[ \t]*\n((?:[ \t]+.*\n?)*)", re.MULTILINE)
_NODE = re.compile(r"^\s+map\s+(?:.*,)?node=([^,\s]+)", re.MULTILINE)
_LIVE = re.compile(r"^\s+live-migration-capable(?:[ \t]+1)?[ \t]*$", re.MULTILINE)


_RECORDED_FILE = filters.sections({"map": ("node",), "live-migration-capable": None}, header=re.compile(r"[\w.-]+\s*"))


@dataclass(frozen=True)
class Mappings:
    """The mappings by type and name. `live` are those that can migrate with a running VM."""

    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(MAX_FILE_BYTES), *_PATHS.values())
    MASKS: ClassVar[Masks] = CONFIG_NOTES
    RECORDED: ClassVar[filters.Filter] = filters.files(
        {f"/etc/pve/mapping/{kind}.cfg": _RECORDED_FILE for kind in ("pci", "usb", "directory")}
    )

    nodes: Mapping[tuple[str, str], frozenset[str]] = field(default_factory=dict)
    live: frozenset[tuple[str, str]] = frozenset()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        files = split_head_output(output, tuple(_PATHS.values()))
        sections = {
            (type_, name): body for type_, path in _PATHS.items() for name, body in _SECTION.findall(files[path])
        }
        return cls(
            {key: frozenset(_NODE.findall(body)) for key, body in sections.items()},
            frozenset(key for key, body in sections.items() if _LIVE.search(body)),
        )
