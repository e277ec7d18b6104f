"""Why a node's guests are or were down: their last failed start, and the traces of a crash in this boot's journal.

Proxmox VE does not record how QEMU ended. After `kill -9` and after a shutdown from inside, qmeventd and systemd log the
same lines and remove the same files (qemu-server 9.2.6). So only a message of the kernel, systemd or QEMU shows a death.
Likewise, a container's unit ends successfully when its init is killed (pve-container 6.1.10).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.parsing.journal import LogLine
from bot.cluster.parsing.masks import TASK_STATUS
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.tasks.excuses import Excuse, find_excuse, had_nothing_to_do
from bot.cluster.pve.tasks.history import DIRECTORY, ROOT, TaskEntry, TaskHistory
from bot.core.action import CommandResult, ParseError
from bot.core.i18n import Text
from bot.core.masks import Masks
from bot.core.script_files import load_script
from bot.core.units import SECOND_US

_Messages = dict[tuple[int, int], LogLine]  # by the time of the exit and the VMID
_WINDOW_S = 20  # from a crash until qmeventd starts its cleanup
_SETTLE_S = 10  # from the end of a stop task until the same
_CRASH = (
    r"^[^ ]+ [^ ]+ (QEMU[^ ]*: .*([Aa]ssertion.* failed|should not be reached|KVM: entry failed|hardware error"
    r"|double free|corrupt(ed|ion)|(free|alloc)\(\): |stack smashing|failed to allocate|panicked at|Unexpected error in)"
    r"|kernel: (traps: )?(kvm|CPU [0-9]+/KVM|IO [^ ]+|iou-wrk-[0-9]+)\[[0-9]+\]:? (segfault|general protection|trap )"
    r"|systemd-coredump[^ ]*: Process [0-9]+ \(kvm\))"
)
_ENTRY = re.compile(r"(\d{1,12})\.(\d{6}) \S+ [^:]+: (.*)")

_MIGRATION_FAILURE = "error while loading state|load of migration failed"
_RESTART_S = 120  # from an exit until HA has started the guest again
_SLOW_SHUTDOWN_S = 600
EXIT_LAG_S = 120
"""How long after its task a busy node may log the exit of a VM: qmeventd starts `qm` for that."""


_PERL = perl_read(
    "guest-exits",
    load_script(__name__, "guest_exits.pl") + load_script(__name__, "idle_guests.pl"),
    TASKS=DIRECTORY,
    SETTLE_S=_SETTLE_S,
    WINDOW_S=_WINDOW_S,
    RESTART_S=_RESTART_S,
    EXIT_LAG_S=EXIT_LAG_S,
    SLOW_SHUTDOWN_S=_SLOW_SHUTDOWN_S,
    CRASH=f"{_CRASH}|^[^ ]+ [^ ]+ QEMU[^ ]*: .*({_MIGRATION_FAILURE})",
)


@dataclass(frozen=True)
class IdleGuest:
    """A guest with `onboot` that does not run.

    Attributes:
        ended_s: Its last exit in this boot outside a backup, or 0.
        is_left_off: Whether a failed task should have left it running: its reboot or migration, or the node's
            `startall` after a boot.
    """

    ended_s: int = 0
    is_locked: bool = False
    is_left_off: bool = False


@dataclass(frozen=True)
class GuestExit:
    """An end of a guest's process that no task caused: a death, or a shutdown or reboot from inside.

    Attributes:
        crash: The line that shows that it died.
        was_restarted: Whether a task started the guest again at once, as HA does.
    """

    vmid: int
    at_s: int
    crash: LogLine | None = None
    was_restarted: bool = False

    @property
    def was_migrating(self) -> bool:
        return bool(self.crash and re.search(_MIGRATION_FAILURE, self.crash.text))

    def follows(self, line: LogLine) -> bool:
        """Return whether the guest ended just after that line was logged."""
        return 0 <= self.at_s - line.at_us // SECOND_US <= _WINDOW_S


@dataclass(frozen=True)
class GuestExits:
    """One node's evidence, by VMID and its own clock. It also covers guests that run again or have moved.

    Attributes:
        failed_starts: The last task that changed a guest's power state, if it is a failed start and `onboot` is set.
        crashes: The line that shows that a guest's process died.
        tasks_until_s: Until when the guest's last such task explains or supersedes the end of its process.
        recent: The exits of the last day, oldest first.
        expected: Guests with `onboot` whose last such task is a successful start in this boot. Those that run may
            be missing.
        is_starting_all: Whether the task `startall` runs. After a boot it lasts until the node has had quorum.
        starts_s: When the last such task began, if it is a start.
        idle: The guests with `onboot` that do not run.
        dismissals: The cluster's dismissals, by key. `FactCollector` adds them.
    """

    ARGV: ClassVar[tuple[str, ...]] = _PERL
    MASKS: ClassVar[Masks] = Masks(free_text=(rf"{TASK_STATUS}|^(?:crash|unit) \K.+",))

    failed_starts: Mapping[int, TaskEntry] = field(default_factory=dict)
    crashes: Mapping[int, LogLine] = field(default_factory=dict)
    tasks_until_s: Mapping[int, int] = field(default_factory=dict)
    recent: tuple[GuestExit, ...] = ()
    expected: frozenset[int] = frozenset()
    is_starting_all: bool = False
    starts_s: Mapping[int, int] = field(default_factory=dict, kw_only=True)
    idle: Mapping[int, IdleGuest] = field(default_factory=dict, kw_only=True, compare=False)
    booted_s: int = field(default=0, kw_only=True, compare=False)
    dismissals: Mapping[str, Text] = field(default_factory=dict, kw_only=True, compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        rows: dict[str, list[str]] = {}
        for line in output.stdout.split("\n"):
            word, _, rest = line.partition(" ")
            rows.setdefault(word, []).append(rest)
        is_denied = re.search("No journal files were opened|not seeing messages", output.stderr)
        if output.exit != 0 or output.truncated or is_denied or "failed" in rows or "end" not in rows:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        try:
            until_s, starts_s = _parse_last_tasks(rows)
            messages = _assign_messages(rows)
            return cls(
                _parse_starts(rows, output),
                _parse_crashes(rows, messages),
                until_s,
                _parse_recent(rows, messages),
                frozenset(map(int, rows.get("expected", ()))),
                is_starting_all="startall" in rows,
                starts_s=starts_s,
                idle=_parse_idle(rows),
                booted_s=int(rows.get("booted", ["0"])[0]),
            )
        except ValueError as error:
            raise ParseError(f"line 1: {output.stdout[:200]!r}") from error

    def is_unexplained(self, vmid: int, at_us: int) -> bool:
        """Return whether no task has stopped, started or moved the guest at or after that time."""
        return at_us // SECOND_US > self.tasks_until_s.get(vmid, 0)


def _parse_last_tasks(rows: Mapping[str, list[str]]) -> tuple[dict[int, int], dict[int, int]]:
    """Return `tasks_until_s` and `starts_s`."""
    until_s = {}
    starts_s = {}
    for id_, kind, at in map(str.split, rows.get("task", ())):
        if not (id_.isdecimal() and re.fullmatch("[0-9A-F]{8}", at)):
            continue
        until_s[int(id_)] = int(at, 16) + (0 if kind == "start" else _SETTLE_S)
        if kind == "start":
            starts_s[int(id_)] = int(at, 16)
    return until_s, starts_s


def _parse_idle(rows: Mapping[str, list[str]]) -> dict[int, IdleGuest]:
    guests = {}
    for vmid, ended_s, is_locked, is_left_off in _parse_numbers(rows, "idle"):
        guests[vmid] = IdleGuest(ended_s, bool(is_locked), bool(is_left_off))
    return guests


def _parse_starts(rows: Mapping[str, list[str]], output: CommandResult) -> dict[int, TaskEntry]:
    """Omit the failures from before a `startall` that is still running: those guests wait for their turn."""
    since_s = max((int(at, 16) for at in rows.get("startall", ())), default=0)
    onboot = {*map(int, rows.get("onboot", ()))}
    entries = "\n".join(row.partition(" ")[2] for row in rows.get("start", ()))
    tasks = TaskHistory.parse(replace(output, stdout=entries, stderr="")).tasks
    faults = (task for task in tasks if task.started_s >= since_s and not _is_slip(task))
    return {task.vmid: task for task in faults if task.vmid and task.vmid in onboot}


def _is_slip(start: TaskEntry) -> bool:
    """Count a refusal of root's start, as by a lock: it may be the start at boot, which nobody saw."""
    excuse = find_excuse(start, start.status)
    if excuse is Excuse.REFUSED and start.user == ROOT:
        return had_nothing_to_do(start.status)
    return excuse is not None


