"""The reply to a requester who cannot see the new card from where they are, or whose change is already requested."""

from bot.approvals.request import Request, State
from bot.approvals.waiting import waits_for_requester
from bot.commands.rollout.status import label_state
from bot.core.action import Severity
from bot.core.i18n import Language, Text
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.request_card import REVIEW
from bot.slack.views.request_summary import request_button


def render_submitted(request: Request, announcement: Text, language: Language) -> list[Block]:
    """Say where the card is. A requester who confirms alone can do so from this reply."""
    if not waits_for_requester(request):
        lead = block_kit.headline(Severity.NOTE, announcement, language)
        return [*lead, *_render_place(request, language), *_render_card_button(request, language)]
    headline = _TO_CONFIRM.format(id=request.id, words=request.plan.summary)
    button = request_button(request, "form/approve", _REVIEW.render(language), "primary")
    return [
        *block_kit.headline(Severity.NOTE, headline, language),
        *_render_place(request, language),
        Block({"type": "actions", "elements": [button]}, ""),
    ]


def render_duplicate(request: Request, language: Language) -> list[Block]:
    """Name the open request, with a button for its card and one for its form."""
    _icon, state = label_state(request)
    status = _INSTEAD.format(id=request.id, name=request.name, state=state)
    blocks = [
        *block_kit.headline(Severity.NOTE, _ALREADY.format(words=request.plan.summary), language),
        *block_kit.paragraph(status.render(language)),
        *_render_place(request, language),
    ]
    if request.state is State.PENDING:
        label = _REVIEW if waits_for_requester(request) else REVIEW
        button = request_button(request, "form/approve", label.render(language), "primary")
        blocks.append(Block({"type": "actions", "elements": [button]}, ""))
    return [*blocks, *_render_card_button(request, language)]


def _render_card_button(request: Request, language: Language) -> list[Block]:
    return block_kit.command_button(f"requests {request.id}", "", language, _SHOW_CARD)


def _render_place(request: Request, language: Language) -> list[Block]:
    if request.channel == request.requester.user or request.channel.startswith("D"):
        return block_kit.paragraph(_IN_DIRECT_MESSAGES.render(language))
    words = block_kit.LABEL.format(label=_IN_CHANNEL).render(language)
    link: block_kit.Object = {"type": "channel", "channel_id": request.channel}
    return [block_kit.rich({"type": "text", "text": words}, link, text=f"{words}{request.channel}")]


_TO_CONFIRM = Text("Request {id} needs your confirmation: {words}")
_REVIEW = Text("Review and confirm")
_IN_DIRECT_MESSAGES = Text("Its card is in your direct messages with the bot.")
_ALREADY = Text("Already requested: {words}")
_INSTEAD = Text("Request {id} by {name}: {state}. No new request was created.")
_SHOW_CARD = Text("Show its card")
_IN_CHANNEL = Text("Follow it on its card")
