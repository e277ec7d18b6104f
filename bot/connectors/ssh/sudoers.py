"""The line of sudoers(5) that allows one remote command and nothing else, and what sudo says where it is missing."""

from __future__ import annotations

import re
from collections.abc import Sequence

from bot.connectors.ssh.command_line import wrap_with_timeout
from bot.core.action import READ_TIMEOUT_S

_SPECIAL = re.compile(r'([\\,:=*?\[\]!"\s#])')  # what sudoers(5) reads as its own in a command's arguments
_RESOLVE_WARNING = "sudo: unable to resolve host "


def sudoers_line(user: str, argv: Sequence[str], timeout_s: int = READ_TIMEOUT_S) -> str:
    """Permits exactly what `remote_line` sends: another argument, or another time limit, is another command."""
    program, *rest = wrap_with_timeout(argv, timeout_s)
    words = " ".join(_SPECIAL.sub(r"\\\1", word) for word in rest)
    return f"{user} ALL=(root) NOPASSWD: /usr/bin/{program} {words}"


def strip_sudo_warnings(stderr: str) -> str:
    """What a command under sudo said: sudo complains of a host whose name does not resolve, and goes on."""
    return "".join(line for line in stderr.splitlines(keepends=True) if not line.startswith(_RESOLVE_WARNING))


def is_sudo_refusal(exit_: int, stdout: str, stderr: str) -> bool:
    """Whether what is left behind is sudo's own no, and not the command's answer."""
    # sudo(8) speaks before LC_ALL=C holds, so only its name and this one sentence can be relied upon.
    if exit_ == 127:
        return "sudo: " in stderr and "env: " not in stderr
    return exit_ == 1 and not stdout and stderr.lstrip().startswith(("sudo: ", "Sorry, user "))
