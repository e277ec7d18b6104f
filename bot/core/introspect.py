"""MERGED

What was typed, from the arguments that it was read as: to be typed again.

The types of a class's fields, looked up once: annotations are words, which Python compiles anew at each look.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import Field, fields
from typing import Any, get_type_hints


def format_command(action: str, args: Any) -> str:
    """The whole command, with the words of *args*, a verb's, and its options as far as they were not left out."""
    in_order = sorted(fields(args), key=lambda field: bool(field.kw_only))
    given = [(field, getattr(args, field.name)) for field in in_order]
    words = (word for field, value in given if value != field.default for word in _field_tokens(field, value))
    return " ".join(("/pve-cluster", action, *words))


def _field_tokens(field: Field[Any], value: object) -> Iterator[str]:
    if field.kw_only:
        yield f"--{field.name}"
    if value is not True:
        yield from argument_tokens(value)


def argument_tokens(value: object) -> tuple[str, ...]:
    """The words of one argument as they were typed: none of one that was left out, several of a last one that repeats."""
    if value is None:
        return ()
    return tuple(map(str, value)) if isinstance(value, tuple) else (str(value),)


_FIELD_TYPES: dict[type, Mapping[str, Any]] = {}


def field_types(kind: type) -> Mapping[str, Any]:
    """By the name of the field."""
    if kind not in _FIELD_TYPES:
        _FIELD_TYPES[kind] = get_type_hints(kind)
    return _FIELD_TYPES[kind]
