"""Messages that explain why a card, or its plan file, is missing."""

from __future__ import annotations

from bot.approvals.messages import OutboundMessage
from bot.approvals.request import Request
from bot.core.i18n import Language, Text
from bot.services.requests_command import PERSON
from bot.slack.api.errors import SHARED, PermanentError, RetryableError


def not_posted(
    request: Request, place: str, error: RetryableError | PermanentError, language: Language, at_us: int
) -> OutboundMessage:
    """Tell the requester: in the request's channel where that is possible, otherwise in a direct message."""
    user, why = request.requester.user, str(error)
    if isinstance(error, RetryableError):
        fix = RETRYING
    elif PERSON.fullmatch(place):
        fix = OPEN_IT
    else:
        fix = ALLOW_POSTS if why.startswith("restricted_action") else FIXES.get(why, OPEN_IT)
    link = f"<@{place}>" if PERSON.fullmatch(place) else f"<#{place}>"
    text = NOT_POSTED.format(id=request.id, place=link, why=IS_SHARED if why == SHARED else why, fix=fix).render(
        language
    )
    if why == SHARED:
        return OutboundMessage("message", user, {"text": text}, at_us)
    return OutboundMessage("ephemeral", f"{request.channel}/{user}", {"text": text}, at_us)


NOT_POSTED = Text("The card of request {id} could not be sent to {place} ({why}). {fix}")
IS_SHARED = Text("shared with another organisation")
RETRYING = Text("The bot retries until Slack accepts it")
OPEN_IT = Text("Approvers can find the request in the bot's Home tab")
INVITE = Text("Add the bot to that channel with /invite, and the card will follow")
UNARCHIVE = Text("Unarchive the channel, and the card will follow")
ALLOW_POSTS = Text("Ask a Slack admin to let the bot post there, and the card will follow")
FIXES = {"not_in_channel": INVITE, "channel_not_found": INVITE, "is_archived": UNARCHIVE}
