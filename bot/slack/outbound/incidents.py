"""The single, continuously updated message that reports a health incident."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum, auto
from functools import partial
from itertools import islice

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.cluster.changes.recorded_harm import MAX_JOBS
from bot.cluster.changes.return_offers import overwrite_command
from bot.cluster.ha.checks import AWAIT_FENCING
from bot.cluster.health.brief import is_data_risk
from bot.cluster.health.ceph.status import CEPH
from bot.cluster.health.corosync.membership import MARGIN, QUORUM
from bot.cluster.health.declaration import OFF
from bot.cluster.health.guests.abandoned import NOT_RESTORED
from bot.cluster.health.host.previous_boot import UNCLEAN_RESTART
from bot.cluster.health.nodes.power import START_NODE
from bot.cluster.health.open_measures import RECOVERY
from bot.cluster.health.resolutions import ONLINE
from bot.cluster.impact.outlook import describe_outlook
from bot.cluster.pveceph.health import SEE_DETAIL
from bot.core.action import Finding, Json, Severity
from bot.core.attachments import NavButton
from bot.core.bmc import Power
from bot.core.down_guests import is_down_guest, list_guest_buttons
from bot.core.i18n import Language, Text, UserError
from bot.core.legacy.sentences import FENCING_ADVICE, POWER_ON_ADVICE
from bot.core.names import abbreviate
from bot.core.units import SECOND_US
from bot.services.monitoring.health_monitor import MessageNotEditableError
from bot.services.monitoring.incidents import Incident, IncidentEntry, NodeImpact
from bot.services.monitoring.network_alert import is_network_alert
from bot.services.monitoring.outage_alert import OUTAGE_KINDS, is_outage, topic_of
from bot.services.monitoring.snapshot import HealthIssue, is_standalone_verdict
from bot.services.monitoring.snoozes import ACK, SNOOZE, command_for
from bot.slack.api.errors import PermanentError, classify_error, parse_failure
from bot.slack.outbound.delivery import with_link
from bot.slack.outbound.fallback import send_first_accepted_sync
from bot.slack.outbound.network_alert import render_network_alert
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.button_labels import clarify_buttons
from bot.slack.views.notification import NOTIFICATION_MAX, shorten
from bot.slack.views.phone_height import estimate_height_px
from bot.slack.views.plain_forms import message_forms

LINES_MAX = 20
DEAD_NODES_MAX = 3
_FIXES_MAX = 3
_GUESTS_MAX = 30  # of one request
_GUEST_ROWS_MAX = 5
_HEIGHT_MAX_PX = 680  # 700, less a line that the estimate may miss
_URGENT_FIXES = frozenset({*OUTAGE_KINDS, "qdevice", "replication-reconnect", "twice", NOT_RESTORED})
_GUESTS_DOWN = frozenset(
    {"ha-start", "ha-error", "ha-recovery", "guest-died", "start-failed", "guest-stopped", "guest-paused"}
)


class _Priority(IntEnum):
    """The order in which the parts of an outage's alert get room."""

    ESSENTIAL = auto()
    GUESTS = auto()
    NEWS = auto()
    ISSUE = auto()
    STATE = auto()
    ADVICE = auto()
    HISTORY = auto()


@dataclass(frozen=True, eq=False)
class _Part:
    """Lines that are shown or left out together. An issue that is left out is counted, and takes its details along."""

    blocks: list[Block]
    priority: _Priority
    is_issue: bool = False
    detail_of: _Part | None = None


