"""Simulate transient systemd units, which spend a ticket, run a guard and a command, and record the result."""

import shlex
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from itertools import pairwise

import structlog

from bot.demo.cluster.program import ProcessOutput, Program, Stage, not_simulated

log = structlog.get_logger()
PRE_START_PROPERTIES, SPEND_COMMAND = ("ExecCondition", "ExecStartPre"), "/usr/bin/mkdir"
LIMIT_S = 90.0  # systemd's default start timeout
TIMED_OUT = 124
TIMEOUT_RESULT = "timeout killed TERM"
POLL_S = 0.02


@dataclass(frozen=True)
class TicketFiles:
    """The files that a node keeps for one ticket."""

    guard: str = ""
    spent: bool = False
    out: str = ""
    err: str = ""
    result: str = ""


@dataclass(frozen=True)
class TransientUnit:
    """The relevant `systemd-run` arguments. `before` lists the pre-start commands in order."""

    ticket: str
    before: tuple[tuple[str, ...], ...]
    limit_s: float
    argv: tuple[str, ...]
    secret: str = ""


@dataclass(frozen=True)
class StageResult:
    """The output of a stage, and whether the next stage runs."""

    said: ProcessOutput
    goes_on: bool = True


@dataclass
class RunningUnit:
    """A unit's thread. `cut` is set when the node loses power."""

    cut: threading.Event = field(default_factory=threading.Event)
    thread: threading.Thread | None = None


def parse_unit(words: tuple[str, ...]) -> TransientUnit:
    """Parse `systemd-run` arguments, or raise `ValueError`."""
    at = words.index("--")
    options = words[:at]
    properties = [value.partition("=")[::2] for flag, value in pairwise(options) if flag == "-p"]
    ticket = next((word.partition("pve-cluster-bot-")[2] for word in options if word.startswith("--unit=")), "")
    before = tuple(tuple(shlex.split(value)) for name, value in properties if name in PRE_START_PROPERTIES)
    limit_s = float(dict(properties).get("TimeoutStartSec", LIMIT_S))
    return TransientUnit(ticket, before, limit_s, words[at + 1 :])


