"""Turn pydantic errors into messages that name the key and the fix. The value is omitted: it may be a secret."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from difflib import get_close_matches
from typing import Any

from pydantic import BaseModel
from pydantic_core import ErrorDetails

from bot.core.i18n import Text


def describe_error(error: ErrorDetails, config: type[BaseModel]) -> Text:
    key = "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in error["loc"]).lstrip(".")
    key = key.removesuffix(".[key]")
    context = error.get("ctx", {})
    match error["type"]:
        case "extra_forbidden":
            return _unknown_key(key, error["loc"], config)
        case "name":
            return INVALID_NAME.format(key=key, why=context["text"])
        case kind if kind in MESSAGES:
            return MESSAGES[kind].format(key=key, **context)
    return OTHER.format(key=key, why=error["msg"])


def _unknown_key(key: str, location: tuple[str | int, ...], config: type[BaseModel]) -> Text:
    table: Any = config
    for part in location[:-1]:
        field = getattr(table, "model_fields", {}).get(part)
        table = next(iter(_tables(field.annotation)), None) if field else table
    near = get_close_matches(str(location[-1]), list(getattr(table, "model_fields", {})), n=1)
    return DID_YOU_MEAN.format(key=key, near=near[0]) if near else UNKNOWN_KEY.format(key=key)


def _tables(annotation: Any) -> Iterator[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for part in getattr(annotation, "__args__", ()):
        yield from _tables(part)


INVALID_NAME = Text("{key}: {why}")
OTHER = Text("{key}: {why}")
UNKNOWN_KEY = Text("{key}: unknown key; remove it")
DID_YOU_MEAN = Text("{key}: unknown key; did you mean “{near}”?")
MESSAGES: Mapping[str, Text] = {
    "missing": Text("{key}: missing; add it"),
    "literal_secret": Text("{key}: secrets are not allowed in this file; use env:NAME, file:PATH or credential:NAME"),
    "password_in_url": Text(
        "{key}: passwords are not allowed in this file; use env:DATABASE_URL and set that variable to the URL"
    ),
    "no_home": Text("{key}: cannot expand ~NAME because the user does not exist; use an absolute path"),
    "no_path": Text("{key}: the path contains a null character; remove it"),
    "account": Text("{key}: must be a Slack account in the format TEAM/USER, such as T0123ABCD/U0456EFGH"),
    "pattern": Text("{key}: invalid regular expression: {error}"),
    "repeated_group": Text("{key}: repeated groups are not allowed; use a character class such as [A-Z]+"),
    "zone": Text("{key}: unknown time zone; use a name such as Europe/Paris"),
    "hours": Text("{key}: {error}"),
    "too_short": Text("{key}: empty; add at least one entry"),
    "literal_error": Text("{key}: must be {expected}"),
    "enum": Text("{key}: must be {expected}"),
    "string_type": Text("{key}: must be a quoted string"),
    "string_pattern_mismatch": Text("{key}: must match {pattern}; see config.example.toml"),
    "bool_parsing": Text("{key}: must be true or false"),
    "bool_type": Text("{key}: must be true or false"),
    "int_parsing": Text("{key}: must be an integer"),
    "int_type": Text("{key}: must be an integer"),
    "float_parsing": Text("{key}: must be a number"),
    "float_type": Text("{key}: must be a number"),
    "greater_than": Text("{key}: must be greater than {gt}"),
    "greater_than_equal": Text("{key}: must be at least {ge}"),
    "less_than_equal": Text("{key}: must be at most {le}"),
    "frozen_set_type": Text("{key}: must be a list in square brackets"),
    "tuple_type": Text("{key}: must be a list in square brackets"),
    "dict_type": Text("{key}: must be a table"),
    "model_type": Text("{key}: must be a table"),
}
