"""Pick the line that explains a failure, from a task's log or a command's output."""

from __future__ import annotations

import re
from collections.abc import Sequence

from bot.core.redact import redact_log

CONTEXT_LINES = 4
"""How far ahead of an error its cause is looked for."""
_MAX_CHARS = 480

_PREFIX = re.compile(r"^(?:\d{4}-\d\d-\d\d \d\d:\d\d:\d\d )?(?:INFO: )?")  # of migration and backup logs
_LABEL = re.compile(r"^(?:TASK )?ERROR: ")
# A task that cleans up after its error can print this last (pve-common 9.2.1, Tools.pm: lock_file_full).
_LOCK_ACQUIRED = re.compile(r"^trying to acquire lock\.\.\.\s+OK$", re.MULTILINE)
_USAGE = re.compile(r"(?i:usage): |(?:qm|pct|pve[a-z]+|ha-manager|vzdump|qmrestore)(?: [a-z-]+)* (?:\{?<\w|\[[A-Z<])")
# Only forms that mark an error: a healthy migration also logs "failed", and apt installs libgpg-error0.
_ERROR = re.compile(
    r"(?:^|\s)(?:E:|(?:ERROR|Error|error|FATAL|fatal)[:!]) |^[\w./-]+: error |^can't migrate |cannot grub-install"
    r"|No space left on device|Read-only file system|Input/output error"
)
_HARMLESS = re.compile(
    r"(?:^|\s)(?:W|WARN|WARNING|[Ww]arning): |checking/canceling old backup job|conntrack state migration"
    r"|^restarting vm$|^guest is online again after "  # a failed backup in stop mode logs these ahead of its error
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
_LXC_STAGE = re.compile(r"Script exited with status \d+|Failed to run lxc\.hook\.[\w-]+|Failed to spawn container")
# These tasks log no progress, so whatever precedes the error is the output of QEMU, LXC or a hook script.
_PROGRAM_FAILED = re.compile(r"TASK ERROR: (?:start failed: |startup for container |hookscript error )")
# Backups and migrations repeat the label on each line of an error (pve-guest-common: VZDump/Plugin.pm, debugmsg;
# AbstractMigrate.pm, log). These begin a new one.
_NEXT_ERROR = re.compile(r"ERROR: (?:Backup of VM \d+ failed|Backup job failed|migration (?:aborted|finished)) ")
# "Died" says nothing without it.
_PERL_LOCATION = re.compile(r"(?<!Died) +at (?:/\S+|\(eval \d+\)) line \d+(?:, <\w*> (?:line|chunk) \d+)?\.(?!\S)")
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
    """Return the lines without timestamps, empty lines, usage texts and successful waits for a lock."""
    lines, is_usage = [], False
    for raw in filter(str.strip, _LOCK_ACQUIRED.sub("", output).splitlines()):
        line = _PREFIX.sub("", raw.strip()).strip()
        is_usage = bool(_USAGE.match(line)) or (is_usage and raw[0].isspace())
        if line and not is_usage:
            lines.append(line)
    return lines


def find_first_error(lines: Sequence[str]) -> int | None:
    return next((at for at, line in enumerate(lines) if _ERROR.search(line) and not _HARMLESS.search(line)), None)


def explain_line(lines: Sequence[str], at: int) -> str:
    """Return the error at `at`, or the message ahead of it if the error is no more than an exit code or a summary."""
    context = lines[max(0, at - CONTEXT_LINES) : at]
    if _PROGRAM_FAILED.match(lines[-1]) and len(lines) - at <= CONTEXT_LINES + 1:
        return _explain_program(lines[max(0, min(at, len(lines) - 1 - CONTEXT_LINES)) : -1], lines[-1])
    if continuation := _find_continuation(lines, at):
        lines = [*lines[:at], " ".join([lines[at], *continuation])]
    # dpkg gives the reason on the next line, and DKMS the module's build log.
    if lines[at].endswith(":") or "".join(lines[at + 1 : at + 2]).startswith("Consult "):
        return shorten(" ".join(lines[at : at + 2]))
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


def _find_continuation(lines: Sequence[str], at: int) -> list[str]:
    """Return the further lines of an error that a backup or migration logged."""
    continuation: list[str] = []
    if lines[at].startswith("ERROR: "):
        for line in lines[at + 1 :]:
            if not line.startswith("ERROR:") or _NEXT_ERROR.match(line):
                break
            continuation += line.removeprefix("ERROR:").split()
    return continuation


def _explain_program(output: Sequence[str], error: str) -> str:
    """Quote all that the program printed, whatever its wording. If none of it is a complaint, the error stays."""
    messages = []
    for line in output:
        if stage := _LXC_STAGE.search(line):
            messages.append(stage[0])
        elif not (_HARMLESS.search(line) or _VAGUE.search(line)):
            messages.append(line)
    details = "; ".join(messages)
    if _VAGUE.search(error) and _COMPLAINT.search(details) and not _LXC_STAGE.search(details):
        return shorten(details)
    return _with_details(messages, error)


def _with_details(details: Sequence[str], error: str) -> str:
    return f"{shorten('; '.join(details))} · {shorten(without_label(error))}" if details else shorten(error)


def is_labelled(line: str) -> bool:
    """Return whether a Proxmox VE task logged the line as an error."""
    return _LABEL.match(line) is not None


def without_label(line: str) -> str:
    return _LABEL.sub("", line)


def shorten(line: str) -> str:
    """Mask a line, reduce a long command to its program, and drop the place in Proxmox's code where it failed."""
    line = _COMMAND.sub(r"command '\1' failed: ", redact_log(line))
    return cut_middle(_PERL_LOCATION.sub("", line), _MAX_CHARS)


def cut_middle(line: str, max_chars: int) -> str:
    """Cut a long error in the middle, because the reason is at its end."""
    head_chars = max_chars // 3
    return line if len(line) <= max_chars else f"{line[:head_chars]}…{line[head_chars + 1 - max_chars :]}"
