"""Which changes an earlier message may still offer. A card's next steps lapse by the same rules, in `approvals.offers`."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from bot.approvals.next_steps import NextStep
from bot.approvals.offers import OFFER_US, after_later_run, without_old_offers
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.commands.plans.parsed_commands import reduce_command
from bot.commands.syntax.parser import parse
from bot.core.action import Action
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan

_ENDED = frozenset(State) - OPEN


@dataclass(frozen=True)
class LapsedOffers:
    """Compares an offer with the runs that have ended since it was made."""

    requests: RequestRepository
    actions: Mapping[str, Action]

    def list_changes(self, request: Request, lines: Iterable[str]) -> tuple[NextStep, ...]:
        """Return the changes among the commands of a message about the request. A read never lapses."""
        steps = []
        for line in lines:
            try:
                command = parse(line, self.actions)
            except UserError:  # it opens a form, which shows the present state
                continue
            if command.subcommand.change and not command.dry_run:
                steps.append(NextStep(line, None, reduce_command(command, request.cluster, request.plan.preconditions)))
        return tuple(steps)

    def follow(self, request: Request, offered: tuple[NextStep, ...], since_us: int) -> Request:
        """Return the request with those of the changes that still apply as its next steps, and with what overtook it."""
        followed = replace(request, next_steps=offered, overtaken_by="")
        for later in _ran_since(self._list_ended(request.cluster), since_us):
            if later.id != request.id:
                followed = after_later_run(followed, later)
        return followed

    def check_force(self, plan: Plan, shown_us: int, now_us: int) -> Text | None:
        """Refuse to cut a guest's power from an outdated message. No check can tell that a VM no longer hangs."""
        command = plan.command
        if command is None or not command.guests or "force" not in command.arguments:
            return None
        ended = self._list_ended(plan.cluster)
        for request in ended:  # a card is older than its own offer
            if any(step.repeats(plan) for step in without_old_offers(request, now_us).next_steps):
                return None
        for later in _ran_since(ended, shown_us):
            changes_state = later.state is State.SUCCEEDED and not later.plan.guest_effect.keeps_state
            if changes_state and not later.plan.effects.guests.isdisjoint(command.guests):
                return _CHANGED_SINCE.format(id=later.id)
        return _TOO_OLD if now_us - shown_us >= OFFER_US else None

    def _list_ended(self, cluster: str) -> list[Request]:
        return self.requests.find(_ENDED, cluster=cluster, with_children=False)


def _ran_since(ended: Iterable[Request], since_us: int) -> list[Request]:
    runs = [request for request in ended if request.may_have_begun and (request.ended_us or 0) > since_us]
    return sorted(runs, key=lambda request: request.ended_us or 0)


_CHANGED_SINCE = Text(
    "This button is outdated: request {id} has changed the guest since. Nothing was requested. "
    "If the guest still hangs, type the command.",
    code="request.button-overtaken",
)
_TOO_OLD = Text(
    "This button is more than a day old. Nothing was requested. If the guest still hangs, type the command.",
    code="request.button-too-old",
)
