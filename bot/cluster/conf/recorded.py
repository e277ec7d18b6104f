"""What a recording keeps of corosync's configuration."""

import re
from itertools import accumulate

from bot.cluster.conf import schema
from bot.cluster.parsing import filters
from bot.core.output.redact import MASK


def filter_conf(text: str, hide: filters.Hide) -> str:
    """Classify the lines in the same order as corosync's parser, which knows no comment after a value."""

    def comment(rest: str) -> str:
        return f" # {hide(rest)}" if rest.strip() else rest

    def reduce(path: tuple[str, ...], line: str) -> tuple[tuple[str, ...], str]:
        if not line.strip() or line.lstrip().startswith("#"):
            return path, comment(line).lstrip(" ")
        if "{" in line:
            name, _, rest = line.partition("{")
            return (*path, name.strip()), f"{_corosync_name(name, hide)}{{{comment(rest)}"
        if ":" in line:
            key, _, value = line.partition(":")
            plain, mark, rest = value.partition("#")
            if _is_corosync_key(path, key.strip()):
                return path, f"{key}:{plain}{mark}{hide(rest) if mark else ''}"
            return path, f"{_corosync_name(key, hide)}: {hide(value)}"
        return (path[:-1], line if line.strip() == "}" else "}" + comment(line)) if "}" in line else (path, MASK)

    start: tuple[tuple[str, ...], str] = ((), "")
    _, *states = accumulate(text.split("\n"), lambda state, line: reduce(state[0], line), initial=start)
    return "\n".join(line for _, line in states)


def filter_cmap_line(line: str, hide: filters.Hide) -> str:
    """Filter a line of corosync-cmapctl. corosync stores the value of an unknown key as a string."""
    if not (match := re.fullmatch(r"(\S+) \((\w+)\) = ?(.*)", line)):
        return MASK
    name, kind, value = match.groups()
    *path, key = (part for part in name.removeprefix("runtime.config.").split(".") if not part.isdecimal())
    if _is_corosync_key(tuple(path), key) or (kind != "str" and value.lstrip("-").isdecimal()):
        return line
    return f"{'.'.join(_corosync_name(part, hide) for part in name.split('.'))} (str) = {hide(value)}"


def _is_corosync_key(path: tuple[str, ...], key: str) -> bool:
    known = {*(schema.known_keys(path) or ()), *schema.NUMBER_RANGES.get(path, ()), *schema.CHOICES.get(path, ())}
    return key != "key" and (key in known or (path == schema.NODE and schema.RING.fullmatch(key) is not None))


def _corosync_name(name: str, hide: filters.Hide) -> str:
    """Keep the name of an unknown key or section if it could be a typing error, which `corosync lint` reports."""
    return name if re.fullmatch(r"\s*(ring\d+_)?[a-z_]{0,48}\s*", name) else hide(name)
