"""The shell line for a single remote command. `batch_protocol` builds the line for several reads."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

KILL_AFTER_S = 2
NO_STDIN = " </dev/null"
SUDO = ("sudo", "-n")


def build_command_line(argv: Sequence[str], timeout_s: int, *, sudo: bool, reads: bool) -> str:
    """Quote a command for the login shell. Its stdin is /dev/null unless `reads` is true."""
    root = SUDO if sudo else ()
    # exec saves one process per command.
    return f"exec {shlex.join((*root, *wrap_with_timeout(argv, timeout_s)))}{'' if reads else NO_STDIN}"


def wrap_with_timeout(argv: Sequence[str], timeout_s: int) -> tuple[str, ...]:
    """Wrap a command in timeout(1), so that the node enforces the limit even if the bot is gone."""
    return ("timeout", "-k", str(KILL_AFTER_S), str(timeout_s), "env", "LC_ALL=C", *argv)
