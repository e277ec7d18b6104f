"""The arguments of a declared command, as the dataclass that the parser, `help` and the form work from."""

import re
from dataclasses import dataclass, field, fields, make_dataclass
from typing import ClassVar, Self

from bot.core.declared_command import RUN_ACTION, DeclaredCommand, DeclaredParameter
from bot.core.guest_selector import GuestSelector
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import NodeName, truncate

_MAX_SHOWN_CHARS = 80


@dataclass(frozen=True)
class Args:
    """The node. Each command's subclass adds a field per parameter."""

    node: NodeName | None

    @property
    def values(self) -> tuple[str, ...]:
        return tuple(getattr(self, each.name) for each in fields(self)[1:])


@dataclass(frozen=True)
class _GuestArgs(Args):
    """A command with a guest parameter runs on that guest's node."""

    node: NodeName | None = field(default=None, kw_only=True)


class _Choice(str):
    PARAMETER: ClassVar[DeclaredParameter]

    def __new__(cls, word: str) -> Self:
        parameter = cls.PARAMETER
        for choice in parameter.choices:
            if choice.lower() == word.lower():
                return super().__new__(cls, choice)
        choices = ", ".join(parameter.choices)
        raise UserError(_NO_CHOICE.format(word=truncate(word), name=parameter.name, choices=choices))


class _Integer(str):
    PARAMETER: ClassVar[DeclaredParameter]

    def __new__(cls, word: str) -> Self:
        parameter = cls.PARAMETER
        if not re.fullmatch(r"[0-9]{1,13}", word) or not parameter.min <= int(word) <= parameter.max:
            limits = {"min": str(parameter.min), "max": str(parameter.max)}
            raise UserError(_OUT_OF_RANGE.format(word=truncate(word), name=parameter.name, **limits))
        return super().__new__(cls, int(word))  # a program could read a leading zero as octal


def build_args(command: DeclaredCommand) -> type[Args]:
    """Use numbered fields, because shared code gives a meaning to names such as `reason`, `at` and `fence`."""
    numbered = [(f"value{number}", _value_type(parameter)) for number, parameter in enumerate(command.parameters, 1)]
    return make_dataclass("Args", numbered, bases=(_GuestArgs if command.takes_guest else Args,), frozen=True)


def describe_usage(command: DeclaredCommand) -> str:
    node = () if command.takes_guest else ("NODE",)
    return " ".join((RUN_ACTION, command.name, *node, *map(describe_values, command.parameters)))


def describe_values(parameter: DeclaredParameter) -> str:
    """Return the parameter's placeholder in a usage line."""
    name = parameter.name.upper()
    if parameter.guest:
        return name
    if not parameter.choices:
        return f"{name}({parameter.min}-{parameter.max})"
    choices = "|".join(parameter.choices)
    return choices if len(choices) <= _MAX_SHOWN_CHARS else name


def _value_type(parameter: DeclaredParameter) -> type:
    base: type[str] = _Integer
    if parameter.guest:
        base = GuestSelector
    elif parameter.choices:
        base = _Choice
    attributes = {
        "PARAMETER": parameter,
        "SHOWN": describe_values(parameter),
        "LABEL": verbatim(parameter.name.replace("_", " ").capitalize()),
        "CHOICES": parameter.choices,
    }
    return type(parameter.name, (base,), attributes)


_NO_CHOICE = Text("“{word}” is not allowed for {name}. Choose from: {choices}", code="run.not-a-choice")
_OUT_OF_RANGE = Text("“{word}” is not allowed for {name}. Use an integer from {min} to {max}", code="run.out-of-range")
