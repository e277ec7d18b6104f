"""How long guests were down during one node's run. The times of its steps give an upper bound."""

from collections.abc import Iterator, Sequence

from bot.approvals.request import NEVER_RAN, Progress, Request, StepRun
from bot.cluster.pveceph.shutdown import IO_PAUSE
from bot.commands.rollout.format import list_guests
from bot.core.action import Step
from bot.core.i18n import Text, join_texts
from bot.core.rollout import GuestImpact
from bot.core.step_intents import AwaitHa, MigrateGuest, ReturnGuest, ShutDownGuest, StartGuests
from bot.core.times.spans import format_elapsed

_Ran = Sequence[tuple[Step, StepRun]]


def describe_guest_downtime(child: Request, impact: GuestImpact) -> Text:
    """Name the guests that a finished run shut down or restarted, with the longest outage of each kind."""
    ran = [pair for pair in zip(child.plan.steps, child.steps, strict=True) if pair[1].progress not in NEVER_RAN]
    kinds = (
        (SHUT_DOWN, impact.shutdown, [_shutdown_us(ran, vmid) for vmid in impact.shutdown]),
        (RESTARTED, impact.restarted, [max(_migrations_us(ran, vmid), default=None) for vmid in impact.restarted]),
    )
    parts = [_with_limit(text.format(guests=list_guests(ids, {})), times) for text, ids, times in kinds if ids]
    if any(finding.code == IO_PAUSE.code for finding in child.plan.findings):
        parts = [*(parts or [_NONE_STOPPED]), _IO_PAUSED]
    return join_texts(parts, " · ") if parts else NONE


def _with_limit(text: Text, times: Sequence[int | None]) -> Text:
    """Give no figure unless it covers every guest. HA, for one, migrates containers without a step for each."""
    known = [took_us for took_us in times if took_us is not None]
    return UP_TO.format(what=text, took=format_elapsed(max(known))) if len(known) == len(times) else text


def _shutdown_us(ran: _Ran, vmid: int) -> int | None:
    down_us = None
    for step, run in ran:
        if isinstance(step.intent, ShutDownGuest) and step.intent.vmid == vmid:
            down_us = run.started_us
        elif down_us and _shows_start(step, vmid) and run.progress is Progress.DONE:
            return (run.finished_us or down_us) - down_us
    return None


def _migrations_us(ran: _Ran, vmid: int) -> Iterator[int]:
    """Yield nothing unless the steps account for both the way out and the way back."""
    moves = [run for step, run in ran if _migrates(step, vmid)]
    if len(moves) > 1:
        yield from (run.finished_us - run.started_us for run in moves if run.finished_us and run.started_us)


def _shows_start(step: Step, vmid: int) -> bool:
    match step.intent:
        case StartGuests(vmids):
            return vmid in vmids
        case AwaitHa(sids, source="", target=""):
            return f"vm:{vmid}" in sids or f"ct:{vmid}" in sids
    return False


def _migrates(step: Step, vmid: int) -> bool:
    return isinstance(step.intent, MigrateGuest | ReturnGuest) and step.intent.vmid == vmid


NONE = Text("no guest downtime")
SHUT_DOWN = Text("shut down: {guests}")
RESTARTED = Text("restarted: {guests}")
UP_TO = Text("{what} (down for at most {took} at a time)")
_NONE_STOPPED = Text("no guest stopped")
_IO_PAUSED = Text("Ceph I/O may have paused")
