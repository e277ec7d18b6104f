"""Account in a result for the emergencies that have come after the change, such as a forced stop of its guest."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any

from bot.actions.guest.facts import Args, Facts, Selected, select
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.actions.guest.side_effects import is_done
from bot.cluster.changes.approved_guests import ApprovedGuest, Emergency, EmergencyType
from bot.core.action import AnySubcommand, Finding, Report, Severity
from bot.core.delegate_findings import for_delegates
from bot.core.i18n import Text
from bot.core.wording.guest_label import guest_label


def with_emergencies(subcommand: AnySubcommand) -> AnySubcommand:
    """Extend both reports of a subcommand for one guest."""
    change = subcommand.change
    if change is None or change.failure_report is None:
        raise TypeError("only a change with a failure report can be followed by an emergency")
    failure_report = _extend(change.failure_report)
    return replace(subcommand, report=_extend(subcommand.report), change=replace(change, failure_report=failure_report))


def _extend(report: Callable[..., Report]) -> Callable[..., Report]:
    def call(args: Args, before: Facts, after: Facts, *others: Any) -> Report:
        return account_for(report(args, before, after, *others), select(args, after))

    return call


def account_for(result: Report, guest: Selected) -> Report:
    """Name the emergencies. If one explains why a guest is not as its steps left it, count the guest as done."""
    approved = guest.facts.approved_guest
    notes = tuple(name_emergencies([approved]))
    if not notes:
        return result
    is_explained = any(_explains(emergency, guest) for emergency in approved.emergencies)
    if approved.is_finished and is_explained and not is_done(result):
        headline = _FINISHED.format(guest=guest.label)
        return Report(Severity.GOOD, headline, findings=notes, data=result.data, is_final=True)
    return replace(result, findings=(*result.findings, *notes), is_final=result.is_final or is_done(result))


def name_emergencies(guests: Iterable[ApprovedGuest]) -> Iterator[Finding]:
    for guest in guests:
        for emergency in guest.emergencies:
            label = guest_label(emergency.vmid, guest.name if emergency.vmid == guest.vmid else "")
            text = _HAS_ACTED if emergency.has_acted else _WILL_ACT
            yield Finding(Severity.NOTE, text.format(id=emergency.request, line=emergency.line, guest=label))


def _explains(emergency: Emergency, guest: Selected) -> bool:
    """Return whether it accounts for the guest's state. A forced stop moves no guest, and a reset stops none."""
    if not emergency.has_acted:
        return False
    if emergency.type in {EmergencyType.RECOVERY, EmergencyType.POWER_CUT}:
        return True
    approved = guest.facts.approved_guest
    if guest.node != (approved.target or approved.node) or emergency.type == EmergencyType.RESET:
        return False
    return guest.status == (STOPPED if emergency.vmid == guest.id else RUNNING)


_FINISHED = Text("The steps for {guest} succeeded before a later request took over")
_HAS_ACTED = for_delegates(
    Text("Guest {guest} was then affected by request {id}: `{line}`", code="guest.later-emergency"),
    Text("A later request has taken over"),
)
_WILL_ACT = for_delegates(
    Text("Guest {guest} is left to request {id}: `{line}`", code="guest.left-to-emergency"),
    Text("A later request has taken over"),
)
