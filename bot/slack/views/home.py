"""Rendering of the Home tab: pending decisions, the overview, the user's requests and recent history."""

from itertools import chain

from bot.approvals.offers import without_old_offers
from bot.approvals.outcomes import with_result
from bot.approvals.request import Request, State
from bot.commands.rollout.status import label_state
from bot.core.action import Cell, Finding, Json, Report, Severity
from bot.core.i18n import Language, Text, literal
from bot.core.names import ClusterName, truncate
from bot.core.times.parsing import TIMESTAMP_PATTERN, Calendar
from bot.core.units import SECOND_US
from bot.core.wording.slash_command import slash_command
from bot.services.monitoring.snapshot import STATUS
from bot.services.overview.hourly_facts import HourlyFacts
from bot.services.overview.report import build_report
from bot.services.overview.state import OverviewState
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.break_glass import break_glass_rows
from bot.slack.views.guest_search import render_search_menu
from bot.slack.views.home_data import ActionableRequest, ClusterOverview, HomeData
from bot.slack.views.overview import DIVIDER, render_sections
from bot.slack.views.pressable import keep_pressable
from bot.slack.views.request_card import render_buttons
from bot.slack.views.request_summary import describe_change
from bot.slack.views.result import render_next_steps, render_overtaken

TEXT_MAX = 280
_BLOCKS_MAX = 100  # Slack's limit for a view
_STALE_US = 300 * SECOND_US


def render_home(data: HomeData, calendar: Calendar, language: Language, menu_version: int = 0) -> dict[str, Json]:
    """Render a view for views.publish at the time of `calendar`. A new `menu_version` empties the menu."""
    if data.refused is not None:
        refusal = Finding(Severity.BAD, data.refused.with_code("home.access-denied"))
        return _view([*block_kit.headline(Severity.NOTE, TITLE, language), *block_kit.finding(refusal, language)])
    above = [block_kit.context(NOTHING_NEEDS_YOU.render(language))]
    if data.waiting:
        above = [*_render_requests(NEEDS_YOU, data.waiting, language), DIVIDER]
    if data.can_find_guests:
        above.insert(0, render_search_menu(language, menu_version))
    below = _render_delegated(data.delegated, language)
    for title, offers in ((ROLLOUTS, data.rollouts), (YOURS, data.mine)):
        below += [DIVIDER, *_render_requests(title, offers, language)] if offers else []
    below += _render_activity(data.activity, language)
    hint = _DELEGATE_HINT if data.delegated and not data.healths else USAGE_HINT
    below += [DIVIDER, block_kit.context(hint.format(slash=slash_command()).render(language).replace("`", ""))]
    overview = data.overview or _summarize_snapshots(data.healths, calendar)
    clusters = _render_overview(overview, language, _BLOCKS_MAX - len(above) - len(below))
    return _view([*above, *(keep_pressable(clusters, data.gate) if data.gate else clusters), *below])


def _view(shown: list[Block]) -> dict[str, Json]:
    return {"type": "home", "blocks": [part.block for part in shown]}


def _render_delegated(clusters: tuple[ClusterName, ...], language: Language) -> list[Block]:
    blocks = []
    for cluster in clusters:
        blocks += block_kit.title(_YOUR_GUESTS.format(cluster=cluster), language)
        blocks += block_kit.command_button("guests", cluster, language, _LIST_GUESTS)
    return blocks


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
        state = OverviewState(
            name=health.cluster,
            now_us=now_us,
            permissions=lambda line, name: line == STATUS or line in commands[name],
            snapshot=health.snapshot,
            is_watched=False,
            is_stale=health.snapshot is None or now_us - health.snapshot.at_us > _STALE_US,
            hourly=HourlyFacts(),
            requests=(),
            snoozes=health.snoozes,
        )
        states.append(state)
    return build_report(states, with_nodes=False, is_kept=True)


def _render_requests(title: Text, offers: tuple[ActionableRequest, ...], language: Language) -> list[Block]:
    requests = chain.from_iterable(_render_request(offer, language) for offer in offers)
    return block_kit.merge_rich_text([*block_kit.title(title, language), *requests])


def _render_request(offer: ActionableRequest, language: Language) -> list[Block]:
    """Render a request with the buttons the user may use now. There is no room for the plan, so it opens in a modal."""
    gate = offer.gate
    request = without_old_offers(offer.request, gate.at_us)
    mark, state = label_state(request, gate.at_us)
    title = REQUEST.format(mark=mark, words=_shorten(describe_change(request, gate.at_us)))
    where = " · ".join(filter(None, (request.cluster, request.name)))
    summary = with_result(request, ABOUT.format(state=state, where=where, id=request.id))
    buttons: list[Json] = [*render_buttons(request, language, gate, is_short=False)]
    text = block_kit.clean(title.render(language))
    if offer.activity:
        text += f"\n{block_kit.pairs(((NOW, offer.activity),), language)[0].text}"
    about = [
        *render_overtaken(request, language),
        *_render_small(summary.render(language)),
        *block_kit.pairs(tuple(break_glass_rows(request) if request.waits_for_review else ()), language),
        *_render_guest_state(request, language),
        *keep_pressable(render_next_steps(request, language), gate),
    ]
    if len(buttons) == 1 and not TIMESTAMP_PATTERN.search(text):  # a section cannot show a local time
        section: block_kit.Object = {"type": "section", "text": block_kit.plain(truncate(text, block_kit.TEXT_MAX))}
        return [Block({**section, "accessory": buttons[0]}, text), *about]
    actions = [Block({"type": "actions", "elements": buttons}, "")] if buttons else []
    return [*block_kit.merge_rich_text([*block_kit.paragraph(text), *about]), *actions]


def _render_guest_state(request: Request, language: Language) -> list[Block]:
    """Give the outcome of a guest's change, unless it is a step's failure. The report's finding has the state then."""
    is_reported = request.state is State.SUCCEEDED or (request.state is State.FAILED and request.current_step is None)
    if request.plan.action != "guest" or request.why is None or not is_reported:
        return []
    return _render_small(_shorten(request.why).render(language))


def _render_small(text: str) -> list[Block]:
    """Use small type, unless the text has a time to localize."""
    return block_kit.paragraph(text) if TIMESTAMP_PATTERN.search(text) else [block_kit.context(text)]


def _render_activity(rows: tuple[tuple[Text, Cell], ...], language: Language) -> list[Block]:
    if not rows:
        return []
    blocks = [DIVIDER, *block_kit.title(RECENT, language)]
    for title, details in rows:
        lines = block_kit.cell_text(details, language).split("\n")
        blocks += block_kit.paragraph(_shorten(title).render(language))
        blocks += _render_small(" · ".join(filter(None, lines)))
    return block_kit.merge_rich_text(blocks)


def _shorten(text: Text) -> Text:
    return literal(*(truncate(text.render(language), TEXT_MAX) for language in ("en", "fr")))


TITLE = Text("Proxmox VE clusters")
NEEDS_YOU = Text("Waiting for you")
NOTHING_NEEDS_YOU = Text("No requests need your attention")
YOURS = Text("Your latest requests")
ROLLOUTS = Text("Rollouts")
NOW = Text("Now")
RECENT = Text("Recent activity")
REQUEST = Text("{mark} {words}")
ABOUT = Text("{state} · {where} · {id}")
_YOUR_GUESTS = Text("Your guests on {cluster}")
_LIST_GUESTS = Text("List guests")
_DELEGATE_HINT = Text("Type `{slash} guests` for your guests, or `{slash} history` for their changes")
USAGE_HINT = Text("Type `{slash} status` in a channel, or `{slash} help` for more commands")
