"""SDN changes that nobody has applied yet. A booting node commits them (pve-manager 9.2.11, bin/pve-sdn-commit)."""

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COMMENT_LINE
from bot.cluster.parsing.section_config import MAX_FILE_BYTES, split_head_output
from bot.core.action import CommandResult, Finding, Json, ParseError, PerNode, Severity
from bot.core.i18n import Text
from bot.core.masks import JSON_STRING, Masks
from bot.core.names import NodeName, abbreviate

# The applied state is JSON, with the sections of each file under KIND.ids (pve-network 1.3.0, compile_running_cfg).
_RUNNING = "/etc/pve/sdn/.running-config"
_FILES = {kind: f"/etc/pve/sdn/{kind}.cfg" for kind in ("zones", "vnets", "subnets", "controllers", "fabrics")}
_PATHS = (_RUNNING, *_FILES.values())
_HEADER = re.compile(r"[\w-]+:\s*(\S+)\s*")
_WORD = re.compile(r"[A-Za-z0-9.:/=_-]+")
_IMPLIED = {"type", "id", "digest"}

_Section = dict[str, set[str]]
_SECRET_KEY = r"[\w-]*(?:key|pass|psk|secret|token)[\w-]*"  # noqa: S105


def _sdn_words(value: object, hide: filters.Hide) -> str:
    """Hide each word on its own, because the bot compares them. 1 stays: a key without a value equals it."""
    if isinstance(value, dict | list):
        return " ".join(_sdn_words(item, hide) for item in value)
    text = "" if value is None else str(int(value) if isinstance(value, bool) else value)
    return " ".join(word if word == "1" else hide(word) for word in re.findall(r"[A-Za-z0-9.:/=_-]+", text))


def _sdn_key(key: str, hide: filters.Hide) -> str:
    return key if key in {"type", "id", "digest"} else hide(key)


def _filter_sdn_line(line: str, hide: filters.Hide) -> str:
    if re.fullmatch(r"[\w-]+:\s*\S+\s*", line):
        return line
    key, *value = line.split(maxsplit=1)
    return "#" if key.startswith("#") else f"\t{_sdn_key(key, hide)} {_sdn_words(value or 1, hide)}"


def _filter_sdn_running(text: str, hide: filters.Hide) -> str:
    def reduce(ids: Mapping[str, Mapping[str, object]]) -> Json:
        return {id_: {_sdn_key(k, hide): _sdn_words(v, hide) for k, v in keys.items()} for id_, keys in ids.items()}

    try:
        running = json.loads(text.strip() or "{}")
        kinds = (kind for kind in ("zones", "vnets", "subnets", "controllers", "fabrics") if running.get(kind))
        return json.dumps({kind: {"ids": reduce(running[kind].get("ids") or {})} for kind in kinds}) + "\n"
    except ValueError, AttributeError, RecursionError:
        return filters.nothing(text, hide)


_RECORDED_FILES = tuple(f"/etc/pve/sdn/{kind}.cfg" for kind in ("zones", "vnets", "subnets", "controllers", "fabrics"))


@dataclass(frozen=True)
class PendingSdn:
    """The new, changed and deleted objects, such as "vnets/vnet1"."""

    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(MAX_FILE_BYTES), *_PATHS)
    MASKS: ClassVar[Masks] = Masks(
        hidden=(COMMENT_LINE, rf"^[ \t]+{_SECRET_KEY}[ \t]+\K.+", rf'"{_SECRET_KEY}" ?: ?"\K{JSON_STRING}')
    )
    RECORDED: ClassVar[filters.Filter] = filters.files(
        {
            "/etc/pve/sdn/.running-config": _filter_sdn_running,
            **dict.fromkeys(_RECORDED_FILES, filters.each_line(_filter_sdn_line)),
        }
    )

    changed: tuple[str, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        files = split_head_output(output, _PATHS)
        try:
            running = json.loads(files[_RUNNING].strip() or "{}")
            applied = {kind: _read_applied(running.get(kind) or {}) for kind in _FILES}
        except (ValueError, AttributeError, RecursionError) as error:
            raise ParseError(f"{_RUNNING}, line 1: {files[_RUNNING][:100]!r}") from error
        changed = []
        for kind, path in _FILES.items():
            old, new = applied[kind], _read_edited(files[path])
            changed += [f"{kind}/{id_}" for id_ in sorted({*old, *new}) if old.get(id_) != new.get(id_)]
        return cls(tuple(changed))


def _read_applied(config: dict[str, dict[str, dict[str, object]]]) -> dict[str, _Section]:
    return {
        id_: {key: words for key, value in section.items() if key not in _IMPLIED and (words := {*_words(value)})}
        for id_, section in (config.get("ids") or {}).items()
    }


def _words(value: object) -> Iterator[str]:
    """Reduce a value to its words. Lists of nodes are stored as objects, and repeated keys as arrays."""
    if isinstance(value, dict | list):
        for item in value:
            yield from _words(item)
    elif value is not None:
        yield from _WORD.findall(str(int(value) if isinstance(value, bool) else value))


def _read_edited(text: str) -> dict[str, _Section]:
    """Read a section config. Unlike other such files, these repeat keys, and their IDs may hold IPv6 addresses."""
    sections: dict[str, _Section] = {}
    section: _Section = {}
    for line in text.splitlines():
        if header := _HEADER.fullmatch(line):
            section = sections.setdefault(header[1], {})
        elif line.strip() and not line.lstrip().startswith("#"):
            key, *value = line.split(maxsplit=1)
            if key not in _IMPLIED and (words := {*_words(value or 1)}):
                section.setdefault(key, set()).update(words)
    return sections


def check_pending_sdn(sdn: PerNode[PendingSdn], node: NodeName) -> list[Finding]:
    """Warn of the SDN changes that a reboot of `node` would apply."""
    if node in sdn.errors:
        return [Finding(Severity.UNKNOWN, NOT_CHECKED, sdn.errors[node])]
    changed = sdn.by_node.get(node, PendingSdn()).changed
    return (
        [Finding(Severity.WARNING, PENDING.format(node=node, changes=abbreviate(changed)), REVIEW)] if changed else []
    )


PENDING = Text(
    "When {node} boots, it commits the cluster's pending SDN changes and reloads its network: {changes}",
    code="reboot.sdn-pending",
)
REVIEW = Text("Apply or revert them first, under Datacenter > SDN")
NOT_CHECKED = Text("Pending SDN changes were not checked", code="reboot.sdn-unknown")
