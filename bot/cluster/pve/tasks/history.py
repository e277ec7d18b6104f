"""One node's running and finished tasks, and the errors in their logs, from the files in /var/log/pve/tasks.

The formats follow pve-common 9.2.1: UPID.pm, and `active_workers` in RESTEnvironment.pm.
"""

import re
import shlex
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import takewhile
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import TASK_LIST
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.guests.needs import require_grep_output
from bot.cluster.pve.vzdump_jobs import filter_arguments
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import TASK_LOG, CommandPattern
from bot.core.i18n import Text
from bot.core.masks import Masks
from bot.core.output.failure_cause import find_cause, shorten
from bot.core.output.hook_output import can_task_run_hooks, without_hook_output
from bot.core.script_files import load_script
from bot.core.units import SECOND_US

DIRECTORY = "/var/log/pve/tasks"
BACKUP = "vzdump"
ROOT = "root@pam"
CONSOLE_TYPES = frozenset({"vncshell", "vncproxy", "spiceshell", "spiceproxy", "termproxy"})
_GUEST_TYPE = re.compile(r"qm|vz|ha|vnc|spice|resize|move_volume|push_file|pull_file")  # other IDs may be OSD numbers
_HEX, _WORD = "[0-9A-Fa-f]{8}", r"[^:\s/]"
_UPID = rf"UPID:([a-zA-Z0-9-]+):{_HEX}:{_HEX}[0-9A-Fa-f]?:({_HEX}):({_WORD}+):({_WORD}*):({_WORD}+):"
# `active` has a 0 or 1 after the UPID, and no end for a running task.
_ENTRY = re.compile(rf"({_UPID})(?: [01](?= |$))?(?: ({_HEX})(?: (.*))?)?")
_LOG_LINE = re.compile(rf"{DIRECTORY}/[0-9A-Fa-f]/({_UPID})[:-](.*)")  # grep marks context with a hyphen
_FAILED_BACKUP = re.compile(r"ERROR: Backup of VM (\d{1,9}) failed - (.*)")
_FINISHED_BACKUP = re.compile(r"INFO: Finished Backup of VM (\d{1,9}) ")
_BACKUP_COMMAND = re.compile(r"INFO: starting new backup job: (.*)")
# ssh's warning about a changed host key is so long that the excerpt lacks the command ahead of it.
_REMOTE_NODE = re.compile(
    r"(?:(?:to|remote) node '|HostKeyAlias=|Host key for |^(?:[\d-]+ [\d:]+ )?\[)"
    r"([a-zA-Z](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)(?:['\]]| has changed)",
    re.MULTILINE,
)
_WARNINGS = re.compile(r"WARNINGS: \d+")
_MAX_LOG_LINES = 1000
_EXCERPT = load_script(__name__, "task_excerpt.pl", MAX_MATCHES=_MAX_LOG_LINES, MAX_COMPLAINTS=200, LAST_LINES=12)
_LOG_PATH = r"[^:\n]*(?::[^:\n]*){7}:"
_NOTE_LINES = (
    # The log of a change to a VM quotes its notes, and grep can start among them. The task's status has the error.
    r"^[^:\n]*(?::[^:\n]*){4}:qmconfig(?::[^:\n]*){2}:[:-]\K.+",
    # In another task, a hook script can set notes. They end at the next error at the latest.
    rf"update VM \d+:.*? -description \K.*(?:\n{_LOG_PATH}-.*)*",
)


@dataclass(frozen=True)
class TaskEntry:
    """One task. Times are Unix seconds by the node's clock.

    Attributes:
        id: What it works on: usually a VMID, and empty for a backup of several guests.
        ended_s: None while it runs.
        status: "OK", "WARNINGS: n" or the error.
    """

    upid: str
    node: str
    type: str
    id: str
    user: str
    started_s: int
    ended_s: int | None = None
    status: str = ""

    @property
    def is_running(self) -> bool:
        return self.ended_s is None

    @property
    def has_warnings(self) -> bool:
        return _WARNINGS.fullmatch(self.status) is not None

    @property
    def has_failed(self) -> bool:
        return not (self.is_running or self.status == "OK" or self.has_warnings)

    @property
    def vmid(self) -> int | None:
        is_guest = _GUEST_TYPE.match(self.type) and re.fullmatch(r"[0-9]{1,9}", self.id)
        return int(self.id) if is_guest else None

    @property
    def log_path(self) -> str:
        """Its folder is the last digit of the start time in the UPID."""
        return f"{DIRECTORY}/{self.upid.split(':')[4][-1].upper()}/{self.upid}"


