"""The one message of an incident: what went wrong, what of it is over, and where to read more."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.action import Finding, Level
from bot.attached import Turn
from bot.incident import Incident, Line, rank
from bot.sight import MARGIN
from bot.slack import parts
from bot.slack.notification import shorten
from bot.slack.outcomes import BAD_BLOCKS
from bot.slack.parts import Object, Part
from bot.slack.trouble import trouble
from bot.text import Language, Refused, Text
from bot.units import SECOND_US

LINES_MAX = 20
DELETED = "message_not_found"


@dataclass(frozen=True)
class Bulletins:
    """Called from a thread of its own. *require_ours*: raises where another organisation reads the channel."""

    client: WebClient
    require_ours: Callable[[str], None]
    language: Language = "en"

    def tell(self, channel: str, cluster: str, incident: Incident) -> str:
        """The ts of its message. A crash right after Slack's answer brings a second one, which is then kept up to date."""
        self.require_ours(channel)
        message = {"channel": channel, **drawn(cluster, incident, self.language)}
        try:
            try:
                return self._send(message, incident.ts)
            except SlackApiError as error:
                if trouble(error).reason not in BAD_BLOCKS:
                    raise
                return self._send({**message, "blocks": []}, incident.ts)
        except (SlackApiError, SlackClientError, OSError) as error:
            reason = trouble(error).reason
            if reason != DELETED:
                raise Refused(NOT_TOLD.fill(channel=channel, reason=reason)) from error
        return incident.ts

    def _send(self, message: Object, ts: str) -> str:
        if not ts:
            return str(self.client.api_call("chat.postMessage", json=message)["ts"])
        self.client.api_call("chat.update", json={**message, "ts": ts})
        return ts


def drawn(cluster: str, incident: Incident, language: Language) -> Object:
    """The message's text and blocks. Pure."""
    lines = sorted(incident.lines, key=_order)
    rest = lines[1:] if incident.over_us is None else lines  # the first is the headline
    shown = parts.packed([*_told(rest, language), *parts.pairs(((NOW, incident.verdict),), language)])
    more = (Turn(DIAGNOSE, f"diagnose --cluster {cluster}"),) if incident.over_us is None else ()
    drawn = [*_head(cluster, incident, lines[0], language), *shown, *parts.turns(more, language)]
    text = parts.escape("\n".join(part.text for part in drawn))
    return {"text": shorten(text), "blocks": [part.block for part in drawn]}


def _order(line: Line) -> tuple[bool, int, bool]:
    """What is not over first, the worst before the rest, and what failed before the margin that went with it."""
    return line.over_us is not None, rank(line.trouble.level), line.trouble.about == MARGIN


def _head(cluster: str, incident: Incident, worst: Line, language: Language) -> list[Part]:
    """What a telephone shows of it."""
    if incident.over_us is None:
        trouble = worst.trouble
        head = parts.headline(trouble.level, WRONG.fill(cluster=cluster, what=trouble.text), language)
        return [*head, *parts.steps((trouble.fix,) if trouble.fix else (), language)]
    lasted = _minutes(incident.over_us - min(line.since_us for line in incident.lines))
    return parts.headline(Level.GOOD, OVER.fill(cluster=cluster, minutes=lasted), language)


def _told(lines: list[Line], language: Language) -> list[Part]:
    found = [part for line in lines[:LINES_MAX] for part in parts.finding(_finding(line), language)]
    left_out = len(lines) - LINES_MAX
    return [*found, *(parts.title(MORE.fill(count=left_out), language) if left_out > 0 else [])]


def _finding(line: Line) -> Finding:
    trouble = line.trouble
    if line.over_us is None:
        return Finding(trouble.level, trouble.text.with_code("watch.ongoing"), trouble.fix)
    return Finding(Level.GOOD, NO_LONGER.fill(what=trouble.text, minutes=_minutes(line.over_us - line.since_us)))


def _minutes(us: int) -> int:
    return max(1, round(us / (60 * SECOND_US)))


DIAGNOSE = Text(en="Diagnose", fr="Diagnostiquer")
WRONG = Text(en="{cluster}: {what}", fr="{cluster} : {what}")
OVER = Text(en="{cluster}: well again after {minutes} min", fr="{cluster} : rétabli après {minutes} min")
NOW = Text(en="The cluster", fr="Le cluster")
NO_LONGER = Text(
    code="watch.resolved", en="No longer, after {minutes} min: {what}", fr="Terminé, après {minutes} min : {what}"
)
MORE = Text(en="… and {count} more", fr="… et {count} autres")
NOT_TOLD = Text(
    en="Slack does not take what the watch has to say in {channel} ({reason}): see that the bot is in that channel",
    fr="Slack n'accepte pas ce que la surveillance doit dire dans {channel} ({reason}) : voyez si le bot est dans ce canal",
)
