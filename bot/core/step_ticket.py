"""Run-once tickets for steps, and interpretation of the status that a node keeps for them.

A transient systemd unit consumes its ticket before running the command. The state left on the node therefore lets any
worker determine the outcome later. See docs/approvals.md.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from bot.core.names import NodeName, Secret

NODE_STATE_DIR = "/var/lib/pve-cluster-bot"  # see docs/approvals.md
NODE_RUNTIME_DIR = "/run/pve-cluster-bot"
TICKET_VARIABLE = "BOT_TICKET"  # the environment variable that tells a step its ticket's ID
START_WITHIN_S = 60  # well below the step monitor's grace period for declaring an outcome unknown
TOO_LATE = "it is too late by the clock of this node"  # the output of a step that has missed that deadline
PROBE_PREFIX = ("sh", "-c", 'exec "$@"', "pve-cluster-bot-probe")  # identifies probes in the sudo log
BACKGROUND_WAIT_NAME = "follow-backup"  # the only wait during which a run releases its cluster
_ID = re.compile(r"[a-z0-9-]{1,60}")
_RESULT = re.compile(r"(?P<why>[a-z-]+)(?: (?P<code>exited|killed|dumped) (?P<status>[A-Z0-9+-]{1,12}))?")


@dataclass(frozen=True)
class StepTicket:
    """A single-use authorization to run one step on one node.

    Attributes:
        id: Derived from the request and step number, so it is the same for every worker.
        fingerprint: The host key in the approved plan.
        not_after_s: The start deadline in Unix seconds, by the node's clock. It keeps a stalled worker from starting
            a step that others have given up on.
        boot_id: If set, the step starts only during this boot of the node.
    """

    id: str
    node: NodeName
    argv: tuple[str, ...]
    guard: str
    timeout_s: int
    fingerprint: str
    not_after_s: int
    secret: Secret | None = None
    kill_on_timeout: bool = True
    boot_id: str = ""

    def __post_init__(self) -> None:
        if not _ID.fullmatch(self.id):
            raise ValueError(f"not a ticket: {self.id!r}")


def ticket_id(request_id: str, number: int) -> str:
    return f"{request_id}-{number}"


def unit_name(id_: str) -> str:
    """Return the name of the ticket's systemd unit."""
    return f"pve-cluster-bot-{id_}"


@dataclass(frozen=True)
class StepStatus:
    """A ticket's state on its node.

    Attributes:
        spent: Whether the ticket has been consumed.
        is_active: Whether its unit exists and has not finished.
        result: The result that systemd recorded; empty until the unit ends.
        out: Standard output so far, capped in length.
        err: Standard error so far, capped in length.
    """

    boot_id: str
    spent: bool
    is_active: bool
    result: str
    out: str = ""
    err: str = ""


class StepOutcome(StrEnum):
    """The outcome of a step."""

    ACTIVE = "active"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    TIMED_OUT = "timed_out"
    REFUSED = "refused"  # the guard failed, so the command never ran
    NEVER = "never"  # unused ticket and no unit; invalidating the ticket makes this final
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class StepResult:
    """A step's outcome (`fate`), with the exit code if the command exited by itself."""

    fate: StepOutcome
    exit: int | None = None


def interpret_status(trace: StepStatus, started_boot_id: str) -> StepResult:
    """Determine a step's outcome from its status and the node's boot ID at the start (empty if unknown).

    A node that rebooted without recording a result may have crashed mid-step, so the outcome is UNKNOWN, not NEVER.
    """
    could_not_spend = trace.result.startswith("exec-condition") and not trace.spent  # for example on a full disk
    if trace.result and not could_not_spend:
        return _parse_result(trace.result)
    if trace.is_active:
        return StepResult(StepOutcome.ACTIVE)
    if trace.spent or trace.boot_id != started_boot_id:
        return StepResult(StepOutcome.UNKNOWN)
    return StepResult(StepOutcome.NEVER)


def _parse_result(result: str) -> StepResult:
    match = _RESULT.fullmatch(result.strip())
    if match is None:
        return StepResult(StepOutcome.UNKNOWN)
    reason, code, status = match["why"], match["code"], match["status"]
    if reason == "exit-code" and code == "exited" and status.isdecimal():
        return StepResult(StepOutcome.FAILED, int(status))
    # systemd.exec(5), $SERVICE_RESULT: `exit-code` without a code is a guard's (ExecStartPre), the command never began.
    return _RESULTS.get((reason, code is not None), StepResult(StepOutcome.UNKNOWN))


_RESULTS: Mapping[tuple[str, bool], StepResult] = {
    ("success", True): StepResult(StepOutcome.SUCCEEDED, 0),
    ("timeout", True): StepResult(StepOutcome.TIMED_OUT),
    ("exit-code", False): StepResult(StepOutcome.REFUSED),
    ("signal", True): StepResult(StepOutcome.FAILED),
    ("core-dump", True): StepResult(StepOutcome.FAILED),
    ("oom-kill", True): StepResult(StepOutcome.FAILED),
}
