"""App Home as one person sees it: what needs them, how each cluster is, what is theirs, what happened. Pure."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain

from bot.act import Deed
from bot.action import Cell, Finding, Json, Level
from bot.actions.status import STANDALONE, TO_BUILD
from bot.attached import Turn
from bot.audit.answer import Recent
from bot.audit.listing import Reader
from bot.audit.particulars import particulars
from bot.command_line import SLASH
from bot.inquiry import Entry
from bot.kind_words import MEANINGS
from bot.moments import Calendar
from bot.names import shortened
from bot.sight import CERTS, LINKS, STATUS, Sight
from bot.slack import parts
from bot.slack.household import DIAGNOSE, WIZARD, Health, Household, Offer
from bot.slack.parts import Object, Part
from bot.slack.request_card import buttons_of
from bot.text import Language, Text, literal, same
from bot.units import SECOND_US
from bot.words import MARKS, NAMES, levelled

CLUSTERS_MAX, TROUBLES_MAX, LONGEST = 20, 3, 280
STANDALONE_0_1_0 = "Not in a cluster: the nodes that answered stand alone"  # stored without a code
EVENT_MAX = 160


def home(household: Household, calendar: Calendar, language: Language) -> dict[str, Json]:
    """A view for views.publish. *calendar*: of the person, for times."""
    head = parts.headline(Level.NOTE, TITLE, language)
    if household.refused is not None:
        return _view(
            [*head, *parts.finding(Finding(Level.BAD, household.refused.with_code("home.access-denied")), language)]
        )
    shown = household.healths[:CLUSTERS_MAX]
    return _view(
        [
            *head,
            *_offers(NEEDS_YOU if household.waiting else NOTHING_NEEDS_YOU, household.waiting, language),
            *chain.from_iterable(_health(one, calendar, language) for one in shown),
            *_rest(household.healths[CLUSTERS_MAX:], language),
            *(_offers(YOURS, household.mine, language) if household.mine else []),
            *_recent(household.recent, language),
            *parts.steps((TYPE_IT.fill(slash=SLASH),), language),
        ]
    )


def _view(shown: list[Part]) -> dict[str, Json]:
    return {"type": "home", "blocks": [part.block for part in shown]}


def _health(health: Health, calendar: Calendar, language: Language) -> list[Part]:
    sight = health.sight
    if sight is None:
        return parts.finding(Finding(Level.UNKNOWN, NOT_SEEN.fill(cluster=health.cluster)), language)
    verdict = sight.verdicts[STATUS]
    judged = levelled(verdict.level, _short(verdict.text))
    title = OF_CLUSTER.fill(mark=parts.MARKS[verdict.level], cluster=health.cluster, verdict=judged)
    rows: list[tuple[Text, Cell]] = [
        (label, SAID.fill(mark=parts.MARKS[said.level], said=levelled(said.level, _short(said.text))))
        for label, line in ((OF_LINKS, LINKS), (OF_CERTS, CERTS))
        if (said := sight.verdicts.get(line))
    ]
    if health.changed is not None:
        ended = _when(health.changed.ended_us or 0, calendar)
        rows.append((CHANGED, CHANGE.fill(words=_short(health.changed.plan.words), when=ended)))
    lines = [*parts.title(title, language), *_troubles(sight, language), *parts.pairs(tuple(rows), language)]
    buttons = [*parts.turns(_more(health), language), *_wizard(health, sight, language)]
    return [*parts.packed([*lines, _seen(sight, calendar, language)]), *buttons]


def _wizard(health: Health, sight: Sight, language: Language) -> list[Part]:
    """Where hosts stand alone, the window in which they become a cluster."""
    verdict = sight.verdicts[STATUS].text
    stands_alone = verdict.code == STANDALONE.code if verdict.code else verdict.to("en") == STANDALONE_0_1_0
    return parts.asking(TO_BUILD, health.cluster, language) if stands_alone and WIZARD in health.asks else []


def _troubles(sight: Sight, language: Language) -> Iterable[Part]:
    for trouble in sight.troubles[:TROUBLES_MAX]:
        yield from parts.finding(
            Finding(trouble.level, _short(trouble.text).with_code("home.health-problem")), language
        )


def _more(health: Health) -> tuple[Turn, ...]:
    return tuple(
        Turn(label, f"{line} --cluster {health.cluster}") for line, label in MORE.items() if line in health.asks
    )


def _rest(healths: tuple[Health, ...], language: Language) -> list[Part]:
    names = ", ".join(health.cluster for health in healths)
    return parts.finding(Finding(Level.NOTE, OTHERS.fill(names=names)), language) if healths else []


def _offers(title: Text, offers: tuple[Offer, ...], language: Language) -> list[Part]:
    return [*parts.title(title, language), *chain.from_iterable(_offer(one, language) for one in offers)]


def _offer(offer: Offer, language: Language) -> list[Part]:
    """With the buttons of its card that they could press now; its plan is read in a form, for here is no place for it."""
    request = offer.request
    title = REQUEST.fill(mark=MARKS[request.state], words=_short(request.plan.words))
    where = " · ".join(filter(None, (request.cluster, request.name)))
    said = ABOUT.fill(state=NAMES[request.state], where=where, id=request.id)
    offered = buttons_of(request, language, is_short=False, has_glass=Deed.BREAK_GLASS in offer.deeds)
    buttons: list[Json] = [
        one for one in offered if str(one["action_id"]).removeprefix("form/") in ALWAYS | offer.deeds
    ]
    actions = [Part({"type": "actions", "elements": buttons}, "")] if buttons else []
    return [*parts.pairs(((title, said),), language), *actions]


def _recent(recent: Recent | None, language: Language) -> list[Part]:
    if recent is None or not recent.entries:
        return []
    rows = tuple((same(recent.reader.time(one.at_us)), _event(one, recent.reader)) for one in recent.entries)
    return parts.packed([*parts.title(RECENT, language), *parts.pairs(rows, language)])


def _event(entry: Entry, reader: Reader) -> Text:
    what = MEANINGS.get(entry.kind, same(entry.kind))
    where = " · ".join(filter(None, [entry.cluster, reader.name(entry.actor), particulars(entry, EVENT_MAX)]))
    return EVENT.fill(what=what, where=where)


def _seen(sight: Sight, calendar: Calendar, language: Language) -> Part:
    """When it was so; how long ago that is, Slack itself says whenever it is read."""
    said = SEEN.fill(when=_when(sight.at_us, calendar)).to(language)
    ago: Object = {"type": "date", "timestamp": sight.at_us // SECOND_US, "format": "({ago})"}
    return parts.rich({"type": "text", "text": f"{said} "}, ago, text=said)


def _when(at_us: int, calendar: Calendar) -> str:
    return Calendar.at(at_us, calendar.zone).now.strftime("%Y-%m-%d %H:%M:%S")


def _short(text: Text) -> Text:
    return literal(*(shortened(text.to(language), LONGEST) for language in ("en", "fr")))


ALWAYS = frozenset({"plan"})
TITLE = Text(en="Proxmox VE clusters", fr="Clusters Proxmox VE")
NEEDS_YOU = Text(en="Waiting for you", fr="En attente de vous")
NOTHING_NEEDS_YOU = Text(en="Nothing waits for you", fr="Rien ne vous attend")
YOURS = Text(en="Your latest requests", fr="Vos dernières demandes")
RECENT = Text(en="What happened", fr="Ce qui s'est passé")
OF_CLUSTER = Text(en="{mark} {cluster} · {verdict}", fr="{mark} {cluster} · {verdict}")
SAID = Text(en="{mark} {said}", fr="{mark} {said}")
OF_LINKS = Text(en="Links", fr="Liens")
OF_CERTS = Text(en="Certificates", fr="Certificats")
CHANGED = Text(en="Last change", fr="Dernier changement")
CHANGE = Text(en="{words} ({when})", fr="{words} ({when})")
SEEN = Text(en="As seen at {when}", fr="Tel que vu à {when}")
NOT_SEEN = Text(
    code="home.not-checked-yet",
    en="{cluster} was not looked at yet: that is being done now",
    fr="{cluster} n'a pas encore été vu : c'est en cours",
)
OTHERS = Text(
    code="home.clusters-omitted",
    en="There is no room here for {names}: /pve-cluster status --cluster NAME",
    fr="Il n'y a pas la place ici pour {names} : /pve-cluster status --cluster NOM",
)
REQUEST = Text(en="{mark} {words}", fr="{mark} {words}")
ABOUT = Text(en="{state} · {where} · {id}", fr="{state} · {where} · {id}")
EVENT = Text(en="{what} · {where}", fr="{what} · {where}")
TYPE_IT = Text(
    en="In a channel, type `{slash} status`; `{slash} help` says what else I can do",
    fr="Dans un canal, tapez `{slash} status` ; `{slash} help` dit ce que je sais faire d'autre",
)
MORE = {
    DIAGNOSE: Text(en="Diagnose", fr="Diagnostiquer"),
    STATUS: Text(en="Status", fr="État"),
    LINKS: Text(en="Links", fr="Liens"),
    CERTS: Text(en="Certificates", fr="Certificats"),
}
