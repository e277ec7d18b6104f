"""The options of `init` and the order of its stages."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from ipaddress import ip_network
from pathlib import Path
from typing import Annotated

import typer

from bot.app.factories import base
from bot.cli.check import run_checks
from bot.cli.do import do
from bot.cli.init.prompts import Prompts, tell
from bot.cli.options import CONFIG_HELP, CONFIG_VARIABLE
from bot.cli.output import language
from bot.cluster.conf.model import is_ip
from bot.core.i18n import Text, UserError

ENDPOINT = re.compile(r"(?:\[([\w:.%]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?", re.ASCII)
SLACK_URL = re.compile(r"(https://[\w.-]+|http://(127\.0\.0\.1|localhost|\[::1\]))(:\d+)?(/[\w./-]*)?", re.ASCII)
EXIT_INTERRUPTED = 130


def _usage_error(expected: str, hint: str | None = None) -> typer.BadParameter:
    return typer.BadParameter(EXPECTED.format(form=expected).render(language()), param_hint=hint)


def _parse_endpoint(word: str, hint: str) -> tuple[str, int | None]:
    if is_ip(word):
        return word, None
    found = ENDPOINT.fullmatch(word)
    if found is None or not 1 <= int(found[3] or 22) <= 65535:
        raise _usage_error("NAME=HOST[:PORT]" if hint == "--node" else "[USER@]HOST[:PORT]", hint)
    return found[1] or found[2], int(found[3]) if found[3] else None


def _parse_fingerprint(word: str) -> str:
    if not re.fullmatch(r"SHA256:[A-Za-z0-9+/]{43}", word):
        raise _usage_error("SHA256:… (ssh-keygen -l)")
    return word


def _parse_sources(word: str) -> str:
    with suppress(ValueError):
        if re.fullmatch(r"[0-9a-fA-F:./,]+", word):
            networks = map(ip_network, word.split(","))
            return ",".join(str(net if net.num_addresses > 1 else net.network_address) for net in networks)
    raise _usage_error("10.0.1.5, 10.0.1.0/24, 2001:db8::/64")


def _parse_slack_url(word: str) -> str:
    if not SLACK_URL.fullmatch(word):
        raise _usage_error("https://HOST/api/")
    return f"{word.rstrip('/')}/"


def init(
    host: Annotated[str, typer.Argument(metavar="HOST", help="Any node, as [USER@]ADDRESS or an ssh config alias.")],
    *,
    config: Annotated[Path | None, typer.Option(metavar="FILE", help=CONFIG_HELP)] = None,
    port: Annotated[
        int | None, typer.Option("--port", "-p", metavar="PORT", min=1, max=65535, help="SSH port of HOST.")
    ] = None,
    identity: Annotated[
        Path | None, typer.Option("--identity", "-i", exists=True, dir_okay=False, help="Your own SSH key.")
    ] = None,
    ssh_config: Annotated[
        Path | None, typer.Option("--ssh-config", "-F", exists=True, dir_okay=False, help="Your ssh config file.")
    ] = None,
    host_key: Annotated[
        str | None, typer.Option(metavar="SHA256:…", parser=_parse_fingerprint, help="Expected fingerprint of HOST.")
    ] = None,
    sources: Annotated[
        list[str] | None,
        typer.Option(
            "--from",
            metavar="ADDRESS",
            parser=_parse_sources,
            help="Address or network that may use the bot's key. Repeatable. Default: this machine.",
        ),
    ] = None,
    node: Annotated[
        list[str] | None, typer.Option(metavar="NAME=HOST", help="Use this HOST or HOST:PORT for a node. Repeatable.")
    ] = None,
    name: Annotated[
        str | None, typer.Option("--name", metavar="NAME", help="Cluster name in the config. Default: discovered.")
    ] = None,
    yes: Annotated[
        bool,
        typer.Option("--yes", "-y", help="Install the bot's key and ask nothing. An unknown HOST needs --host-key."),
    ] = False,
    no_slack: Annotated[bool, typer.Option("--no-slack", help="Stop after printing the cluster status.")] = False,
    channel: Annotated[str | None, typer.Option(metavar="NAME", help="Slack channel for approval requests.")] = None,
    operator: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Slack member who may request and approve changes. Repeatable."),
    ] = None,
    slack_url: Annotated[
        str | None, typer.Option(metavar="URL", parser=_parse_slack_url, help="Base URL of the Slack Web API.")
    ] = None,
) -> None:
    """Set up the bot from one node's address, using your own SSH access.

    Safe to run again. Slack tokens come from a prompt, or from SLACK_BOT_TOKEN and SLACK_APP_TOKEN.
    """
    from bot.cli.init import cluster_stage, config_file, slack_stage  # deferred for faster startup

    if no_slack and (channel or operator):
        raise typer.BadParameter(CONFLICT.render(language()), param_hint="--no-slack")
    path, prompts = config or Path(os.environ.get(CONFIG_VARIABLE) or "config.toml"), Prompts(is_unattended=yes)
    user, at, endpoint = host.removeprefix("ssh://").rpartition("@")
    address, host_port = _parse_endpoint(endpoint, "HOST")
    endpoints = {word.partition("=")[0]: _parse_endpoint(word.partition("=")[2], "--node") for word in node or ()}
    ssh_options = {"-p": port or host_port, "-i": identity, "-F": ssh_config, "-o": "BatchMode=yes" if yes else None}
    config_option = f" --config {shlex.quote(str(config))}" if config else ""
    with _resumable():
        stage = cluster_stage.ClusterStage(path, prompts, host_key, sources or (), endpoints, name)
        cluster = stage.run(user + at + address, [f"{flag}{value}" for flag, value in ssh_options.items() if value])
        if slack_url and slack_url != base.load_config(path).slack.base_url:
            config_file.fill_slack_url(path, slack_url)
        with suppress(SystemExit):  # an unhealthy cluster does not stop the setup
            do(path, ["status"], cluster)
        if no_slack or not slack_stage.SlackStage(path, prompts, cluster, channel, operator or ()).run():
            tell(SLACK_SKIPPED.format(option=config_option))
        elif run_checks(path):
            tell(DONE.format(option=config_option))
        else:
            raise UserError(CHECK_FAILED.format(option=config_option))


@contextmanager
def _resumable() -> Iterator[None]:
    """Keep new files private, and report an interruption or a file error with the way to continue."""
    umask = os.umask(0o077)
    try:
        yield
    except KeyboardInterrupt:
        tell(INTERRUPTED)
        raise typer.Exit(EXIT_INTERRUPTED) from None
    except OSError as error:
        raise UserError(FILE_ERROR.format(why=str(error))) from None
    finally:
        os.umask(umask)


EXPECTED = Text("expected format: {form}")
CONFLICT = Text("cannot be combined with --channel or --operator")
SLACK_SKIPPED = Text(
    "\nSkipped the Slack setup; run init again to finish it. Read-only commands already work:\n"
    "  pve-cluster-bot do{option} diagnose"
)
DONE = Text(
    "\nSetup is complete. Start the bot, then type /pve-cluster status in Slack:\n  pve-cluster-bot serve{option}"
)
CHECK_FAILED = Text(
    "\nThe setup is saved, but some checks failed. Fix the problems above, then run:\n"
    "  pve-cluster-bot check{option}\n  pve-cluster-bot serve{option}"
)
INTERRUPTED = Text("\nInterrupted. Run the same command again to continue.")
FILE_ERROR = Text("Setup stopped: {why}. Fix this and run init again.")
