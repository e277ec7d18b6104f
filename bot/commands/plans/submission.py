"""Turn a proposal into a pending request."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from bot.approvals.messages import InboundCommand
from bot.approvals.repository import request_event
from bot.approvals.request import Request, State, StepRun
from bot.commands.result import Proposal
from bot.core.action import Json
from bot.core.errors import BotError
from bot.core.events import Event, EventType
from bot.core.identity import User
from bot.core.plan import hash_plan
from bot.core.units import SECOND_US


class DuplicateRequestError(BotError):
    """An identical request was stored while the new one was being planned."""

    def __init__(self, request: Request) -> None:
        super().__init__(request.id)
        self.request = request


class UniquenessCheck(Protocol):
    """A comparison of a new request with the open ones, which does no I/O."""

    @property
    def open_requests(self) -> Sequence[Request]:
        """The requests that have been compared already."""

    def list_identical(self) -> list[Request]:
        """Return those of them that ask for the same change."""

    def require_unique(self, stored_since: Sequence[Request]) -> None:
        """Raise `DuplicateRequestError` if one of these further requests makes the new one needless."""


@dataclass(frozen=True)
class Submission:
    """A new request and the channels and users (`places`) that receive its card.

    The transaction that stores it repeats the check for `duplicates`, because another may have been stored meanwhile.
    """

    request: Request
    places: tuple[str, ...]
    duplicates: UniquenessCheck | None = None


def build_request(proposal: Proposal, asked: InboundCommand, who: User, id_: str, channel: str, at_us: int) -> Request:
    """Build a request whose card goes to `channel`. `id_` must match `[a-z0-9-]+`: it names systemd units."""
    text, scope = proposal.plan.text, proposal.plan.scope
    approve_by_us = at_us + proposal.requirements.approve_within_s * SECOND_US
    return Request(
        id=id_,
        state=State.PENDING,
        version=1,
        cluster=proposal.plan.cluster,
        requester=replace(asked.account, team=who.account.team),
        person=who.person,
        name=who.name,
        channel=channel,
        plan_text=text,
        plan_hash=hash_plan(text),
        requirements=proposal.requirements,
        created_us=at_us,
        approve_by_us=min(approve_by_us, scope.until_us) if scope else approve_by_us,
        reason=proposal.reason,
        ticket=proposal.ticket,
        steps=tuple(StepRun(number) for number in range(len(proposal.plan.steps))),
    )


def creation_event(request: Request) -> Event:
    """Build the ledger event for a new request, with the exact plan text that approvers vote on."""
    detail: dict[str, Json] = {
        "plan": request.plan_text,
        "name": request.name,
        "channel": request.channel,
        "created_us": request.created_us,
        "demand": request.requirements.text,
        "person": request.person,
        "reason": request.reason,
        "ticket": request.ticket,
        "approve_by_us": request.approve_by_us,
    }
    return request_event(request, EventType.REQUEST_CREATED, str(request.requester), State.PENDING, **detail)
