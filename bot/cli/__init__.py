"""The `pve-cluster-bot` command line: argument parsing and terminal output, in modules named after commands.

Exit codes: 0 success, 1 refused or failed, 2 usage error, 3 outcome unknown.

`commands.py` imports only the command that runs. `audit` and `db` commands use the small factories `configuration`,
`database` and `people`, because `bot.app.factories.base` imports most of the bot. Shell commands import the Slack
libraries, requests and Alembic only when they use them. `serve` imports the first two at start, because an upgrade
replaces their files.
"""

import os
import sys
from typing import Annotated, NoReturn

from bot.app.loading import import_without, loading_code
lazy from bot.app import finding_traits
lazy from bot.cli.output import language, print_json, print_stderr
lazy from bot.config.loader import ConfigError
lazy from bot.core.action import NodeUnreachableError

with loading_code():
    import_without("structlog", "rich")  # for tracebacks with local variables, which the bot never logs

    import typer

    from bot.app.logs import log_to_stderr
    from bot.cli.root_group import RootGroup
    from bot.core.finding_traits import set_traits_loader
    from bot.core.i18n import UserError

app = typer.Typer(
    name="pve-cluster-bot",
    cls=RootGroup,
    help="Operate Proxmox VE clusters from Slack, with a second person's approval.",
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    add_completion=False,
)


def _print_version(requested: bool) -> None:  # noqa: FBT001 - called by Typer
    if requested:
        from importlib.metadata import version  # deferred for faster startup

        typer.echo(f"pve-cluster-bot {version('pve-cluster-bot')}")
        raise typer.Exit


@app.callback()
def _global_options(
    *,
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Show the version and exit.")
    ] = False,
) -> None:
    pass


def _load_finding_traits() -> None:
    """Put off the import too, which `--version` and `--help` never need."""
    finding_traits.load_finding_traits()


def main(argv: list[str] | None = None) -> None:
    """Run one command and exit with its code. `argv` excludes the program name."""
    if os.path.expanduser("~") == "~":  # noqa: PTH111 - Path raises for a user ID without a passwd entry
        os.environ["HOME"] = "/"  # slack_sdk needs one on import
    log_to_stderr()
    set_traits_loader(_load_finding_traits)
    words = sys.argv[1:] if argv is None else argv
    try:
        app(words)
    except UserError as error:
        _refuse(words, error)


def _refuse(words: list[str], error: UserError) -> NoReturn:
    """Print the error and exit. With `--json`, stdout still gets exactly one object."""
    reasons = error.mistakes if isinstance(error, ConfigError) else (error.text,)
    message = [reason.render(language()) for reason in reasons]
    if asks_for_json(words):
        print_json({"ok": False, "message": "\n".join(message)})
    for line in message:
        print_stderr(line)
    sys.exit(3 if isinstance(error, NodeUnreachableError) else 1)


def asks_for_json(words: list[str]) -> bool:
    """Return whether `--json` is given, ignoring the words after `--` that `do` passes on."""
    own_words = words[: words.index("--")] if "--" in words else words
    return "--json" in own_words
