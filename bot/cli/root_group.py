"""Adjust Typer's help and its handling of unknown commands."""

from __future__ import annotations

from typing import Any

from typer.core import TyperGroup

from bot.app.factories import base
from bot.cli.output import language
from bot.core.i18n import Text


class RootGroup(TyperGroup):
    """The top-level command. It points to `do` when an action is typed without it."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        _adjust(self, ctx)
        return super().parse_args(ctx, [*args[1:], "--help"] if args[:1] == ["help"] else args)

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        if args[0] not in self.commands and args[0].lower() in base.all_actions():
            ctx.fail(USE_DO.format(action=args[0].lower()).render(language()))
        return super().resolve_command(ctx, args)


def _adjust(command: Any, ctx: Any) -> None:
    for parameter in command.get_params(ctx):
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""  # Typer 0.29 prints <bool>, as if the flag took a value
    for subcommand in getattr(command, "commands", {}).values():
        subcommand.suggest_commands = False  # Typer would answer `audit run` with "Did you mean 'prune'?"
        _adjust(subcommand, ctx)


USE_DO = Text("“{action}” is a /pve-cluster action. Run it with: pve-cluster-bot do {action}")