def _parse_numbers(rows: Mapping[str, list[str]], word: str) -> list[tuple[int, ...]]:
    return [tuple(map(int, row.split())) for row in rows.get(word, ())]


def _parse_units(rows: Mapping[str, list[str]]) -> Iterator[tuple[int, LogLine]]:
    """Yield the failures of guests' units. Each guest's newest comes last."""
    for row in rows.get("unit", ()):
        vmid, _, entry = row.partition(" ")
        yield int(vmid), _parse_entry(entry)


def _assign_messages(rows: Mapping[str, list[str]]) -> _Messages:
    """Assign each crash message, which names no VM, to the first VM that ended after it."""
    containers = {vmid for (vmid,) in _parse_numbers(rows, "container")}
    exits = [(at_s, vmid) for _, at_s, vmid in _parse_numbers(rows, "exit")]
    exits += [(at_s, vmid) for vmid, at_s, _ in _parse_numbers(rows, "ended") if vmid not in containers]
    restarts = [(at_s, vmid) for vmid, at_s in _parse_numbers(rows, "restart")]
    messages: _Messages = {}
    for line in sorted(map(_parse_entry, rows.get("crash", ())), key=lambda line: line.at_us):
        logged_s = line.at_us // SECOND_US
        candidates = [(at_s, vmid) for at_s, vmid in exits if 0 <= at_s - logged_s <= _WINDOW_S]
        if not candidates and re.search(_MIGRATION_FAILURE, line.text):
            candidates = [(at_s, vmid) for at_s, vmid in restarts if 0 <= at_s - logged_s <= _RESTART_S]
        if candidates:
            messages.setdefault(min(candidates), line)
    return messages


