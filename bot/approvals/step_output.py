"""Pick out of a step's output what a short message can show: its first error, or its last lines."""

from __future__ import annotations

import re

from bot.core.names import truncate

_LINE_MAX = 240  # characters
_LONG_OUTPUT = 30_000  # characters; the store keeps 32,768 for the card
_REPEATED = "pve-cluster-bot: first error: "
_TIMESTAMP = re.compile(r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d ")  # starts each line of a migration log
# Only forms that mark an error: a healthy migration also logs "failed", and apt installs libgpg-error0.
_ERROR = re.compile(
    r"(?:^|\s)(?:E:|(?:ERROR|Error|error|FATAL|fatal)[:!]) |^[\w./-]+: error |^can't migrate |cannot grub-install"
    r"|No space left on device|Read-only file system|Input/output error"
)
_WARNING = re.compile(r"(?:^|\s)(?:W|WARN|WARNING|[Ww]arning): ")
_TASK_ERROR = re.compile(r"(?:TASK )?ERROR: ")
_TRAILER = "STOPPED with exit code "  # the bot's own scripts print this after the failed command's message


def first_error(output: str) -> str:
    """Return the first error, or "". Later ones are usually its consequences, such as dpkg's dependency problems.

    If a Proxmox VE task logged a cause ahead of its first ERROR line, both are returned.
    """
    lines = _lines(output)
    if lines and lines[-1].startswith(_REPEATED):
        return lines[-1].removeprefix(_REPEATED)
    at = next((at for at, line in enumerate(lines) if _ERROR.search(line) and not _WARNING.search(line)), None)
    if at is None:
        return ""
    # dpkg gives the reason on the next line, and DKMS the module's build log.
    is_continued = lines[at].endswith(":") or "".join(lines[at + 1 : at + 2]).startswith("Consult ")
    cause = " ".join(lines[at : at + 2]) if is_continued else lines[at]
    task_error = next(filter(_TASK_ERROR.match, lines[at:]), lines[at])
    return _join([cause] if task_error == lines[at] else [cause, task_error])


def with_first_error_last(output: str) -> str:
    """Repeat the first error at the end of a long output, because a request keeps only the tail."""
    error = first_error(output) if len(output) > _LONG_OUTPUT else ""
    return f"{output.rstrip()}\n{_REPEATED}{error}\n" if error else output


def last_message(output: str) -> str:
    """Return the last line, which is where guards, probes and Proxmox VE's tools give their reason."""
    lines = _lines(output)
    return _join(lines[-2:] if lines and _TRAILER in lines[-1] else lines[-1:])


def tail(output: str, limit: int) -> str:
    """Return the last whole lines within `limit` characters. Only a last line that is too long itself is cut."""
    if len(output) <= limit:
        return output
    whole = output[-limit - 1 :].partition("\n")[2]
    return whole if whole.strip() else output[-limit:]


def _lines(output: str) -> list[str]:
    return [_TIMESTAMP.sub("", line.strip()) for line in output.splitlines() if line.strip()]


def _join(lines: list[str]) -> str:
    return " · ".join(truncate(line, _LINE_MAX) for line in lines)