@dataclass(frozen=True)
class IncidentPublisher:
    """Posts incidents from the monitor's thread.

    Attributes:
        require_ours: Raises for externally shared channels.
        screen: Removes the buttons that nobody may press.
    """

    client: WebClient
    require_ours: Callable[[str], None]
    language: Language = "en"
    screen: Callable[[Object], Object] = lambda message: message
    _failing: set[tuple[str, str]] = field(default_factory=set, init=False)

    def publish(self, channel: str, cluster: str, incident: Incident) -> str:
        """Post or update the incident's message and return its ts.

        A crash right after posting causes a second message, which then receives the updates.

        Raises:
            MessageNotEditableError: Slack refuses the edit for good.
            UserError: Any other failure.
        """
        self.require_ours(channel)
        message = self.screen(render_incident(cluster, incident, self.language))
        if incident.replaced_by:
            message = self._link_to(message, channel, incident.replaced_by)
        forms = self._forms(message, cluster, incident)
        send = partial(self._send, channel=channel, ts=incident.ts)
        is_repeated = (channel, cluster) in self._failing
        self._failing.discard((channel, cluster))
        try:
            return send_first_accepted_sync(forms, send, is_repeated=is_repeated)
        except (SlackApiError, SlackClientError, OSError) as error:
            self._failing.add((channel, cluster))
            text = NOT_POSTED.format(channel=channel, reason=parse_failure(error).reason)
            if incident.ts and isinstance(classify_error(error), PermanentError):
                raise MessageNotEditableError(text) from error
            raise UserError(text) from error

    def _forms(self, message: Object, cluster: str, incident: Incident) -> Iterator[Mapping[str, Json]]:
        """List every issue in the simpler forms, because they may lose the button that shows the rest."""
        yield message
        whole = self.screen(_render_message(cluster, incident, self.language, is_abridged=False))
        yield from islice(message_forms(whole, is_update=bool(incident.ts)), 1, None)

    def _link_to(self, message: Object, channel: str, ts: str) -> Object:
        """Do without the link if need be: removing the buttons matters more."""
        try:
            url = str(self.client.chat_getPermalink(channel=channel, message_ts=ts)["permalink"])
        except SlackClientError, OSError:
            return message
        return {**message, "blocks": with_link(message, url, _OPEN_CURRENT.render(self.language))["blocks"]}

    def _send(self, message: Mapping[str, Json], channel: str, ts: str) -> str:
        if not ts:
            return str(self.client.api_call("chat.postMessage", json={**message, "channel": channel})["ts"])
        self.client.api_call("chat.update", json={**message, "channel": channel, "ts": ts})
        return ts


def render_incident(cluster: str, incident: Incident, language: Language) -> Object:
    """Return the text and blocks of an incident's message."""
    return _render_message(cluster, incident, language, is_abridged=is_outage(incident))


