"""The outcome of a run. Reports rest on what its node says now, not on the steps' exit codes."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from bot.actions.guest.checks import check_lock, offer
from bot.actions.guest.facts import Args, Facts, Selected, select
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.cluster.health.ha.unrestored import describe_unrestored
from bot.cluster.operations.evacuate.checks import COMMAND
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.tasks.names import suggest_log
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Change, Finding, Json, Report, Severity, Votes
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

SETTLE_S = 30
_JUST_NOW_S = 180  # covers the wait for the result to settle, and clocks that differ


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return unchanged votes: guests do not affect them."""
    best = select(args, facts).views.best
    now = as_votes(best) if best else None
    return now, now


def conclude(guest: Selected, success: Text, *, is_done: bool, failure: Text | None = None) -> Report:
    """Report `success`, or else `failure` and what state the guest is in."""
    values = {"guest": guest.label, "node": guest.node}
    data: dict[str, Json] = {
        "vmid": guest.id,
        "type": guest.entry.kind,
        "name": guest.entry.name,
        "node": guest.node,
        "status": guest.status,
        "lock": guest.entry.lock or None,
    }
    if guest.state is None:
        return Report(Severity.UNKNOWN, UNKNOWN.format(**values), next=(COMMAND.format(line="diagnose"),), data=data)
    if is_done:
        return Report(Severity.GOOD, success.format(**values), findings=tuple(_check_ha_state(guest)), data=data)
    leftovers = tuple(_leftovers(guest))
    headline = failure.format(**values) if failure else _describe_state(guest, leftovers)
    return Report(Severity.BAD, headline, findings=leftovers, next=tuple(offer_log(guest)), data=data)


def offer_start(result: Report, guest: Selected) -> Report:
    """Lead on from a forced stop, which is usually the first half of a restart."""
    if result.level is not Severity.GOOD or guest.status != STOPPED or result.findings:
        return result
    return replace(result, next=(COMMAND.format(line=guest.command("start")),))


def _describe_state(guest: Selected, leftovers: Sequence[Finding]) -> Text:
    for finding in leftovers:
        if finding.code == DOWN.code:
            return finding.text
    return _STATES.get(guest.status, CURRENT_STATE).format(guest=guest.label, node=guest.node, status=guest.status)


def offer_log(guest: Selected) -> Iterator[Text]:
    """Offer the log of the guest's task that has just failed."""
    history = guest.facts.task_history.by_node.get(guest.node, TaskHistory())
    for task in history.tasks:
        if task.vmid == guest.id and task.has_failed and history.asked_at_s - (task.ended_s or 0) <= _JUST_NOW_S:
            yield suggest_log(task)
            return


def merge_down(result: Report) -> Report:
    """Say only once that the guest is down, for a result whose headline gives the guest's status."""
    merged = result.headline.with_code(DOWN.code)
    findings = (replace(finding, text=merged) if finding.code == DOWN.code else finding for finding in result.findings)
    return replace(result, findings=tuple(findings))


def with_causes(result: Report, causes: Sequence[Finding]) -> Report:
    """Put the quotes of failed tasks first. Each leads to its own log."""
    return replace(result, findings=(*causes, *result.findings), next=()) if causes else result


def failure_report(args: Args, _before: Facts, after: Facts, _number: int) -> Report:
    report = conclude(select(args, after), CURRENT_STATE, is_done=False)
    return replace(report, level=Severity.WARNING) if report.level is Severity.BAD else report


guest_change = partial(Change[Any, Facts], votes=predict_votes, settle_s=SETTLE_S, failure_report=failure_report)
"""`Change`, with what the subcommands of `guest` have in common."""


def _check_ha_state(guest: Selected) -> Iterator[Finding]:
    """Lead on to the HA state that an earlier request has left, as after a repeated rollback."""
    if entry := guest.views.measures.ha_state_of(guest.id):
        current = replace(entry, status=guest.status, lock=guest.entry.lock)  # the published status lags
        ha = guest.facts.ha_facts
        yield describe_unrestored(current, guest.views, ha.scheduler, takes_commands=ha.accepts_commands)


def _leftovers(guest: Selected) -> Iterator[Finding]:
    yield from (replace(finding, level=Severity.WARNING, blocks=False) for finding in check_lock(guest))
    if guest.facts.approved_guest.is_taken_over:
        return
    is_down = guest.status == STOPPED and guest.facts.approved_guest.status != STOPPED
    if guest.is_ha:
        yield offer(Finding(Severity.WARNING, HA_MAY_ACT.format(guest=guest.label)), "ha status")
    elif is_down and not guest.entry.lock:
        yield offer(Finding(Severity.WARNING, DOWN.format(guest=guest.label)), guest.command("start"))


UNKNOWN = Text("Cannot read the status of {guest} on {node}")
CURRENT_STATE = Text("{guest} is on {node} with status {status}")
_STATES = {STOPPED: Text("{guest} is stopped on {node}"), RUNNING: Text("{guest} is running on {node}")}
HA_DISAGREES = Text("{guest} is stopped on {node}, but HA has not recorded it as stopped")
HA_MAY_ACT = Text(
    "HA manages {guest} and may still act on it", code="guest.ha-may-act", traits=FindingTrait.SHOWN_TO_DELEGATES
)
DOWN = Text(
    "{guest} was running before the request and is now stopped",
    code="guest.down",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
