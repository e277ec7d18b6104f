"""The commands that the bot may run for a fact, besides its `ARGV`.

A fact declares them as its class attribute `ALLOWED_COMMANDS`.
"""

import re
from dataclasses import dataclass, field

# No part can begin with a hyphen or a dot, or hold a space, and only a dataset has slashes.
NODE_NAME = "[A-Za-z0-9][A-Za-z0-9-]{0,62}"
NUMBER = "[0-9]{1,10}"
HOST = r"[A-Za-z0-9:][\w.:%-]{0,252}"
STORAGE_ID = r"[A-Za-z][\w.-]{0,252}"
DATASET = r"[A-Za-z][\w.:-]{0,254}(?:/\w[\w.:-]{0,254}){0,20}"

INTERFACE_FOLDER = r"/sys/class/net/\w[\w.@+-]{0,14}"
NODE_FOLDER = f"/etc/pve/nodes/{NODE_NAME}"
GUEST_CONFIG = rf"{NODE_FOLDER}/(?:qemu-server|lxc)/{NUMBER}\.conf"
TASK_LOG = r"/var/log/pve/tasks/[0-9A-F]/UPID:[^/\s\0]+"

ANY_TEXT = "(?s:.*)"
"""Only for a command that the read-only login runs without root."""
NO_OPTION = "(?s:[^-].*)"
"""Only for a pattern that `needs_root_login`."""


@dataclass(frozen=True)
class CommandPattern:
    """A command, and the form of its arguments.

    It runs as root without approval, so a pattern should admit no option and no file that the read does not need.
    A pattern matches a whole argument, and must mean the same in Perl and Python.

    Attributes:
        command: The fixed words.
        once: A pattern for each of the arguments that follow.
        repeated: Patterns for further arguments, which come in one or more complete rounds.
        without_root: The words that replace `command` if the read runs as the login user instead of in the reader.
            Set it if a program parses a file or a server's answer that the caller chooses.
        needs_root_login: Whether the read-only login may not run it.
    """

    command: tuple[str, ...]
    once: tuple[str, ...] = ()
    repeated: tuple[str, ...] = ()
    without_root: tuple[str, ...] = ()
    needs_root_login: bool = field(default=False, kw_only=True)

    def matches(self, argv: tuple[str, ...]) -> bool:
        if argv[: len(self.command)] != self.command:
            return False
        arguments = argv[len(self.command) :]
        rounds = max(1, (len(arguments) - len(self.once)) // len(self.repeated)) if self.repeated else 0
        patterns = self.once + self.repeated * rounds
        return len(patterns) == len(arguments) and all(
            re.fullmatch(pattern, word, re.ASCII) for pattern, word in zip(patterns, arguments, strict=True)
        )


def declared_commands(fact: type) -> tuple[CommandPattern, ...]:
    """Return a fact's `ALLOWED_COMMANDS`. Like masks, they are not inherited: a subclass may run another command."""
    return tuple(vars(fact).get("ALLOWED_COMMANDS", ()))