def _parse_crashes(rows: Mapping[str, list[str]], messages: _Messages) -> dict[int, LogLine]:
    ended_s = {vmid: at_s for _, at_s, vmid in _parse_numbers(rows, "exit")}
    crashes: dict[int, LogLine] = {}
    for (at_s, vmid), line in messages.items():
        if 0 <= ended_s.get(vmid, 0) - at_s <= _WINDOW_S:
            crashes[vmid] = line
    for vmid, line in dict(_parse_units(rows)).items():
        # A much later exit shows that the VM ran again, even if the task that started it has been rotated away.
        if ended_s.get(vmid, 0) - line.at_us // SECOND_US < 10 * _WINDOW_S:
            crashes.setdefault(vmid, line)
    return crashes


def _parse_recent(rows: Mapping[str, list[str]], messages: _Messages) -> tuple[GuestExit, ...]:
    failures = {(line.at_us // SECOND_US, vmid): line for vmid, line in _parse_units(rows)}
    crashes = failures | messages
    exits = []
    for vmid, at_s, started_s in _parse_numbers(rows, "ended"):
        exits.append(GuestExit(vmid, at_s, crashes.get((at_s, vmid)), 0 <= started_s - at_s <= _RESTART_S))
    for vmid, started_s in _parse_numbers(rows, "restart"):
        if line := messages.get((started_s, vmid)):
            exits.append(GuestExit(vmid, line.at_us // SECOND_US, line, was_restarted=True))
    return tuple(sorted(exits, key=lambda end: end.at_s))


def _parse_entry(entry: str) -> LogLine:
    if not (match := _ENTRY.fullmatch(entry)):
        raise ValueError(entry)
    return LogLine(int(match[1] + match[2]), match[3])
