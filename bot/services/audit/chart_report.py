"""Render the activity chart as an image specification and as equivalent text. No I/O."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.approvals.repository import BOT
from bot.core.action import Cell, Finding, Json, Report, Severity
from bot.core.attachments import COMMENT, picture_attachment
from bot.core.i18n import Language, Text, join_texts, per_language
from bot.core.names import truncate
from bot.ledger.query import Activity, ActivityKey, AuditQuery
from bot.services.audit.activity import Chart, ChartGroup, CountMatrix, build_chart
from bot.services.audit.listing import NOTHING, SEARCH_LIMITED, WHAT, WHO, DisplayContext

MAX_EVENTS = 20_000  # the same scan limit as for a page
MAX_NAME_LENGTH = 18


def chart_activity(activity: Activity, inquiry: AuditQuery, reader: DisplayContext, now_us: int) -> Chart | None:
    """Chart the queried range, by default from the first event until now. Return None without events.

    The bot's own events are numerous and follow from users' actions, so they appear only if there are no others.
    """
    if not activity.deeds:
        return None
    counts = _user_activity(activity) or activity.deeds
    first_us = activity.looked_back_us or inquiry.since_us or min(counts).from_us
    last_us = now_us if inquiry.until_us is None else min(inquiry.until_us - 1, now_us)
    return build_chart(counts, reader, first_us, max(first_us, last_us, max(counts).from_us))


def _user_activity(activity: Activity) -> dict[ActivityKey, int]:
    return {key: count for key, count in activity.deeds.items() if key.actor != BOT}


def build_report(chart: Chart | None, activity: Activity, reader: DisplayContext) -> Report:
    """Summarize the chart in text."""
    findings = tuple(_findings(activity, reader))
    if chart is None:
        return Report(Severity.NOTE, NOTHING, findings=findings)
    headline = HEADLINE.format(title=chart.title, span=chart.span)
    return Report(Severity.NOTE, headline, _pairs(chart), findings=findings, data=_data(chart))


def _findings(activity: Activity, reader: DisplayContext) -> Iterator[Finding]:
    if activity.looked_back_us is not None:
        yield Finding(Severity.NOTE, SEARCH_LIMITED.format(time=reader.time(activity.looked_back_us)))
    bot_events = sum(count for key, count in activity.deeds.items() if key.actor == BOT)
    if bot_events and _user_activity(activity):
        yield Finding(Severity.NOTE, WITHOUT_BOT.format(count=bot_events))


def with_picture(told: Report, chart: Chart, line: str, channel: str) -> Report:
    """Attach the image for command `line`, to be posted in `channel` or, if that is "", sent directly."""
    words = [told.headline, *(PAIR.format(name=name, value=value) for name, value in told.pairs)]
    alt = per_language(lambda language: ". ".join(word.render(language) for word in words))
    spec = per_language(lambda language: picture_spec(chart, language))
    # The image arrives as a message of its own, so it repeats what it leaves out.
    caption = COMMENT.format(headline=told.headline, line=line)
    comment = join_texts((caption, *(finding.text for finding in told.findings)), "\n")
    return replace(told, attachment=picture_attachment(spec, alt, comment, channel))


def picture_spec(chart: Chart, language: Language) -> str:
    """Return the JSON that `bot.connectors.charts` draws."""

    def named(group: ChartGroup) -> str:
        return truncate(group.name.render(language), MAX_NAME_LENGTH)

    value: dict[str, Json] = {
        "picture": "activity",
        "title": chart.title.render(language),
        "span": chart.span.render(language),
        "people": [{"name": named(group), "is_rest": group.is_rest} for group in chart.people],
        "when": {"labels": [name.render(language) for name in chart.slots.names], "counts": _json(chart.by_slot)},
        "what": [
            {"name": named(group), "counts": counts}
            for group, counts in zip(chart.what, _json(chart.by_what), strict=True)
        ],
    }
    return json.dumps(value, ensure_ascii=False)


def _json(table: CountMatrix) -> list[Json]:
    return [[*row] for row in table]


def _pairs(chart: Chart) -> tuple[tuple[Text, Cell], ...]:
    by_person = [sum(column) for column in zip(*chart.by_slot, strict=True)]
    by_what = [sum(row) for row in chart.by_what]
    return (
        (WHO, _format_ranking(chart.people, by_person)),
        (WHAT, _format_ranking(chart.what, by_what)),
        (BUSIEST, _busiest(chart)),
    )


def _format_ranking(groups: Sequence[ChartGroup], counts: Sequence[int]) -> Text:
    pairs = [*zip(groups, counts, strict=True)]
    return per_language(lambda language: ", ".join(f"{group.name.render(language)} {count}" for group, count in pairs))


def _busiest(chart: Chart) -> Text:
    totals = [sum(row) for row in chart.by_slot]
    most = max(totals)
    return AT.format(when=chart.slots.names[totals.index(most)], count=most)


def _data(chart: Chart) -> dict[str, Json]:
    """Return the chart's numbers as JSON."""
    people: list[Json] = [group.name.render("en") for group in chart.people]
    what: list[Json] = [group.name.render("en") for group in chart.what]
    starts: list[Json] = [start.isoformat() for start in chart.slots.starts]
    return {
        "people": people,
        "what": what,
        "from": starts,
        "by_time": _json(chart.by_slot),
        "by_what": _json(chart.by_what),
    }


HEADLINE = Text("{title}, {span}")
PAIR = Text("{name}: {value}")
BUSIEST = Text("Busiest")
AT = Text("{when} ({count})")
WITHOUT_BOT = Text(
    "The bot's own events ({count}) are excluded. Use who:bot to see them.", code="audit.bot-events-excluded"
)
AT_SHELL = Text("To save the chart: pve-cluster-bot audit chart --config F --to FILE")
