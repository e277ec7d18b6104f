"""From a recorded command to its recorded answer: takes what waits in the inbox, has it done, puts the answer out."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import Executor, Future
from contextlib import closing
from dataclasses import dataclass, field, replace
from threading import Lock
from typing import Protocol

import structlog

from bot import progress
from bot.action import Json
from bot.answer import Answer, Proposal
from bot.demand import REQUESTER, Demand, has_place, missing
from bot.demand_words import groups
from bot.event import Event, Kind
from bot.filing import Filing, filed
from bot.interim import InterimMessages
from bot.judge import Judge
from bot.look import Seen
from bot.message import Asked, Letter
from bot.people import Account, Standing, Who
from bot.redact import redacted
from bot.request import Request, State
from bot.text import Language, Refused, Text
from bot.units import SECOND_US
from bot.waiting import require_hours, require_room
from bot.workflow import Track, Workflow

log = structlog.get_logger()
DIRECTLY_MOST = 10


class Inbox(Protocol):
    """What arrived and was recorded before it was acknowledged."""

    def put(self, *asked: Asked) -> int:
        """Record them, durably, all or none; how many: one whose key was seen before is not recorded again."""

    def take(self, limit: int, *, now_us: int) -> list[Asked]:
        """Claim what waits (also what a dead process claimed) and record `command.received`."""

    def leave(self, asked: Asked) -> None:
        """Say that this process works on it no more, and has not finished it."""

    def finish(self, asked: Asked, event: Event, letters: Sequence[Letter], filing: Filing | None = None) -> None:
        """In one transaction: this command is done, *event* is in the ledger, *letters* are in the outbox, and
        the request of *filing*, if there is one, is there with its own event, its cards to be shown.
        """


class Outbox(Protocol):
    """Messages that must reach people, also after a restart."""

    def due(self, limit: int, *, now_us: int) -> list[Letter]:
        """The oldest of each reader, so that none overtakes another. They are lent: nobody else gets the same."""

    def hold(self, letter: Letter, *, now_us: int) -> None:
        """Say that it is still being sent: nobody else gets it."""

    def sent(self, letter: Letter, *, now_us: int) -> None: ...
    def later(self, letter: Letter, *, due_us: int, why: str) -> None:
        """It could not be sent now."""

    def given_up(self, letter: Letter, *, why: str, now_us: int) -> None:
        """It never will be."""


class Directory(Protocol):
    """Who people are, as Slack or the configuration says now."""

    def who(self, account: Account) -> Who:
        """Raise `Refused` if it cannot be known now."""


class Electorate(Protocol):
    """Who could approve."""

    def of(self, demand: Demand, channel: str) -> Sequence[Who]:
        """Everybody who might fill a slot, as Slack says now. Raise `Refused` if it cannot be known, or if *channel*
        is shared with another organisation.
        """


Write = Callable[[Answer, Asked, Who], Sequence[Letter]]
"""Turns an answer into the messages that bring it, in the person's language."""


@dataclass(frozen=True)
class Done:
    """One command done: what it answered, to whom, and what the ledger will say of it. *filing*: a new request."""

    answer: Answer
    who: Who
    event: Event
    filing: Filing | None = None


