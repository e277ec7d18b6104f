"""The last error in the journal of a Proxmox VE daemon."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Self

from bot.cluster.parsing.journal import lines_after, parse_journal
from bot.core.action import CommandResult, ParseError

_START = re.compile(r"^Starting |^Started watchdog-mux|^Started Proxmox VE watchdog")
_BY_SYSTEMD = re.compile(r"^\S+\.service: |^(?:Failed to start|Dependency failed for) ")
# watchdog-mux reports its errors with perror(3), after the name of the operation.
_ERROR = re.compile(r"error|unable|fail|cannot|can't|denied|busy|no such|no space|^watchdog [\w ]+: ", re.IGNORECASE)


@dataclass(frozen=True)
class DaemonLog:
    """`error` is the last error that the daemon itself logged in its last run, or ""."""

    error: str = ""

    @staticmethod
    def argv(unit: str) -> tuple[str, ...]:
        options = ("--boot", "--no-pager", "--quiet", "--output=json", "--output-fields=MESSAGE", "--lines=50")
        return ("journalctl", f"--unit={unit}", *options)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, incomplete log")
        lines = [line.text for line in lines_after(parse_journal(output.stdout), _START)]
        errors = [text for text in lines if _ERROR.search(text) and not _BY_SYSTEMD.search(text)]
        return cls(errors[-1][:200] if errors else "")