def _render_message(cluster: str, incident: Incident, language: Language, *, is_abridged: bool) -> Object:
    buttons = _render_buttons(cluster, incident, language) if _is_live(incident) else []
    mentions = _render_mentions(incident.mentions if _is_live(incident) else ())
    parts = _report_parts(cluster, incident, language)
    footer = [*mentions, *buttons]
    report = _fit_to_phone(parts, footer, language) if is_abridged else _assemble(parts, parts, language)
    buttons = clarify_buttons([*report, *buttons], language)[len(report) :]
    # Mentions are the only markup. They come from the configuration, and are added after escaping.
    markup = "".join(f"\n{part.text}" for part in mentions)
    words = block_kit.escape("\n".join(part.text for part in (*report, *buttons)))
    text = shorten(words, max(NOTIFICATION_MAX - len(markup), NOTIFICATION_MAX // 2)) + markup
    return {"text": text, "blocks": [part.block for part in (*report, *mentions, *buttons)]}


def _is_live(incident: Incident) -> bool:
    return incident.over_us is None and not incident.replaced_by


def _fit_to_phone(parts: list[_Part], footer: list[Block], language: Language) -> list[Block]:
    """Keep the essential parts whatever their height, and add the others that fit, the most important first."""
    kept: list[_Part] = []
    for part in sorted(parts, key=lambda part: part.priority):
        if part.detail_of and part.detail_of not in kept:
            continue
        height_px = estimate_height_px(clarify_buttons([*_assemble(parts, [*kept, part], language), *footer], language))
        if part.priority is _Priority.ESSENTIAL or height_px <= _HEIGHT_MAX_PX:
            kept.append(part)
    return _assemble(parts, kept, language)


def _assemble(parts: list[_Part], kept: list[_Part], language: Language) -> list[Block]:
    """Join the kept parts in their order, and count the other issues after the last one."""
    issues = [part for part in parts if part.is_issue]
    listed = sorted((part for part in issues if part in kept), key=lambda part: part.priority)[:LINES_MAX]
    left_out = set(issues).difference(listed)
    issue_parts = [part for part in parts if (part.detail_of or part).is_issue]
    blocks = []
    for part in parts[1:]:
        if part in kept and (part.detail_of or part) not in left_out:
            blocks += part.blocks
        if left_out and part is issue_parts[-1]:
            blocks += block_kit.title(MORE.format(count=len(left_out)), language)
    return [*parts[0].blocks, *block_kit.merge_rich_text(blocks)]


def _report_parts(cluster: str, incident: Incident, language: Language) -> list[_Part]:
    """Return all that the message can say, starting with its headline."""
    if incident.replaced_by:
        subject = _NETWORK if is_network_alert(incident) else cluster
        return [_Part(block_kit.paragraph(_REPLACED.format(cluster=subject).render(language)), _Priority.ESSENTIAL)]
    if is_network_alert(incident):
        alert = _Part(render_network_alert(incident, language), _Priority.ESSENTIAL)
        return [alert, *_recurrence_parts(incident, language)]
    lines = _without_repeats(_ranked(incident))
    impacts = [impact for impact in _dead_nodes(incident) if impact.text]
    states_margin = False
    headline_level = _finding(lines[0]).level
    if impacts and lines[0].trouble.kind == OFF:
        parts = [_Part(_render_impacts(cluster, impacts, lines[0], language), _Priority.ESSENTIAL)]
        headline_level = lines[0].trouble.level
        parts += _outlook_parts(impacts, language)
        parts += _impact_parts(impacts, language) if len(impacts) > 1 else []
        if any(map(_only_awaits_ha, lines)):
            parts.append(_Part(block_kit.next_steps((_LEAVE_TO_HA,), language), _Priority.NEWS))
        lines = [_without_margin_advice(line) for line in lines if not _only_awaits_ha(line)]
        states_margin = any(line.trouble.kind == MARGIN and _is_ongoing(line) for line in lines)
    else:
        parts = _headline_parts(cluster, incident, lines.pop(0), language)
        parts += [*_outlook_parts(impacts, language), *_impact_parts(impacts, language)]
    holders = sorted({*incident.newer_disks, *incident.protections})
    parts += _warning_parts(_NEWER_DISKS, holders if incident.over_us is None else (), language)
    parts[1:1] = _recurrence_parts(incident, language)
    parts += _issue_parts(incident, lines, headline_level, language)
    if not states_margin:
        parts.append(_Part(_render_cluster_state(incident.verdict, language), _Priority.STATE))
    return [*parts, _Part(_render_replacement_note(incident, language), _Priority.HISTORY)]


def _render_cluster_state(verdict: Text, language: Language) -> list[Block]:
    """Render the quorum in small type. A standalone host has none."""
    return [] if is_standalone_verdict(verdict) else [block_kit.context(verdict.render(language))]


def _without_repeats(lines: list[IncidentEntry]) -> list[IncidentEntry]:
    """State a finding about a shared storage once, although it has an entry for each node."""
    statements = set()
    kept = []
    for line in lines:
        is_over = line.over_us is not None or line.resolution is not None
        text = line.outcome.text if is_over else line.trouble.text
        note = line.note.render("en") if line.note and not is_over else ""
        statement = (text.render("en"), note)
        is_of_storage = line.trouble.subject is not None and bool(line.trouble.subject.storage)
        if not (is_of_storage and statement in statements):
            kept.append(line)
        statements.add(statement)
    return kept


def _recurrence_parts(incident: Incident, language: Language) -> Iterator[_Part]:
    if incident.recurrences:
        words = block_kit.clean(incident.recurrences.render(language))
        yield _Part([block_kit.rich(*block_kit.localize_dates(words), text=words)], _Priority.ESSENTIAL)


def _dead_nodes(incident: Incident) -> list[NodeImpact]:
    return sorted(incident.impacts, key=lambda impact: -impact.guests_down) if incident.over_us is None else []


def _outlook_parts(impacts: list[NodeImpact], language: Language) -> Iterator[_Part]:
    if outlook := describe_outlook(impact.outlook for impact in impacts):
        yield _Part(block_kit.paragraph(outlook.render(language)), _Priority.GUESTS)


def _impact_parts(impacts: list[NodeImpact], language: Language) -> Iterator[_Part]:
    for impact in impacts[:DEAD_NODES_MAX]:
        if impact.text:
            priority = _Priority.NEWS if impact.guests_down or impact.risks_data else _Priority.HISTORY
            if impact.outlook.keys() == {"manual"} and not impact.risks_data:
                priority = _Priority.STATE  # it only counts the guests that are named above
            yield _Part(block_kit.paragraph(impact.text.render(language)), priority)
    yield from _warning_parts(_DISKS_AT_RISK, [impact.node for impact in impacts if impact.risks_data], language)


def _warning_parts(warning: Text, nodes: Sequence[str], language: Language) -> Iterator[_Part]:
    if nodes:
        words = warning.format(nodes=abbreviate(nodes)).render(language)
        yield _Part(block_kit.paragraph(words), _Priority.ESSENTIAL)


def _without_margin_advice(line: IncidentEntry) -> IncidentEntry:
    return replace(line, trouble=replace(line.trouble, fix=None)) if line.trouble.kind == MARGIN else line


def _is_ongoing(line: IncidentEntry) -> bool:
    return line.over_us is None and line.resolution is None and not line.is_outdated


def _only_awaits_ha(line: IncidentEntry) -> bool:
    """Return whether nothing obstructs HA's recovery. Only the advice tells, and it is stored without a code."""
    issue = line.trouble
    if issue.kind != "ha-fence" or not _is_ongoing(line) or issue.fix is None:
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


def _render_buttons(cluster: str, incident: Incident, language: Language) -> list[Block]:
    if is_network_alert(incident):
        return []  # a command needs one cluster
    ongoing = [*filter(_is_ongoing, _ranked(incident))]
    return [
        *_render_guest_buttons(cluster, _select_issues(incident, ongoing), language),
        *block_kit.navigation_buttons(_buttons(cluster, incident, ongoing), language),
        *block_kit.navigation_buttons(_snooze_buttons(cluster, ongoing), language),
    ]


def _render_guest_buttons(cluster: str, issues: list[HealthIssue], language: Language) -> list[Block]:
    blocks = []
    for row in list_guest_buttons(issues, is_error_quoted=False)[:_GUEST_ROWS_MAX]:
        buttons = tuple(replace(button, line=f"{button.line} --cluster {cluster}") for button in row)
        blocks += block_kit.navigation_buttons(buttons, language)
    return blocks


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
    labels = _label_commands(incident, ongoing)
    return tuple(NavButton(label, f"{command} --cluster {cluster}") for command, label in labels.items())


def _label_commands(incident: Incident, ongoing: list[IncidentEntry]) -> dict[str, Text]:
    dead = _dead_nodes(incident)[:DEAD_NODES_MAX]
    labels = _label_protection(incident)
    labels |= {impact.command: _FENCE.format(node=impact.node) for impact in dead if impact.offers_fence}
    if len(dead) == 1:
        labels[f"impact {dead[0].node}"] = IMPACT.format(node=dead[0].node)
    labels |= {impact.command: RECOVER.format(node=impact.node) for impact in dead if impact.offers_recover}
    issues = _select_issues(incident, ongoing)
    commands = dict.fromkeys(issue.command for issue in issues if not is_down_guest(issue))
    fixes = [command for command in commands if command and command not in (*labels, *incident.protections.values())]
    fixes.sort(key=lambda command: not command.startswith(("expected ", "return ")))
    for command in fixes[:_FIXES_MAX]:
        labels[command] = _label_fix(command)
    labels |= _label_down_guests([*filter(is_down_guest, issues)])
    if len(dead) > 1:
        labels["impact"] = _IMPACT_OF_ALL
    elif dead and f"return {dead[0].node}" in labels:  # by now the way back matters more
        command = f"impact {dead[0].node}"
        labels[command] = labels.pop(command)
    labels["diagnose"] = DIAGNOSE
    return labels | _label_overwrites(incident, labels)


def _select_issues(incident: Incident, ongoing: list[IncidentEntry]) -> list[HealthIssue]:
    """Return the issues that get buttons."""
    issues = [line.trouble for line in ongoing if not line.is_unconfirmed]
    if _dead_nodes(incident):  # the room goes to the headline, and to the steps that end the outage or protect data
        issues[1:] = [issue for issue in issues[1:] if issue.kind in _URGENT_FIXES or is_down_guest(issue)]
    if issues and issues[0].kind == QUORUM and issues[0].command.startswith("corosync stop"):
        issues[1:] = []  # no node may boot before that
    return issues


def _label_protection(incident: Incident) -> dict[str, Text]:
    """Join the commands of all nodes, so that one approval protects every disk."""
    jobs: list[str] = []
    for command in incident.protections.values():
        jobs += command.split()[-1].split(",")
    return {f"replication disable {','.join(jobs[:MAX_JOBS])}": _PROTECT} if jobs else {}


def _label_down_guests(issues: list[HealthIssue]) -> dict[str, Text]:
    """Add to the guests' own buttons one request that starts them all, and the list if some have no row."""
    labels = {}
    startable = [issue.command.split()[-1] for issue in issues if issue.command.startswith("guest start ")]
    del startable[_GUESTS_MAX:]
    if len(startable) > 1:
        labels[f"guest start {','.join(startable)}"] = _START_SEVERAL.format(n=len(startable))
    if len(issues) > _GUEST_ROWS_MAX:
        labels["guests --state stopped --all"] = _ALL_STOPPED
    return labels


def _label_fix(command: str) -> Text:
    match command.split():
        case ["return", node] if not node.startswith("-"):
            return _RETURN.format(node=node)
        case ["guest", "resume", guests]:
            return _RESUME_SEVERAL if "," in guests else _RESUME.format(vmid=guests)
        case ["guest", "thaw", vmid]:
            return _THAW.format(vmid=vmid)
        case ["guest", "restore", vmid]:
            return _RESTORE.format(vmid=vmid)
        case ["power", "on", node] if not node.startswith("-"):
            return _POWER_ON.format(node=node)
    return block_kit.COMMAND_LABEL.format(line=command)


def _label_overwrites(incident: Incident, offered: Collection[str]) -> dict[str, Text]:
    """Offer to give up the newer disks of a node that can return, or that is back with nothing else left to do."""
    issues = [line.trouble for line in incident.lines if line.over_us is None]
    waiting = {issue.subjects[0] for issue in issues if issue.kind == RECOVERY and issue.command == "replication"}
    holders = [node for node in incident.newer_disks if node not in incident.refused_overwrites]
    nodes = [node for node in holders if node in waiting or f"return {node}" in offered]
    return {overwrite_command(node): _OVERWRITE.format(node=node) for node in nodes[:1]}


def _render_impacts(cluster: str, impacts: list[NodeImpact], worst: IncidentEntry, language: Language) -> list[Block]:
    summary = impacts[0].text
    if len(impacts) > 1:
        guests = sum(impact.guests_down for impact in impacts)
        nodes = abbreviate(sorted(impact.node for impact in impacts), DEAD_NODES_MAX)
        summary = (_NODES_DOWN_WITH_GUESTS if guests else _NODES_DOWN).format(nodes=nodes, n=guests)
    return block_kit.headline(worst.trouble.level, ONGOING.format(cluster=cluster, what=summary), language)


def _current_lines(incident: Incident) -> list[IncidentEntry]:
    """Return one entry for each topic, without those that later events have overtaken."""
    if not is_outage(incident):
        return [*incident.lines]
    by_topic: dict[str, IncidentEntry] = {}
    for line in sorted(incident.lines, key=lambda line: line.over_us is None):
        topic = topic_of(line.trouble)
        by_topic[topic] = replace(line, since_us=by_topic.get(topic, line).since_us)
    latest = [*by_topic.values()]
    if incident.over_us is not None:
        return latest
    restarts = [line.trouble.subjects for line in latest if line.trouble.kind == UNCLEAN_RESTART and _is_ongoing(line)]
    lines = []
    for line in latest:
        if line.trouble.kind == OFF and not _is_ongoing(line) and line.trouble.subjects in restarts:
            continue  # its resolution quotes the restart
        is_before_worsening = line.over_us is not None and line.over_us < incident.began_us
        is_in_verdict = line.trouble.kind in {QUORUM, MARGIN}
        is_old_news = not _is_ongoing(line) and (is_in_verdict or (is_before_worsening and line.outcome.is_healthy))
        if not (line.is_outdated or is_old_news):
            lines.append(line)
    return lines or latest


def _ranked(incident: Incident) -> list[IncidentEntry]:
    """Sort by impact, with snoozed and then resolved issues last. Consequences follow the failure that caused them.

    A dead node whose guests run elsewhere follows the guests that are down.
    """
    lines = _current_lines(incident)
    ongoing = [line.trouble for line in lines if _is_ongoing(line)]
    causes = [line.trouble.impact for line in lines if line.trouble.kind in {OFF, "qdevice"}]
    guests_down = [issue.impact for issue in ongoing if issue.kind in _GUESTS_DOWN]
    emptied = {f"{OFF} {impact.node}" for impact in incident.impacts if impact.text and not impact.guests_down}

    def key(line: IncidentEntry) -> tuple[object, ...]:
        ahead = causes if line.trouble.kind in {MARGIN, "ha-fence"} else []
        if line.trouble.about in emptied:
            ahead = guests_down
        impact = max(line.trouble.impact, min(ahead)) if ahead else line.trouble.impact
        if not _is_ongoing(line):
            return True, line.outcome.is_healthy, impact, bool(ahead)
        return False, line.is_snoozed, impact, bool(ahead)

    return sorted(lines, key=key)


def _headline_parts(cluster: str, incident: Incident, worst: IncidentEntry, language: Language) -> list[_Part]:
    """Return the opening lines, which are all that a phone notification shows."""
    if worst.over_us is None and worst.resolution is None:
        issue = worst.trouble
        text = ONGOING.format(cluster=cluster, what=issue.text).with_code(issue.code)
        advice = block_kit.next_steps((issue.fix,) if issue.fix else (), language)
        # Without quorum, the advice says which boots are unsafe, and no button can.
        is_in_button = bool(issue.command) and issue.kind != QUORUM
        return [
            _Part(block_kit.headline(_ongoing_level(worst), text, language), _Priority.ESSENTIAL),
            _Part(advice, _Priority.NEWS if is_in_button else _Priority.ESSENTIAL),
            _Part(_note(worst, language), _Priority.NEWS),
        ]
    level, when = Severity.NOTE, _UNCONFIRMED
    if incident.over_us is not None:
        lasted = _minutes(incident.over_us - min(line.since_us for line in incident.lines))
        level = _resolved_level(worst)
        when = (RECOVERED if worst.outcome.is_healthy else _ENDED).format(minutes=lasted)
    text = _OVER.format(cluster=cluster, what=_describe_end(incident, worst), when=when)
    return [_Part(block_kit.headline(level, text, language), _Priority.ESSENTIAL)]


def _describe_end(incident: Incident, worst: IncidentEntry) -> Text:
    """Name every node that is back, because the alert's headline may have been about any of them."""
    returned = [
        line for line in _current_lines(incident) if not _is_ongoing(line) and line.outcome.text.code == ONLINE.code
    ]
    if worst not in returned or len(returned) == 1:
        return worst.outcome.text
    return _ALL_ONLINE.format(nodes=abbreviate(sorted(line.trouble.subjects[0] for line in returned)))


def _ongoing_level(line: IncidentEntry) -> Severity:
    """Raise the warning about a silent node once its BMC proves the outage."""
    is_off = line.power is not None and line.power.state == Power.OFF
    return Severity.BAD if is_off and line.trouble.is_severe else line.trouble.level


def _resolved_level(line: IncidentEntry) -> Severity:
    return Severity.GOOD if line.outcome.is_healthy else Severity.NOTE


def _only_names_button(issue: HealthIssue, buttons: Collection[str]) -> bool:
    if issue.fix is not None and issue.fix.code == SEE_DETAIL.code:
        return True
    is_bare = any(POWER_ON_ADVICE.matches(issue.fix, START_NODE.format(node=node)) for node in issue.subjects)
    return is_bare and issue.command in buttons


def _issue_parts(
    incident: Incident, lines: list[IncidentEntry], headline_level: Severity, language: Language
) -> Iterator[_Part]:
    """Yield each issue and its details. The first of each kind of risk to data is essential.

    An issue names its level only if the headline has not.
    """
    risks = set()
    buttons = _label_commands(incident, [*filter(_is_ongoing, _ranked(incident))]) if _is_live(incident) else {}
    for line in lines:
        finding = _finding(line)
        if not _is_ongoing(line):
            priority = _Priority.HISTORY if line.outcome.is_healthy else _Priority.STATE
        elif line.trouble.kind == RECOVERY and line.trouble.subjects[0] in incident.protections:
            priority = _Priority.NEWS  # the warning about newer data states the risk
        elif is_data_risk(finding) and finding.code not in risks:
            risks.add(finding.code)
            priority = _Priority.ESSENTIAL
        elif finding.level is Severity.BAD and not line.is_snoozed and line.trouble.kind not in OUTAGE_KINDS:
            priority = _Priority.NEWS  # so that no later warning takes its room
        elif line.is_snoozed or line.trouble.kind in {MARGIN, RECOVERY, CEPH}:
            priority = _Priority.ISSUE
        else:
            priority = _Priority.NEWS if line.power or not line.began_us else _Priority.ISSUE
        is_counted = _is_ongoing(line) or incident.over_us is not None or not is_outage(incident)
        blocks = block_kit.finding(
            replace(finding, fix=None), language, names_level=finding.level is not headline_level
        )
        statement = _Part(blocks, priority, is_issue=is_counted)
        yield statement
        # The advice for a silent node warns of what its power state allows.
        advice_priority = _Priority.ISSUE if line.power else _Priority.ADVICE
        repeats_warning = line.trouble.kind == RECOVERY and line.trouble.subjects[0] in incident.newer_disks
        if finding.fix and not (repeats_warning or _only_names_button(line.trouble, buttons)):
            yield _Part(block_kit.next_steps((finding.fix,), language), advice_priority, detail_of=statement)
        if note := _note(line, language):
            yield _Part(note, _Priority.STATE, detail_of=statement)


def _note(line: IncidentEntry, language: Language) -> list[Block]:
    if not _is_ongoing(line):
        return []
    guests = abbreviate([*map(str, line.cleared)])
    cleared = block_kit.paragraph(_CLEARED.format(guests=guests).render(language)) if line.cleared else []
    if line.note is None:
        return cleared
    words = f"{'💤' if line.is_snoozed else '👀'} {block_kit.clean(line.note.render(language))}"
    return [*cleared, block_kit.rich(*block_kit.localize_dates(words), text=words)]


def _finding(line: IncidentEntry) -> Finding:
    issue = line.trouble
    if line.over_us is None and line.resolution:
        return Finding(Severity.NOTE, line.resolution.text.with_code(RESOLVED.code))
    if line.over_us is None:
        return Finding(_ongoing_level(line), issue.text.with_code(issue.code or "watch.ongoing"), issue.fix)
    minutes = _minutes(line.over_us - line.since_us)
    return Finding(_resolved_level(line), RESOLVED.format(what=line.outcome.text, minutes=minutes))


def _minutes(us: int) -> int:
    return max(1, round(us / (60 * SECOND_US)))


DIAGNOSE = Text("Diagnose")
ACKNOWLEDGE = Text("Acknowledge")
SNOOZE_LABEL = Text("Snooze")
IMPACT = Text("Impact of {node}")
RECOVER = Text("Recover {node}")
_RESTORE = Text("Restore {vmid}")
_FENCE = Text("Fence and recover {node}")
_START_SEVERAL = Text("Start {n} guests")
_RESUME = Text("Resume {vmid}")
_THAW = Text("Thaw {vmid}")
_RESUME_SEVERAL = Text("Resume the VMs")
_ALL_STOPPED = Text("All stopped guests")
_PROTECT = Text("Protect newer disks")
_IMPACT_OF_ALL = Text("Impact")
_POWER_ON = Text("Power on {node}")
_RETURN = Text("Return {node} to service")
_OVERWRITE = Text("Overwrite {node}'s newer disks")
_NEWER_DISKS = Text("⚠️ Recovered guests have newer data on {nodes}. A boot or a sync can overwrite it")
_DISKS_AT_RISK = Text("⚠️ Guests of {nodes} may have lost or outdated disks")
_NODES_DOWN = Text("{nodes} are down")
_NODES_DOWN_WITH_GUESTS = Text("{nodes} are down with {n} {n:guest|guests}")
_UNCONFIRMED = Text("still being watched")
_REPLACED = Text("{cluster}: a newer message below has replaced this alert.")
_NETWORK = Text("The bot's network")
_OPEN_CURRENT = Text("Open the current alert")
_LEAVE_TO_HA = Text("HA needs 2 to 3 min. Do not start or move HA guests by hand")
ONGOING = Text("{cluster}: {what}")
RECOVERED = Text("recovered after {minutes} min")
_ALL_ONLINE = Text("{nodes} are online")
RESOLVED = Text("After {minutes} min: {what}", code="watch.resolved")
_ENDED = Text("alert ended after {minutes} min")
_OVER = Text("{cluster}: {what} ({when})")
_CLEARED = Text("No longer affected: {guests}")
_REPLACES = Text("This message replaces an earlier alert about the same incident.")
MORE = Text("… and {count} more")
NOT_POSTED = Text("The health watch cannot post in {channel} ({reason}). Check that the bot is in that channel.")
