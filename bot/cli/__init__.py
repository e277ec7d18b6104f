"""The `pve-cluster-bot` command line: argument parsing and terminal output, in modules named after commands.

Exit codes: 0 success, 1 refused or failed, 2 usage error, 3 outcome unknown.
"""

from __future__ import annotations

import os
import sys
from typing import Annotated, NoReturn

from bot.app._loading import import_deferring, import_without, loading_code

with loading_code():
    import_deferring("paramiko", "invoke")  # for `Match exec` in ssh config files, which only a plugin may need
    import_without("structlog", "rich")  # for tracebacks with local variables, which the bot never logs

    import typer

    from bot.app.logs import log_to_stderr
    from bot.cli import (
        audit,
        audit_chart,
        audit_checkpoint,
        audit_export,
        audit_output,
        audit_prune,
        audit_recover,
        audit_verify,
        check,
        conf,
        db,
        do,
        history,
        serve,
        sudoers,
    )
    from bot.cli._bmc import app as bmc_app
    from bot.cli.init.command import init as init_command
    from bot.cli.output import language, message_keys, print_json, print_stderr
    from bot.cli.progress import notice_if_slow
    from bot.cli.root_group import RootGroup
    from bot.cli.service.command import app as service_app
    from bot.config.loader import ConfigError
    from bot.core.action import NodeUnreachableError
    from bot.core.i18n import Text, UserError

app = typer.Typer(
    name="pve-cluster-bot",
    cls=RootGroup,
    help="Operate Proxmox VE clusters from Slack, with a second person's approval.",
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    add_completion=False,
)
app.add_typer(db.app, name="db")
app.add_typer(conf.app, name="conf")
app.add_typer(bmc_app, name="bmc")
app.add_typer(service_app, name="service")
audit.app.command()(notice_if_slow()(audit_checkpoint.checkpoint))
audit.app.command()(notice_if_slow()(audit_chart.chart))
audit.app.command()(notice_if_slow()(audit_export.export))
audit.app.command()(audit_verify.verify)
audit.app.command()(notice_if_slow()(audit_recover.recover))
for command in (audit_prune.prune, audit_prune.hold, audit_prune.release, audit_output.erase):
    audit.app.command()(notice_if_slow()(command))
app.add_typer(audit.app, name="audit")
app.command()(notice_if_slow()(history.history))
app.command()(init_command)
app.command()(serve.serve)
app.command()(serve.demo)
app.command()(check.check)
app.command(cls=do.DoCommand)(do.do)
app.command()(serve.manifest)
app.command()(sudoers.sudoers)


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


def main(argv: list[str] | None = None) -> None:
    """Run one command and exit with its code. `argv` excludes the program name."""
    if os.path.expanduser("~") == "~":  # noqa: PTH111 - Path raises for a user ID without a passwd entry
        os.environ["HOME"] = "/"  # slack_sdk needs one on import
    log_to_stderr()
    words = sys.argv[1:] if argv is None else argv
    try:
        app(words)
    except ConfigError as bad:
        _refuse(words, *bad.mistakes)
    except NodeUnreachableError as silent:
        _refuse(words, silent.text, code=3)
    except UserError as refused:
        _refuse(words, refused.text)


def _refuse(words: list[str], *reasons: Text, code: int = 1) -> NoReturn:
    """Print the errors and exit. With `--json`, stdout still gets exactly one object."""
    message = [reason.render(language()) for reason in reasons]
    if asks_for_json(words):
        print_json({"ok": False, **message_keys("\n".join(message))})
    for line in message:
        print_stderr(line)
    sys.exit(code)


def asks_for_json(words: list[str]) -> bool:
    """Return whether `--json` is given, ignoring the words after `--` that `do` passes on."""
    own = words[: words.index("--")] if "--" in words else words
    return "--json" in own
