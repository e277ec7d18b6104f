"""What a node's tasks and journal show of its guests: starts and stops, the traces of a crash, and failed thaws.

One read collects all of it, so that each poll parses the task index once.

Proxmox VE does not record how QEMU ended. After `kill -9` and after a shutdown from inside, qmeventd and systemd log the
same lines and remove the same files (qemu-server 9.2.6). So only a message of the kernel, systemd or QEMU shows a death.
Likewise, a container's unit ends successfully when its init is killed (pve-container 6.1.10).
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.parsing.journal import LogLine
from bot.cluster.parsing.masks import TASK_STATUS
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.guests import freeze
from bot.cluster.pve.guests.agent import AGENT_SCRIPT
from bot.cluster.pve.tasks.excuses import Excuse, find_excuse, had_nothing_to_do
from bot.cluster.pve.tasks.history import DIRECTORY, ROOT, TaskEntry, TaskHistory
from bot.core.action import CommandResult, ParseError
from bot.core.i18n import Text
from bot.core.masks import Masks
from bot.core.script_files import load_script
from bot.core.units import SECOND_US

_Messages = dict[tuple[int, int], LogLine]  # by the time of the exit and the VMID
_WINDOW_S = 20  # from a crash until qmeventd starts its cleanup
SETTLE_S = 10  # from the end of a stop task until the same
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
    "".join(load_script(__name__, name) for name in ("guest_exits.pl", "power_orders.pl", "failed_thaws.pl")),
    TASKS=DIRECTORY,
    SETTLE_S=SETTLE_S,
    WINDOW_S=_WINDOW_S,
    RESTART_S=_RESTART_S,
    EXIT_LAG_S=EXIT_LAG_S,
    SLOW_SHUTDOWN_S=_SLOW_SHUTDOWN_S,
    CRASH=f"{_CRASH}|^[^ ]+ [^ ]+ QEMU[^ ]*: .*({_MIGRATION_FAILURE})",
    FREEZE_LINES=freeze.FREEZE_LINES,
    THAW_TROUBLE=freeze.THAW_TROUBLE,
    SAVES_RAM=freeze.SAVES_RAM,
    MAX_LOG_BYTES=2 << 20,
    MAX_AGENTS=32,
)
_ASK_AGENT = perl_read(
    "frozen-agent",
    AGENT_SCRIPT,
    FOR_CONTAINER="",
    QUERY="guest-get-time",  # which a frozen agent refuses
    ON_REFUSAL=load_script(__name__, "guest_freeze_status.pl"),
)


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
        failed_starts: The last failed start, if no successful start or stop has followed.
        crashes: The line that shows that a guest's process died.
        recent: The exits of the last day, oldest first.
        starts_s: When the guest was last started or rebooted, unless someone has stopped it since.
        stops_s: When a task last stopped it on purpose or created it, unless it was started since. The stops within a
            backup or a failed migration do not count.
        last_exits_s: For the `onboot` guests, the last exit after that, unless it was a backup's own QEMU.
        onboot: The guests that are stopped here, and set to start at boot.
        busy: The guests that a task is switching, moving or backing up, and those that are hibernated.
        locks: Those of the guests that are stopped here.
        failed_rollbacks: The guests that have neither started nor been rolled back since one failed.
        startall_s: Since when the task `startall` runs, or 0. After a boot it lasts until the node has had quorum.
        has_startall_failed: Whether that task has failed in this boot.
        failed_thaws: Those of the running guests, unless a later task has found the guest in order.
        dismissals: The cluster's dismissals, by key. `FactCollector` adds them.
    """

    ARGV: ClassVar[tuple[str, ...]] = (*_PERL, _ASK_AGENT[2])
    MASKS: ClassVar[Masks] = Masks(free_text=(rf"{TASK_STATUS}|^(?:crash|unit|thaw|agent) \K.+",))

    failed_starts: Mapping[int, TaskEntry] = field(default_factory=dict)
    crashes: Mapping[int, LogLine] = field(default_factory=dict)
    recent: tuple[GuestExit, ...] = ()
    _: KW_ONLY
    starts_s: Mapping[int, int] = field(default_factory=dict)
    stops_s: Mapping[int, int] = field(default_factory=dict)
    last_exits_s: Mapping[int, int] = field(default_factory=dict)
    onboot: frozenset[int] = frozenset()
    busy: frozenset[int] = frozenset()
    locks: Mapping[int, str] = field(default_factory=dict)
    failed_rollbacks: frozenset[int] = frozenset()
    startall_s: int = 0
    has_startall_failed: bool = False
    failed_thaws: Mapping[int, freeze.FailedThaw] = field(default_factory=dict)
    booted_s: int = field(default=0, compare=False)
    dismissals: Mapping[str, Text] = field(default_factory=dict, compare=False)

    @property
    def is_starting_all(self) -> bool:
        return self.startall_s > 0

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
            startall_s = max((int(at, 16) for at in rows.get("startall", ())), default=0)
            messages = _assign_messages(rows)
            return cls(
                _parse_starts(rows, output, startall_s),
                _parse_crashes(rows, messages),
                _parse_recent(rows, messages),
                starts_s=_parse_orders(rows, "start"),
                stops_s=_parse_orders(rows, "other"),
                last_exits_s={int(vmid): int(at_s) for vmid, at_s in map(str.split, rows.get("last-exit", ()))},
                onboot=_parse_vmids(rows, "onboot"),
                busy=_parse_vmids(rows, "busy"),
                locks={int(vmid): lock for vmid, lock in map(str.split, rows.get("lock", ()))},
                failed_rollbacks=_parse_vmids(rows, "rollback-failed"),
                startall_s=startall_s,
                has_startall_failed="startall-failed" in rows,
                failed_thaws=freeze.parse_failed_thaws(rows.get("thaw", ()), rows.get("agent", ()), output),
                booted_s=int(rows.get("booted", ["0"])[0]),
            )
        except ValueError as error:
            raise ParseError(f"line 1: {output.stdout[:200]!r}") from error


def _parse_orders(rows: Mapping[str, list[str]], wanted_kind: str) -> dict[int, int]:
    times_s = {}
    for id_, kind, at in map(str.split, rows.get("task", ())):
        if kind == wanted_kind and id_.isdecimal() and re.fullmatch("[0-9A-F]{8}", at):
            times_s[int(id_)] = int(at, 16)
    return times_s


def _parse_vmids(rows: Mapping[str, list[str]], word: str) -> frozenset[int]:
    return frozenset(map(int, rows.get(word, ())))


def _parse_starts(rows: Mapping[str, list[str]], output: CommandResult, startall_s: int) -> dict[int, TaskEntry]:
    """Omit the failures from before a `startall` that is still running: those guests wait for their turn."""
    entries = "\n".join(row.partition(" ")[2] for row in rows.get("start", ()))
    tasks = TaskHistory.parse(replace(output, stdout=entries, stderr="")).tasks
    faults = (task for task in tasks if task.started_s >= startall_s and not _is_slip(task))
    return {task.vmid: task for task in faults if task.vmid}


def _is_slip(start: TaskEntry) -> bool:
    """Count a refusal of root's start, as by a lock: it may be the start at boot, which nobody saw."""
    excuse = find_excuse(start, start.status)
    if excuse in {Excuse.REFUSED, Excuse.LOCKED} and start.user == ROOT:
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
