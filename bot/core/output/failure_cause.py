"""Pick the lines that explain a failure, from a task's log or a command's output.

A task's error often says only that a program failed. That program's complaint can be anywhere in the guest's part of
the log, above statistics and cleanup. Complaints are recognized by their words, whichever program printed them.
"""

import re
from collections import Counter
from collections.abc import Sequence
from itertools import takewhile

from bot.core.output.redact import redact_log

CONTEXT_LINES = 4
"""How far ahead of a command's error its cause is looked for. A task's log of no more lines is quoted whole."""
_MAX_CHARS = 480
_MAX_COUNTED = 100  # a node may send only the first of many complaints
_BESIDE = " · "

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
_WARNING = re.compile(r"(?:^|\s)(?:W|WARN|WARNING|[Ww]arning): ")
_NOISE = re.compile(
    r"checking/canceling old backup job|conntrack state migration"
    r"|^restarting vm$|^guest is online again after "  # a failed backup in stop mode logs these ahead of its error
    r"|task started by HA|^generating cloud-init ISO$"
    r"|failed to connect to monitor socket|^lxc-info: "  # queries of a container that is already gone
    r"|unable to (?:freeze|thaw) guest fs|guest-fsfreeze-"  # the backup goes on (qemu-server, VZDump/QemuServer.pm)
    r"|^mode failure - "  # it goes on in suspend mode (pve-manager, VZDump.pm: exec_backup_task)
)
_HARMLESS = re.compile(f"{_WARNING.pattern}|{_NOISE.pattern}")
# Errors that say only that something else failed.
_VAGUE = re.compile(
    r"(?:exit code|exit status|exited with (?:code|status)|failed with status|returned error:) -?\d+\W*$|check log$"
    r"|Can't connect to destination address using public key$|startup for container '\d+' failed$"
    r"|unable to parse option$|(?:job errors|migration (?:aborted|problems))$|Error is not recoverable"
    r"|(?:due to|see) previous errors"
    r"|Failed to (?:run lxc\.hook|initialize container|spawn container)|unable to add node: command failed \("
)
# Vague too, but they tell at which stage a container's start failed.
_LXC_STAGE = re.compile(r"Script exited with status \d+|Failed to run lxc\.hook\.[\w-]+|Failed to spawn container")
_HOOK_OUTPUT = " produced output: "
# With --debug, LXC logs each of its steps, and among them what its hooks print.
_LXC_DEBUG = re.compile(rf"(?:TRACE|DEBUG|INFO|NOTICE|WARN) +\S+ - (?:.* Script exec (\S+) .*?{_HOOK_OUTPUT}(.+))?")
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
# The lines between the guests of a backup (pve-manager 9.2.11, VZDump.pm: exec_backup, exec_backup_task).
_GUEST_FINISHED = "Finished Backup of VM "
_GUEST_FAILED = "Failed at "
_PART_BOUNDARIES = ("starting new backup job: ", "Starting Backup of VM ", _GUEST_FINISHED, _GUEST_FAILED)
# Proxmox's account of a task. It holds names and commands, whose words mean nothing.
_STATUS = re.compile(
    r"#|status = |(?:backup mode|ionice priority|bandwidth limit|(?:VM|CT) Name|Total bytes written): "
    r"|(?:Backup|Finished Backup|Failed) (?:started|finished|contains|job|of|at) |ssh tunnel ver|volume '.*' is '"
    r"|No cluster network links passed explicitly|filesystem type on|started backup task|migration (?:active|status)"
)
_PROGRESS = re.compile(
    r"(?:\[[\w-]+\] |[\w-]+: )?(?:(?!missing|nothing)[a-z]+ing|found|use|start|include|exclude|transferred"
    r"|create|clean ?up|remove|resume|suspend|backup contains)\b"
    r"|/(?!\S*: )|\d(?!\d{3}[/-]\d\d|\d:\d\d:\d\d \D)|.*\bsuccessfully\b|Logical volume .* created",
    re.IGNORECASE,
)
# Not as part of a path, a name or an option, and not with a count of zero or a time limit.
_COMPLAINT = re.compile(
    r"(?<![\w/.-])(?<!\b0 )(?<!\bno )"
    r"(?:fail(?:ed|ure)|error|fatal|cannot|(?:ca|could|did)n't|could not|unable|no (?:such|space|route)"
    r"|not (?:exist|found|online|available|permitted|allowed|enough)|denied|refused|rejected|unreachable"
    r"|timed out|timeout(?! in |:? \d)|invalid|unknown|busy|exceed(?:ed|s)|insufficient|corrupt(?:ed)?|is full"
    r"|out of (?:\w+ )?(?:memory|space)|too (?:many|large|long|small)|broken pipe|reset by peer|killed)"
    r"(?![\w/=-]|\.\w|: +0\b)|(?:^|\] )(?:QEMU: )?kvm: ",
    re.IGNORECASE,
)
_COMMAND = re.compile(
    r"command '(?:set -o pipefail && )?(?:lxc-usernsexec .*? -- )?([^\s']+) (?:(?!' failed: ).){40,}' failed: "
)
_PROGRAM = re.compile(r"command '(?:[^\s']*/)?([^\s']+)")
_VARIABLE_WORD = re.compile(r"'[^']*'|\"[^\"]*\"|(?<=: )\.?/.*?(?=: )|(?<!\S)\S*[/\d]\S*")


