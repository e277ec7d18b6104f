"""One step on one node, run at most once: what is sent, what the node knows of it, and what that proves. Pure.

The recipe (design: "Exactly once on the node"): a transient systemd unit burns its own ticket before it acts, so what
the node has kept tells whoever asks later what became of it.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from bot.core.names import NodeName, Secret

NODE_STATE_DIR = "/var/lib/pve-cluster-bot"  # on the node (docs/run-once.md)
START_WITHIN_S = 60  # well below the grace after which an outcome is called unknown (follow.py)
_ID = re.compile(r"[a-z0-9-]{1,60}")
_RESULT = re.compile(r"(?P<why>[a-z-]+)(?: (?P<code>exited|killed|dumped) (?P<status>[A-Z0-9+-]{1,12}))?")


@dataclass(frozen=True)
class StepTicket:
    """*id*: request and step, the same whoever runs it. *fingerprint*: the host key that the approved plan names.

    *not_after_s*: Unix seconds; by its own clock the node starts nothing later. So a worker that slept cannot start
    what others have given up.
    """

    id: str
    node: NodeName
    argv: tuple[str, ...]
    guard: str
    timeout_s: int
    fingerprint: str
    not_after_s: int
    secret: Secret | None = None

    def __post_init__(self) -> None:
        if not _ID.fullmatch(self.id):
            raise ValueError(f"not a ticket: {self.id!r}")


def ticket_id(request_id: str, number: int) -> str:
    return f"{request_id}-{number}"


def unit_name(id_: str) -> str:
    """The systemd unit of the ticket *id_*."""
    return f"pve-cluster-bot-{id_}"


@dataclass(frozen=True)
class StepStatus:
    """What a node knows of a ticket. *spent*: it was burnt. *result*: what systemd wrote at its end, "" for nothing yet.

    *is_active*: its unit exists and has not ended. *out*, *err*: what it printed so far, capped.
    """

    boot_id: str
    spent: bool
    is_active: bool
    result: str
    out: str = ""
    err: str = ""


class StepOutcome(StrEnum):
    """What became of a step."""

    ACTIVE = "active"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    TIMED_OUT = "timed_out"
    REFUSED = "refused"  # its guard said no: the command never ran
    NEVER = "never"  # the ticket is whole and no unit is there: burn it, and it never will
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class StepResult:
    """*exit*: where the command ended by itself and not with 0."""

    fate: StepOutcome
    exit: int | None = None


def interpret_status(trace: StepStatus, started_boot_id: str) -> StepResult:
    """What *trace* proves of a step that was started while the node ran as *started_boot_id* ("": not known).

    A node that has booted since and kept no result may have died in the middle: unknown, never "never ran".
    """
    if trace.result:
        return _parse_result(trace.result)
    if trace.is_active:
        return StepResult(StepOutcome.ACTIVE)
    if trace.spent or trace.boot_id != started_boot_id:
        return StepResult(StepOutcome.UNKNOWN)
    return StepResult(StepOutcome.NEVER)


def _parse_result(result: str) -> StepResult:
    found = _RESULT.fullmatch(result.strip())
    if found is None:
        return StepResult(StepOutcome.UNKNOWN)
    why, code, status = found["why"], found["code"], found["status"]
    if why == "exit-code" and code == "exited" and status.isdecimal():
        return StepResult(StepOutcome.FAILED, int(status))
    # systemd.exec(5), $SERVICE_RESULT: `exit-code` without a code is a guard's (ExecStartPre), the command never began.
    return _RESULTS.get((why, code is not None), StepResult(StepOutcome.UNKNOWN))


_RESULTS: Mapping[tuple[str, bool], StepResult] = {
    ("success", True): StepResult(StepOutcome.SUCCEEDED, 0),
    ("timeout", True): StepResult(StepOutcome.TIMED_OUT),
    ("exit-code", False): StepResult(StepOutcome.REFUSED),
    ("signal", True): StepResult(StepOutcome.FAILED),
    ("core-dump", True): StepResult(StepOutcome.FAILED),
    ("oom-kill", True): StepResult(StepOutcome.FAILED),
}
