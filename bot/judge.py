"""Hears every act on a request: who it is, asked anew; what `decide` says; written down, in one transaction."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from bot.act import Act, Deed
from bot.action import Json
from bot.decide import Decision, Glass, approved, decide, reconciled
from bot.decide_words import ALREADY, UNREVIEWED
from bot.demand import ANYONE, MEMBER, REQUESTER, Demand, Slot, sees
from bot.docket import BOT, Docket, Edit, Gone, Illegible, Unreviewed, happened
from bot.event import Event, Kind
from bot.message import Letter
from bot.names import shortened
from bot.people import Account, Who, surely
from bot.plan import Plan
from bot.propose import OTHER_POLICY
from bot.redact import redacted
from bot.request import Move, Moved, Request, State, Verdict, Vote
from bot.text import Refused, Text

Alert = Callable[[Request, Text], tuple[Letter, ...]]
"""The messages by which everybody is told of a break-glass."""


class People(Protocol):
    """Who people are, as Slack says now: nothing of it remembered from before."""

    def who_now(self, account: Account) -> Who:
        """Raise `Refused` if it cannot be known now."""


WhoNow = Callable[[Account], Who]
LookUp = Callable[[Request, Sequence[Account], str], WhoNow]
"""Starts the uncached lookups for one decision, given the request, the accounts, and the break-glass group if it matters."""


class Rules(Protocol):
    """What the policy is now."""

    def demand_now(self, approved: Plan) -> Demand | None:
        """What it wants for that plan; None if there is no such command or cluster any more."""

    def may_ask(self, who: Who, approved: Plan) -> bool:
        """Whether it lets *who* ask for that plan."""


class Channels(Protocol):
    """Who reads where, as Slack says now: a channel may be shared after a card was put up there."""

    def require_ours_now(self, channel: str) -> None:
        """Raise `Refused` if another organisation reads in *channel*, or if it cannot be known now."""


class Newcomers(Exception):
    """Voters of whom it is not known yet who they are now."""

    def __init__(self, accounts: tuple[Account, ...]) -> None:
        super().__init__(accounts)
        self.accounts = accounts


@dataclass(frozen=True)
class Today:
    """Requests as the judge takes them, for who only shows them. *who*: may ask Slack, and raise `Refused`."""

    who: Callable[[Account], Who]
    rules: Rules

    def of(self, request: Request) -> Request:
        """With those who settle or review it now, if it waits for that. Raise `Refused` if Slack does not say who asked."""
        if request.state is not State.INDETERMINATE and not request.waits_for_review:
            return request
        return _as_of_today(request, self.who(request.requester), self.rules.demand_now(request.plan))


@dataclass(frozen=True)
class Judge:
    docket: Docket
    people: People
    record: Callable[[Event], object]
    alert: Alert
    glass_group: str = ""
    rules: Rules = field(kw_only=True)
    channels: Channels = field(kw_only=True)
    look_up: LookUp | None = field(default=None, kw_only=True)

    def hear(self, act: Act, account: Account, channel: str | None = None) -> Text:
        """One sentence for *account*. *channel*: where they acted, None: where its card hangs.

        A refusal is recorded, then raised as `Refused`; nothing is changed by it.
        """
        # What they wrote goes into the ledger, where it stays for ever.
        act = replace(act, statement=redacted(act.statement), reason=redacted(act.reason))
        request = self._found(act, account)
        try:
            return self._heard(request, act, account, channel or request.channel)
        except Refused as refused:
            self._refused(request, act, account, refused.text)
            raise

    def foresee(self, act: Act, who: Who, at_us: int) -> None:
        """Before a person is asked for more: raise `Refused`, recorded, if *act* would be refused of *who* as things
        stand. Nothing is changed by it, nor is anything decided.
        """
        request = self._found(act, who.account)
        try:
            decide(_as_of_today(request, None, self.rules.demand_now(request.plan)), act, who, at_us, self._glass(act))
        except Refused as refused:
            self._refused(request, act, who.account, refused.text)
            raise

    def _found(self, act: Act, account: Account) -> Request:
        """Raise `Refused`, recorded, if there is none, or none that can be read."""
        try:
            request = self.docket.get(act.request_id)
        except Illegible as illegible:
            detail = _refusal(act, illegible.text)
            why = Event(Kind.VOTE_REFUSED, str(account), request_id=illegible.id, outcome="refused", detail=detail)
            self.record(why)
            raise
        if request is None:
            raise Refused(self._unknown(act, account))
        return request

    def _refused(self, request: Request, act: Act, account: Account, why: Text) -> None:
        self.record(happened(request, Kind.VOTE_REFUSED, str(account), "refused", **_refusal(act, why)))

    def _glass(self, act: Act) -> Glass:
        return Glass(self.glass_group, self.docket.unreviewed() if act.deed is Deed.BREAK_GLASS else "")

    def _unknown(self, act: Act, account: Account) -> Text:
        """Of a request that there is not: what was meant goes no further than its first letters."""
        why = NO_SUCH_REQUEST.fill(id=shortened(act.request_id))
        detail = _refusal(act, why) | {"request": shortened(act.request_id)}
        self.record(Event(Kind.VOTE_REFUSED, str(account), outcome="refused", detail=detail))
        return why

    def _heard(self, request: Request, act: Act, account: Account, channel: str) -> Text:
        involved = [request.requester, *(vote.account for vote in request.votes)] if act.deed in COUNTED else []
        who_now = self._start_lookups(request, act, [account, *involved])
        who = who_now(account)
        asker = self._asker(request, act, who, channel, who_now)
        glass = self._glass(act)
        voters = {str(who.account): who}
        said: list[Text] = []

        def edit(now: Request, at_us: int) -> Edit:
            today = self.rules.demand_now(now.plan)
            if _is_overtaken(now, act, who, today):
                said.append(OTHER_POLICY)
                return _superseded(now, act, who)
            now = _as_of_today(now, asker, today, who)
            decision = decide(now, act, who, at_us, glass)
            if decision.vote is not None:
                _require_first_approval(now, act, who)
                _require_known(now, decision.vote.verdict, voters)
            said.append(decision.said)
            return self._edit(now, act, who, at_us, decision, voters)

        while not said:
            try:
                self.docket.change(request.id, edit)
            except Gone:
                raise Refused(NO_SUCH_REQUEST.fill(id=act.request_id)) from None
            except Unreviewed:  # another one was broken at this very moment
                raise Refused(UNREVIEWED.fill(id=self.docket.unreviewed())) from None
            except Newcomers as newcomers:
                if not {*newcomers.accounts} <= {*involved}:  # they voted after the groups were read
                    who_now = self._start_lookups(request, act, newcomers.accounts)
                voters |= {str(one): who_now(one) for one in newcomers.accounts}
        return said[-1]

    def _start_lookups(self, request: Request, act: Act, accounts: Sequence[Account]) -> WhoNow:
        glass_group = self.glass_group if act.deed is Deed.BREAK_GLASS else ""
        return self.look_up(request, accounts, glass_group) if self.look_up else self.people.who_now

    def _asker(self, request: Request, act: Act, who: Who, channel: str, who_now: WhoNow) -> Who | None:
        """Where *who* settles or reviews it: who asked for it, as they are now. Raise `Refused` where nothing is counted."""
        if act.deed not in COUNTED or not who.is_member:  # whoever is none hears of that
            return None
        self.channels.require_ours_now(channel)
        asker = who_now(request.requester)
        if act.deed not in VOTES:
            return asker
        if why := not_theirs(request, asker, self.rules):
            raise Refused(why)
        return None

    def _edit(self, now: Request, act: Act, who: Who, at_us: int, decision: Decision, voters: dict[str, Who]) -> Edit:
        fields = decision.fields or {}
        if decision.vote is None:
            return Edit(str(who.account), decision.moved, fields, events=_extra(now, act, who))
        moved = decision.moved or _moved_by(now, decision.vote, voters, at_us)
        letters = self.alert(now, decision.said) if act.deed is Deed.BREAK_GLASS else ()
        events = _extra(now, act, who)
        return Edit(str(who.account), moved, fields, decision.vote, events=events, letters=letters)


def not_theirs(request: Request, asker: Who, rules: Rules) -> Text | None:
    """Why *asker*, who asked for it, could not ask for it as they are now. Raise `Refused` if nobody says."""
    if asker.person != request.person:
        # Accounts were linked or parted since: whether who votes is a second person is not what it was.
        return OTHER_ASKER.fill(name=request.name)
    may = surely(lambda who: rules.may_ask(who, request.plan), asker)
    return None if may else MAY_NOT_ASK.fill(name=request.name)


def _is_overtaken(now: Request, act: Act, who: Who, today: Demand | None) -> bool:
    """Whether a vote shows that the policy is another one by now; whoever may not decide at all ends nothing by it."""
    is_vote = act.deed in VOTES and now.state is State.PENDING and who.is_member
    return is_vote and today != now.demand and (today is None or sees(who, today))


def _as_of_today(now: Request, asker: Who | None, demand: Demand | None, who: Who | None = None) -> Request:
    """Who may see it is as the policy is now. *asker*: where it is settled or reviewed, who asked, as they are now; that is
    for those who might approve it today: whoever might then may be gone, and others wait. Where the requester alone
    would do, any member settles it, for they may be asleep. After a break-glass it takes no more than that, and another one
    to review it: it was broken because nobody else was there who could approve. *who* decides, and is no other if they were
    that person then, or are now: accounts may have been linked or parted since.
    """
    today = demand or now.demand
    now = replace(now, demand=replace(now.demand, seen_by=today.seen_by))
    if asker is None:
        return now
    instead = Slot(MEMBER if now.state is State.INDETERMINATE else ANYONE)
    slots = (instead,) if now.by_glass else tuple(instead if one.group == REQUESTER else one for one in today.slots)
    person = now.person if who and who.person == now.person else asker.person
    return replace(now, person=person, demand=now.demand.only(slots))


def _superseded(now: Request, act: Act, who: Who) -> Edit:
    """Nothing is counted; that somebody wanted to is in the ledger with it."""
    refused = happened(now, Kind.VOTE_REFUSED, str(who.account), "refused", **_refusal(act, OTHER_POLICY))
    return Edit(BOT, Moved(Move.SUPERSEDE, OTHER_POLICY), events=(refused,))


def _refusal(act: Act, why: Text) -> dict[str, Json]:
    return {"deed": act.deed, "via": act.via, "why": why.to("en")}


def _require_first_approval(now: Request, act: Act, who: Who) -> None:
    """Refuse a Slack user's second approval, even if the first is stored under another workspace or person."""
    if act.deed is Deed.APPROVE and any(vote.account.user == who.account.user for vote in now.said(Verdict.APPROVE)):
        raise Refused(ALREADY)