@dataclass(frozen=True)
class Clerk:
    """Has one command done and says what to record of it; records nothing itself. *new_id*: for the next request.

    *can_be_shown*: whether people can be shown all of its plan before they approve it.
    """

    workflow: Workflow
    directory: Directory
    electorate: Electorate
    judge: Judge
    now_us: Callable[[], int]
    new_id: Callable[[], str]
    language: Language = "en"
    can_be_shown: Callable[[Request], bool] = lambda _request: True

    def do(self, asked: Asked, track: Track | None = None) -> Done:
        answer, who, kind, filing = self._done(asked, track)
        event = _event(kind, asked, answer, who, took_us=self.now_us() - asked.at_us)
        return Done(answer, who, event, filing)

    def _done(self, asked: Asked, track: Track | None) -> tuple[Answer, Who, Kind, Filing | None]:
        answer, who, kind = self._answered(asked, track)
        if answer.proposal is None:
            return answer, who, kind, None
        try:
            filing = self._filed(answer.proposal, asked, who)
        except Refused as refused:
            return replace(answer, proposal=None, refusal=refused.text), who, Kind.REQUEST_REFUSED, None
        except Exception:
            log.exception("request not filed", **asked.names)
            return _failed(asked), who, Kind.COMMAND_FAILED, None
        said = FILED.fill(id=filing.request.id, words=filing.request.plan.words, needs=groups(filing.request.demand))
        return replace(answer, said=said), who, kind, filing

    def _answered(self, asked: Asked, track: Track | None) -> tuple[Answer, Who, Kind]:
        stranger = Who(asked.account, str(asked.account), str(asked.account), Standing.UNMAPPED, self.language)
        try:
            who = self.directory.who(asked.account)
        except Refused as refused:
            return Answer(asked.line, refusal=refused.text), stranger, Kind.COMMAND_REFUSED
        try:
            answer = self._heard(asked) if asked.act else self.workflow.answer(asked.line, who, asked.channel, track)
        except Exception:
            log.exception("command failed", **asked.names)
            return _failed(asked), who, Kind.COMMAND_FAILED
        return answer, who, _kind(answer)

    def _heard(self, asked: Asked) -> Answer:
        try:
            heard = self.judge.hear(asked.act, asked.account, asked.channel) if asked.act else None
            return Answer(asked.line, said=heard)
        except Refused as refused:
            return Answer(asked.line, refusal=refused.text)

    def _filed(self, proposal: Proposal, asked: Asked, who: Who) -> Filing:
        """Raise `Refused` if nobody there could have it run, or if there is nowhere to ask, or too much waits."""
        self.judge.docket.require_open()
        require_room(self.judge.docket.find((State.PENDING,), person=who.person), proposal.plan)
        is_own = not proposal.plan.cluster and {slot.group for slot in proposal.demand.slots} == {REQUESTER}
        # What nobody else is asked of the bot's own records is nobody else's to read.
        channel = asked.account.user if is_own else self.workflow.channel_of(proposal.plan, asked.channel)
        present = [*self.electorate.of(proposal.demand, channel), who]
        request = filed(proposal, asked, who, self.new_id(), channel, self.judge.docket.clock_us())
        if self.judge.glass_group not in who.groups:
            _require_approvable(request, present)
        if not self.can_be_shown(request):
            raise Refused(TOO_LONG)
        return Filing(request, (channel, *_directly(request, present)))


def _require_approvable(request: Request, present: Sequence[Who]) -> None:
    """Raise `Refused` if nobody there could approve it before it expires."""
    if empty := missing(request.demand, present, request.person):
        raise Refused(NOBODY.fill(missing=groups(request.demand.only(empty))))
    require_hours(request)


def _failed(asked: Asked) -> Answer:
    """A bug: the log has all of it under this number, the person gets the number."""
    return Answer(asked.line, refusal=FAILED.fill(number=asked.key))


def _directly(request: Request, present: Sequence[Who]) -> list[str]:
    """Those who can approve, unless they are so many that it would only be noise."""
    able = [who for who in present if has_place(who, request.demand, request.person)]
    users = dict.fromkeys(who.account.user for who in able)
    return [*users] if len(users) <= DIRECTLY_MOST else []


def _kind(answer: Answer) -> Kind:
    if answer.blocked:
        return Kind.REQUEST_REFUSED
    return Kind.COMMAND_REFUSED if answer.refusal else Kind.COMMAND_ANSWERED


