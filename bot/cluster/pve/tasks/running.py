"""The running tasks and scheduled backups of the whole cluster."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.json_output import read_json
from bot.cluster.parsing.masks import JSON_ERRORS
from bot.core.action import CommandResult, ParseError
from bot.core.masks import JSON_STRING, Masks

# Worker names in pve-manager 9.2.11, qemu-server 9.2.6 and pve-container.
TRANSFER_TYPES = (
    *("vzdump", "qmrestore", "vzrestore"),
    *("qmigrate", "vzmigrate", "hamigrate", "migrateall", "bulk-migrate", "qmtunnel", "vzmtunnel"),
    *("qmmove", "move_volume", "qmclone", "vzclone"),
)
"""The tasks that copy guest data, possibly to or from another node."""
HARMLESS_TYPES = ("vncshell", "vncproxy", "spiceshell", "spiceproxy", "termproxy", "aptupdate")
"""Consoles, and the refresh of the package lists. A reboot may interrupt these."""
_REPLACING_TYPES = frozenset({"qmcreate", "qmrestore", "qmdestroy", "vzcreate", "vzrestore", "vzdestroy"})


@dataclass(frozen=True)
class Task:
    """`id` is usually a VMID. It is empty for a backup of several guests. The times are 0 if unknown."""

    node: str
    type: str
    id: str = ""
    age_s: int = field(default=0, compare=False)
    started_s: int = field(default=0, compare=False)


@dataclass(frozen=True)
class Tasks:
    """The unfinished tasks. Nodes broadcast each one as it starts (pve-common, RESTEnvironment.pm: fork_worker).

    Attributes:
        replaced_s: When each guest was last created, restored or destroyed, if that is among its node's last 25 tasks.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("pvesh", "get", "/cluster/tasks", "--output-format", "json")
    MASKS: ClassVar[Masks] = JSON_ERRORS

    running: tuple[Task, ...] = ()
    replaced_s: Mapping[int, int] = field(default_factory=dict, compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        listed = _read_rows(output)
        rows = [row for row in listed if "endtime" not in row]
        try:
            running = tuple(_parse_task(row, output.sent_at_us // 1_000_000) for row in rows)
            return cls(running, _replacement_times(listed))
        except KeyError as error:
            raise ParseError(f"line 1: a task has no {error}") from error

    def holding_up(self, node: str, offline: Collection[str] = ()) -> tuple[Task, ...]:
        """Return the tasks to wait for before `node` stops. Those of an offline node stay listed, but never end."""
        return tuple(
            task
            for task in self.running
            if task.node not in offline
            and (task.type not in HARMLESS_TYPES if task.node == node else task.type in TRANSFER_TYPES)
        )


@dataclass(frozen=True)
class BackupJob:
    id: str
    schedule: str
    starts_in_s: int


@dataclass(frozen=True)
class BackupJobs:
    """The enabled jobs with a next run. The API computes none for jobs in the legacy vzdump.cron."""

    ARGV: ClassVar[tuple[str, ...]] = ("pvesh", "get", "/cluster/backup", "--output-format", "json")
    MASKS: ClassVar[Masks] = Masks(hidden=(rf'"(?!(?:id|next-run|enabled|schedule)")[\w-]+" ?: ?"\K{JSON_STRING}',))
    RECORDED: ClassVar[filters.Filter] = filters.document(filters.whole("enabled id next-run schedule"))

    jobs: tuple[BackupJob, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        rows, now_s = _read_rows(output), output.sent_at_us // 1_000_000
        try:
            due = (row for row in rows if "next-run" in row and int(row.get("enabled", 1)))
            return cls(tuple(BackupJob(str(r["id"]), str(r["schedule"]), int(r["next-run"]) - now_s) for r in due))
        except (KeyError, TypeError, ValueError, OverflowError) as error:
            raise ParseError(f"line 1: not a list of backup jobs: {error}") from error


def _parse_task(row: dict[str, Any], now_s: int) -> Task:
    started_s = row.get("starttime")
    task = Task(str(row["node"]), str(row["type"]), str(row.get("id") or ""))
    if isinstance(started_s, int):
        return replace(task, age_s=max(0, now_s - started_s), started_s=started_s)
    return task


def _replacement_times(rows: list[dict[str, Any]]) -> dict[int, int]:
    times_s: dict[int, int] = {}
    for row in rows:
        id_, started_s = str(row.get("id", "")), row.get("starttime")
        is_done = str(row.get("status", "")).startswith(("OK", "WARNINGS"))
        if is_done and str(row.get("type")) in _REPLACING_TYPES and id_.isdecimal() and isinstance(started_s, int):
            times_s[int(id_)] = max(started_s, times_s.get(int(id_), 0))
    return times_s


def _read_rows(output: CommandResult) -> list[dict[str, Any]]:
    if output.exit != 0 or output.truncated:
        raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[:200]!r}")
    rows = read_json(output.stdout)
    if not isinstance(rows, list) or not all(isinstance(row, dict) for row in rows):
        raise ParseError(f"line 1: not a list of objects: {output.stdout[:200]!r}")
    return rows
