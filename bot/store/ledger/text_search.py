r"""Case-insensitive search in event bodies, where LIKE cannot fold `\u00c9` (É) to `\u00e9` (é)."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import reduce
from itertools import islice

from sqlalchemy import ColumnElement, String, and_, func

MAX_FOLDED_LETTERS = 30  # each adds a replace() to the query; further letters are case-sensitive
LIKE_ESCAPES = str.maketrans({one: f"/{one}" for one in "/%_"})


def contains_text(body: ColumnElement[str], words: str) -> ColumnElement[bool]:
    """Build the condition that an event's canonical JSON contains `words`, ignoring case."""
    smalls = dict(islice(_case_pairs(words), MAX_FOLDED_LETTERS))
    if not smalls:
        return body.icontains(_json_escape(words), autoescape=True)
    small = reduce(lambda text, one: func.replace(text, *map(_json_escape, one), type_=String), smalls.items(), body)
    exactly = small.icontains(_json_escape("".join(smalls.get(one, one) for one in words)), autoescape=True)
    # The cheap pattern leaves few rows for the exact comparison.
    return and_(body.ilike(f"%{''.join(_like_pattern(one, smalls) for one in words)}%", escape="/"), exactly)


def _case_pairs(words: str) -> Iterable[tuple[str, str]]:
    """Yield (variant, lowercase) for non-ASCII letters, except those such as ß that fold to several letters."""
    for letter in dict.fromkeys(words):
        small = letter.casefold()
        if _is_escaped(small):
            yield from ((one, small) for one in (letter, small.upper()) if one != small and _is_escaped(one))


def _is_escaped(letter: str) -> bool:
    """Return whether this is a single character that canonical JSON escapes."""
    return len(letter) == 1 and not letter.isascii()


def _like_pattern(letter: str, smalls: Mapping[str, str]) -> str:
    """Return a LIKE pattern with a wildcard wherever the escapes of the letter's variants differ."""
    small = smalls.get(letter, letter)
    forms = map(_json_escape, (small, *(one for one, its in smalls.items() if its == small)))
    return "".join("_" if len({*those}) > 1 else those[0].translate(LIKE_ESCAPES) for those in zip(*forms, strict=True))


def _json_escape(words: str) -> str:
    return json.dumps(words)[1:-1]