def _require_known(now: Request, verdict: Verdict, voters: dict[str, Who]) -> None:
    """Who voted is asked outside of the lock, for Slack may be slow; so a vote may come in meanwhile."""
    unknown = tuple(vote.account for vote in now.answers(verdict) if str(vote.account) not in voters)
    if unknown:
        raise Newcomers(unknown)


def _moved_by(now: Request, vote: Vote, voters: dict[str, Who], at_us: int) -> Moved | None:
    votes = [(one, voters[str(one.account)]) for one in (*now.answers(vote.verdict), vote)]
    if vote.verdict is not Verdict.APPROVE:
        return reconciled(now, vote.verdict, _agreeing(vote.verdict, votes))
    return approved(now, tuple(replace(who, person=one.person) for one, who in votes), at_us)


def _agreeing(verdict: Verdict, votes: list[tuple[Vote, Who]]) -> tuple[Who, ...]:
    """Those whose last word it is, as the people they are now: their accounts may have been linked since."""
    last = {who.person: one.verdict for one, who in votes}
    return tuple({who.account: who for one, who in votes if one.verdict is verdict is last[who.person]}.values())


def _extra(now: Request, act: Act, who: Who) -> tuple[Event, ...]:
    kinds = {
        Deed.BREAK_GLASS: Kind.BREAKGLASS_OPENED,
        Deed.REVIEW: Kind.BREAKGLASS_REVIEWED,
        Deed.STOP: Kind.RUN_STOPPING,
        Deed.EXPLAIN: Kind.REQUEST_EXPLAINED,
    }
    if act.deed not in kinds or (act.deed is Deed.STOP and now.state is not State.RUNNING):
        return ()
    return (happened(now, kinds[act.deed], str(who.account), act.deed, reason=act.reason, via=act.via),)


VOTES = frozenset({Deed.APPROVE, Deed.BREAK_GLASS})
COUNTED = VOTES | {Deed.DID, Deed.DID_NOT, Deed.REVIEW}
OTHER_ASKER = Text(
    en="{name}, who asked for it, is known as somebody else since; it must be asked for again",
    fr="{name}, qui l'a demandée, est connu depuis comme une autre personne ; il faut redemander",
)
MAY_NOT_ASK = Text(
    en="{name}, who asked for it, may no longer do so; somebody who may must ask again",
    fr="{name}, qui l'a demandée, n'en a plus le droit ; à qui l'a de redemander",
)
NO_SUCH_REQUEST = Text(en="There is no request {id}", fr="Il n'y a pas de demande {id}")