def find_cause(output: str) -> str:
    """Return the quote that best explains why `output` ends in a failure, or "" if there is no output.

    It explains the first error or, if none is marked, the last line. Later errors are usually its consequences.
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
    """Skip the errors in a guest's backup that went on to finish."""
    first = None
    for at, line in enumerate(lines):
        if first is None and _ERROR.search(line) and not _HARMLESS.search(line):
            first = at
        if line.startswith(_GUEST_FINISHED):
            first = None
        elif first is not None and line.startswith(("ERROR: Backup of VM ", *_PART_BOUNDARIES)):
            break
    return first


def explain_line(lines: Sequence[str], at: int) -> str:
    """Return the error at `at`, with the messages that give its reason."""
    if _PROGRAM_FAILED.match(lines[-1]):
        return _explain_program(lines[:-1], lines[-1])
    if pattern := _JOIN_REASONS.get(without_label(lines[at])):
        return _with_details([match[1] for match in map(pattern.match, lines[:at]) if match], lines[at])
    # dpkg gives the reason on the next line, and DKMS the module's build log.
    if lines[at].endswith(":") or "".join(lines[at + 1 : at + 2]).startswith("Consult "):
        return shorten(" ".join([lines[at], *(_find_continuation(lines, at) or lines[at + 1 : at + 2])]))
    task_error_at = _find_task_error(lines, at)
    if task_error_at is not None:
        error = " ".join([lines[task_error_at], *_find_continuation(lines, task_error_at)])
        return _explain_task(_find_part(lines[:task_error_at]), error)
    return _explain_command(lines[max(0, at - CONTEXT_LINES) : at], lines[at])


def _explain_command(context: Sequence[str], error: str) -> str:
    """Look only just ahead of a vague error. In a script's output, earlier lines may be those of another command."""
    if not _VAGUE.search(error):
        return shorten(error)
    messages = _find_last_messages(context)
    if complaint := next(filter(_is_complaint, messages), None):
        return shorten(complaint)
    return _with_details(messages[-1:] or _LXC_STAGE.findall("\n".join(context)), error)


def _find_task_error(lines: Sequence[str], at: int) -> int | None:
    """Return where a task logged the error that the line at `at` is, or has led to."""
    labelled = [later for later in range(at, len(lines)) if is_labelled(lines[later])]
    # A script's own lines can have the label too. The error that names the script follows them.
    for later in labelled:
        if _PROGRAM.search(lines[later]):
            return later
        if _NEXT_ERROR.match(lines[later]) or _VAGUE.search(lines[later]):
            break
    return next(iter(labelled), None)


def _find_part(lines: Sequence[str]) -> Sequence[str]:
    """Return the last guest's lines, or the job's own after its guests. Most tasks have only one part."""
    for at in reversed(range(len(lines))):
        if lines[at].startswith(_GUEST_FAILED):  # what follows is the output of that guest's hook script
            return ()
        if lines[at].startswith((*_PART_BOUNDARIES, "migration finished successfully")):
            return lines[at:]
    return lines


def _explain_task(part: Sequence[str], error: str) -> str:
    """Quote the reasons in `part` beside the error that ends it."""
    is_vague = _VAGUE.search(error) is not None
    is_refusal = not (is_vague or _COMPLAINT.search(without_label(error)))  # such as "VM is locked"
    if is_refusal and not any(_ERROR.search(line) for line in part if not _HARMLESS.search(line)):
        return shorten(error)
    is_short = error.startswith("TASK ") and len(part) <= CONTEXT_LINES
    if is_short:
        reasons = [line for line in part if not (_NOISE.search(line) or _VAGUE.search(line) or _is_progress(line))]
    else:
        reasons = _find_reasons(part, error)
    reasons = [line for line in reasons if " ".join(without_label(line).split()) not in " ".join(error.split())]
    quotes = _count_similar(reasons, part)
    if is_vague and reasons and _is_redundant(error, reasons[-1], part):
        return shorten("; ".join(quotes))
    return _with_details(quotes, error)


