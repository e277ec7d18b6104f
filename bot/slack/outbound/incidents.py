"""The single, continuously updated message that reports a health incident."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.cluster.ha.checks import AWAIT_FENCING
from bot.cluster.packages.summaries import abbreviate
from bot.core._stored_sentences import FENCING_ADVICE
from bot.core.action import Finding, Severity
from bot.core.attachments import NavButton
from bot.core.i18n import Language, Text, UserError, join_texts
from bot.core.units import SECOND_US
from bot.services.monitoring.health_monitor import MessageNotEditableError
from bot.services.monitoring.incidents import Incident, IncidentEntry
from bot.services.monitoring.snapshot import MARGIN, OFF
from bot.services.monitoring.snoozes import ACK, SNOOZE, command_for
from bot.slack.api.errors import BAD_BLOCKS, PermanentError, classify_error, parse_failure
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.notification import NOTIFICATION_MAX, shorten

LINES_MAX = 20
DEAD_NODES_MAX = 3
_FIXES_MAX = 3
_TEXT_MAX_BYTES = 4_000  # of chat.update


@dataclass(frozen=True)
class IncidentPublisher:
    """Posts incidents from the monitor's thread. `require_ours` raises for externally shared channels."""

    client: WebClient
    require_ours: Callable[[str], None]
    language: Language = "en"

    def publish(self, channel: str, cluster: str, incident: Incident) -> str:
        """Post or update the incident's message and return its ts.

        A crash right after posting causes a second message, which then receives the updates.

        Raises:
            MessageNotEditableError: Slack refuses the edit for good.
            UserError: Any other failure.
        """
        self.require_ours(channel)
        message = {"channel": channel, **render_incident(cluster, incident, self.language)}
        try:
            try:
                return self._send(message, incident.ts)
            except SlackApiError as error:
                if parse_failure(error).reason not in BAD_BLOCKS:
                    raise
                return self._send({"channel": channel, **_render_plain(cluster, incident, self.language)}, incident.ts)
        except (SlackApiError, SlackClientError, OSError) as error:
            text = NOT_POSTED.format(channel=channel, reason=parse_failure(error).reason)
            if incident.ts and isinstance(classify_error(error), PermanentError):
                raise MessageNotEditableError(text) from error
            raise UserError(text) from error

    def _send(self, message: Object, ts: str) -> str:
        if not ts:
            return str(self.client.api_call("chat.postMessage", json=message)["ts"])
        self.client.api_call("chat.update", json={**message, "ts": ts})
        return ts


