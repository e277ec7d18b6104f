"""Dataclass introspection: cached field types, and turning parsed arguments back into a command line."""

from collections.abc import Iterator, Mapping
from dataclasses import Field, fields
from functools import cache
from typing import Any, cast, get_type_hints

from bot.core.wording.slash_command import slash_command

_cached_hints = cache(get_type_hints)  # as a decorator, mypy rejects `type[Self]` as unhashable


def field_types(kind: type) -> Mapping[str, Any]:
    """Return a class's type hints by field name. Cached, because string annotations are compiled on every lookup."""
    return _cached_hints(kind)


def argument_value(args: object, name: str) -> Any:
    """Return the value of the argument or option of that name; None if the subcommand declares none."""
    return getattr(args, name) if name in field_types(type(args)) else None


def format_command(action: str, args: Any) -> str:
    """Rebuild the full slash command from a subcommand's arguments, omitting defaults."""
    return f"{slash_command()} {format_line(action, args)}"


def format_line(action: str, args: Any) -> str:
    """Like `format_command`, but without /pve-cluster."""
    in_order = sorted(fields(args), key=lambda field: bool(field.kw_only))
    given = [(field, getattr(args, field.name)) for field in in_order]
    words = (word for field, value in given if value != field.default for word in _field_tokens(field, value))
    return " ".join((action, *words))


def option_name(name: str) -> str:
    """Return the option for a field. A trailing underscore only keeps its name from being a Python keyword."""
    return "--" + name.removesuffix("_").replace("_", "-")


def _field_tokens(field: Field[Any], value: object) -> Iterator[str]:
    if field.kw_only:
        yield option_name(field.name)
    if value is not True:
        yield from argument_tokens(value)


def argument_tokens(value: object) -> tuple[str, ...]:
    """Return the tokens of an argument: none for None, one per item for a tuple."""
    if value is None:
        return ()
    return tuple(map(str, value)) if isinstance(value, tuple) else (str(value),)


def project[T](source: Any, kind: type[T], **others: object) -> T:
    """Build the dataclass `kind` from the fields of the same name in `source`, and from `others`."""
    shared = {each.name for each in fields(cast("Any", kind))} & {each.name for each in fields(source)}
    return kind(**{name: getattr(source, name) for name in shared} | others)
