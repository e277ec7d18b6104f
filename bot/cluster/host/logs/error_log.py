"""A node's error lines of the last week. As for `logs`, the node is never given a text to search for."""

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.host.logs.journal_entries import ENTRY_FUNCTIONS, printable
from bot.cluster.host.unit_kinds import LOG_UNIT_PATTERN
from bot.cluster.parsing.perl_read import perl_read
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import CommandPattern
from bot.core.masks import Masks
from bot.core.output.redact import redact_log
from bot.core.script_files import load_script
from bot.core.units import SECOND_US

MAX_REPEATS = 100
ERROR_WORDS = r"\b(error|fail|unable|cannot|timed out|not responding|segfault|assert|out of memory|oom-kill|no space)"

_SCRIPT = load_script(
    __name__, "error_log.pl", ENTRY_FUNCTIONS=ENTRY_FUNCTIONS, ERROR_WORDS=ERROR_WORDS, MAX_REPEATS=MAX_REPEATS
)
_ROW = re.compile(r"(\d{1,16}) (\d{1,10}) (\d+)(?: ([0-7]) (\S+) (\S+) >(.*))?")
_LIMIT_ROW = re.compile(r"more (\d{1,16})")


@dataclass(frozen=True)
class ErrorLine:
    """One masked journal entry. `priority` is syslog's, and `unit` is "-" for the kernel."""

    at_us: int
    pid: int
    priority: int
    unit: str
    program: str
    text: str

    @property
    def at_s(self) -> int:
        return self.at_us // SECOND_US


@dataclass(frozen=True)
class ErrorLog:
    """The lines, oldest first.

    Attributes:
        unread_s: Lines of this time or earlier may be missing because of a limit; 0 if none is.
        asked_at_s: When it was read, by the bot's clock.
    """

    ARGV: ClassVar = perl_read("errors", _SCRIPT, UNITS=LOG_UNIT_PATTERN)
    MASKS: ClassVar[Masks] = Masks(free_text=(r"^\d+ \d+ \d+ \d \S+ \S+ >\K.+",))
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(ARGV),)

    lines: tuple[ErrorLine, ...] = ()
    unread_s: int = 0
    asked_at_s: int = 0

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Errors quote no log line, because they may be logged."""
        *rows, last_row = output.stdout.removesuffix("\n").split("\n")
        incomplete = f"line {len(rows) + 1}: incomplete, exit code {output.exit}. {output.stderr}".strip()
        if output.exit != 0:
            raise ParseError(incomplete)
        messages: dict[str, tuple[int, str, str, str]] = {}
        lines = []
        unread_s = 0
        for number, row in enumerate(rows, 1):
            if limit := _LIMIT_ROW.fullmatch(row):
                unread_s = max(unread_s, int(limit[1]) // SECOND_US)
                continue
            match = _ROW.fullmatch(row)
            if match and match[4]:
                text = printable(" ".join(redact_log(match[7]).split()))
                messages[match[3]] = int(match[4]), match[5], match[6], text
            if match is None or match[3] not in messages:
                raise ParseError(f"line {number}: expected a journal entry")
            lines.append(ErrorLine(int(match[1]), int(match[2]), *messages[match[3]]))
        if last_row != "end":
            raise ParseError(incomplete)
        lines.reverse()  # so that lines of the same time keep their order
        lines.sort(key=lambda line: line.at_us)
        return cls(tuple(lines), unread_s, output.sent_at_us // SECOND_US)
