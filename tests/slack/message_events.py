"""Payloads of direct messages and mentions, after docs.slack.dev/reference/events and @slack/types."""

from itertools import count

from bot.demo.slack.people import BOT_USER, TEAM
from bot.services.clock import now_us

MENTION = f"<@{BOT_USER}>"
_numbers = count(500_000)  # the local Slack numbers its own messages from 1


def message_event(user, channel, text, **fields):
    """Build `message.im` for a direct conversation, and otherwise `app_mention`. `fields` go into the event."""
    number = next(_numbers)
    kind = {"type": "message", "channel_type": "im"} if channel.startswith("D") else {"type": "app_mention"}
    ts = f"{now_us() // 1_000_000}.{number:06d}"
    event = {**kind, "user": user, "channel": channel, "text": text, "ts": ts, "event_ts": ts, "team": TEAM, **fields}
    installation = {"enterprise_id": None, "team_id": TEAM, "user_id": BOT_USER, "is_bot": True}
    envelope = {"type": "event_callback", "team_id": TEAM, "event_id": f"Ev{number}", "is_ext_shared_channel": False}
    return {**envelope, "authorizations": [installation], "event": event}
