"""The shell line for a single remote command. `batch_protocol` builds the line for several reads."""

import shlex
from collections.abc import Sequence

KILL_AFTER_S = 2
NO_STDIN = " </dev/null"
SUDO = ("sudo", "-n")
# Brackets the command's output, so that whatever the login prints before or after it can be dropped. The quotes keep
# the marks out of a logged command line. The trap leaves it to timeout(1) to kill a command that ignores TERM.
_MARK_SCRIPT = (
    'trap : TERM; mark() { echo "pve-cluster-bot" "$@"; }; mark stderr begins >&2; mark stdout begins; '
    '"$@"; status=$?; mark stdout ends; mark stderr ends >&2; exit $status'
)
MARK_PREFIX = ("sh", "-c", _MARK_SCRIPT, "sh")


def output_marks(stream: str) -> tuple[bytes, bytes]:
    """Return what a marked command prints before and after its output on "stdout" or "stderr"."""
    return f"pve-cluster-bot {stream} begins\n".encode(), f"pve-cluster-bot {stream} ends\n".encode()


def build_command_line(argv: Sequence[str], timeout_s: int, *, sudo: bool, reads: bool, marked: bool) -> str:
    """Quote a command for the login shell. Its stdin is /dev/null unless `reads` is true."""
    words = wrap_with_timeout(argv, timeout_s)
    marks = MARK_PREFIX if marked else ()
    if sudo:
        words = (*marks, *SUDO, *words)  # sudoers matches every word after sudo
    else:
        at = words.index("env")
        words = (*words[:at], *marks, *words[at:])  # forced commands match the start of the line
    return exec_line(words, reads=reads)


def exec_line(words: Sequence[str], *, reads: bool = False) -> str:
    # exec saves one process per command.
    return f"exec {shlex.join(words)}{'' if reads else NO_STDIN}"


def wrap_with_timeout(argv: Sequence[str], timeout_s: int) -> tuple[str, ...]:
    """Wrap a command in timeout(1), so that the node enforces the limit even if the bot is gone."""
    return ("timeout", "-k", str(KILL_AFTER_S), str(timeout_s), "env", "LC_ALL=C", *argv)
