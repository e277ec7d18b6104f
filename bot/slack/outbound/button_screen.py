"""Apply the `ButtonGate` to a message that nobody asked for: a result, a reminder, a post or an alert.

These are built in a transaction, where no user can be looked up. So their buttons are decided when they are sent.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace

from bot.approvals.messages import CARD_LINK_KEY, FOLLOW_KEY, OutboundMessage
from bot.approvals.offers import OFFER_US
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request
from bot.core.action import Json
from bot.core.i18n import Language, UserError
from bot.core.units import HOUR_US
from bot.services.buttons import ButtonGate, Buttons
from bot.services.lapsed_offers import LapsedOffers
from bot.services.requests_command import PERSON
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.pressable import keep_pressable, list_commands
from bot.slack.views.result import render_overtaken

_REPLY_OFFER_US = OFFER_US - HOUR_US  # the outbox, which has the reply's content, keeps it for a day


@dataclass(frozen=True)
class ScreenedMessage:
    """A message as it is to be shown now.

    Attributes:
        has_lapsed: Whether it has lost a change that it offered at first.
        offers_end_us: When its last changes lapse at the latest. None if it offers none.
    """

    payload: Mapping[str, Json]
    has_lapsed: bool = False
    offers_end_us: int | None = None


@dataclass(frozen=True)
class ButtonScreen:
    """Its methods block, on the database and on the lookup of a direct message's reader."""

    buttons: Buttons
    requests: RequestRepository
    now_us: Callable[[], int]
    language: Language = "en"

    def apply(self, message: OutboundMessage) -> OutboundMessage:
        return replace(message, payload=self.screen(message).payload)

    def apply_shared(self, payload: Object) -> Object:
        """Screen a channel's message that is about no request."""
        gate = self.buttons.gate(None, self.now_us())
        return _with_blocks(payload, keep_pressable(_read_blocks(payload), gate))

    def screen(self, message: OutboundMessage) -> ScreenedMessage:
        blocks = _read_blocks(message.payload)
        lines = list_commands(blocks)
        if not lines:
            return ScreenedMessage(message.payload)
        request = self._find_request(message)
        gate = self._build_gate(message, request)
        followed = message.payload.get(FOLLOW_KEY)
        since_us = followed.get("since_us") if isinstance(followed, dict) else None
        if request is None or not isinstance(since_us, int):
            return ScreenedMessage(_with_blocks(message.payload, keep_pressable(blocks, gate)))

        offers = LapsedOffers(self.requests, self.buttons.workflow.actions)
        offered = offers.list_changes(request, lines)
        current = offers.follow(request, offered, since_us) if offered else replace(request, next_steps=())
        end_us = since_us + _REPLY_OFFER_US
        standing = current.next_steps if self.now_us() < end_us else ()
        lapsed = frozenset(step.command for step in offered if step not in standing)
        blocks = keep_pressable(blocks, replace(gate, lapsed=lapsed))
        if lapsed:
            blocks = [*render_overtaken(current, gate.reader.language if gate.reader else self.language), *blocks]
        return ScreenedMessage(_with_blocks(message.payload, blocks), bool(lapsed), end_us if standing else None)

    def _find_request(self, message: OutboundMessage) -> Request | None:
        for key in (FOLLOW_KEY, CARD_LINK_KEY):
            if isinstance(subject := message.payload.get(key), dict):
                with suppress(UserError):  # the message matters more than its buttons
                    return self.requests.get(str(subject["request"]))
        return None

    def _build_gate(self, message: OutboundMessage, request: Request | None) -> ButtonGate:
        if request is None:
            return self.buttons.gate(None, self.now_us())
        reader = replace(request.requester, user=message.to) if PERSON.fullmatch(message.to) else None
        return self.buttons.gate_for_account(reader, self.now_us()).about(request)


def _read_blocks(payload: Mapping[str, Json]) -> list[Block]:
    blocks = payload.get("blocks")
    return [Block(block, "") for block in blocks if isinstance(block, dict)] if isinstance(blocks, list) else []


def _with_blocks(payload: Mapping[str, Json], blocks: list[Block]) -> Object:
    return {**payload, "blocks": [part.block for part in blocks]} if blocks else {**payload}
