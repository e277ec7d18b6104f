r"""Case-insensitive search in event bodies, where LIKE cannot fold `\u00c9` (É) to `\u00e9` (é)."""

import json
from collections.abc import Iterable, Mapping
from functools import reduce
from itertools import islice
from typing import Any

from sqlalchemy import ColumnElement, Integer, String, and_, func
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement

MAX_FOLDED_LETTERS = 30  # each adds a replace() to the query; further letters are case-sensitive
LIKE_ESCAPES = str.maketrans({char: f"/{char}" for char in "/%_"})


def contains_text(body: ColumnElement[str], words: str) -> ColumnElement[bool]:
    """Build the condition that an event's canonical JSON contains `words`, ignoring case."""
    lowercase = dict(islice(_case_pairs(words), MAX_FOLDED_LETTERS))
    if not lowercase:
        return body.icontains(_json_escape(words), autoescape=True)
    folded = reduce(
        lambda text, variant: func.replace(text, *map(_json_escape, variant), type_=String), lowercase.items(), body
    )
    exactly = folded.icontains(
        _json_escape("".join(lowercase.get(variant, variant) for variant in words)), autoescape=True
    )
    # The cheap pattern leaves few rows for the exact comparison.
    return and_(body.ilike(f"%{''.join(_like_pattern(variant, lowercase) for variant in words)}%", escape="/"), exactly)


def _case_pairs(words: str) -> Iterable[tuple[str, str]]:
    """Yield (variant, lowercase) for non-ASCII letters, except those such as ß that fold to several letters."""
    for letter in dict.fromkeys(words):
        folded = letter.casefold()
        if _is_escaped(folded):
            yield from (
                (variant, folded) for variant in (letter, folded.upper()) if variant != folded and _is_escaped(variant)
            )


def _is_escaped(letter: str) -> bool:
    """Return whether this is a single character that canonical JSON escapes."""
    return len(letter) == 1 and not letter.isascii()


def _like_pattern(letter: str, lowercase: Mapping[str, str]) -> str:
    """Return a LIKE pattern with a wildcard wherever the escapes of the letter's variants differ."""
    folded = lowercase.get(letter, letter)
    forms = map(_json_escape, (folded, *(variant for variant, target in lowercase.items() if target == folded)))
    return "".join(
        "_" if len({*characters}) > 1 else characters[0].translate(LIKE_ESCAPES)
        for characters in zip(*forms, strict=True)
    )


def _json_escape(words: str) -> str:
    return json.dumps(words)[1:-1]


class TextPosition(FunctionElement[int]):
    """The position of the second text in the first, from 1; 0 if it does not occur."""

    type = Integer()
    inherit_cache = True


@compiles(TextPosition)
def _compile_instr(element: TextPosition, compiler: SQLCompiler, **options: Any) -> str:
    return f"instr({compiler.process(element.clauses, **options)})"


@compiles(TextPosition, "postgresql")
def _compile_strpos(element: TextPosition, compiler: SQLCompiler, **options: Any) -> str:
    return f"strpos({compiler.process(element.clauses, **options)})"
