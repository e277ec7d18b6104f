"""Options and arguments shared by several commands."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Annotated

import typer

from bot.cli.output import language
from bot.core.i18n import Text, UserError
from bot.services.audit.args import Filter

MAX_SEQ = 2**63 - 1  # the largest database integer
REQUEST = re.compile(r"(?=.*[a-z])[a-z0-9-]{2,60}")


def _number_or_name(word: str) -> str:
    """Validate an event number or request ID, or raise a usage error."""
    is_number = word.isascii() and word.isdecimal() and 1 <= int(word[:20]) <= MAX_SEQ
    if not is_number and not REQUEST.fullmatch(word):
        raise typer.BadParameter(NEITHER.render(language()))
    return word


ConfigFile = Annotated[Path, typer.Option("--config", metavar="FILE", help="The configuration, a TOML file.")]
AsJson = Annotated[bool, typer.Option("--json", help="Print one JSON object and nothing else.")]
EventOrRequest = Annotated[
    str, typer.Argument(metavar="SEQ|REQUEST", parser=_number_or_name, help="An event's number, or a request.")
]
ReasonOption = Annotated[str, typer.Option("--reason", help="Why; it is recorded.")]

NEITHER = Text(en="a number from 1 on, or the id of a request", fr="un numéro à partir de 1, ou l'id d'une demande")


def as_filter(word: str) -> Filter:
    """Parse a filter, or raise a usage error."""
    try:
        return Filter(word)
    except UserError as refused:
        raise typer.BadParameter(refused.text.render(language())) from None


Filters = Annotated[
    list[Filter] | None,
    typer.Argument(metavar="[NAME:VALUE]…", parser=as_filter, help="As in who:alice since:yesterday."),
]


def _parse_selector(word: str) -> str:
    """Parse a filter, an event number or a request ID."""
    return as_filter(word) if ":" in word else _number_or_name(word)


EventSelector = Annotated[
    list[str],
    typer.Argument(
        metavar="SEQ|REQUEST|NAME:VALUE…",
        parser=_parse_selector,
        help="An event's number, a request, or filters as of list.",
    ),
]
LimitOption = Annotated[int, typer.Option("--limit", min=1, max=10_000, help="The newest so many.")]
