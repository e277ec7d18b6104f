"""The values that a form offers for an argument, where those depend on the cluster's state."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from bot.core.i18n import Text

MAX_CHOICES = 100  # of a menu in Slack
TypedArguments = Mapping[str, Any]
"""The arguments of a possibly incomplete command, by name."""


@dataclass(frozen=True)
class Menu:
    """The label of each possible value, in display order.

    Attributes:
        hint: What was left out, and why.
        delegate_hint: The same, in words that tell only of the chosen guests. Delegates never read `hint`.
        if_empty: What happens if an optional argument is left empty.
        selected: If the argument takes several values, those that the typed one stands for. Otherwise None.
    """

    labels: Mapping[str, Text]
    hint: Text | None = None
    delegate_hint: Text | None = field(default=None, compare=False)
    if_empty: Text | None = None
    selected: tuple[str, ...] | None = None


@dataclass(frozen=True, kw_only=True)
class MenuSpec:
    """How to find a form's menus, by argument. Both functions are pure, and take the subcommand's facts.

    A menu is only a convenience: the command that the form submits is checked like a typed one.
    """

    build: Callable[[TypedArguments, Any], Mapping[str, Menu]]
    followup_reads: Callable[[TypedArguments, Any], Mapping[str, Any]] = lambda _typed, _facts: {}
