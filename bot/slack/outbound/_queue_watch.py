"""Find the cards whose place in the queue has changed, although their own request has not."""

from __future__ import annotations

from dataclasses import dataclass, field

from bot.approvals.queue import Turn
from bot.approvals.repository import Card, RequestRepository
from bot.approvals.request import Request
from bot.core.units import SECOND_US
from bot.services.waits.status import can_queue, forecast_turn

_INTERVAL_US = 2 * SECOND_US
_FORGET_US = 180 * SECOND_US  # a waiting card is rendered every minute, so another replica has taken over


@dataclass(frozen=True)
class _Shown:
    card: Card
    request: Request
    turn: Turn
    at_us: int


@dataclass
class QueueWatch:
    """Remembers the turn that each waiting card shows. One read of the queue checks them all."""

    requests: RequestRepository
    _shown: dict[tuple[str, str], _Shown] = field(default_factory=dict)
    _checked_us: int = 0

    def read_turn(self, request: Request) -> Turn | None:
        if not can_queue(request):
            return None
        return forecast_turn(self.requests.line(), request, self.requests.clock_us())

    def remember(self, card: Card, request: Request, turn: Turn | None, now_us: int) -> None:
        if turn is None:
            self._shown.pop((card.request_id, card.place), None)
        else:
            self._shown[card.request_id, card.place] = _Shown(card, request, turn, now_us)

    def take_outdated(self, now_us: int) -> list[Card]:
        """Return the cards to render again, and forget them until they have been."""
        if not self._shown or abs(now_us - self._checked_us) < _INTERVAL_US:
            return []
        self._checked_us = now_us
        line = self.requests.line()
        at_us = self.requests.clock_us()
        outdated = []
        for key, shown in [*self._shown.items()]:
            age_us = now_us - shown.at_us
            if age_us >= _INTERVAL_US and forecast_turn(line, shown.request, at_us) != shown.turn:
                outdated.append(self._shown.pop(key).card)
            elif age_us >= _FORGET_US:
                del self._shown[key]
        return outdated
