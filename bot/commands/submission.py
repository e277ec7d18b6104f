"""From a proposal to a request that people are asked to approve. Pure."""

from __future__ import annotations

from dataclasses import dataclass, replace

from bot.approvals.messages import InboundCommand
from bot.approvals.repository import request_event
from bot.approvals.request import Request, State, StepRun
from bot.commands.result import Proposal
from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.identity import User
from bot.core.plan import hash_plan
from bot.core.units import SECOND_US


@dataclass(frozen=True)
class Submission:
    """A new request, and where its cards are put up: channels, and people to whom one goes directly."""

    request: Request
    places: tuple[str, ...]


def build_request(proposal: Proposal, asked: InboundCommand, who: User, id_: str, channel: str, at_us: int) -> Request:
    """*id_*: `[a-z0-9-]`, for it names units on nodes. *channel*: where its card is shown."""
    text = proposal.plan.text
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
        demand=proposal.demand,
        created_us=at_us,
        approve_by_us=at_us + proposal.demand.approve_within_s * SECOND_US,
        reason=proposal.reason,
        ticket=proposal.ticket,
        steps=tuple(StepRun(number) for number in range(len(proposal.plan.steps))),
    )


def creation_event(request: Request) -> Event:
    """What the ledger says of a new request: all that people are shown, in the bytes that they approve."""
    detail: dict[str, Json] = {
        "plan": request.plan_text,
        "name": request.name,
        "channel": request.channel,
        "created_us": request.created_us,
        "demand": request.demand.text,
        "person": request.person,
        "reason": request.reason,
        "ticket": request.ticket,
        "approve_by_us": request.approve_by_us,
    }
    return request_event(request, EventType.REQUEST_CREATED, str(request.requester), State.PENDING, **detail)