@dataclass
class UnitManager:
    """The transient units of one node.

    Attributes:
        judge: Runs a shell script on the node, with a timeout in seconds.
        act: Resolves a command and its secret to a program.
        ready: Returns whether a stage can run now.
        do: Runs a stage.
        changed: Called whenever ticket files change.
        pace: Scales stage durations.
        kept: Ticket files by ticket ID.
    """

    judge: Callable[[str, float], ProcessOutput]
    act: Callable[[tuple[str, ...], str], Program]
    ready: Callable[[Stage], bool]
    do: Callable[[Stage], StageResult]
    changed: Callable[[], None]
    pace: float = 1.0
    kept: dict[str, TicketFiles] = field(default_factory=dict)
    _running: dict[str, RunningUnit] = field(default_factory=dict)
    _lock: threading.RLock = field(default_factory=threading.RLock)

    def start(self, unit: TransientUnit, guard: str) -> ProcessOutput:
        """Start the unit without waiting, like `systemd-run --no-block`."""
        with self._lock:
            self._record(unit, guard=guard)
            if unit.ticket in self._running:
                return ProcessOutput("", LOADED.format(ticket=unit.ticket), 1)
            running = self._running[unit.ticket] = RunningUnit()
            running.thread = threading.Thread(target=self._run, args=(unit, running), name=unit.ticket, daemon=True)
            running.thread.start()
        return ProcessOutput()

    def ticket_files(self, ticket: str) -> TicketFiles:
        return self.kept.get(ticket, TicketFiles())

    def is_active(self, ticket: str) -> bool:
        return ticket in self._running

    def burn(self, ticket: str) -> bool:
        """Mark the ticket as spent. Return False if it already was."""
        with self._lock:
            if self.ticket_files(ticket).spent:
                return False
            self.kept[ticket] = replace(self.ticket_files(ticket), spent=True)
            self.changed()
            return True

    def power_off(self) -> None:
        """Stop all units without recording a result, as a power cut does."""
        with self._lock:
            ended = list(self._running.values())
            self._running.clear()
            for running in ended:
                running.cut.set()
        for running in ended:
            if running.thread is not None:
                running.thread.join()

    def _run(self, unit: TransientUnit, running: RunningUnit) -> None:
        failed = next(filter(None, (self._pre_start_failure(unit, words) for words in unit.before)), "")
        try:
            ended = failed or self._run_stages(unit, running)
        except Exception:  # a team's own command can give a simulated program any arguments, and its unit must end
            log.exception("cannot simulate a command", program=unit.argv[0])
            output = not_simulated(unit.argv)
            self._record(unit, output=output)
            ended = _result(output)
        with self._lock:
            if running.cut.is_set():
                return
            self._record(unit, result=ended)
            del self._running[unit.ticket]

    def _run_stages(self, unit: TransientUnit, running: RunningUnit) -> str:
        """Run the stages and return the result, which is saved together with the last stage's effect."""
        end = time.monotonic() + unit.limit_s
        stages = self.act(unit.argv, unit.secret).stages
        for number, stage in enumerate(stages, 1):
            if not self._wait_for_stage(stage, running, end):
                if stage.on_kill:
                    self.do(Stage(stage.on_kill))
                return TIMEOUT_RESULT
            with self._lock:
                if running.cut.is_set():
                    return ""
                step = self.do(stage)
                result = _result(step.said) if not step.goes_on or number == len(stages) else ""
                self._record(unit, output=step.said, result=result)
            if result:
                break
        return result

    def _wait_for_stage(self, stage: Stage, running: RunningUnit, end: float) -> bool:
        """Wait until the stage is due and ready. Return False if the unit times out first."""
        takes_s, left_s = stage.takes_s * self.pace, max(end - time.monotonic(), 0)
        running.cut.wait(min(takes_s, left_s))
        while not running.cut.is_set() and (takes_s > left_s or not self.ready(stage)):
            if time.monotonic() >= end:
                return False
            running.cut.wait(POLL_S)
        return True

    def _pre_start_failure(self, unit: TransientUnit, words: tuple[str, ...]) -> str:
        """Run a pre-start command. Return $SERVICE_RESULT if it fails, else an empty string."""
        output = self._run_pre_start(unit, words)
        if output.exit:
            self._record(unit, output=output)
        reason = "exec-condition" if words[0] == SPEND_COMMAND else "exit-code"
        return {0: "", TIMED_OUT: "timeout"}.get(output.exit, reason)

    def _run_pre_start(self, unit: TransientUnit, words: tuple[str, ...]) -> ProcessOutput:
        match words:
            case (program, path) if program == SPEND_COMMAND:
                return ProcessOutput() if self.burn(unit.ticket) else ProcessOutput("", SPENT.format(path=path), 1)
            case ("/usr/bin/sync", _):
                return ProcessOutput()
            case ("/bin/sh", "-c", script):
                is_needless = ".revoked" in script  # simulated tickets are always revoked on disk
                limit_s = min(unit.limit_s, LIMIT_S)
                return ProcessOutput() if is_needless else self.judge(script.replace("%%", "%"), limit_s)
            case ("/usr/bin/timeout", "--verbose", seconds, *command) | ("/usr/bin/timeout", seconds, *command):
                output = self._run_pre_start(replace(unit, limit_s=float(seconds)), tuple(command))
                return replace(output, exit=1) if output.exit == TIMED_OUT else output  # not systemd's own timeout
            case ("/bin/sh", _):
                return self.judge(self.ticket_files(unit.ticket).guard, unit.limit_s)
        return ProcessOutput("", f"{words[0]}: not on this node\n", 127)

    def _record(
        self, unit: TransientUnit, output: ProcessOutput | None = None, result: str = "", guard: str | None = None
    ) -> None:
        """Append output, and store the result unless one exists (`set -C`)."""
        output = output or ProcessOutput()
        with self._lock:
            old = self.ticket_files(unit.ticket)
            new = TicketFiles(
                old.guard if guard is None else guard, old.spent, old.out + output.stdout, old.err + output.stderr
            )
            self.kept[unit.ticket] = replace(new, result=old.result or result)
            self.changed()


def _result(output: ProcessOutput) -> str:
    return f"{'exit-code' if output.exit else 'success'} exited {output.exit}"


SPENT = "/usr/bin/mkdir: cannot create directory '{path}': File exists\n"
LOADED = (
    "Failed to start transient service unit: Unit pve-cluster-bot-{ticket}.service was already loaded or has a fragment "
    "file.\n"
)
