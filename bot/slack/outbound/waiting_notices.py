"""Messages between a requester and the approvers: reminders, and who ended a request and why."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from bot.approvals.labels import STATE_ICONS, STATE_LABELS
from bot.approvals.messages import CARD_LINK_KEY, REVISION_KEY, OutboundMessage
from bot.approvals.own_guests import is_delegated
from bot.approvals.request import Request, State, Verdict
from bot.approvals.waiting import waits_for_others
from bot.core.action import Finding, Json, Severity
from bot.core.i18n import Language, Text
from bot.services.requests_command import PERSON
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.request_card import REVIEW
from bot.slack.views.request_summary import request_button, summarize_outcome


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

    def report_decision(self) -> tuple[OutboundMessage, ...]:
        """Tell the thread who denied or cancelled the request and why, and the requester too after a denial.

        The reason usually follows the denial by seconds. Its messages then replace the first ones.
        """
        request = self.request
        user = request.requester.user
        messages = []
        if request.channel != user or request.state is not State.DENIED:
            thread = f"{request.channel}#{request.parent_id or request.id}"
            messages.append(block_kit.build_message(thread, self._decision(self.language), self.at_us))
        if request.state is State.DENIED and PERSON.fullmatch(user):
            messages.append(self._direct_message(user, self._decision(self.language_of(user))))
        subject = f"decision {request.id}"
        return tuple(replace(message, payload={**message.payload, REVISION_KEY: subject}) for message in messages)

    def _decision(self, language: Language) -> list[Block]:
        request = self.request
        why = summarize_outcome(request) or STATE_LABELS[request.state]
        text = _EXPLAINED.format(words=request.plan.summary, id=request.id, why=why)
        return block_kit.paragraph(f"{STATE_ICONS[request.state]} {text.render(language)}")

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
        return with_card_link(message, self.request, self.language_of(user), self.language)


def with_card_link(
    direct: OutboundMessage, request: Request, language: Language, channel_language: Language
) -> OutboundMessage:
    """Link a direct message to the card in the channel, or to the reader's copy if only that is in their language.

    A delegate cannot open the channel, and has a copy nearby.
    """
    if is_delegated(request.plan):
        return direct
    link: dict[str, Json] = {"request": request.id, "channel": request.channel, "label": _OPEN_CARD.render(language)}
    if language != channel_language:
        link |= {"copy": direct.to, "copy_label": _OPEN_COPY.render(language)}
    return replace(direct, payload={**direct.payload, CARD_LINK_KEY: link})


_REQUESTED_BY = Text("Requested by {requester}")
_OPEN_CARD = Text("Open the card and its thread")
_OPEN_COPY = Text("Open your copy of the card")
_EXPLAINED = Text("{words} ({id}). {why}", code="request.denial-explained")
