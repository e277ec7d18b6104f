"""/etc/pve/ceph.conf, with the line numbers needed to edit it in place.

The grammar is that of pve-storage 9.1.7, PVE/CephConfig.pm.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from ipaddress import ip_address
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.core.action import CommandResult, ParseError
from bot.core.masks import Masks
from bot.core.output.redact import MASK

PATH = "/etc/pve/ceph.conf"
_COMMENT = re.compile(r"(?<!\\)[#;].*")
_SECTION = re.compile(r"\[([^\]]+)\]")
_ADDRESS = r"(?:(?:v[12]|any):)?(?:\[[\w:.%]+\](?::\d+)?|[\w.:-]+)(?:/\d+)?"
_ENTRY = re.compile(rf"{_ADDRESS}|\[{_ADDRESS}(?:, *{_ADDRESS})*\]", re.ASCII)
_BRACKETED_OR_WORD = re.compile(r"(?:\[(?:[^\[\]]|\[[^\]]*\])*\]|[^\s,;])+")
_UNUSED_OPTION = r"^(?![ \t]*(?:fsid|host|mon[ _]+addr|mon[ _]+host|public[ _]+addr)[ \t]*=)[^=\n#;]*=[ \t]*+"


@dataclass(frozen=True)
class Option:
    """A value, and the numbers of its lines: several if it is continued with a backslash."""

    value: str
    lines: range


@dataclass(frozen=True)
class Section:
    """`lines` runs from the header to the last option or the blank line after it, so it omits later comments."""

    name: str
    lines: range
    options: Mapping[str, Option] = field(default_factory=dict)

    def get(self, key: str) -> str:
        return self.options[key].value if key in self.options else ""


def _filter_conf(text: str, hide: filters.Hide) -> str:
    lines, is_kept, is_continued = [], False, False
    for line in text.split("\n"):
        content = re.sub(r"(?<!\\)[#;].*", "", line)
        name, equals, value = content.partition("=")
        is_continuation, is_continued = is_continued, content == line and line.endswith("\\")
        end = " \\" * is_continued
        if is_continuation:
            lines.append(content if is_kept else hide(content) + end)
        elif not content.strip():
            lines.append("#" if line.strip() else line)
        elif re.fullmatch(r"\s*\[[^\]]+\]\s*", content):
            lines.append(content)
        else:
            is_kept = bool(equals) and "_".join(name.split()) in {"fsid", "host", "mon_addr", "mon_host", "public_addr"}
            lines.append(content if is_kept else (f"\t{hide(name)} = {hide(value)}" if equals else MASK) + end)
    return "\n".join(lines)


@dataclass(frozen=True)
class CephConf:
    """The sections of the file, and its SHA-256. Both are empty if it does not exist."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", PATH)
    # Only Perl has \G, so recordings use a filter of their own.
    MASKS: ClassVar[Masks] = Masks(hidden=(r"[#;]\K.+", rf"(?:{_UNUSED_OPTION}|\G(?!\A)\\\n)\K.+?(?=\\?$)"))
    RECORDED: ClassVar[filters.Filter] = _filter_conf

    sections: tuple[Section, ...] = ()
    digest: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file" in output.stderr:
            return cls()
        stdout = output.complete_stdout()
        digest = sha256(stdout.encode(errors="surrogateescape")).hexdigest()
        return cls(_parse_sections(stdout), digest)

    @property
    def fsid(self) -> str:
        return next(
            (
                section.get("fsid").lower()
                for section in self.sections
                if section.name == "global" and section.get("fsid")
            ),
            "",
        )

    @property
    def mon_hosts(self) -> tuple[Option, ...]:
        """The mon_host of [global]. That of another section may be meant for another cluster."""
        return tuple(
            section.options["mon_host"]
            for section in self.sections
            if section.name == "global" and section.get("mon_host")
        )

    def build_sed_script(self, sections: Collection[str], entries: Collection[str]) -> str:
        """Return a script that deletes these sections and these entries of mon_host, and keeps all other lines."""
        commands = [f"{section.lines[0]},{section.lines[-1]}d" for section in self.sections if section.name in sections]
        for option in self.mon_hosts:
            listed = split_addresses(option.value)
            if (kept := [entry for entry in listed if entry not in entries]) != listed:
                commands.append(f"{option.lines[0]}s|.*|\\tmon_host = {' '.join(kept)}|")
                commands += [f"{line}d" for line in option.lines[1:]]
        return "; ".join(commands)


def split_addresses(value: str) -> list[str]:
    """Split a list such as mon_host. A vector like `[v2:10.0.0.1:3300,v1:10.0.0.1:6789]` is one entry."""
    return _BRACKETED_OR_WORD.findall(value)


def hosts_of(value: str) -> frozenset[str]:
    """Return the canonical IP addresses and the host names in a list of addresses, without ports."""
    return frozenset(map(_host, re.findall(_ADDRESS, value, re.ASCII)))


def _host(address: str) -> str:
    host = re.sub(r"^(v[12]|any):|/\d+$", "", address)
    if host.startswith("["):
        host = host[1:].partition("]")[0]
    elif host.count(":") == 1:
        host = host.partition(":")[0]
    try:
        return str(ip_address(host))
    except ValueError:
        return host.lower()


def _parse_sections(text: str) -> tuple[Section, ...]:
    sections: list[Section] = []
    for lines, line in _logical_lines(text):
        content, last = _COMMENT.sub("", line).strip(), sections[-1] if sections else None
        if header := _SECTION.fullmatch(content):
            sections.append(Section(header[1].strip(), lines))
        elif content and (last is None or "=" not in content or content.startswith("[")):
            raise ParseError(f"line {lines[0]}: neither a section header nor an option")
        elif last and (content or (not line.strip() and lines.start == last.lines.stop)):
            options = {**last.options, **(_parse_option(content, lines) if content else {})}
            sections[-1] = Section(last.name, range(last.lines.start, lines.stop), options)
    return tuple(sections)


def _parse_option(content: str, lines: range) -> dict[str, Option]:
    name, _, raw = content.partition("=")
    key, value = "_".join(name.split()), re.sub(r"\\([#;])", r"\1", raw.strip().strip("\"'"))
    # The entries end up in a sed script.
    if key == "mon_host" and not all(map(_ENTRY.fullmatch, split_addresses(value))):
        raise ParseError(f"line {lines[0]}: mon_host is not a list of addresses")
    return {key: Option(value, lines)}


def _logical_lines(text: str) -> Iterator[tuple[range, str]]:
    first, joined = 1, ""
    for number, line in enumerate(text.removesuffix("\n").split("\n"), 1):
        joined += line.removesuffix("\\")
        if not line.endswith("\\") or _COMMENT.search(line):
            yield range(first, number + 1), joined
            first, joined = number + 1, ""
