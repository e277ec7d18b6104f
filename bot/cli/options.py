"""Options and arguments shared by several commands."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import Annotated

import typer

from bot.cli.output import language
from bot.core.i18n import Text, UserError
from bot.services.audit.args import Filter

CONFIG_VARIABLE = "PVE_CLUSTER_BOT_CONFIG"
CONFIG_HELP = f"Config file. Default: ${CONFIG_VARIABLE}, then ./config.toml."
MAX_SEQ = 2**63 - 1  # the largest database integer
REQUEST = re.compile(r"(?=.*[a-z])[a-z0-9-]{2,60}")


def _number_or_name(word: str) -> str:
    """Validate an event number or request ID, or raise a usage error."""
    is_number = word.isascii() and word.isdecimal() and 1 <= int(word[:20]) <= MAX_SEQ
    if not is_number and not REQUEST.fullmatch(word):
        raise typer.BadParameter(NEITHER.render(language()))
    return word


def default_config() -> Path:
    """Return the config file to use without `--config`, or raise a usage error."""
    if named := os.environ.get(CONFIG_VARIABLE):
        return Path(named)
    if not os.path.lexists("config.toml"):
        raise typer.BadParameter(NO_CONFIG.format(variable=CONFIG_VARIABLE).render(language()), param_hint="--config")
    return Path("config.toml")


ConfigFile = Annotated[
    Path, typer.Option("--config", metavar="FILE", default_factory=default_config, show_default=False, help=CONFIG_HELP)
]
AsJson = Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")]
EventOrRequest = Annotated[
    str, typer.Argument(metavar="SEQ|REQUEST", parser=_number_or_name, help="Event number or request ID.")
]
ReasonOption = Annotated[str, typer.Option("--reason", help="Reason to record in the audit log.")]

NO_CONFIG = Text("no config.toml in this directory. Pass --config FILE or set {variable}.")
NEITHER = Text("expected an event number or a request ID")


def as_filter(word: str) -> Filter:
    """Parse a filter, or raise a usage error."""
    try:
        return Filter(word)
    except UserError as refused:
        raise typer.BadParameter(refused.text.render(language())) from None


Filters = Annotated[
    list[Filter] | None,
    typer.Argument(metavar="[NAME:VALUE]…", parser=as_filter, help="Filters, such as who:alice since:yesterday."),
]


def _parse_selector(word: str) -> str:
    """Parse a filter, an event number or a request ID."""
    return as_filter(word) if ":" in word else _number_or_name(word)


EventSelector = Annotated[
    list[str],
    typer.Argument(
        metavar="SEQ|REQUEST|NAME:VALUE…",
        parser=_parse_selector,
        help="Event number, request ID, or filters as for audit list.",
    ),
]
LimitOption = Annotated[int, typer.Option("--limit", min=1, max=10_000, help="Number of recent events to show.")]