@dataclass(frozen=True)
class TaskHistory:
    """A node's tasks, newest first. The index rotates once, at 50 kB, so a busy node soon drops old ones.

    Attributes:
        is_rotated: Whether older tasks may have been dropped.
        asked_at_s: When it was read, by the bot's clock.
        dismissals: Who dismissed a failure and why, by `TaskFailure.key`. The collector adds them.
    """

    ARGV: ClassVar[tuple[str, ...]] = (
        *("grep", "-ah", "^UPID:"),
        *(f"{DIRECTORY}/{name}" for name in ("active", "index.1", "index")),
    )
    MASKS: ClassVar[Masks] = TASK_LIST

    tasks: tuple[TaskEntry, ...] = ()
    is_rotated: bool = False
    asked_at_s: int = 0
    dismissals: Mapping[str, Text] = field(default_factory=dict, kw_only=True, compare=False, repr=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        tasks: dict[str, TaskEntry] = {}
        for number, line in enumerate(output.stdout.split("\n"), 1):
            if match := _ENTRY.fullmatch(line.rstrip()):
                upid, node, start, type_, id_, user, end, status = match.groups()
                ended_s = int(end, 16) if end else None
                tasks[upid] = TaskEntry(upid, node, type_, id_, user, int(start, 16), ended_s, _clean(status or ""))
            elif line and not line.startswith("UPID:"):  # a crash or a full disk can leave half an entry
                raise ParseError(f"line {number}: {line[:80]!r}")
        newest_first = sorted(tasks.values(), key=lambda task: (task.started_s, task.upid), reverse=True)
        is_rotated = bool(tasks) and f"{DIRECTORY}/index.1" not in output.stderr
        return cls(tuple(newest_first), is_rotated, output.sent_at_us // SECOND_US)

    @property
    def running(self) -> tuple[TaskEntry, ...]:
        return tuple(task for task in self.tasks if task.is_running)

    @property
    def complete_since_s(self) -> int | None:
        """The time before which tasks may be missing, or None if the node has dropped none."""
        ends = (task.ended_s for task in self.tasks if task.ended_s is not None)
        return min(ends, default=None) if self.is_rotated else None


@dataclass(frozen=True)
class TaskErrors:
    """What one task's log says went wrong.

    Attributes:
        cause: The line that explains the failure, or "".
        failed_backups: The error of each guest that a backup task could not back up, by VMID.
        finished_backups: The VMIDs that it did back up.
        backup_command: The command of a backup task. It is not redacted, so never show it.
        remote_node: The other node that the lines around an error name, as those of a migration do.
    """

    cause: str = ""
    failed_backups: Mapping[int, str] = field(default_factory=dict)
    finished_backups: frozenset[int] = frozenset()
    backup_command: str = ""
    remote_node: str = field(default="", kw_only=True, compare=False)

    def after_status(self, status: str) -> str:
        """Return a task's status, followed by the cause if that adds anything."""
        cause = " ".join(self.cause.split())  # as in the status
        if cause in status:
            return status
        # After a job has failed, the error of its hook for that event replaces the first (VZDump.pm: exec_backup).
        is_consequence = " job-abort' failed: " in status
        return cause if status in cause or is_consequence else f"{status}: {cause}"


def filter_task_log(text: str, hide: filters.Hide) -> str:
    """Filter the options of its job that a backup task logs."""

    def reduce(match: re.Match[str]) -> str:
        try:
            return f"{match[1]}vzdump {filter_arguments(shlex.split(match[2]), hide)}"
        except ValueError:
            return match[1] + hide(match[2])

    return TaskLogs.MASKS.apply(re.sub(r"(starting new backup job: )(.*)", reduce, text))


@dataclass(frozen=True)
class TaskLogs:
    """The errors in some tasks' logs, by UPID. A log that was deleted has no entry.

    Attributes:
        by_upid: They quote nothing that a hook script may have printed.
        with_hook_output: The errors that differ if they do. The collector uses them for those who may use `logs`.
    """

    COMMAND: ClassVar[tuple[str, ...]] = perl_read("task-logs", _EXCERPT)
    MAX_BYTES: ClassVar[int] = 32 << 20
    MASKS: ClassVar[Masks] = Masks(hidden=_NOTE_LINES, free_text=(rf"^{_LOG_PATH}[:-]\K.+",))
    RECORDED: ClassVar[filters.Filter] = filter_task_log
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(TASK_LOG,)),)

    by_upid: Mapping[str, TaskErrors] = field(default_factory=dict)
    with_hook_output: Mapping[str, TaskErrors] = field(default_factory=dict, kw_only=True, compare=False, repr=False)

    @classmethod
    def argv(cls, tasks: Iterable[TaskEntry]) -> tuple[str, ...]:
        """Return the command for at least one task of one node."""
        return (*cls.COMMAND, *(task.log_path for task in tasks))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        logs: dict[str, list[str]] = {}
        without_notes = Masks(hidden=_NOTE_LINES).apply(output.stdout)
        for number, line in enumerate(without_notes.split("\n"), 1):
            if match := _LOG_LINE.fullmatch(line):
                logs.setdefault(match[1], []).append(match[7])
            elif line not in {"", "--"}:
                raise ParseError(f"line {number}: {line[:80]!r}")
        by_upid = {}
        with_hook_output = {}
        for upid, lines in logs.items():
            by_upid[upid] = complete = _parse_errors(lines)
            if can_task_run_hooks(upid.split(":")[5]):
                safe = _parse_errors(without_hook_output(lines))
                by_upid[upid] = replace(complete, cause=safe.cause, failed_backups=safe.failed_backups)
            if by_upid[upid] != complete:
                with_hook_output[upid] = complete
        return cls(by_upid, with_hook_output=with_hook_output)

    def reveal_hook_output(self) -> Self:
        return replace(self, by_upid={**self.by_upid, **self.with_hook_output})

    def explain(self, task: TaskEntry, vmid: int | None = None) -> str:
        """Return the one quote of a failed task: its status and the cause in its log, or a backup's error for a guest."""
        errors = self.by_upid.get(task.upid, TaskErrors())
        return errors.failed_backups.get(vmid or task.vmid or 0) or errors.after_status(task.status)


