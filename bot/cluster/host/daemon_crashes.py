"""Tell from a node's journal whether a daemon that is down has crashed, and at how many starts in a row."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from bot.cluster.host.logs.daemon_starts import DaemonStarts
from bot.cluster.host.logs.error_log import ErrorLine, ErrorLog
from bot.cluster.host.services import PMXCFS, Service
from bot.cluster.parsing.journal import LogLine
from bot.core.units import HOUR_S, SECOND_US

_SAME_CRASH_US = 30 * SECOND_US  # systemd notices a crash only once the core dump is written
_AT_START_US = 120 * SECOND_US
_UNLISTED_START_US = HOUR_S * SECOND_US
_CRASH_RESULTS = frozenset({"signal", "core-dump", "protocol", "start-limit-hit"})
# Not KILL, which comes from outside the program. The wording is that in tests/data/field/c-crashed.json.
_SIGNAL = r"(?:Main|Control) process exited, code=(?:killed|dumped), status=\d+/(?:SEGV|ABRT|BUS|ILL|FPE|TRAP|SYS)$"
# As for a crash of QEMU, in `pve.guests.exits`.
_FAULT = r"\[\d+\]:? (?:segfault|general protection|trap )"
_FILE = re.compile(r" in ([\w.+-]+)\[")


@dataclass(frozen=True)
class Crash:
    """The crash that ended a daemon's last run.

    Attributes:
        line: The kernel's line, or else systemd's.
        failed_starts: How many starts in a row ended this way. It is 0 if the last one had run for a while.
        file: The program or library in which all of those crashed, or "".
    """

    line: LogLine
    failed_starts: int
    file: str

    @property
    def is_repeated(self) -> bool:
        return self.failed_starts > 1


def may_have_crashed(unit: str, service: Service) -> bool:
    """If the child of pmxcfs crashes before it is ready, the parent exits with an error (pve-cluster, pmxcfs.c: main)."""
    return service.failed and (service.result in _CRASH_RESULTS or unit == PMXCFS)


def find_crash(unit: str, service: Service, log: ErrorLog, starts: DaemonStarts) -> Crash | None:
    """Return None unless the unit is down and its last run ended in a crash."""
    if not may_have_crashed(unit, service):
        return None
    by_systemd = [line for line in log.lines if line.program == "systemd" and line.text.startswith(f"{unit}.service: ")]
    faults = _find_faults(unit, log)
    ends = _find_ends(by_systemd, faults)
    starts_us = starts.times_us.get(unit, ())
    if not ends or _has_run_since(ends[-1], service, by_systemd, starts_us):
        return None
    at_starts = _take_failed_starts(ends, starts_us)
    files = {_file_of(fault) for end in at_starts if (fault := _fault_of(end, faults))}
    quoted = _fault_of(ends[-1], faults) or ends[-1]
    return Crash(LogLine(quoted.at_us, quoted.text), len(at_starts), files.pop() if len(files) == 1 else "")


def _find_faults(unit: str, log: ErrorLog) -> list[ErrorLine]:
    program = "(?:pmxcfs|cfs_loop|server)" if unit == PMXCFS else re.escape(unit)  # the kernel names the thread
    pattern = re.compile(f"(?:traps: )?{program}{_FAULT}")
    return [line for line in log.lines if line.program == "kernel" and pattern.match(line.text)]


def _find_ends(by_systemd: Sequence[ErrorLine], faults: Sequence[ErrorLine]) -> list[ErrorLine]:
    """Return systemd's line for each crash. The kernel's alone may be about a container's process of the same name."""
    signals = [line for line in by_systemd if re.search(_SIGNAL, line.text)]
    ends = [*signals]
    explained = {_fault_of(line, faults) for line in signals}
    for line in by_systemd:
        fault = _fault_of(line, faults)
        if "Failed with result" in line.text and fault and fault not in explained:
            explained.add(fault)
            ends.append(line)
    return sorted(ends, key=lambda line: line.at_us)


def _fault_of(end: ErrorLine, faults: Sequence[ErrorLine]) -> ErrorLine | None:
    """Take the nearest, because journald can store the kernel's line just after systemd's."""
    near = (fault for fault in faults if -SECOND_US <= end.at_us - fault.at_us <= _SAME_CRASH_US)
    return min(near, key=lambda fault: abs(end.at_us - fault.at_us), default=None)


def _file_of(fault: ErrorLine) -> str:
    match = _FILE.search(fault.text)
    return match[1] if match else ""


def _has_run_since(end: ErrorLine, service: Service, by_systemd: Sequence[ErrorLine], starts_us: Sequence[int]) -> bool:
    is_restarting = service.active == "activating"
    was_started = not is_restarting and any(at_us > end.at_us for at_us in starts_us)
    return was_started or by_systemd[-1].at_us - end.at_us > _SAME_CRASH_US


def _take_failed_starts(ends: Sequence[ErrorLine], starts_us: Sequence[int]) -> list[ErrorLine]:
    """Go back from the last crash until a run that lasted, or that ended in another way."""
    failed: list[ErrorLine] = []
    for at in reversed(range(len(ends))):
        end = ends[at]
        earlier_us = ends[at - 1].at_us if at else 0
        since_earlier = [at_us for at_us in starts_us if earlier_us < at_us <= end.at_us]
        if since_earlier and end.at_us - since_earlier[-1] > _AT_START_US:
            break
        if not since_earlier and failed and failed[-1].at_us - end.at_us > _UNLISTED_START_US:
            break
        failed.append(end)
        if since_earlier and end.at_us - since_earlier[0] > _AT_START_US:
            break
    return failed
