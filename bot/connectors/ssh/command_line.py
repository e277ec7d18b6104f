"""From words to the one line that the node's login shell reads. `batch_protocol` builds the line for several reads."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

KILL_AFTER_S = 2
NO_STDIN = " </dev/null"
SUDO = ("sudo", "-n")


def build_command_line(argv: Sequence[str], timeout_s: int, *, sudo: bool, reads: bool) -> str:
    """The command as the login shell gets it. *reads*: as many bytes as it is told of."""
    root = SUDO if sudo else ()
    # The shell becomes the command: else it stays beside it, a process more for each question.
    return f"exec {shlex.join((*root, *wrap_with_timeout(argv, timeout_s)))}{'' if reads else NO_STDIN}"


def wrap_with_timeout(argv: Sequence[str], timeout_s: int) -> tuple[str, ...]:
    """The command with its time limit, which the node enforces even when the bot is gone (timeout(1))."""
    return ("timeout", "-k", str(KILL_AFTER_S), str(timeout_s), "env", "LC_ALL=C", *argv)
