"""Rendering of the Home tab: pending decisions, cluster health, the user's requests and recent events."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain

from bot.approvals.labels import with_severity
from bot.approvals.messages import InteractionType
from bot.cluster.health.headlines import states
from bot.cluster.parsing.results import NO_ANSWER
from bot.commands.parser import SLASH
from bot.commands.rollout_status import label_state
from bot.core import _stored_sentences
from bot.core.action import Cell, Finding, Json, Severity
from bot.core.attachments import NavButton
from bot.core.events import EventType
from bot.core.i18n import Language, Text, join_texts, literal, per_language, verbatim
from bot.core.names import truncate
from bot.core.timeparse import Calendar
from bot.core.units import SECOND_US
from bot.ledger.labels import EVENT_DESCRIPTIONS
from bot.ledger.query import Entry
from bot.services.audit.listing import DisplayContext, summarize_detail
from bot.services.audit.service import RecentEvents
from bot.services.monitoring.incidents import rank
from bot.services.monitoring.snapshot import CERTS, LINKS, OFF, STATUS, HealthIssue, HealthSnapshot, Verdict
from bot.services.monitoring.snoozes import Snooze, note_for
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object
from bot.slack.views.home_data import DIAGNOSE, WIZARD, ActionableRequest, ClusterOverview, HomeData
from bot.slack.views.request_card import render_buttons

CLUSTERS_MAX, ISSUES_MAX, TEXT_MAX = 20, 3, 280
STANDALONE_0_1_0 = _stored_sentences.STANDALONE
EVENT_MAX = 160


def render_home(data: HomeData, calendar: Calendar, language: Language) -> dict[str, Json]:
    """Render a view for views.publish, with times in the zone of `calendar`."""
    head = block_kit.headline(Severity.NOTE, TITLE, language)
    if data.refused is not None:
        return _view(
            [
                *head,
                *block_kit.finding(Finding(Severity.BAD, data.refused.with_code("home.access-denied")), language),
            ]
        )
    shown = data.healths[:CLUSTERS_MAX]
    return _view(
        [
            *head,
            *_render_requests(NEEDS_YOU if data.waiting else NOTHING_NEEDS_YOU, data.waiting, language),
            *(_render_requests(ROLLOUTS, data.rollouts, language) if data.rollouts else []),
            *chain.from_iterable(_render_cluster(one, calendar, language) for one in shown),
            *_render_omitted(data.healths[CLUSTERS_MAX:], language),
            *(_render_requests(YOURS, data.mine, language) if data.mine else []),
            *_render_events(data.recent, language),
            *block_kit.next_steps((USAGE_HINT.format(slash=SLASH),), language),
        ]
    )


def _view(shown: list[Block]) -> dict[str, Json]:
    return {"type": "home", "blocks": [part.block for part in shown]}


def _render_cluster(health: ClusterOverview, calendar: Calendar, language: Language) -> list[Block]:
    snapshot = health.snapshot
    if snapshot is None:
        return block_kit.finding(Finding(Severity.UNKNOWN, NOT_SEEN.format(cluster=health.cluster)), language)
    verdict, issues = _lead(snapshot)
    judged = with_severity(verdict.level, _shorten(verdict.text))
    title = CLUSTER_TITLE.format(mark=block_kit.SEVERITY_ICONS[verdict.level], cluster=health.cluster, verdict=judged)
    stated = (verdict.text, *(issue.text for issue in issues))
    rows: list[tuple[Text, Cell]] = [(_CLUSTER_LABEL, _shorten(verdict.summary))] if verdict.summary else []
    for label, line in ((LINKS_LABEL, LINKS), (CERTS_LABEL, CERTS)):
        own = snapshot.verdicts.get(line)
        if (
            not own
            or any(states(own.text, text) for text in stated)
            or (line == LINKS and _repeats_offline_node(snapshot))
            or (own.text.code == NO_ANSWER.code and any(issue.kind == OFF for issue in issues))
        ):
            continue
        judged = with_severity(own.level, _shorten(own.text))
        rows.append((label, VERDICT.format(mark=block_kit.SEVERITY_ICONS[own.level], said=judged)))
    if health.changed is not None:
        ended = _format_time(health.changed.ended_us or 0, calendar)
        rows.append((CHANGED, CHANGE.format(words=_shorten(health.changed.plan.summary), when=ended)))
    lines = [
        *block_kit.title(title, language),
        *_render_issues(verdict.text, issues, health.snoozes, language),
        *block_kit.pairs(tuple(rows), language),
    ]
    buttons = [
        *block_kit.navigation_buttons(_command_buttons(health), language),
        *_wizard_button(health, snapshot, language),
    ]
    return [*block_kit.merge_rich_text([*lines, _render_snapshot_time(snapshot, calendar, language)]), *buttons]


def _lead(snapshot: HealthSnapshot) -> tuple[Verdict, list[HealthIssue]]:
    """Return a cluster's headline, and the issues to show with that of the headline first.

    The watch also finds issues that `status` does not show, such as a failed backup.
    """
    verdict = snapshot.verdicts[STATUS]
    worst = min(snapshot.troubles, key=lambda issue: rank(issue.level), default=None)
    if worst and verdict.level is not Severity.UNKNOWN and rank(worst.level) < rank(verdict.level):
        verdict = Verdict(worst.level, worst.text, summary=verdict.state)
    return verdict, sorted(snapshot.troubles, key=lambda issue: not states(verdict.text, issue.text))[:ISSUES_MAX]


def _repeats_offline_node(snapshot: HealthSnapshot) -> bool:
    """Return whether the verdict on the links is a Problem only because a node is offline."""
    has_own_issue = any(issue.by == LINKS and issue.kind != OFF for issue in snapshot.troubles)
    is_offline = any(issue.kind == OFF for issue in snapshot.troubles)
    return snapshot.verdicts[LINKS].level is Severity.BAD and is_offline and not has_own_issue


def _wizard_button(health: ClusterOverview, snapshot: HealthSnapshot, language: Language) -> list[Block]:
    """Offer the wizard if the hosts are not in a cluster yet."""
    verdict = snapshot.verdicts[STATUS].state
    stands_alone = verdict.code == "status.standalone" if verdict.code else verdict.render("en") == STANDALONE_0_1_0
    return (
        block_kit.command_button(WIZARD, health.cluster, language) if stands_alone and WIZARD in health.commands else []
    )


def _render_issues(
    headline: Text, issues: Iterable[HealthIssue], snoozes: tuple[Snooze, ...], language: Language
) -> Iterable[Block]:
    """Of the issue that the headline states, render only who snoozed or acknowledged it."""
    for issue in issues:
        note = note_for(issue, snoozes)
        if states(headline, issue.text):
            yield from block_kit.paragraph(note.render(language) if note else "")
        else:
            text = join_texts([_shorten(issue.text), *filter(None, [note])], "\n")
            yield from block_kit.finding(Finding(issue.level, text.with_code("home.health-problem")), language)


def _command_buttons(health: ClusterOverview) -> tuple[NavButton, ...]:
    returns = sorted(line for line in health.commands if line.startswith("return "))[:ISSUES_MAX]
    labels = {line: block_kit.COMMAND_LABEL.format(line=line) for line in returns}
    labels.update((line, label) for line, label in COMMAND_LABELS.items() if line in health.commands)
    return tuple(NavButton(label, f"{line} --cluster {health.cluster}") for line, label in labels.items())


def _render_omitted(clusters: tuple[ClusterOverview, ...], language: Language) -> list[Block]:
    names = ", ".join(health.cluster for health in clusters)
    return block_kit.finding(Finding(Severity.NOTE, OTHERS.format(names=names)), language) if clusters else []


def _render_requests(title: Text, offers: tuple[ActionableRequest, ...], language: Language) -> list[Block]:
    return [*block_kit.title(title, language), *chain.from_iterable(_render_request(one, language) for one in offers)]


def _render_request(offer: ActionableRequest, language: Language) -> list[Block]:
    """Render a request with the buttons the user may use now. There is no room for the plan, so it opens in a modal."""
    request = offer.request
    mark, state = label_state(request, offer.at_us)
    title = REQUEST.format(mark=mark, words=_shorten(request.plan.summary))
    where = " · ".join(filter(None, (request.cluster, request.name)))
    summary = ABOUT.format(state=state, where=where, id=request.id)
    offered = render_buttons(request, language, is_short=False, has_glass=InteractionType.BREAK_GLASS in offer.deeds)
    buttons: list[Json] = [
        one for one in offered if str(one["action_id"]).removeprefix("form/") in UNRESTRICTED_BUTTONS | offer.deeds
    ]
    actions = [Block({"type": "actions", "elements": buttons}, "")] if buttons else []
    rows = ((title, summary), *([(NOW, offer.activity)] if offer.activity else []))
    return [*block_kit.pairs(rows, language), *actions]


def _render_events(recent: RecentEvents | None, language: Language) -> list[Block]:
    if recent is None or not recent.entries:
        return []
    rows = tuple((verbatim(recent.reader.time(one.at_us)), _event(one, recent.reader)) for one in recent.entries)
    return block_kit.merge_rich_text([*block_kit.title(RECENT, language), *block_kit.pairs(rows, language)])


def _event(entry: Entry, reader: DisplayContext) -> Text:
    what = EVENT_DESCRIPTIONS.get(entry.kind, verbatim(entry.kind))
    words = [entry.cluster, reader.name(entry.actor)]
    where = per_language(lambda language: " · ".join(filter(None, [*words, _event_detail(entry, language)])))
    return EVENT.format(what=what, where=where)


def _event_detail(entry: Entry, language: Language) -> str:
    """Of a resolved incident, show the resolution. Earlier releases recorded none, so show its keys."""
    is_over = entry.kind == EventType.INCIDENT_OVER
    texts, keys = entry.detail.get("resolution" if is_over else "seen_text"), entry.detail.get("about")
    if isinstance(texts, dict):
        return truncate(str(texts.get(language, "")), EVENT_MAX)
    if is_over and isinstance(keys, list):
        return truncate(", ".join(map(str, keys)), EVENT_MAX)
    return summarize_detail(entry, EVENT_MAX)


def _render_snapshot_time(snapshot: HealthSnapshot, calendar: Calendar, language: Language) -> Block:
    """Render when the snapshot was taken. Slack computes its age at display time."""
    summary = SEEN.format(when=_format_time(snapshot.at_us, calendar)).render(language)
    ago: Object = {"type": "date", "timestamp": snapshot.at_us // SECOND_US, "format": "({ago})"}
    return block_kit.rich({"type": "text", "text": f"{summary} "}, ago, text=summary)


def _format_time(at_us: int, calendar: Calendar) -> str:
    return Calendar.at(at_us, calendar.zone).now.strftime("%Y-%m-%d %H:%M:%S")


def _shorten(text: Text) -> Text:
    return literal(*(truncate(text.render(language), TEXT_MAX) for language in ("en", "fr")))


UNRESTRICTED_BUTTONS = frozenset({"plan"})
TITLE = Text("Proxmox VE clusters")
NEEDS_YOU = Text("Waiting for you")
NOTHING_NEEDS_YOU = Text("No requests need your attention")
YOURS = Text("Your latest requests")
ROLLOUTS = Text("Rollouts")
NOW = Text("Now")
RECENT = Text("Recent activity")
CLUSTER_TITLE = Text("{mark} {cluster} · {verdict}")
VERDICT = Text("{mark} {said}")
_CLUSTER_LABEL = Text("Cluster")
LINKS_LABEL = Text("Links")
CERTS_LABEL = Text("Certificates")
CHANGED = Text("Last change")
CHANGE = Text("{words} ({when})")
SEEN = Text("Last checked {when}")
NOT_SEEN = Text("Checking {cluster} for the first time…", code="home.not-checked-yet")
OTHERS = Text("Not shown: {names}. Use /pve-cluster status --cluster NAME", code="home.clusters-omitted")
REQUEST = Text("{mark} {words}")
ABOUT = Text("{state} · {where} · {id}")
EVENT = Text("{what} · {where}")
USAGE_HINT = Text("Type `{slash} status` in a channel, or `{slash} help` for all commands")
COMMAND_LABELS = {
    DIAGNOSE: Text("Diagnose"),
    STATUS: Text("Status"),
    LINKS: Text("Links"),
    CERTS: Text("Certificates"),
}
