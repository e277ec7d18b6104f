"""`guests dismiss`: say that stopped or paused guests are meant to be off. `bot.services.task_dismissals` stores that."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from bot.actions.guests import facts as listing
from bot.actions.guests.details import describe_state, name_guest
from bot.cluster.health.guests.abandoned import list_awaited
from bot.cluster.health.guests.should_resume import list_paused
from bot.cluster.health.guests.should_run import IdleGuest, list_candidates
from bot.core.action import Finding, FollowupReads, NodeUnreachableError, Report, Severity, Subcommand
from bot.core.guest_selector import GuestList, resolve_guest
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import NodeName, truncate


@dataclass(frozen=True)
class _Args:
    guest: GuestList
    reason: str | None = field(default=None, kw_only=True)


def followup_reads(_args: _Args, facts: listing.Facts) -> FollowupReads:
    return listing.followup_reads(listing.GuestsArgs(), facts)


def select_guests(args: _Args, facts: listing.Facts) -> tuple[list[IdleGuest], list[Text]]:
    """Return the guests that can be dismissed, and why the others cannot. Raise `UserError` if there is none."""
    sources = [source for source in facts.sources if facts.has_list(source)]
    if not sources:
        errors = (*facts.members.errors.values(), *facts.base.metrics.errors.values())
        raise NodeUnreachableError(_NO_LIST.format(why=next(iter(errors), "")))
    everyone = [guest for source in sources for guest in facts.guests_of(source)]
    candidates: list[IdleGuest] = [
        *list_candidates(facts.health, facts.exits, facts.kernel_logs),
        *list_paused(facts.health, facts.exits, facts.index, facts.failures.history),
    ]
    down = {(guest.node, guest.vmid): guest for guest in candidates if guest.should_run}
    # Standalone hosts can share a VMID, so look among the guests with a warning first.
    warned = {place for place, guest in down.items() if not guest.dismissal}
    everyone.sort(key=lambda guest: (guest.node, guest.id) not in warned)

    # A guest that was given up is in no list.
    awaited = {str(guest.vmid): guest for guest in list_awaited(facts.health, facts.exits)}
    selected: list[IdleGuest] = [guest for vmid, guest in awaited.items() if vmid in args.guest.selectors]
    selectors = [selector for selector in args.guest.selectors if selector not in awaited]
    skipped = []
    for guest in dict.fromkeys(resolve_guest(selector, everyone) for selector in selectors):
        node = NodeName(guest.node)
        if (node, guest.id) in down:
            selected.append(down[node, guest.id])
        elif guest.lock:
            skipped.append(_LOCKED.format(guest=name_guest(guest), lock=truncate(guest.lock)))
        elif node in facts.exits.errors:
            skipped.append(_NOT_READ.format(guest=name_guest(guest), node=node, why=facts.exits.errors[node]))
        else:
            skipped.append(_NO_WARNING.format(guest=name_guest(guest), state=describe_state(guest, facts)))
    if not selected:
        raise UserError(join_texts(skipped, "\n"))
    return selected, skipped


def report_dismissal(guests: Sequence[IdleGuest], skipped: Sequence[Text], note: Text) -> Report:
    labels = ", ".join(guest.label for guest in guests)
    return Report(
        Severity.NOTE,
        _DISMISSED.format(guests=labels, n=len(guests), note=note),
        findings=tuple(Finding(Severity.NOTE, why) for why in skipped),
        next=(_UNTIL_IT_RUNS.format(n=len(guests)),),
        data={"dismissed": [guest.vmid for guest in guests]},
    )


def _refuse(_args: _Args, _facts: listing.Facts, _after: listing.Facts) -> Report:
    """Where there is a database, the service answers instead."""
    raise UserError(_NO_DATABASE)


_DISMISSED = Text("{guests} {n:is|are} meant to be off. {note}")
_UNTIL_IT_RUNS = Text(
    "The dismissal ends when {n:the|a} guest next runs. A boot still starts {n:it|them}, unless you turn off “Start at boot”"
)
_LOCKED = Text("{guest} is locked ({lock}). Try again when that task has ended", code="guest.dismissal-locked")
_NO_WARNING = Text(
    "{guest} is not reported as down, so there is nothing to dismiss. State: {state}",
    code="guest.nothing-to-dismiss",
)
_NOT_READ = Text("{guest} was not dismissed, because {node} was not read: {why}", code="guest.not-dismissed")
_NO_LIST = Text("No node listed its guests: {why}")
_NO_DATABASE = Text("A dismissal needs the bot's database")

SUBCOMMAND = Subcommand(
    name="dismiss",
    summary=Text("Say that a stopped guest is meant to be off"),
    form_title=Text("Dismiss a stopped guest"),
    args=_Args,
    facts=listing.Facts,
    followup_reads=followup_reads,
    report=_refuse,
)
