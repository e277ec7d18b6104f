"""The list of allowed reads: the only commands that run on a node without approval."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from hashlib import sha256

from bot.core.action import NodeUnreachableError, RemoteCommand
from bot.core.command_patterns import CommandPattern
from bot.core.i18n import Text
from bot.core.masks import UNDECLARED, Masks, declared_masks
from bot.core.wording.command_names import name_command

_NOT_ALLOWED = Text(
    "`{command}` was not sent to {node}, because it is not an allowed read. "
    "The fact that needs it must declare it in ALLOWED_COMMANDS",
    code="ssh.command-not-allowed",
)


class RefusedReadError(NodeUnreachableError):
    """A read was not sent, because the list does not allow it. This says nothing about the node."""

    def __init__(self, call: RemoteCommand) -> None:
        super().__init__(_NOT_ALLOWED.format(command=name_command(call.argv), node=call.node))


class ReadList:
    """Allows a command if all of its words match one pattern."""

    def __init__(self, patterns: Iterable[CommandPattern]) -> None:
        self._fixed: set[tuple[str, ...]] = set()
        self._variable: list[CommandPattern] = []
        for pattern in patterns:
            if pattern.once or pattern.repeated:
                self._variable.append(pattern)
            else:
                self._fixed.add(pattern.command)

    def allows(self, argv: tuple[str, ...]) -> bool:
        return argv in self._fixed or any(pattern.matches(argv) for pattern in self._variable)

    def require(self, calls: Sequence[RemoteCommand]) -> None:
        """Raise `RefusedReadError` unless all `calls` are allowed."""
        for call in calls:
            if not self.allows(call.argv):
                raise RefusedReadError(call)


@dataclass(frozen=True)
class AllowedRead:
    """A command that the read-only login may run: a `CommandPattern`, and the `fact` that parses its output."""

    fact: type
    command: tuple[str, ...]
    once: tuple[str, ...] = ()
    repeated: tuple[str, ...] = ()
    without_root: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """The name in the reader. It covers the command but not the masks, so an installed reader outlasts new masks."""
        return _read_name(self.fact, {"command": self.command, "once": self.once, "repeated": self.repeated})

    @property
    def masks(self) -> Masks:
        return declared_masks(self.fact) or UNDECLARED

    @cached_property
    def pattern(self) -> CommandPattern:
        return CommandPattern(self.command, self.once, self.repeated, self.without_root)

    def matches(self, argv: tuple[str, ...]) -> bool:
        return self.pattern.matches(argv)


def _read_name(fact: type, definition: Mapping[str, Sequence[str]]) -> str:
    """Return the name by which the bot asks for a read. Installed readers depend on it, so the scheme is fixed."""
    fields = [f"{key} => [{', '.join(map(_quote, words))}]" for key, words in definition.items() if words]
    text = "{" + ", ".join(fields) + "}"
    digest = sha256(text.encode()).hexdigest()[:12]
    return f"{fact.__name__}.{digest}"


def _quote(word: str) -> str:
    return "'" + word.replace("\\", "\\\\").replace("'", "\\'") + "'"