def _find_reasons(part: Sequence[str], error: str) -> list[str]:
    """Return the first complaint and, since the task may have survived that, the one that is closest to the error."""
    messages = [line for line in part if _is_message(line)]
    complaints = [line for line in messages if _is_complaint(line)]
    last_messages = _find_last_messages(part)
    of_program = [line for line in messages if _is_by_failed_program(line, error)]
    marked = [line for line in complaints if _ERROR.search(line)]
    closest = [line for line in (*of_program, *marked, *last_messages) if _is_complaint(line)][:1]
    if not closest and _VAGUE.search(error):
        closest = of_program[:1] or last_messages[-2:]
    return [*complaints[:1], *closest]


def _is_redundant(error: str, reason: str, part: Sequence[str]) -> bool:
    """Return whether a complaint leads straight to a vague error, which names no other program or hook."""
    if not (_is_complaint(reason) and reason in _find_last_messages(part)):
        return False
    has_no_arguments = re.search(r"command '[^\s']+' ", shorten(error)) is not None  # those of a hook name its phase
    return (has_no_arguments and _is_by_failed_program(reason, error)) or not _PROGRAM.search(error)


def _is_by_failed_program(line: str, error: str) -> bool:
    program = _PROGRAM.search(shorten(error))
    return program is not None and without_label(line).partition(": ")[0].endswith(program[1])


def _find_last_messages(lines: Sequence[str]) -> list[str]:
    """Return those after the last sign of progress."""
    relevant = (line for line in reversed(lines) if not (_HARMLESS.search(line) or _VAGUE.search(line)))
    return [*takewhile(_is_message, relevant)][::-1]


def _is_message(line: str) -> bool:
    if "] hookscript error " in line:  # vague, but all that a migration's error can add without the hook's output
        return True
    return not (_HARMLESS.search(line) or _VAGUE.search(line) or _is_progress(line))


def _is_progress(line: str) -> bool:
    return bool(_STATUS.match(line) or (_PROGRESS.match(line) and not _is_complaint(line)))


def _is_complaint(line: str) -> bool:
    return bool(_COMPLAINT.search(line) or _ERROR.search(line))


def _count_similar(quoted: Sequence[str], lines: Sequence[str]) -> list[str]:
    """Quote only the first of the lines that differ in no more than paths, names and numbers, and count the others."""
    similar = Counter(map(_wording_of, set(lines)))
    quotes: dict[str, str] = {}
    for line in quoted:
        others = similar[_wording_of(line)] - 1
        count = f"at least {_MAX_COUNTED}" if others >= _MAX_COUNTED else others
        suffix = f" (and {count} more like it)" if others else ""
        quotes.setdefault(_wording_of(line), shorten(without_label(line)) + suffix)
    return [*quotes.values()]


def _wording_of(line: str) -> str:
    return _VARIABLE_WORD.sub("", line)


def _find_continuation(lines: Sequence[str], at: int) -> list[str]:
    """Return the further lines of an error that a backup or migration logged."""
    continuation: list[str] = []
    if lines[at].startswith("ERROR: ") and not _VAGUE.search(lines[at]):
        for line in lines[at + 1 :]:
            if not line.startswith("ERROR:") or _NEXT_ERROR.match(line):
                break
            continuation += line.removeprefix("ERROR:").split()
    return continuation


def _explain_program(output: Sequence[str], error: str) -> str:
    """Quote what the program printed, whatever its wording: of a long output, the first complaint and the end.

    If none of it is a complaint, the error stays.
    """
    messages = []
    hook_output = []
    for line in output:
        if stage := _LXC_STAGE.search(line):
            messages.append(stage[0])
        elif debug := _LXC_DEBUG.match(line):
            hook_output += [f"{debug[1]}{_HOOK_OUTPUT}{debug[2]}"] if debug[1] else []
        elif not (_HARMLESS.search(line) or _VAGUE.search(line)):
            messages.append(line)
    if hook_output and any(map(_LXC_STAGE.search, messages)):
        messages = [*hook_output[-2:], *filter(_LXC_STAGE.search, messages)]
    messages = [*dict.fromkeys(messages)]
    if len(messages) > CONTEXT_LINES:
        first_complaint = [line for line in messages if _is_complaint(line)][:1]
        messages = _count_similar([*first_complaint, *messages[1 - CONTEXT_LINES :]], messages)
    details = "; ".join(messages)
    if _VAGUE.search(error) and _COMPLAINT.search(details) and not _LXC_STAGE.search(details):
        return shorten(details)
    return _with_details(messages, error)


def _with_details(details: Sequence[str], error: str) -> str:
    return f"{shorten('; '.join(details))}{_BESIDE}{shorten(without_label(error))}" if details else shorten(error)


def lacks_hook_message(quote: str) -> bool:
    """Return whether one of LXC's hooks failed. LXC logs what they print only at the level DEBUG."""
    return "Failed to run lxc.hook." in quote and _HOOK_OUTPUT not in quote


def without_details(quote: str) -> str:
    """Return the task's own error, unless that is vague. The lines quoted beside it may be about something else."""
    error = quote.rpartition(_BESIDE)[2]
    return quote if _VAGUE.search(error) else error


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
