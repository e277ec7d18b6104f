"""MERGED

The keys of a running corosync, as `corosync-cmapctl` prints them.

Links whose timers are those of an older, longer token: a node takes such a link for down no sooner than the token is lost.

After a reload corosync before 3.1.10-pve1 goes by the token of before (seen with 3.1.7).
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_PAIR = re.compile(r"^(\S+) \((\w+)\) = ?(.*)$")
_NOT_RUNNING = "Failed to initialize the cmap API"


@dataclass(frozen=True)
class RunningConfig:
    """What corosync really uses, defaults and coefficient included; None: corosync does not run there."""

    ARGV: ClassVar[tuple[str, ...]] = ("corosync-cmapctl", "runtime.config")

    totem: Mapping[str, int | str] | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        keys = parse_cmap(output)
        return cls(None if keys is None else _keys_under("runtime.config.totem.", keys))


@dataclass(frozen=True)
class LoadedTotem:
    """The totem section that corosync has loaded, which need not be the one in the file.

    *version* None: it does not run. *settings*: the keys of the section itself, each value as text.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("corosync-cmapctl", "totem")

    version: int | None
    settings: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        keys = parse_cmap(output)
        if keys is None:
            return cls(None)
        version = keys.get("totem.config_version", 0)  # corosync's own default when the file has none
        if not isinstance(version, int):
            raise ParseError(f"totem.config_version is not a number: {version!r}")
        own = {key: str(value) for key, value in _keys_under("totem.", keys).items() if "." not in key}
        return cls(version, own)


def parse_cmap(output: CommandResult) -> dict[str, int | str] | None:
    """Every key and its value, or None when corosync does not run. Raise `Unreadable` naming a line of another form."""
    if output.exit != 0 and _NOT_RUNNING in output.stderr:
        return None
    if output.exit != 0 or output.truncated:
        raise ParseError(output.stderr.strip() or f"exit code {output.exit}, the answer is not whole")
    keys: dict[str, int | str] = {}
    for number, line in enumerate(output.stdout.split("\n"), start=1):
        if line.strip():
            key, value = _parse_line(number, line)
            keys[key] = value
    return keys


def _parse_line(number: int, line: str) -> tuple[str, int | str]:
    match = _PAIR.match(line)
    if not match:
        raise ParseError(f"line {number}: {line[:80]!r}")
    key, kind, value = match.groups()
    if kind == "str":
        return key, value
    try:
        return key, int(value)
    except ValueError as error:
        raise ParseError(f"line {number}: {line[:80]!r}") from error


def _keys_under(prefix: str, keys: Mapping[str, int | str]) -> dict[str, int | str]:
    return {key.removeprefix(prefix): value for key, value in keys.items() if key.startswith(prefix)}


_PING_TIMEOUT = re.compile(r"interface\.(\d{1,9})\.knet_ping_timeout")


def stale_ping_timeouts(running: RunningConfig, token_ms: int | None = None) -> Mapping[int, int]:
    """After how many milliseconds each such link is taken for down. *token_ms*: where the node itself does not say it."""
    totem = running.totem or {}
    token = totem.get("token", token_ms)
    waits = {int(found[1]): ms for key, ms in totem.items() if (found := _PING_TIMEOUT.fullmatch(key))}
    return {
        link: ms for link, ms in waits.items() if isinstance(ms, int) and isinstance(token, int) and 0 < token <= ms
    }
