"""Which changes an earlier message may still offer. A card's next steps lapse by the same rules, in `approvals.offers`."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.approvals.next_steps import NextStep
from bot.approvals.offers import OFFER_US, after_later_run, has_thawed, repeat_end_us, without_old_offers
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.cluster.task_records.attribution import POWER_OPERATIONS
from bot.commands.plans.parsed_commands import reduce_command
from bot.commands.syntax.parser import parse
from bot.core.action import Action
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan
from bot.core.units import SECOND_US
from bot.ledger.outside import OutsideRecord, OutsideTask, read_outside

_ENDED = frozenset(State) - OPEN
_EFFECTIVE_OUTCOMES = frozenset({"succeeded", "requested"})  # HA carries out what is requested of it


@dataclass(frozen=True)
class LapsedOffers:
    """Compares an offer with the runs that have ended since it was made, and with the changes outside the bot."""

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
        standing = []
        for step in followed.next_steps:
            if not self._was_powered_outside(request.cluster, _list_guests(step), since_us):
                standing.append(step)
        return replace(followed, next_steps=tuple(standing))

    def check_force(self, plan: Plan, shown_us: int, now_us: int) -> Text | None:
        """Refuse to cut a guest's power from an outdated message. No check can tell that a VM no longer hangs."""
        command = plan.command
        if command is None or not command.forces_guests:
            return None
        ended = self._list_ended(plan.cluster)
        for request in ended:  # a card is older than its own offer
            if any(step.repeats(plan) for step in without_old_offers(request, now_us).next_steps):
                shown_us = max(shown_us, request.ended_us or 0)
        for later in _ran_since(ended, shown_us):
            changes_state = later.state is State.SUCCEEDED and not later.plan.guest_effect.keeps_state
            if (changes_state or has_thawed(later)) and not later.plan.effects.guests.isdisjoint(command.guests):
                return _CHANGED_SINCE.format(id=later.id)
        if now_us - shown_us >= OFFER_US:
            return _TOO_OLD
        return _CHANGED_OUTSIDE if self._was_powered_outside(plan.cluster, command.guests, shown_us) else None

    def may_repeat(self, request: Request, now_us: int) -> bool:
        """Return whether Request again is still offered. Only that of a forced stop or reset lapses."""
        end_us = repeat_end_us(request)
        return end_us is None or (now_us < end_us and not self.check_force(request.plan, request.created_us, now_us))

    def _was_powered_outside(self, cluster: str, vmids: Iterable[int], since_us: int) -> bool:
        for vmid in vmids:
            details = self.requests.find_outside_tasks(cluster, vmid, since_us)
            if vmid in _list_powered((read_outside(OutsideTask.KIND, detail) for detail in details), since_us):
                return True
        return False

    def _list_ended(self, cluster: str) -> list[Request]:
        return self.requests.find(_ENDED, cluster=cluster, with_children=False)


def withdraw_outdated_offers(requests: RequestRepository, cluster: str, records: Sequence[OutsideRecord]) -> None:
    """Take a guest's changes off the cards from before it was started, stopped or reset outside the bot."""

    def revise(request: Request) -> Request:
        powered = _list_powered(records, request.ended_us or 0)
        standing = (step for step in request.next_steps if powered.isdisjoint(_list_guests(step)))
        return replace(request, next_steps=tuple(standing))

    if _list_powered(records, 0):
        requests.revise_offers(cluster, revise)


def _list_powered(records: Iterable[OutsideRecord | None], since_us: int) -> set[int]:
    """Return the guests that were started, stopped or reset since then."""
    vmids: set[int] = set()
    for record in records:
        if not isinstance(record, OutsideTask) or record.at_s * SECOND_US < since_us:
            continue
        if record.operation in POWER_OPERATIONS and record.outcome in _EFFECTIVE_OUTCOMES:
            vmids.update(record.guests)
    return vmids


def _list_guests(step: NextStep) -> frozenset[int]:
    """Return the guests of a `guest` command, all of which are changes."""
    return step.parsed.guests if step.parsed and step.parsed.action == "guest" else frozenset()


def _ran_since(ended: Iterable[Request], since_us: int) -> list[Request]:
    runs = [request for request in ended if request.may_have_begun and (request.ended_us or 0) > since_us]
    return sorted(runs, key=lambda request: request.ended_us or 0)


_CHANGED_SINCE = Text(
    "This button is outdated: request {id} has changed the guest since. Nothing was requested. "
    "If the guest still hangs, type the command.",
    code="request.button-overtaken",
)
_CHANGED_OUTSIDE = Text(
    "This button is outdated: the guest has since been started, stopped or reset in Proxmox VE. Nothing was "
    "requested. If the guest still hangs, type the command.",
    code="request.button-changed-outside",
)
_TOO_OLD = Text(
    "This button is more than a day old. Nothing was requested. If the guest still hangs, type the command.",
    code="request.button-too-old",
)