@dataclass
class Desk:
    """Works off the inbox, several commands at a time. `wake()` after each new row; nothing is lost without it."""

    clerk: Clerk
    inbox: Inbox
    write: Write
    answered: Callable[[Event], None]
    pool: Executor
    limit: int = 16
    _under_way: set[Future[None]] = field(default_factory=set)
    _lock: Lock = field(default_factory=Lock)
    _next: Lock = field(default_factory=Lock)
    send_progress: Callable[[Sequence[Letter]], None] = lambda _letters: None

    def wake(self) -> None:
        """Take what waits, as far as there is room, and start it in the pool. Called from any thread."""
        if not self._next.acquire(blocking=False):
            return  # another thread is about to take, and will find the same rows
        with self._lock:
            self._next.release()
            self._under_way = {future for future in self._under_way if not future.done()}
            room = self.limit - len(self._under_way)
            waiting = self.inbox.take(room, now_us=self.clerk.now_us()) if room > 0 else []
            self._under_way |= {self._submit(asked) for asked in waiting}

    def close(self) -> None:
        """Take nothing more: what waits is left to whoever takes it next."""
        with self._lock:
            self.limit = 0

    def _submit(self, asked: Asked) -> Future[None]:
        """The timer starts here, so that a command that waits for a free worker also gets a notice."""
        interim = InterimMessages(asked, self._write_interim, self.send_progress)
        future = self.pool.submit(self._serve, asked, interim)
        future.add_done_callback(lambda _future: interim.close())  # also if it is cancelled
        interim.start((self.clerk.now_us() - asked.at_us) / SECOND_US)
        return future

    def _write_interim(self, answer: Answer, asked: Asked) -> Sequence[Letter]:
        return self.write(answer, asked, self.clerk.directory.who(asked.account))

    def _serve(self, asked: Asked, interim: InterimMessages) -> None:
        """Answer and event are stored together, or not at all: then the row stays, to be taken again."""
        try:
            with closing(interim), progress.reporting_to(progress.throttled(interim.notify, self.clerk.now_us)):
                done = self.clerk.do(asked, interim.track)
            letters = self.write(done.answer, interim.reply_target(done.answer), done.who)
            self.inbox.finish(asked, done.event, letters, done.filing)
        except Exception:
            self.inbox.leave(asked)
            log.exception("not recorded", **asked.names)
        else:
            self.answered(done.event)


def _event(kind: Kind, asked: Asked, answer: Answer, who: Who, *, took_us: int) -> Event:
    outcome = answer.report.level if answer.report else kind.partition(".")[2]
    said = answer.report.headline if answer.report else answer.refusal or answer.said
    detail: dict[str, Json] = {
        "key": asked.key,
        "line": redacted(asked.line),
        "name": who.name,
        "via": asked.via,
        "channel": asked.channel,
        "verb": answer.verb,
        "said": redacted(said.to("en")) if said else None,
        "took_us": took_us,
        "outputs": [_output(seen) for seen in answer.outputs],
    }
    return Event(kind, str(asked.account), answer.cluster, answer.action, outcome=outcome, detail=detail)


def _output(seen: Seen) -> dict[str, Json]:
    return {
        "node": seen.node,
        "argv": list(seen.argv),
        "exit": seen.exit,
        "bytes": seen.bytes,
        "sha256": seen.sha256,
        "took_us": seen.took_us,
    }


FILED = Text(
    en="Request {id} waits for approval: {words}. Needed: {needs}",
    fr="La demande {id} attend d'être approuvée : {words}. Il faut : {needs}",
)
NOBODY = Text(
    en="Nobody is there who could approve this. Missing: {missing}",
    fr="Personne n'est là qui puisse approuver ceci. Il manque : {missing}",
)
TOO_LONG = Text(
    code="request.plan-too-long",
    en="This plan is longer than anybody can be shown, so nobody can approve it: ask for less at once",
    fr="Ce plan est trop long pour être montré, donc personne ne peut l'approuver : demandez moins à la fois",
)
FAILED = Text(
    en="That failed because of a mistake in the bot, not in what you typed. Its log has the reason under number {number}",
    fr="Échec dû à une erreur du bot, pas à ce que vous avez tapé. Son journal en dit la raison sous le numéro {number}",
)
