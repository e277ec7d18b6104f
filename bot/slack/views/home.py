"""Rendering of the Home tab: pending decisions, the overview, the user's requests and recent history."""

from __future__ import annotations

from itertools import chain

from bot.approvals.messages import InteractionType
from bot.approvals.outcomes import with_result
from bot.commands.parser import SLASH
from bot.commands.rollout_status import label_state
from bot.core.action import Cell, Finding, Json, Report, Severity
from bot.core.i18n import Language, Text, literal
from bot.core.names import truncate
from bot.core.timeparse import Calendar
from bot.core.units import SECOND_US
from bot.services._overview.report import build_report
from bot.services._overview.slow_facts import SlowFacts
from bot.services._overview.state import ClusterState
from bot.services.monitoring.snapshot import STATUS
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.home_data import ActionableRequest, ClusterOverview, HomeData
from bot.slack.views.overview import render_sections
from bot.slack.views.request_card import render_buttons

TEXT_MAX = 280
_BLOCKS_MAX = 100  # Slack's limit for a view
_STALE_US = 300 * SECOND_US


def render_home(data: HomeData, calendar: Calendar, language: Language) -> dict[str, Json]:
    """Render a view for views.publish at the time of `calendar`."""
    head = block_kit.headline(Severity.NOTE, TITLE, language)
    if data.refused is not None:
        return _view(
            [
                *head,
                *block_kit.finding(Finding(Severity.BAD, data.refused.with_code("home.access-denied")), language),
            ]
        )
    above = [
        *head,
        *_render_requests(NEEDS_YOU if data.waiting else NOTHING_NEEDS_YOU, data.waiting, language),
        *(_render_requests(ROLLOUTS, data.rollouts, language) if data.rollouts else []),
    ]
    below = [
        *(_render_requests(YOURS, data.mine, language) if data.mine else []),
        *_render_activity(data.activity, language),
        *block_kit.next_steps((USAGE_HINT.format(slash=SLASH),), language),
    ]
    overview = data.overview or _summarize_snapshots(data.healths, calendar)
    return _view([*above, *_render_overview(overview, language, _BLOCKS_MAX - len(above) - len(below)), *below])


def _view(shown: list[Block]) -> dict[str, Json]:
    return {"type": "home", "blocks": [part.block for part in shown]}


def _render_overview(report: Report, language: Language, max_blocks: int) -> list[Block]:
    if not report.sections:
        return []
    headline = block_kit.headline(report.level, report.headline, language)
    return [*headline, *render_sections(report.sections, language, max_blocks - len(headline))]


def _summarize_snapshots(healths: tuple[ClusterOverview, ...], calendar: Calendar) -> Report:
    """Build the overview for a `HomeSource` that supplies only snapshots."""
    commands = {health.cluster: health.commands for health in healths}
    now_us = round(calendar.now.timestamp() * SECOND_US)
    states = []
    for health in healths:
        state = ClusterState(
            name=health.cluster,
            now_us=now_us,
            permissions=lambda line, name: line == STATUS or line in commands[name],
            snapshot=health.snapshot,
            is_watched=False,
            is_stale=health.snapshot is None or now_us - health.snapshot.at_us > _STALE_US,
            slow=SlowFacts(),
            requests=(),
            snoozes=health.snoozes,
        )
        states.append(state)
    return build_report(states, with_nodes=False, is_kept=True)


def _render_requests(title: Text, offers: tuple[ActionableRequest, ...], language: Language) -> list[Block]:
    return [*block_kit.title(title, language), *chain.from_iterable(_render_request(one, language) for one in offers)]


def _render_request(offer: ActionableRequest, language: Language) -> list[Block]:
    """Render a request with the buttons the user may use now. There is no room for the plan, so it opens in a modal."""
    request = offer.request
    mark, state = label_state(request, offer.at_us)
    title = REQUEST.format(mark=mark, words=_shorten(request.plan.summary))
    where = " · ".join(filter(None, (request.cluster, request.name)))
    summary = with_result(request, ABOUT.format(state=state, where=where, id=request.id))
    offered = render_buttons(request, language, is_short=False, has_glass=InteractionType.BREAK_GLASS in offer.deeds)
    buttons: list[Json] = [
        one for one in offered if str(one["action_id"]).removeprefix("form/") in UNRESTRICTED_BUTTONS | offer.deeds
    ]
    actions = [Block({"type": "actions", "elements": buttons}, "")] if buttons else []
    rows = ((title, summary), *([(NOW, offer.activity)] if offer.activity else []))
    return [*block_kit.pairs(rows, language), *actions]


def _render_activity(rows: tuple[tuple[Text, Cell], ...], language: Language) -> list[Block]:
    if not rows:
        return []
    return block_kit.merge_rich_text([*block_kit.title(RECENT, language), *block_kit.pairs(rows, language)])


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
REQUEST = Text("{mark} {words}")
ABOUT = Text("{state} · {where} · {id}")
USAGE_HINT = Text("Type `{slash} status` in a channel, or `{slash} help` for more commands")
