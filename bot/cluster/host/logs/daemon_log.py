"""The errors in the journal of a Proxmox VE daemon, or of qnetd."""

import re
from collections import Counter
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.host.cluster_units import STARTABLE
from bot.cluster.host.services import DAEMONS, RESTARTABLE
from bot.cluster.parsing.journal import LogLine, lines_after, parse_journal
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import CommandPattern
from bot.core.masks import JOURNAL_JSON, Masks
from bot.core.units import SECOND_US

_START = re.compile(r"^Starting |^Started watchdog-mux|^Started Proxmox VE watchdog")
_BY_SYSTEMD = re.compile(r"^\S+\.service: |^(?:Failed to start|Dependency failed for) ")
# watchdog-mux reports its errors with perror(3), after the name of the operation.
_ERROR = re.compile(r"error|unable|fail|cannot|can't|denied|busy|no such|no space|^watchdog [\w ]+: ", re.IGNORECASE)
# pve-common 9.2.1, Daemon.pm: a worker logs why it dies, then this. It is replaced within 5 s.
_WORKER_EXIT = "worker exit"
_PERL_ERROR = re.compile(r" at \S+ line \d+")
# These concern one request or task.
_BY_CLIENT = re.compile(r"authentication failure|problem with client|UPID:")
_RECENT_US = 60 * SECOND_US
_UNITS = sorted({*DAEMONS, *RESTARTABLE, *STARTABLE, "corosync-qnetd"})


def _journal_command(unit: str) -> tuple[str, ...]:
    options = ("--boot", "--no-pager", "--quiet", "--output=json", "--output-fields=MESSAGE", "--lines=50")
    return ("journalctl", f"--unit={unit}", *options)


@dataclass(frozen=True)
class DaemonLog:
    """`error` is the last error that the daemon itself logged in its last run, or "". `lines` are of that run."""

    MASKS: ClassVar[Masks] = JOURNAL_JSON
    ALLOWED_COMMANDS: ClassVar = tuple(CommandPattern(_journal_command(unit)) for unit in _UNITS)
    error: str = ""
    lines: tuple[LogLine, ...] = field(default=(), compare=False)
    asked_at_us: int = field(default=0, compare=False)

    @staticmethod
    def argv(unit: str) -> tuple[str, ...]:
        return _journal_command(unit)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, incomplete log")
        lines = lines_after(parse_journal(output.stdout), _START)
        errors = [line.text for line in lines if _is_error(line.text)]
        return cls(errors[-1][:200] if errors else "", lines, output.sent_at_us)

    def repeated_error(self, now_us: int) -> str:
        """Return the error that the daemon has repeated most in the last minute, or "". `now_us` uses the node's clock."""
        errors = [text for text in self._recent(now_us) if _is_error(text) or _PERL_ERROR.search(text)]
        counts = Counter(text[:200] for text in errors if not _BY_CLIENT.search(text))
        return next((text for text, count in counts.most_common(1) if count > 1), "")

    def loses_workers(self, now_us: int) -> bool:
        return self._recent(now_us).count(_WORKER_EXIT) > 1

    def _recent(self, now_us: int) -> list[str]:
        return [line.text.strip() for line in self.lines if now_us - line.at_us < _RECENT_US]


def _is_error(text: str) -> bool:
    return _ERROR.search(text) is not None and not _BY_SYSTEMD.search(text)
