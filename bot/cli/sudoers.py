"""`pve-cluster-bot sudoers`."""

from __future__ import annotations

import re
from typing import Annotated

import typer

from bot.actions import load_actions
from bot.commands.node_reads import list_node_reads
from bot.connectors.ssh.sudoers import sudoers_line

# sudoers(5) reads an upper-case word, such as ALL, as an alias.
USER_NAME = re.compile(r"(?![A-Z][A-Z0-9_]*$)[A-Za-z_][A-Za-z0-9_.-]*")


def sudoers(user: Annotated[str, typer.Option(help="The bot's SSH user on the nodes.")] = "pvebot") -> None:
    """Print the sudoers rules for read-only access to a node."""
    if not USER_NAME.fullmatch(user):
        raise typer.BadParameter("expected a user name such as pvebot", param_hint="--user")
    for read in list_node_reads(load_actions()):
        typer.echo(sudoers_line(user, read.argv))
