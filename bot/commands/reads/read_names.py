"""The names by which the bot asks the reader for a read. Installed readers depend on them, so the scheme is fixed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from hashlib import sha256


def read_name(fact: type, definition: Mapping[str, Sequence[str]]) -> str:
    fields = [f"{key} => [{', '.join(map(_quote, words))}]" for key, words in definition.items() if words]
    text = "{" + ", ".join(fields) + "}"
    digest = sha256(text.encode()).hexdigest()[:12]
    return f"{fact.__name__}.{digest}"


def _quote(word: str) -> str:
    return "'" + word.replace("\\", "\\\\").replace("'", "\\'") + "'"