def render_incident(cluster: str, incident: Incident, language: Language) -> Object:
    """Return the text and blocks of an incident's message."""
    is_open = incident.over_us is None
    ongoing = [line for line in _ranked(incident) if line.over_us is None]
    report = _render_report(cluster, incident, language)
    buttons = [
        *block_kit.navigation_buttons(_buttons(cluster, incident, ongoing) if is_open else (), language),
        *block_kit.navigation_buttons(_snooze_buttons(cluster, ongoing), language),
    ]
    mentions = _render_mentions(incident.mentions if is_open else ())
    # Mentions are the only markup. They come from the configuration, and are added after escaping.
    markup = "".join(f"\n{part.text}" for part in mentions)
    words = block_kit.escape("\n".join(part.text for part in (*report, *buttons)))
    text = shorten(words, max(NOTIFICATION_MAX - len(markup), NOTIFICATION_MAX // 2)) + markup
    return {"text": text, "blocks": [part.block for part in (*report, *mentions, *buttons)]}


def _render_plain(cluster: str, incident: Incident, language: Language) -> Object:
    """Return the message without blocks. Its text is then all that Slack shows."""
    mentions = _render_mentions(incident.mentions if incident.over_us is None else ())
    markup = "".join(f"\n{part.text}" for part in mentions)
    words = block_kit.escape("\n".join(part.text for part in _render_report(cluster, incident, language)))
    room_bytes = _TEXT_MAX_BYTES - len(f" …{markup}".encode())
    fitting = words.encode()[:room_bytes].decode(errors="ignore")
    return {"text": shorten(words, len(fitting)) + markup, "blocks": [], "mrkdwn": bool(mentions)}


def _render_report(cluster: str, incident: Incident, language: Language) -> list[Block]:
    lines, is_open = _ranked(incident), incident.over_us is None
    impacts = [impact.text for impact in incident.impacts if impact.text] if is_open else []
    leading = impacts if lines[0].trouble.kind == OFF else []
    ongoing = [line for line in lines if line.over_us is None]
    states_margin = bool(leading) and any(line.trouble.kind == MARGIN for line in ongoing)
    shown = block_kit.merge_rich_text(
        [
            *(
                part
                for text in ([] if leading else impacts[:DEAD_NODES_MAX])
                for part in block_kit.title(text, language)
            ),
            *(_render_below_impact(lines, language) if leading else _render_issues(lines[1:], language)),
            *([] if states_margin else block_kit.pairs(((CLUSTER_LABEL, incident.verdict),), language)),
            *_render_replacement_note(incident, language),
        ]
    )
    head = _render_impacts(cluster, leading, lines[0], language) or _render_headline(
        cluster, incident, lines[0], language
    )
    return [*head, *shown]


def _render_below_impact(lines: list[IncidentEntry], language: Language) -> list[Block]:
    """Render the issues without what the headline about a dead node has said."""
    shown = []
    for line in lines:
        if line.trouble.kind == MARGIN:
            shown.append(replace(line, trouble=replace(line.trouble, fix=None)))
        elif not _only_awaits_ha(line):
            shown.append(line)
    advice = (_LEAVE_TO_HA,) if len(shown) < len(lines) else ()
    return [*block_kit.next_steps(advice, language), *_render_issues(shown, language)]


def _only_awaits_ha(line: IncidentEntry) -> bool:
    """Return whether nothing obstructs HA's recovery. Only the advice tells, and it is stored without a code."""
    issue = line.trouble
    if issue.kind != "ha-fence" or line.over_us is not None or issue.fix is None:
        return False
    return any(FENCING_ADVICE.matches(issue.fix, AWAIT_FENCING.format(node=node)) for node in issue.subjects)


def _render_replacement_note(incident: Incident, language: Language) -> list[Block]:
    """Keep a second message from being read as a second failure."""
    is_replacement = bool(incident.earlier) and incident.ts not in incident.earlier
    return [block_kit.context(_REPLACES.render(language))] if is_replacement else []


def _render_mentions(ids: tuple[str, ...]) -> list[Block]:
    """Mention users and user groups, whose IDs start with S."""
    if not ids:
        return []
    spans: list[Object] = []
    for id_ in ids:
        kind = "usergroup" if id_.startswith("S") else "user"
        spans += [{"type": kind, f"{kind}_id": id_}, {"type": "text", "text": " "}]
    markup = " ".join(f"<!subteam^{id_}>" if id_.startswith("S") else f"<@{id_}>" for id_ in ids)
    return [block_kit.rich(*spans[:-1], text=markup)]


def _snooze_buttons(cluster: str, ongoing: list[IncidentEntry]) -> tuple[NavButton, ...]:
    """Offer Acknowledge for the issues that nobody has taken, and Snooze for those that still alert."""
    offers = (
        (ACKNOWLEDGE, ACK, [line.trouble for line in ongoing if line.note is None]),
        (SNOOZE_LABEL, SNOOZE, [line.trouble for line in ongoing if not line.is_snoozed]),
    )
    return tuple(
        NavButton(label, f"{command_for(kind, issues)} --cluster {cluster}", has_form=kind == SNOOZE)
        for label, kind, issues in offers
        if issues
    )


def _buttons(cluster: str, incident: Incident, ongoing: list[IncidentEntry]) -> tuple[NavButton, ...]:
    """Each runs with the permissions of the user who clicks it."""
    dead = incident.impacts[:DEAD_NODES_MAX]
    fixes = [*dict.fromkeys(line.trouble.command for line in ongoing if line.trouble.command)][:_FIXES_MAX]
    fences = {impact.recover_command: impact.node for impact in dead if impact.offers_fence}
    commands = [
        *((_FENCE.format(node=fences[fix]), fix) for fix in fixes if fix in fences),
        *((IMPACT.format(node=one.node), f"impact {one.node}") for one in dead),
        *((RECOVER.format(node=one.node), one.recover_command) for one in dead if one.offers_recover),
        *((block_kit.COMMAND_LABEL.format(line=fix), fix) for fix in fixes if fix not in fences),
        (DIAGNOSE, "diagnose"),
    ]
    return tuple(NavButton(label, f"{line} --cluster {cluster}") for label, line in commands)


def _render_impacts(cluster: str, impacts: list[Text], worst: IncidentEntry, language: Language) -> list[Block]:
    if not impacts:
        return []
    what = join_texts(impacts[:DEAD_NODES_MAX], ". ")
    return block_kit.headline(worst.trouble.level, ONGOING.format(cluster=cluster, what=what), language)


def _ranked(incident: Incident) -> list[IncidentEntry]:
    """Sort by impact, with snoozed and then resolved issues last. Consequences follow the failure that caused them."""
    causes = [line.trouble.impact for line in incident.lines if line.trouble.kind in {OFF, "qdevice"}]

    def key(line: IncidentEntry) -> tuple[object, ...]:
        follows = line.trouble.kind in {MARGIN, "ha-fence"} and bool(causes)
        impact = max(line.trouble.impact, min(causes)) if follows else line.trouble.impact
        if line.over_us is not None:
            return True, line.outcome.is_healthy, impact, follows
        return False, line.is_snoozed, impact, follows

    return sorted(incident.lines, key=key)


def _render_headline(cluster: str, incident: Incident, worst: IncidentEntry, language: Language) -> list[Block]:
    """Render the opening lines, which are all that a phone notification shows."""
    if incident.over_us is None:
        issue = worst.trouble
        text = ONGOING.format(cluster=cluster, what=issue.text).with_code(issue.code)
        head = block_kit.headline(issue.level, text, language)
        return [*head, *block_kit.next_steps((issue.fix,) if issue.fix else (), language), *_note(worst, language)]
    lasted = _minutes(incident.over_us - min(line.since_us for line in incident.lines))
    when = (RECOVERED if worst.outcome.is_healthy else _ENDED).format(minutes=lasted)
    text = _OVER.format(cluster=cluster, what=worst.outcome.text, when=when)
    return block_kit.headline(_resolved_level(worst), text, language)


def _resolved_level(line: IncidentEntry) -> Severity:
    return Severity.GOOD if line.outcome.is_healthy else Severity.NOTE


def _render_issues(lines: list[IncidentEntry], language: Language) -> list[Block]:
    found = [
        part
        for line in lines[:LINES_MAX]
        for part in (*block_kit.finding(_finding(line), language), *_note(line, language))
    ]
    left_out = len(lines) - LINES_MAX
    return [*found, *(block_kit.title(MORE.format(count=left_out), language) if left_out > 0 else [])]


def _note(line: IncidentEntry, language: Language) -> list[Block]:
    if line.over_us is not None:
        return []
    guests = abbreviate([*map(str, line.cleared)])
    cleared = block_kit.paragraph(_CLEARED.format(guests=guests).render(language)) if line.cleared else []
    if line.note is None:
        return cleared
    words = f"{'💤' if line.is_snoozed else '👀'} {block_kit.clean(line.note.render(language))}"
    return [*cleared, block_kit.rich(*block_kit.localize_dates(words), text=words)]


def _finding(line: IncidentEntry) -> Finding:
    issue = line.trouble
    if line.over_us is None:
        return Finding(issue.level, issue.text.with_code(issue.code or "watch.ongoing"), issue.fix)
    minutes = _minutes(line.over_us - line.since_us)
    return Finding(_resolved_level(line), RESOLVED.format(what=line.outcome.text, minutes=minutes))


def _minutes(us: int) -> int:
    return max(1, round(us / (60 * SECOND_US)))


DIAGNOSE = Text("Diagnose")
ACKNOWLEDGE = Text("Acknowledge")
SNOOZE_LABEL = Text("Snooze")
IMPACT = Text("Impact of {node}")
RECOVER = Text("Recover {node}")
_FENCE = Text("Fence and recover {node}")
_LEAVE_TO_HA = Text("HA needs 2 to 3 min. Do not start or move HA guests by hand")
ONGOING = Text("{cluster}: {what}")
RECOVERED = Text("recovered after {minutes} min")
CLUSTER_LABEL = Text("Cluster")
RESOLVED = Text("After {minutes} min: {what}", code="watch.resolved")
_ENDED = Text("alert ended after {minutes} min")
_OVER = Text("{cluster}: {what} ({when})")
_CLEARED = Text("No longer affected: {guests}")
_REPLACES = Text("This message replaces an earlier alert about the same incident.")
MORE = Text("… and {count} more")
NOT_POSTED = Text("The health watch cannot post in {channel} ({reason}). Check that the bot is in that channel.")
