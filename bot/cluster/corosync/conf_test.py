"""MERGED

A corosync.conf that is to be, tried on a node by corosync itself: it catches what only that node can know.

Whether corosync would start with the corosync.conf that lies on the node, by its own word.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_ERROR = re.compile(r"\[MAIN *\] (?:parse error in config: )?(.+)|^parser error: \S+?:(\d+: .+)", re.MULTILINE)
_SUCCESS_MESSAGE, _REJECTION_CODES = (
    "exiting normally",
    {7, 8, 134},
)  # 134: it aborts at a config_version that is no number
_SCRIPT = """set -eu
umask 077
file=$(mktemp)
trap 'rm -f "$file"' EXIT
trap 'exit 143' TERM
printf %s "$1" >"$file"
code=0; corosync -t -c "$file" || code=$?
exit "$code"
"""


@dataclass(frozen=True)
class Candidate:
    """*why* is "" for a file that corosync would start with there, else what it says against it."""

    why: str = ""

    @classmethod
    def argv(cls, text: str) -> tuple[str, ...]:
        return ("sh", "-c", _SCRIPT, "candidate", text)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        said = [(found[1] or f"line {found[2]}").strip() for found in _ERROR.finditer(output.stderr)]
        if output.exit == 0 and _SUCCESS_MESSAGE in output.stderr:
            return cls()
        if output.exit in _REJECTION_CODES:
            return cls(said[0] if said else f"exit {output.exit}")
        raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")


@dataclass(frozen=True)
class ConfTest(Candidate):
    """*why* is "" where it would, as far as it looks: `corosync -t` takes much that it cannot run with."""

    ARGV: ClassVar[tuple[str, ...]] = ("corosync", "-t")
