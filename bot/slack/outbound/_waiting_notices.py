"""Messages between a requester and the approvers: reminders, and the reason for a denial."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from bot.approvals._waiting import waits_for_others
from bot.approvals.messages import CARD_LINK_KEY, OutboundMessage
from bot.approvals.request import Request, Verdict
from bot.core.action import Finding, Json, Severity
from bot.core.i18n import Language, Text
from bot.services.requests_command import PERSON
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.request_card import REVIEW
from bot.slack.views.request_summary import request_button


@dataclass(frozen=True)
class WaitingNotices:
    """Builds the messages about one request. `thread` is the outbox address of its card's thread."""

    request: Request
    thread: str
    at_us: int
    language: Language
    language_of: Callable[[str], Language]

    def remind(self, text: Text, places: Sequence[str], *, is_urgent: bool) -> tuple[OutboundMessage, ...]:
        """Remind the thread, and each user among `places` who has yet to approve."""
        request = self.request
        excluded = {request.channel, *(vote.account.user for vote in request.votes_for(Verdict.APPROVE))}
        if waits_for_others(request):
            excluded.add(request.requester.user)
        else:
            places = [*places, request.requester.user]
        users = [place for place in dict.fromkeys(places) if PERSON.fullmatch(place) and place not in excluded]
        reply = block_kit.build_message(self.thread, self._reminder(text, self.language), self.at_us)
        if is_urgent and not users:  # a thread reply alone reaches no approver
            reply = replace(reply, payload={**reply.payload, "reply_broadcast": True})
        direct = [self._direct_message(user, self._reminder(text, self.language_of(user))) for user in users]
        return (reply, *direct)

    def explain(self) -> tuple[OutboundMessage, ...]:
        """Send the requester a reason that was given after the denial. A shell user has only the thread."""
        request = self.request
        user = request.requester.user
        notice = Finding(Severity.NOTE, _EXPLAINED.format(words=request.plan.summary, id=request.id, why=request.why))
        if PERSON.fullmatch(user):
            return (self._direct_message(user, block_kit.finding(notice, self.language_of(user))),)
        return (block_kit.build_message(self.thread, block_kit.finding(notice, self.language), self.at_us),)

    def _reminder(self, text: Text, language: Language) -> list[Block]:
        """Render a reminder. Its button also works for an approver who cannot open the card's channel."""
        request = self.request
        origin = filter(None, (_REQUESTED_BY.format(requester=request.name).render(language), request.cluster))
        button = request_button(request, "form/approve", REVIEW.render(language), "primary")
        return [
            *block_kit.finding(Finding(Severity.WARNING, text), language),
            block_kit.context(" · ".join(origin)),
            Block({"type": "actions", "elements": [button]}, ""),
        ]

    def _direct_message(self, user: str, blocks: list[Block]) -> OutboundMessage:
        message = block_kit.build_message(user, blocks, self.at_us)
        label = _OPEN_CARD.render(self.language_of(user))
        link: Json = {"request": self.request.id, "channel": self.request.channel, "label": label}
        return replace(message, payload={**message.payload, CARD_LINK_KEY: link})


_REQUESTED_BY = Text("Requested by {requester}")
_OPEN_CARD = Text("Open the card and its thread")
_EXPLAINED = Text("{words} ({id}). {why}", code="request.denial-explained")
