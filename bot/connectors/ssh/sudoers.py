"""sudoers(5) rules for single commands, and recognition of sudo's own messages."""

from __future__ import annotations

import re
from collections.abc import Sequence

from bot.connectors.ssh.command_line import wrap_with_timeout
from bot.core.action import READ_TIMEOUT_S

_SPECIAL = re.compile(r"([\\,:=*?\[\]!\s#])")  # must be escaped in sudoers(5) arguments; an escaped " is a syntax error
_RESOLVE_WARNING = "sudo: unable to resolve host "


def sudoers_line(user: str, argv: Sequence[str], timeout_s: int = READ_TIMEOUT_S) -> str:
    """Return the rule that permits exactly this command, with these arguments and this timeout."""
    program, *rest = wrap_with_timeout(argv, timeout_s)
    words = " ".join(_SPECIAL.sub(r"\\\1", word) for word in rest)
    return f"{user} ALL=(root) NOPASSWD: /usr/bin/{program} {words}"


def strip_sudo_warnings(stderr: str) -> str:
    """Remove sudo's harmless warning about a host name that does not resolve."""
    return "".join(line for line in stderr.splitlines(keepends=True) if not line.startswith(_RESOLVE_WARNING))


def is_sudo_refusal(exit_: int, stdout: str, stderr: str) -> bool:
    """Return whether the failure comes from sudo and not from the command."""
    # LC_ALL=C does not apply to sudo(8) itself, so rely only on its name and this one phrase.
    if exit_ == 127:
        return "sudo: " in stderr and "env: " not in stderr
    return exit_ == 1 and not stdout and stderr.lstrip().startswith(("sudo: ", "Sorry, user "))
