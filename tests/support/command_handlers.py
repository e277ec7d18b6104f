"""A command handler for read-only commands."""

from collections.abc import Callable
from typing import Any, cast

from bot.commands.processor import CommandProcessor
from bot.services.command_handler import CommandHandler
from bot.services.command_intake import Directory


class Unused:
    """A dependency that fails the test if it is used."""

    def __getattr__(self, name: str) -> Any:
        raise NotImplementedError(name)


def read_only_handler(flow: CommandProcessor, directory: Directory, now_us: Callable[[], int]) -> CommandHandler:
    return CommandHandler(flow, directory, Unused(), cast(Any, Unused()), now_us, lambda: "unused")
