"""A chart of activity as it is told: a picture, and the same in words for who does not see it. Pure."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.action import Cell, Finding, Json, Level, Report
from bot.attached import COMMENT, pictured
from bot.audit.activity import Chart, Group, Table, charted
from bot.audit.listing import LOOKED_BACK, NOTHING, WHAT, WHO, Reader
from bot.docket import BOT
from bot.inquiry import Activity, Deed, Inquiry
from bot.names import shortened
from bot.text import Language, Text, in_each

MOST = 20_000  # events, as for a page
NAME_MOST = 18


def drawn(activity: Activity, inquiry: Inquiry, reader: Reader, now_us: int) -> Chart | None:
    """From the first moment that was asked for, or at which anything happened, to the last; None: nothing did.

    What the bot did by itself is much, and follows from what people did: it is shown where there is nothing else.
    """
    if not activity.deeds:
        return None
    deeds = _of_people(activity) or activity.deeds
    first_us = activity.looked_back_us or inquiry.since_us or min(deeds).from_us
    last_us = now_us if inquiry.until_us is None else min(inquiry.until_us - 1, now_us)
    return charted(deeds, reader, first_us, max(first_us, last_us, max(deeds).from_us))


def _of_people(activity: Activity) -> dict[Deed, int]:
    return {deed: count for deed, count in activity.deeds.items() if deed.actor != BOT}


def told(chart: Chart | None, activity: Activity, reader: Reader) -> Report:
    """In words."""
    findings = tuple(_findings(activity, reader))
    if chart is None:
        return Report(Level.NOTE, NOTHING, findings=findings)
    headline = HEADLINE.fill(title=chart.title, span=chart.span)
    return Report(Level.NOTE, headline, _pairs(chart), findings=findings, data=_data(chart))


def _findings(activity: Activity, reader: Reader) -> Iterator[Finding]:
    if activity.looked_back_us is not None:
        yield Finding(Level.NOTE, LOOKED_BACK.fill(time=reader.time(activity.looked_back_us)))
    own = sum(count for deed, count in activity.deeds.items() if deed.actor == BOT)
    if own and _of_people(activity):
        yield Finding(Level.NOTE, WITHOUT_BOT.fill(count=own))


def with_picture(told: Report, chart: Chart, line: str, channel: str) -> Report:
    """*line*: what was asked. *channel*: where all may see it, "" for who asked alone."""
    words = [told.headline, *(PAIR.fill(name=name, value=value) for name, value in told.pairs)]
    alt = in_each(lambda language: ". ".join(word.to(language) for word in words))
    of = in_each(lambda language: picture(chart, language))
    comment = COMMENT.fill(headline=told.headline, line=line)
    return replace(told, enclosed=pictured(of, alt, comment, channel))


def picture(chart: Chart, language: Language) -> str:
    """What `bot.pictures` draws."""

    def named(group: Group) -> str:
        return shortened(group.name.to(language), NAME_MOST)

    value: dict[str, Json] = {
        "picture": "activity",
        "title": chart.title.to(language),
        "span": chart.span.to(language),
        "people": [{"name": named(group), "is_rest": group.is_rest} for group in chart.people],
        "when": {"labels": [name.to(language) for name in chart.slots.names], "counts": _json(chart.by_slot)},
        "what": [
            {"name": named(group), "counts": counts}
            for group, counts in zip(chart.what, _json(chart.by_what), strict=True)
        ],
    }
    return json.dumps(value, ensure_ascii=False)


def _json(table: Table) -> list[Json]:
    return [[*row] for row in table]


def _pairs(chart: Chart) -> tuple[tuple[Text, Cell], ...]:
    by_person = [sum(column) for column in zip(*chart.by_slot, strict=True)]
    by_what = [sum(row) for row in chart.by_what]
    return (WHO, _ranked(chart.people, by_person)), (WHAT, _ranked(chart.what, by_what)), (BUSIEST, _busiest(chart))


def _ranked(groups: Sequence[Group], counts: Sequence[int]) -> Text:
    pairs = [*zip(groups, counts, strict=True)]
    return in_each(lambda language: ", ".join(f"{group.name.to(language)} {count}" for group, count in pairs))


def _busiest(chart: Chart) -> Text:
    totals = [sum(row) for row in chart.by_slot]
    most = max(totals)
    return AT.fill(when=chart.slots.names[totals.index(most)], count=most)


def _data(chart: Chart) -> dict[str, Json]:
    """The same for a program."""
    people: list[Json] = [group.name.to("en") for group in chart.people]
    what: list[Json] = [group.name.to("en") for group in chart.what]
    starts: list[Json] = [start.isoformat() for start in chart.slots.starts]
    return {
        "people": people,
        "what": what,
        "from": starts,
        "by_time": _json(chart.by_slot),
        "by_what": _json(chart.by_what),
    }


HEADLINE = Text(en="{title}, {span}", fr="{title}, {span}")
PAIR = Text(en="{name}: {value}", fr="{name} : {value}")
BUSIEST = Text(en="Busiest", fr="Au plus fort")
AT = Text(en="{when} ({count})", fr="{when} ({count})")
WITHOUT_BOT = Text(
    code="audit.bot-events-excluded",
    en="Without what the bot did by itself ({count}): that is with who:bot",
    fr="Sans ce que le bot a fait de lui-même ({count}) : c'est avec qui:bot",
)
AT_SHELL = Text(
    en="As a picture: pve-cluster-bot audit chart --config F --to FILE",
    fr="En image : pve-cluster-bot audit chart --config F --to FICHIER",
)
