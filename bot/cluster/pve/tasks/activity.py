"""What a node's tasks are doing now: small reads that the health watch can afford in every poll."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import TASK_LIST, VZDUMP_NOTES
from bot.cluster.pve.guests.needs import require_grep_output
from bot.cluster.pve.tasks.history import DIRECTORY, TaskEntry, TaskHistory, filter_task_log
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import TASK_LOG, CommandPattern
from bot.core.masks import NO_SECRETS, Masks

_LOG = rf"{DIRECTORY}/[0-9A-Fa-f]/(UPID:(?:[^:\s]*:){{7}})"
_TIME = re.compile(rf"(\d{{1,12}}) {_LOG}")
_BACKUP_LINE = re.compile(rf"{_LOG}:INFO: (.*)")


@dataclass(frozen=True)
class RecentTasks(TaskHistory):
    """The running tasks and the last 25, whose entries have a flag after the UPID, and all failed migrations."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("grep", "-ahE", "^UPID:[^ ]*( [01]( |$)|migrate:[^ ]* [0-9A-F]{8} [^OW])"),
        *TaskHistory.ARGV[3:],
    )
    MASKS: ClassVar[Masks] = TASK_LIST


@dataclass(frozen=True)
class TaskLogTimes:
    """When some tasks last wrote to their logs, by UPID and the node's clock."""

    COMMAND: ClassVar = ("stat", "-c", "%Y %n")
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(TASK_LOG,)),)
    written_s: Mapping[str, int] = field(default_factory=dict)

    @staticmethod
    def argv(tasks: Iterable[TaskEntry]) -> tuple[str, ...]:
        return (*TaskLogTimes.COMMAND, *(task.log_path for task in tasks))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls({match[2]: int(match[1]) for match in _match_lines(_TIME, output)})


@dataclass(frozen=True)
class RunningBackup:
    """The storage that a backup task writes to, and the guest that it has reached, as far as it has logged them."""

    storage: str = ""
    vmid: int | None = None
    kind: str = ""
    command: str = field(default="", kw_only=True, compare=False)


@dataclass(frozen=True)
class RunningBackups:
    """Some running backup tasks, by UPID."""

    COMMAND: ClassVar = ("grep", "-aHE", "^INFO: (starting new backup job:|Starting Backup of VM) ")
    MASKS: ClassVar[Masks] = Masks(hidden=(VZDUMP_NOTES,), free_text=(r"^[^:\n]*(?::[^:\n]*){7}:[:-]\K.+",))
    RECORDED: ClassVar[filters.Filter] = filter_task_log
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(TASK_LOG,)),)
    by_upid: Mapping[str, RunningBackup] = field(default_factory=dict)

    @staticmethod
    def argv(tasks: Iterable[TaskEntry]) -> tuple[str, ...]:
        return (*RunningBackups.COMMAND, *(task.log_path for task in tasks))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        backups: dict[str, RunningBackup] = {}
        for upid, message in (match.groups() for match in _match_lines(_BACKUP_LINE, output)):
            if guest := re.match(r"Starting Backup of VM (\d{1,9}) \((\w+)\)", message):
                backups[upid] = replace(backups.get(upid, RunningBackup()), vmid=int(guest[1]), kind=guest[2])
            else:
                storage = re.search(r" --storage ([\w.-]+)", re.sub(r"'[^']*'", "", message))
                backups[upid] = RunningBackup(storage[1] if storage else "", command=message.partition(": ")[2])
        return cls(backups)


def _match_lines(pattern: re.Pattern[str], output: CommandResult) -> list[re.Match[str]]:
    require_grep_output(output)
    matches = []
    for number, line in enumerate(filter(None, output.stdout.split("\n")), 1):
        if not (match := pattern.fullmatch(line)):
            raise ParseError(f"line {number}: {line[:80]!r}")
        matches.append(match)
    return matches
