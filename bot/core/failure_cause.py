"""Pick the line that explains a failure, from a task's log or a command's output."""

from __future__ import annotations

import re
from collections.abc import Sequence

from bot.core.redact import redact_log

CONTEXT_LINES = 4
"""How far ahead of an error its cause is looked for."""
_MAX_CHARS, _HEAD_CHARS = 240, 80

_PREFIX = re.compile(r"^(?:\d{4}-\d\d-\d\d \d\d:\d\d:\d\d )?(?:INFO: )?")  # of migration and backup logs
_LABEL = re.compile(r"^(?:TASK )?ERROR: ")
_USAGE = re.compile(r"(?i:usage): |(?:qm|pct|pve[a-z]+|ha-manager|vzdump|qmrestore)(?: [a-z-]+)* (?:\{?<\w|\[[A-Z<])")
# Only forms that mark an error: a healthy migration also logs "failed", and apt installs libgpg-error0.
_ERROR = re.compile(
    r"(?:^|\s)(?:E:|(?:ERROR|Error|error|FATAL|fatal)[:!]) |^[\w./-]+: error |^can't migrate |cannot grub-install"
    r"|No space left on device|Read-only file system|Input/output error"
)
_HARMLESS = re.compile(
    r"(?:^|\s)(?:W|WARN|WARNING|[Ww]arning): |checking/canceling old backup job|conntrack state migration"
    r"|task started by HA|failed to connect to monitor socket"
    r"|unable to (?:freeze|thaw) guest fs|guest-fsfreeze-"  # the backup goes on (qemu-server, VZDump/QemuServer.pm)
)
# Errors that say only that something else failed.
_VAGUE = re.compile(
    r"(?:exit code|exit status|exited with (?:code|status)|failed with status|returned error:) -?\d+\W*$|check log$"
    r"|Can't connect to destination address using public key$|startup for container '\d+' failed$"
    r"|unable to parse option$|(?:job errors|migration (?:aborted|problems))$|Error is not recoverable"
    r"|Failed to (?:run lxc\.hook|initialize container|spawn container)|unable to add node: command failed \("
)
# Vague too, but they tell at which stage a container's start failed.
_LXC_STAGE = re.compile(r"Script exited with status \d+|Failed to run lxc\.hook\.[\w-]+")
# A join lists its reasons ahead of these summaries (pve-cluster 9.1.6, Cluster/Setup.pm).
_JOIN_REASONS = {
    "Check if node may join a cluster failed!": re.compile(r"\* (.+)"),
    "Cluster join aborted!": re.compile(r"(?:An error occurred on the cluster node:|!) (.+)"),
}
_PROGRESS = re.compile(
    r"(?:\[[\w-]+\] |[\w-]+: )?(?:(?!missing|nothing)[a-z]+ing|found|use|start|include|exclude|successfully|transferred)\b"
    r"(?!.*\b(?:failed|error)(?:$|[ :]))"
    r"|[#/]|\d|status = |(?:backup mode|ionice priority|bandwidth limit|(?:VM|CT) Name|Total bytes written): "
    r"|(?:Backup|Finished Backup|Failed) (?:started|finished|contains|job|of|at) |ssh tunnel ver|volume '.*' is '"
    r"|No cluster network links passed explicitly"
    r"|filesystem type on|started backup task|create storage snapshot|migration (?:active|status)|Logical volume .* created",
    re.IGNORECASE,
)
_COMPLAINT = re.compile(
    r"\b(?:fail(?:ed|ure)|error|cannot|can't|could not|unable|no such|no space|not (?:exist|found|online|available)"
    r"|denied|refused|timed out|timeout|invalid|unknown|busy|exceeded)\b|(?:^|\] )kvm: ",
    re.IGNORECASE,
)
_COMMAND = re.compile(r"command '(?:set -o pipefail && )?(?:lxc-usernsexec .*? -- )?([^\s']+) .{40,}' failed: ")


def find_cause(output: str) -> str:
    """Return the line that best explains why `output` ends in a failure, or "" if there is no output.

    That is the first error or, if none is marked, the last line. Later errors are usually its consequences.
    """
    lines = message_lines(output)
    at = find_first_error(lines)
    return without_label(explain_line(lines, len(lines) - 1 if at is None else at)) if lines else ""


def message_lines(output: str) -> list[str]:
    """Return the lines without timestamps, empty lines and usage texts."""
    lines, is_usage = [], False
    for raw in filter(str.strip, output.splitlines()):
        line = _PREFIX.sub("", raw.strip()).strip()
        is_usage = bool(_USAGE.match(line)) or (is_usage and raw[0].isspace())
        if line and not is_usage:
            lines.append(line)
    return lines


def find_first_error(lines: Sequence[str]) -> int | None:
    return next((at for at, line in enumerate(lines) if _ERROR.search(line) and not _HARMLESS.search(line)), None)


def explain_line(lines: Sequence[str], at: int) -> str:
    """Return the error at `at`, or the message ahead of it if the error is no more than an exit code or a summary."""
    # dpkg gives the reason on the next line, and DKMS the module's build log.
    if lines[at].endswith(":") or "".join(lines[at + 1 : at + 2]).startswith("Consult "):
        return shorten(" ".join(lines[at : at + 2]))
    context = lines[max(0, at - CONTEXT_LINES) : at]
    if pattern := _JOIN_REASONS.get(without_label(lines[at])):
        return _with_details([match[1] for match in map(pattern.match, context) if match], lines[at])
    if not _VAGUE.search(lines[at]):
        return shorten(lines[at])
    messages: list[str] = []
    for line in reversed(context):
        if _HARMLESS.search(line) or _VAGUE.search(line):
            continue
        if _PROGRESS.match(line):
            break
        messages.append(line)
    if complaint := next(filter(_COMPLAINT.search, reversed(messages)), None):
        return shorten(complaint)
    # Any other message may be unrelated, so the error stays.
    return _with_details(messages[:1] or _LXC_STAGE.findall("\n".join(context)), lines[at])


def _with_details(details: Sequence[str], error: str) -> str:
    return f"{shorten('; '.join(details))} · {shorten(without_label(error))}" if details else shorten(error)


def is_labelled(line: str) -> bool:
    """Return whether a Proxmox VE task logged the line as an error."""
    return _LABEL.match(line) is not None


def without_label(line: str) -> str:
    return _LABEL.sub("", line)


def shorten(line: str) -> str:
    """Reduce a long command to its program, and cut a long line in the middle, because the reason is at its end."""
    line = _COMMAND.sub(r"command '\1' failed: ", redact_log(line))
    return line if len(line) <= _MAX_CHARS else f"{line[:_HEAD_CHARS]}…{line[_HEAD_CHARS + 1 - _MAX_CHARS :]}"
