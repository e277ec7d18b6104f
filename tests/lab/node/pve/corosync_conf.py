"""Parse and write corosync.conf, where `node` and `interface` sections can repeat."""

import os

from .command import CommandError
from .files import CONF, NODE, read

REPEATED = ("node", "interface")


def parse(text: str):
    """Return nested dicts, with lists for repeated sections. Raise `ValueError` on bad syntax."""
    sections: list[dict[str, object]] = [{}]
    for number, raw in enumerate(text.splitlines(), 1):
        line = raw.partition("#")[0].strip()
        if line.endswith("{"):
            sections.append(_begin(sections[-1], line[:-1].strip()))
        elif line == "}":
            sections.pop()
            if not sections:
                raise ValueError(f"line {number}: unexpected '}}'")
        elif line:
            key, colon, value = line.partition(":")
            if not colon:
                raise ValueError(f"line {number}: missing ':' after key '{key}'")
            sections[-1][key.strip()] = value.strip()
    if len(sections) > 1:
        raise ValueError("missing '}'")
    return sections[0]


def _begin(outer, name: str):
    section: dict[str, object] = {}
    if name in REPEATED:
        outer.setdefault(name, []).append(section)
    else:
        outer[name] = section
    return section


def dump(section, indent: str = "") -> str:
    return "".join(
        _entry(key, value, indent)
        for key in sorted(section)
        for value in (section[key] if isinstance(section[key], list) else [section[key]])
    )


def _entry(key: str, value, indent: str) -> str:
    if not isinstance(value, dict):
        return f"{indent}{key}: {value}\n"
    return f"{indent}{key} {{\n{dump(value, indent + '  ')}{indent}}}\n" + ("" if indent else "\n")


def nodes_of(conf):
    return sorted(conf.get("nodelist", {}).get("node", []), key=lambda node: node["name"])


def lists_this_node(text: str) -> bool:
    return any(node["name"] == NODE for node in nodes_of(parse(text)))


def version_of(text: str) -> int:
    """Return the config_version, or 0 if there is none."""
    try:
        return int(parse(text)["totem"]["config_version"])
    except (KeyError, ValueError):
        return 0


def cluster_conf():
    """Return the parsed cluster configuration, or raise `CommandError` on a standalone node."""
    if not os.path.isfile(CONF):
        raise CommandError(f"Error: Corosync config '{CONF}' does not exist - is this node part of a cluster?", 2)
    return parse(read(CONF))
