"""The examples that `help ACTION` starts with."""

from __future__ import annotations

from bot.commands.syntax.usage import options, positionals
from bot.core.action import Action, AnySubcommand


def examples_of(action: Action) -> tuple[str, ...]:
    """Return the examples of an action and its subcommands. Without any, show the shortest form of each subcommand."""
    return declared_examples(action) or tuple(_shortest(action, subcommand) for subcommand in action.subcommands)


def declared_examples(action: Action) -> tuple[str, ...]:
    examples = list(action.examples)
    for subcommand in action.subcommands:
        examples += subcommand.examples
    return tuple(examples)


def _shortest(action: Action, subcommand: AnySubcommand) -> str:
    words = [action.name] if subcommand.is_bare or subcommand.name == action.name else [action.name, subcommand.name]
    words += [parameter.metavar for parameter in positionals(subcommand) if not parameter.optional]
    return " ".join(
        words
        + [f"{parameter.option} {parameter.metavar}" for parameter in options(subcommand) if not parameter.optional]
    )
