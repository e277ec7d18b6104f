"""Configuration files that consist of sections: `type: name`, with its keys indented below."""

import re
from collections.abc import Mapping

from .command import CommandError
from .files import read, write
from .members import require_quorum


def change(path: str, name: str, keys: Mapping[str, str | None] | None, missing: str) -> None:
    """Set a section's keys, or delete it if `keys` is None. Fail with the message `missing` if it does not exist."""
    require_quorum()
    sections = [section for section in re.split(r"\n\s*\n", read(path).strip()) if section]
    place = next((place for place, section in enumerate(sections) if _is_named(section, name)), None)
    if place is None:
        raise CommandError(missing, 2)
    sections[place : place + 1] = [] if keys is None else [_with(sections[place], keys)]
    write(path, "".join(f"{section}\n\n" for section in sections))


def _is_named(section: str, name: str) -> bool:
    head = section.partition("\n")[0]
    return re.fullmatch(rf"\S+: {re.escape(name)}\s*", head) is not None


def _with(section: str, keys: Mapping[str, str | None]) -> str:
    head, *lines = section.split("\n")
    kept = [line for line in lines if line.split()[0] not in keys]
    return "\n".join([head, *kept, *(f"\t{key} {value}" for key, value in keys.items() if value is not None)])
