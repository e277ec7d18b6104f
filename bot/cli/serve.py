"""`pve-cluster-bot serve`, `demo` and `manifest`."""

from __future__ import annotations

import asyncio
import json
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from bot.app.factories import base
from bot.app.logs import log_to_stderr
from bot.cli.options import ConfigFile
from bot.cli.output import language, print_stderr
from bot.core.i18n import Text


def serve(
    config: ConfigFile,
    *,
    log_json: Annotated[bool, typer.Option("--log-json", help="One JSON object a line on stderr.")] = False,
) -> None:
    """Run the bot until SIGINT or SIGTERM. SIGHUP reloads the configuration."""
    from bot.app import server

    log_to_stderr(as_json=log_json)
    read = partial(base.load_config, config)
    asyncio.run(server.serve(read(), lambda port: print_stderr(READY.format(port=port).render(language())), again=read))


def demo(
    port: Annotated[int, typer.Option(min=0, max=65535, help="Of the local Slack's page; 0 takes a free one.")] = 0,
    lang: Annotated[str, typer.Option(help="en or fr: the language of those whose Slack has none.")] = "en",
    directory: Annotated[
        Path | None, typer.Option("--dir", help="Keep configuration, database and keys there.")
    ] = None,
    *,
    http: Annotated[bool, typer.Option("--http", help="Signed HTTP instead of Socket Mode.")] = False,
    no_browser: Annotated[bool, typer.Option("--no-browser", help="Open no page.")] = False,
) -> None:
    """Try the bot with a local Slack and simulated nodes behind a real SSH server."""
    from bot.demo import run

    if lang not in {"en", "fr"}:
        raise typer.BadParameter("en or fr", param_hint="--lang")
    run.demo(
        run.DemoOptions(port=port, language=lang, folder=directory, http=http, browser=not no_browser), print_stderr
    )


def manifest(
    url: Annotated[
        str | None, typer.Option(help="Where Slack reaches the bot over HTTP; without: Socket Mode.")
    ] = None,
) -> None:
    """Print the Slack app's manifest."""
    from bot.slack.api.manifest import manifest as build_manifest

    if url is not None and not url.startswith("https://"):
        raise typer.BadParameter("Slack calls https:// addresses only", param_hint="--url")
    typer.echo(json.dumps(build_manifest(url), indent=2))


READY = Text(
    en="Ready: /healthz, /readyz and /metrics on port {port}",
    fr="Prêt : /healthz, /readyz et /metrics sur le port {port}",
)