def _parse_errors(lines: list[str]) -> TaskErrors:
    failed: dict[int, str] = {}
    finished: set[int] = set()
    start = 0  # of the lines about the current guest
    for at, line in enumerate(lines):
        if line.startswith("INFO: Starting Backup of VM "):
            start = at
        elif match := _FINISHED_BACKUP.match(line):
            finished.add(int(match[1]))
            start = at + 1
        elif match := _FAILED_BACKUP.match(line):
            rest = [*takewhile(_continues_error, lines[at + 1 :])]
            failed[int(match[1])] = find_cause("\n".join([*lines[start:at], f"ERROR: {match[2]}", *rest]))
            start = at + 1 + len(rest)
    # A status has single spaces. A long cause must be cut at the same place to be recognized in it.
    log = re.sub(r"(?<=\S)[ \t]+", " ", "\n".join(lines))
    cause = find_cause(log) if any("ERROR: " in line for line in lines) else ""
    command = next((match[1] for match in map(_BACKUP_COMMAND.match, lines) if match), "")
    remote = None if "can't migrate" in log else _REMOTE_NODE.search(log)  # the source refuses, whatever the target
    return TaskErrors(cause, failed, frozenset(finished), command, remote_node=remote[1] if remote else "")


def _continues_error(line: str) -> bool:
    """Adjacent lines of grep's output are adjacent in the log, or else the second has its context in between."""
    return line.startswith("ERROR: ") and not _FAILED_BACKUP.match(line)


def _clean(error: str) -> str:
    return error if error in {"", "OK"} else shorten(" ".join(error.split()))
