"""The configuration map of a running corosync, from `corosync-cmapctl`."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.conf.recorded import filter_cmap_line
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import CMAP_KEYS
from bot.core.action import CommandResult, ParseError
from bot.core.masks import Masks

_PAIR = re.compile(r"^(\S+) \((\w+)\) = ?(.*)$")
_NOT_RUNNING = "Failed to initialize the cmap API"

_PING_TIMEOUT = re.compile(r"interface\.(\d{1,9})\.knet_ping_timeout")


@dataclass(frozen=True)
class RunningConfig:
    """The effective totem values, including defaults and the coefficient; None if corosync is not running."""

    ARGV: ClassVar[tuple[str, ...]] = ("corosync-cmapctl", "runtime.config")
    MASKS: ClassVar[Masks] = CMAP_KEYS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filter_cmap_line)

    totem: Mapping[str, int | str] | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        keys = parse_cmap(output)
        return cls(None if keys is None else _keys_under("runtime.config.totem.", keys))


@dataclass(frozen=True)
class LoadedTotem:
    """The totem section that corosync has loaded, which may differ from the file.

    Attributes:
        version: None if corosync is not running.
        settings: The section's direct keys, with values as text.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("corosync-cmapctl", "totem")
    MASKS: ClassVar[Masks] = CMAP_KEYS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filter_cmap_line)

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
        settings = {key: str(value) for key, value in _keys_under("totem.", keys).items() if "." not in key}
        return cls(version, settings)


def parse_cmap(output: CommandResult) -> dict[str, int | str] | None:
    """Return all keys and values, or None if corosync is not running. Raise `ParseError` for a malformed line."""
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


def stale_ping_timeouts(running: RunningConfig, token_ms: int | None = None) -> Mapping[int, int]:
    """Return the ping timeouts in ms, by link, that are at least as long as the token timeout.

    Such a link is not declared down before the token is lost. Before 3.1.10-pve1, a reload derives link timers from
    the previous token timeout (observed with 3.1.7). `token_ms` is used if the node reports none.
    """
    totem = running.totem or {}
    token = totem.get("token", token_ms)
    waits = {int(match[1]): ms for key, ms in totem.items() if (match := _PING_TIMEOUT.fullmatch(key))}
    return {
        link: ms for link, ms in waits.items() if isinstance(ms, int) and isinstance(token, int) and 0 < token <= ms
    }
