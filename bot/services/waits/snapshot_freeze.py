"""Recognize a snapshot that is waiting for its VM's guest agent.

Proxmox VE waits 60 minutes for the freeze, and prints only a reminder every ten (qemu-server 9.2.6,
QemuServer/Agent.pm). It prints another line if it skips the freeze, and before it snapshots each disk.
"""

import re
from typing import Any

from bot.approvals.request import Progress, Request, State
from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.core.step_intents import SnapshotGuest
from bot.core.units import SECOND_US

_SLOW_S = 60
_FREEZE_CODES = frozenset({"guest.snapshot-agent-freeze", "guest.snapshot-ignores-freeze-option"})
_BEFORE_FREEZE_ENDS = re.compile(r"still waiting on guest fs freeze|unable to check guest fs freeze status|\s*$")


def check_step(plan: Plan, number: int, output: str, elapsed_s: float) -> Finding | None:
    """Name the agent if a step has to freeze a VM, and its output shows no progress past that."""
    intent = plan.steps[number].intent
    if elapsed_s < _SLOW_S or not (isinstance(intent, SnapshotGuest) and intent.may_freeze):
        return None
    if not _plans_freeze(plan, number) or not all(map(_BEFORE_FREEZE_ENDS.match, output.splitlines())):
        return None
    return Finding(Severity.WARNING, _WAITS_FOR_AGENT.format(vmid=str(intent.vmid)), _CHECK_AGENT)


def check_run(request: Request, at_us: int) -> list[Finding]:
    """Check the request's current step by its stored output."""
    run = request.current_step
    if request.state is not State.RUNNING or run is None or run.progress is not Progress.STARTED:
        return []
    finding = check_step(request.plan, run.number, run.output, (at_us - (run.started_us or at_us)) / SECOND_US)
    return [finding] if finding else []


def _plans_freeze(plan: Plan, number: int) -> bool:
    # A stored finding has no subject. In a list, a running VM without an agent logs that its freeze is skipped.
    guests: Any = plan.preconditions.get("guest_list", [plan.preconditions])
    has_freeze = any(finding.code in _FREEZE_CODES for finding in plan.findings)
    return has_freeze and guests[number]["guest_status"] != "stopped"


_WAITS_FOR_AGENT = Text(
    "The snapshot of VM {vmid} has waited over a minute, most likely for its guest agent to freeze the file systems. "
    "Proxmox VE waits up to 60 minutes",
    code="guest.snapshot-waits-for-agent",
)
_CHECK_AGENT = Text(
    "Inside the VM, look for a stuck fsfreeze hook or mount. The snapshot continues once that ends. "
    "Do not stop the task in Proxmox VE: the VM would stay locked, and could freeze later with nothing to thaw it"
)
