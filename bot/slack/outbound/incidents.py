"""The single, continuously updated message that reports a health incident."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.core.action import Finding, Severity
from bot.core.attachments import NavButton
from bot.core.i18n import Language, Text, UserError, join_texts
from bot.core.units import SECOND_US
from bot.services.monitoring.incidents import Incident, IncidentEntry, rank
from bot.services.monitoring.snapshot import MARGIN
from bot.slack.api.errors import BAD_BLOCKS, parse_failure
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.notification import shorten

LINES_MAX = 20
DEAD_NODES_MAX = 3
DELETED = "message_not_found"


@dataclass(frozen=True)
class IncidentPublisher:
    """Posts incidents from the monitor's thread. `require_ours` raises for externally shared channels."""

    client: WebClient
    require_ours: Callable[[str], None]
    language: Language = "en"

    def publish(self, channel: str, cluster: str, incident: Incident) -> str:
        """Post or update the incident's message and return its ts.

        A crash right after posting causes a second message, which then receives the updates.
        """
        self.require_ours(channel)
        message = {"channel": channel, **render_incident(cluster, incident, self.language)}
        try:
            try:
                return self._send(message, incident.ts)
            except SlackApiError as error:
                if parse_failure(error).reason not in BAD_BLOCKS:
                    raise
                return self._send({**message, "blocks": []}, incident.ts)
        except (SlackApiError, SlackClientError, OSError) as error:
            reason = parse_failure(error).reason
            if reason != DELETED:
                raise UserError(NOT_POSTED.format(channel=channel, reason=reason)) from error
        return incident.ts

    def _send(self, message: Object, ts: str) -> str:
        if not ts:
            return str(self.client.api_call("chat.postMessage", json=message)["ts"])
        self.client.api_call("chat.update", json={**message, "ts": ts})
        return ts


def render_incident(cluster: str, incident: Incident, language: Language) -> Object:
    """Return the text and blocks of an incident's message."""
    lines = sorted(incident.lines, key=_sort_key)
    impacts = [impact.text for impact in incident.impacts if impact.text] if incident.over_us is None else []
    rest = lines[1:] if incident.over_us is None and not impacts else lines  # the first is the headline
    shown = block_kit.merge_rich_text(
        [*_render_issues(rest, language), *block_kit.pairs(((CLUSTER_LABEL, incident.verdict),), language)]
    )
    more = _buttons(cluster, incident) if incident.over_us is None else ()
    blocks = [
        *(
            _render_impacts(cluster, impacts, lines[0], language)
            or _render_headline(cluster, incident, lines[0], language)
        ),
        *shown,
        *block_kit.navigation_buttons(more, language),
    ]
    text = block_kit.escape("\n".join(part.text for part in blocks))
    return {"text": shorten(text), "blocks": [part.block for part in blocks]}


def _buttons(cluster: str, incident: Incident) -> tuple[NavButton, ...]:
    """Each runs with the permissions of the user who clicks it."""
    dead = incident.impacts[:DEAD_NODES_MAX]
    commands = [
        *((IMPACT.format(node=one.node), f"impact {one.node}") for one in dead),
        *((RECOVER.format(node=one.node), f"recover {one.node}") for one in dead if one.offers_recover),
        (DIAGNOSE, "diagnose"),
    ]
    return tuple(NavButton(label, f"{line} --cluster {cluster}") for label, line in commands)


def _render_impacts(cluster: str, impacts: list[Text], worst: IncidentEntry, language: Language) -> list[Block]:
    if not impacts:
        return []
    what = join_texts(impacts[:DEAD_NODES_MAX], ". ")
    return block_kit.headline(worst.trouble.level, ONGOING.format(cluster=cluster, what=what), language)


def _sort_key(line: IncidentEntry) -> tuple[bool, int, bool]:
    """Sort ongoing issues first, then by severity, then failures before the loss of quorum margin they caused."""
    return line.over_us is not None, rank(line.trouble.level), line.trouble.about == MARGIN


def _render_headline(cluster: str, incident: Incident, worst: IncidentEntry, language: Language) -> list[Block]:
    """Render the opening lines, which are all that a phone notification shows."""
    if incident.over_us is None:
        issue = worst.trouble
        head = block_kit.headline(issue.level, ONGOING.format(cluster=cluster, what=issue.text), language)
        return [*head, *block_kit.next_steps((issue.fix,) if issue.fix else (), language)]
    lasted = _minutes(incident.over_us - min(line.since_us for line in incident.lines))
    return block_kit.headline(Severity.GOOD, RECOVERED.format(cluster=cluster, minutes=lasted), language)


def _render_issues(lines: list[IncidentEntry], language: Language) -> list[Block]:
    found = [part for line in lines[:LINES_MAX] for part in block_kit.finding(_finding(line), language)]
    left_out = len(lines) - LINES_MAX
    return [*found, *(block_kit.title(MORE.format(count=left_out), language) if left_out > 0 else [])]


def _finding(line: IncidentEntry) -> Finding:
    issue = line.trouble
    if line.over_us is None:
        return Finding(issue.level, issue.text.with_code("watch.ongoing"), issue.fix)
    return Finding(Severity.GOOD, RESOLVED.format(what=issue.text, minutes=_minutes(line.over_us - line.since_us)))


def _minutes(us: int) -> int:
    return max(1, round(us / (60 * SECOND_US)))


DIAGNOSE = Text("Diagnose")
IMPACT = Text("Impact of {node}")
RECOVER = Text("Recover {node}")
ONGOING = Text("{cluster}: {what}")
RECOVERED = Text("{cluster}: recovered after {minutes} min")
CLUSTER_LABEL = Text("Cluster")
RESOLVED = Text("Resolved after {minutes} min: {what}", code="watch.resolved")
MORE = Text("… and {count} more")
NOT_POSTED = Text("The health watch cannot post in {channel} ({reason}). Check that the bot is in that channel.")
