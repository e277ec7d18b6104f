"""A command handler for read-only commands."""

from collections.abc import Callable
from typing import Any, cast

from bot.approvals.decisions import BreakGlassPolicy
from bot.commands.processor import CommandProcessor
from bot.services.command_handler import CommandHandler
from bot.services.command_intake import Directory


class Unused:
    """A dependency that fails the test if it is used."""

    def __getattr__(self, name: str) -> Any:
        raise NotImplementedError(name)


class NoApprovals(Unused):
    """Every reply asks which buttons it may have, and so whether break-glass is on."""

    load_break_glass_policy = BreakGlassPolicy
    requests = Unused()


def read_only_handler(flow: CommandProcessor, directory: Directory, now_us: Callable[[], int]) -> CommandHandler:
    return CommandHandler(flow, directory, Unused(), cast(Any, NoApprovals()), now_us, lambda: "unused")
