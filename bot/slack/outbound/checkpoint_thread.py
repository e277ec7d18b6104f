"""Post checkpoints in a thread. Unlike a message in the channel, a reply notifies only the thread's followers."""

from collections.abc import Sequence
from dataclasses import dataclass

from slack_sdk import WebClient

from bot.core.i18n import Language, Text, UserError
from bot.ledger.checkpoint import SignedCheckpoint
from bot.services.checkpoint_thread import Thread
from bot.slack.api.channel_kinds import DM_PREFIXES, SHARED_FLAGS
from bot.slack.api.errors import CALL_ERRORS, SHARED, PermanentError, RetryableError, classify_error, parse_failure
from bot.slack.outbound.fallback import send_first_accepted_sync
from bot.slack.views.block_kit import message_payload
from bot.slack.views.checkpoints import render_thread_post
from bot.slack.views.notification import with_short_text
from bot.slack.views.plain_forms import message_forms

_THREAD_ERRORS = frozenset(
    {
        "cannot_reply_to_message",
        "invalid_thread_ts",
        "message_not_found",
        "restricted_action_thread_locked",
        "thread_not_found",
    }
)


@dataclass(frozen=True)
class SlackThreadPoster:
    """Posts to the first of `places`, channels and then users, that accepts the message."""

    client: WebClient
    places: Sequence[str]
    language: Language

    def post(self, signed: SignedCheckpoint, previous: int, thread: Thread | None) -> Thread:
        refusals = []
        for place in self._preferred(thread):
            ts = thread.ts if thread and thread.place == place else ""
            try:
                self._require_internal(place)
                return self._post(signed, previous, place, ts)
            except PermanentError as error:
                refusals.append(f"{place}: {error}")
            except RetryableError as error:
                raise UserError(_UNAVAILABLE.format(why=str(error))) from error
        raise UserError(_REFUSED.format(why=", ".join(refusals)) if refusals else _NOWHERE)

    def _preferred(self, thread: Thread | None) -> list[str]:
        """Stay in the thread's channel while it is configured. Leave a direct message as soon as a channel works."""
        current = thread.place if thread and not thread.place.startswith(DM_PREFIXES) else ""
        return sorted(self.places, key=lambda place: place != current)

    def _require_internal(self, place: str) -> None:
        if place.startswith(DM_PREFIXES):
            return
        try:
            channel = self.client.conversations_info(channel=place)["channel"]
        except CALL_ERRORS as error:
            raise classify_error(error) from error
        if any(channel.get(flag) for flag in SHARED_FLAGS):
            raise PermanentError(SHARED)

    def _post(self, signed: SignedCheckpoint, previous: int, place: str, ts: str) -> Thread:
        blocks = render_thread_post(signed, previous, self.language, is_first=not ts)
        message = {**with_short_text(message_payload(blocks)), "channel": place, **({"thread_ts": ts} if ts else {})}
        try:
            answer = send_first_accepted_sync(
                message_forms(message, is_update=False),
                lambda form: self.client.api_call("chat.postMessage", json={**form}),
                is_repeated=False,
            )
        except CALL_ERRORS as error:
            if ts and parse_failure(error).reason in _THREAD_ERRORS:
                return self._post(signed, previous, place, "")
            raise classify_error(error) from error
        # Slack puts a reply to a deleted message in the channel, and then returns no thread_ts (slack-go/slack#1571).
        return Thread(place, answer["message"].get("thread_ts") or answer["ts"])


_UNAVAILABLE = Text("Cannot post the daily checkpoint to Slack ({why}). The bot keeps trying")
_REFUSED = Text("Slack refused the daily checkpoint ({why}). Invite the bot to a cluster's channel")
_NOWHERE = Text("No checkpoint can go to Slack, because the config names no channel. Add one to a cluster's channels")
