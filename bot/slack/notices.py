"""What is said about a request in the thread of its card: reports, reminders, alarms. Pure."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.action import Finding, Level, Report
from bot.message import Letter
from bot.moments import moment
from bot.request import Progress, Request, State
from bot.requests_action import PERSON
from bot.slack import parts
from bot.slack.blocks import messages, report
from bot.slack.parcels import parcel
from bot.sweep import Reminder
from bot.text import Language, Text
from bot.timers import Due
from bot.words import NAMES


@dataclass(frozen=True)
class Notices:
    """*alarm_channel*: who is told of a break-glass, "" for nobody. *language_of*: a person's; it asks nobody."""

    now_us: Callable[[], int]
    language: Language = "en"
    alarm_channel: str = ""
    language_of: Callable[[str], Language] | None = None

    def tell(self, request: Request, told: Report) -> tuple[Letter, ...]:
        """The report of a run, as many messages as it takes; where files come with it, what is said with them is the report."""
        if told.enclosed:
            language = self.language if told.enclosed.channel else self._language_of(request.requester.user)
            return (parcel(told.enclosed, request.requester.user, language, self.now_us()),)
        drawn = report(told, self.language, request.cluster)
        return tuple(parts.letter(_thread(request), one, self.now_us()) for one in messages(drawn, self.language))

    def still(self, request: Request, told: Report) -> tuple[Letter, ...]:
        """That what it did lasts: in the thread, and to who asked for it, whom a thread may no longer reach."""
        return (*self.tell(request, told), *self._directly(_people([request.requester.user]), _in_short(told)))

    def remind(self, request: Request, reminder: Reminder) -> tuple[Letter, ...]:
        """In the thread, and to each who has the card directly: a thread there would call nobody."""
        text = REMINDED
        if reminder.due is Due.ESCALATE:
            text = (ESCALATED_TO_SOME if reminder.left_out else ESCALATED) if reminder.added else UNREACHED
        said = text.fill(
            id=request.id,
            words=request.plan.words,
            moment=moment(request.approve_by_us),
            group=request.demand.escalate_to,
        )
        found = Finding(Level.WARNING, said)
        return (self._said(_thread(request), found, self.language), *self._directly(_people(reminder.hangs), found))

    def ended(self, request: Request, places: Sequence[str]) -> tuple[Letter, ...]:
        """What became of it, to who asked for it; of an unknown outcome, also to all who can settle it."""
        if request.is_open and request.state is not State.INDETERMINATE:
            return ()
        found = Finding(LEVELS.get(request.state, Level.WARNING), _became(request).with_code("request.state-changed"))
        # Who has its card directly gets its report or its files there as well.
        is_seen = request.state in {State.SUCCEEDED, State.FAILED} and request.channel == request.requester.user
        persons = _people([request.requester.user]) if request.state is not State.CANCELLED and not is_seen else []
        if request.state is State.INDETERMINATE:
            persons += _people(places)
        # A run that went to its end brings its report there.
        is_reported = all(step.progress is Progress.DONE for step in request.steps)
        here = () if is_reported else (self._said(f"{request.channel}#{request.id}", found, self.language),)
        return (*here, *self._directly(persons, found))

    def alarm(self, request: Request, said: Text) -> tuple[Letter, ...]:
        """To everybody who must know that somebody acts alone."""
        text = ALARM.fill(
            name=request.name, words=request.plan.words, cluster=request.cluster, id=request.id, said=said
        )
        found = parts.finding(Finding(Level.BAD, text), self.language)
        here = parts.letter(_thread(request), found, self.now_us())
        if self.alarm_channel == request.channel:  # a thread alone calls nobody
            return (replace(here, payload={**here.payload, "reply_broadcast": True}),)
        # In the place of the alarm's channel nobody is told: who asked is who broke the glass.
        there = f"{self.alarm_channel}#{request.id}"
        return (here, parts.letter(there, found, self.now_us())) if self.alarm_channel else (here,)

    def _directly(self, persons: Sequence[str], found: Finding) -> list[Letter]:
        return [self._said(user, found, self._language_of(user)) for user in dict.fromkeys(persons)]

    def _language_of(self, user: str) -> Language:
        return self.language_of(user) if self.language_of else self.language

    def _said(self, to: str, found: Finding, language: Language) -> Letter:
        return parts.letter(to, parts.finding(found, language), self.now_us())


def _in_short(told: Report) -> Finding:
    """The headline, with what is next."""
    return Finding(told.level, told.headline.with_code("request.outcome"), told.next[0] if told.next else None)


def _thread(request: Request) -> str:
    """What is said to one person alone needs no thread."""
    place = request.channel
    return place if PERSON.fullmatch(place) else f"{place}#{request.id}/{request.requester.user}"


def _people(places: Sequence[str]) -> list[str]:
    """Those of the places that are a person, not a channel, nor a login at the server's shell."""
    return [place for place in places if PERSON.fullmatch(place)]


def _became(request: Request) -> Text:
    why = WHY.fill(why=request.why) if request.why else Text("", "")
    locked = TO_SETTLE.fill(cluster=request.cluster) if request.state is State.INDETERMINATE else Text("", "")
    return BECAME.fill(id=request.id, words=request.plan.words, state=NAMES[request.state], why=why, locked=locked)


LEVELS: Mapping[State, Level] = {
    State.SUCCEEDED: Level.GOOD,
    State.RECONCILED: Level.NOTE,
    State.CANCELLED: Level.NOTE,
    State.FAILED: Level.BAD,
    State.INDETERMINATE: Level.BAD,
}
BECAME = Text(
    en="Request {id}, {words} — {state}{why}{locked}",
    fr="Demande {id}, {words} — {state}{why}{locked}",
)
WHY = Text(en=". {why}", fr=". {why}")
TO_SETTLE = Text(
    en=". The cluster {cluster} is locked until people say on the card what happened",
    fr=". Le cluster {cluster} est verrouillé tant que personne n'a dit sur la carte ce qui s'est passé",
)
REMINDED = Text(
    code="request.reminder",
    en="Still waiting for approval, until {moment}: {words} ({id})",
    fr="Toujours en attente d'approbation, jusqu'à {moment} : {words} ({id})",
)
ESCALATED = Text(
    code="request.escalated",
    en="Still waiting for approval, until {moment}; {group} has been told: {words} ({id})",
    fr="Toujours en attente d'approbation, jusqu'à {moment} ; {group} est prévenu : {words} ({id})",
)
ESCALATED_TO_SOME = Text(
    code="request.partly-escalated",
    en="Still waiting for approval, until {moment}; those of {group} who may see it have been told: {words} ({id})",
    fr="Toujours en attente d'approbation, jusqu'à {moment} ; ceux de {group} qui peuvent la voir sont prévenus : {words} ({id})",
)
UNREACHED = Text(
    code="request.escalation-failed",
    en="Still waiting for approval, until {moment}; nobody of {group} could be reached: {words} ({id})",
    fr="Toujours en attente d'approbation, jusqu'à {moment} ; personne de {group} n'a pu être joint : {words} ({id})",
)
ALARM = Text(
    code="request.break-glass",
    en="BREAK-GLASS: {name} runs this alone on {cluster}, without a second person: {words} ({id}). It must be reviewed",
    fr="BRIS DE GLACE : {name} exécute ceci seul sur {cluster}, sans deuxième personne : {words} ({id}). À examiner",
)
