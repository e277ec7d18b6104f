"""Reduce a configuration file to the values that the bot uses, so that it still parses to the same fact.

A fact may declare such a filter as its class attribute `RECORDED`. `do --record` then applies it instead of `MASKS`.
Every filter is an allow-list: what it does not recognize goes through `hide`, whether key, value or comment.
Lines keep their numbers, and a malformed line stays malformed.
"""

import json
import re
from collections.abc import Callable, Collection, Iterator, Mapping

from bot.core.action import Json
from bot.core.masks import declared_masks
from bot.core.output.redact import MASK

type Hide = Callable[[str], str]
"""Return the placeholder for a text. Equal texts get the same one, because the bot compares copies of some files."""
type Filter = Callable[[str, Hide], str]
type Keys = Mapping[str, Collection[str] | None]
"""The keys to keep, each with the options to keep of its property string ("" is the unnamed one), or None for all."""
type Shape = Mapping[str, Shape | None]
"""The keys to keep of a JSON object, or of each in a list, with the shape of the value or None for all. `*` is any key."""

_SECTION = re.compile(r"([a-z][a-z0-9-]*):\s*[A-Za-z0-9][\w.-]*\s*", re.ASCII)
_PROPERTY = re.compile(r"(\s+)([A-Za-z][\w-]*)(?:\s+(.*?))?\s*")
_SETTING = re.compile(r"(\s*)([a-z][\w.-]*):\s*(.*?)\s*")


def numbered_placeholders() -> Hide:
    """Return the `Hide` for one recording. Unlike a hash, a number does not let anyone test a guess."""
    known: dict[str, str] = {}
    return lambda text: known.setdefault(text, f"hidden{len(known) + 1}")


def declared_filter(fact: type) -> Filter | None:
    """Like masks, filters are not inherited."""
    return vars(fact).get("RECORDED")


def reduce_output(fact: type | None, output: str, hide: Hide) -> str:
    """Return what a recording keeps of a read. That is nothing if the read is unknown, or declares no masks."""
    if fact is None or (masks := declared_masks(fact)) is None:
        return nothing(output, hide)
    if reduce := declared_filter(fact):
        return reduce(output, hide)
    return masks.apply(output)


def whole(names: str) -> dict[str, None]:
    """Return `Keys` or a `Shape` that keeps the whole values of these keys."""
    return dict.fromkeys(names.split())


def each_line(reduce: Filter) -> Filter:
    """Apply a filter to each line that is not blank."""
    return lambda text, hide: "\n".join(reduce(line, hide) if line.strip() else line for line in text.split("\n"))


def unchanged(text: str, _hide: Hide) -> str:
    return text


def nothing(text: str, hide: Hide) -> str:
    return f"{hide(text)}\n" if text.strip() else text


def files(filters: Mapping[str, Filter]) -> Filter:
    """Filter the output of `head -v` file by file. Nothing is kept of a file without a filter."""

    def reduce(text: str, hide: Hide) -> str:
        before, *parts = re.split(r"(?m)^==> (/\S+) <==\n", text)
        named = zip(parts[::2], parts[1::2], strict=True)
        kept = (
            f"==> {path} <==\n{filters[path](body, hide)}" if path in filters else nothing(path + body, hide)
            for path, body in named
        )
        return nothing(before, hide) + "".join(kept)

    return reduce


def filter_value(value: str, options: Collection[str] | None, hide: Hide) -> str:
    """Keep only these options of a property string, or all of it if they are None."""
    if options is None:
        return value

    def option(part: str) -> str:
        name, equals, rest = part.partition("=")
        if not part or (name.strip() if equals else "") in options:
            return part
        return f"{hide(name)}={hide(rest)}" if equals else hide(part)

    return ",".join(map(option, value.split(",")))


def sections(keys: Keys, *, only_type: str = "", header: re.Pattern[str] = _SECTION) -> Filter:
    """Filter a file like storage.cfg: `type: id` lines, each followed by indented `key value` lines."""

    def reduce(text: str, hide: Hide) -> Iterator[str]:
        allowed: Keys = {}
        for line in text.split("\n"):
            if not line.strip():
                yield line
            elif line.lstrip().startswith("#"):
                yield line[: line.index("#") + 1]
            elif match := header.fullmatch(line):
                allowed = keys if not only_type or match[1] == only_type else {}
                yield line if allowed else f"{hide(match[1])}: {hide(line)}"
            elif match := _PROPERTY.fullmatch(line):
                indent, key, value = match.groups("")
                kept = (key, filter_value(value, allowed[key], hide)) if key in allowed else (hide(key), hide(value))
                yield f"{indent}{' '.join(kept).rstrip()}"
            else:
                yield MASK

    return lambda text, hide: "\n".join(reduce(text, hide))


def setting(keys: Keys) -> Filter:
    """Filter a `key: value` line of a guest, a node or datacenter.cfg. In `keys`, `net#` stands for net0, net1 and so on."""

    def reduce(line: str, hide: Hide) -> str:
        if line.startswith("#"):
            return "#"
        if re.fullmatch(r"\[[\w:-]+\]\s*", line):  # a snapshot, or pending changes
            return line
        if not (match := _SETTING.fullmatch(line)):
            return MASK
        indent, key, value = match.groups()
        name = key if key in keys else re.sub(r"\d+$", "#", key)
        kept = (key, filter_value(value, keys[name], hide)) if name in keys else (hide(key), hide(value))
        return indent + ": ".join(kept)

    return reduce


def after(prefixes: Mapping[str, Filter]) -> Filter:
    """Filter what follows the first of these patterns that a line starts with. Nothing is kept of other lines."""

    def reduce(line: str, hide: Hide) -> str:
        for prefix, rest in prefixes.items():
            if match := re.match(prefix, line):
                return match[0] + (rest(line[match.end() :], hide) if line[match.end() :] else "")
        return MASK

    return each_line(reduce)


def document(shape: Shape) -> Filter:
    """Filter a JSON document."""

    def select(value: Json, shape: Shape | None) -> Json:
        if shape is None or not isinstance(value, dict | list):
            return value
        if isinstance(value, list):
            return [select(item, shape) for item in value]
        kept = (key for key in value if key in shape or "*" in shape)
        return {key: select(value[key], shape.get(key, shape.get("*"))) for key in kept}

    def reduce(text: str, hide: Hide) -> str:
        try:
            return json.dumps(select(json.loads(text), shape)) + "\n" * text.endswith("\n")
        except ValueError, RecursionError:
            return nothing(text, hide)

    return reduce


def known_host(line: str, _hide: Hide) -> str:
    match = re.match(r"(@[a-z-]+\s+)?[^\s#]\S*\s+(sk-)?(ssh|ecdsa)-\S+\s+[A-Za-z0-9+/=]+(?!\S)", line)
    return match[0] if match else "#" if line.startswith("#") else MASK


DATACENTER_KEYS: Keys = {"bwlimit": None, "crs": ("ha", "ha-auto-rebalance"), "ha": ("shutdown_policy",)}
