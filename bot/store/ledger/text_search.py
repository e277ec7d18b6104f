r"""Words in the text of an event, in capitals or not: there an é is written `\u00e9` and an É `\u00c9`, which no LIKE folds."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from functools import reduce
from itertools import islice

from sqlalchemy import ColumnElement, String, and_, func

MAX_FOLDED_LETTERS = 30  # different letters; of more than that, capitals count: each is one more call in the query
LIKE_ESCAPES = str.maketrans({one: f"/{one}" for one in "/%_"})  # what LIKE would take for any text


def contains_text(body: ColumnElement[str], words: str) -> ColumnElement[bool]:
    """Whether *body*, an event's canonical text, has these *words*."""
    smalls = dict(islice(_case_pairs(words), MAX_FOLDED_LETTERS))
    if not smalls:
        return body.icontains(_json_escape(words), autoescape=True)
    small = reduce(lambda text, one: func.replace(text, *map(_json_escape, one), type_=String), smalls.items(), body)
    exactly = small.icontains(_json_escape("".join(smalls.get(one, one) for one in words)), autoescape=True)
    # As quick as for plain words, it leaves few events to the other.
    return and_(body.ilike(f"%{''.join(_like_pattern(one, smalls) for one in words)}%", escape="/"), exactly)


def _case_pairs(words: str) -> Iterable[tuple[str, str]]:
    """Each other form of a letter in them, with its small one. What has none that is one letter, as ß, stays as it is."""
    for letter in dict.fromkeys(words):
        small = letter.casefold()
        if _is_escaped(small):
            yield from ((one, small) for one in (letter, small.upper()) if one != small and _is_escaped(one))


def _is_escaped(letter: str) -> bool:
    """One letter that is escaped in the text of an event."""
    return len(letter) == 1 and not letter.isascii()


def _like_pattern(letter: str, smalls: Mapping[str, str]) -> str:
    """For LIKE, with any character where the forms of that letter differ."""
    small = smalls.get(letter, letter)
    forms = map(_json_escape, (small, *(one for one, its in smalls.items() if its == small)))
    return "".join("_" if len({*those}) > 1 else those[0].translate(LIKE_ESCAPES) for those in zip(*forms, strict=True))


def _json_escape(words: str) -> str:
    return json.dumps(words)[1:-1]
