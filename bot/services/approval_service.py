"""Authorize and record votes and other interactions with a request.

Users are looked up afresh, `bot.approvals.decisions` decides, and the result is stored in one transaction.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from bot.approvals.decisions import (
    ALREADY_VOTED,
    UNREVIEWED,
    BreakGlassPolicy,
    Decision,
    approval_transition,
    decide,
    reconcile_transition,
)
from bot.approvals.messages import Interaction, InteractionType, OutboundMessage
from bot.approvals.repository import (
    BOT,
    CorruptRequestError,
    RequestNotFoundError,
    RequestRepository,
    RequestUpdate,
    UnreviewedBreakGlassError,
    request_event,
)
from bot.approvals.request import Request, State, Transition, Trigger, Verdict, Vote
from bot.approvals.requirements import ANYONE, MEMBER, REQUESTER, ApprovalRequirements, ApproverQuota, can_view
from bot.commands.planner import POLICY_CHANGED
from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User, check_membership
from bot.core.names import truncate
from bot.core.plan import Plan
from bot.core.redact import redact

Alert = Callable[[Request, Text], tuple[OutboundMessage, ...]]
"""Render the messages that announce a break-glass."""


class UserDirectory(Protocol):
    """Uncached user lookup."""

    def who_now(self, account: Account) -> User:
        """Return the account's user. Raise `UserError` if the lookup fails."""


UserLookup = Callable[[Account], User]
LookupFactory = Callable[[Request, Sequence[Account], str], UserLookup]
"""Start the uncached lookups for one decision, given the request, accounts and any break-glass group."""


class PolicySource(Protocol):
    """The current policy."""

    def demand_now(self, approved: Plan) -> ApprovalRequirements | None:
        """Return a plan's approval requirements, or None if its command or cluster no longer exists."""

    def may_ask(self, who: User, approved: Plan) -> bool:
        """Return whether the user may request the plan."""


class ChannelDirectory(Protocol):
    """Uncached channel lookup, since a channel can be shared after a card is posted."""

    def require_ours_now(self, channel: str) -> None:
        """Raise `UserError` if the channel is shared with another organization or the lookup fails."""


class UnknownVotersError(Exception):
    """Some voters must be looked up before the decision can be made."""

    def __init__(self, accounts: tuple[Account, ...]) -> None:
        super().__init__(accounts)
        self.accounts = accounts


@dataclass(frozen=True)
class CurrentPolicyView:
    """Requests as `ApprovalService` would evaluate them now, for display."""

    who: Callable[[Account], User]
    rules: PolicySource

    def of(self, request: Request) -> Request:
        """Apply the current rules for reconciliation or review. Raise `UserError` if the requester lookup fails."""
        if request.state is not State.INDETERMINATE and not request.waits_for_review:
            return request
        return _under_current_policy(request, self.who(request.requester), self.rules.demand_now(request.plan))


@dataclass(frozen=True)
class ApprovalService:
    """The entry point for approving, denying, cancelling, stopping and reconciling requests."""

    docket: RequestRepository
    people: UserDirectory
    record: Callable[[Event], object]
    alert: Alert
    glass_group: str = ""
    rules: PolicySource = field(kw_only=True)
    channels: ChannelDirectory = field(kw_only=True)
    look_up: LookupFactory | None = field(default=None, kw_only=True)

    def handle(self, act: Interaction, account: Account, channel: str | None = None) -> Text:
        """Apply an interaction and return a confirmation. `channel` defaults to the request's.

        Raises:
            UserError: The interaction is refused. The refusal is recorded and the request is unchanged.
        """
        # The ledger is permanent, so redact secrets first.
        act = replace(act, statement=redact(act.statement), reason=redact(act.reason))
        request = self._load_request(act, account)
        try:
            return self._authorize_and_record(request, act, account, channel or request.channel)
        except UserError as refused:
            self._record_refusal(request, act, account, refused.text)
            raise

    def precheck(self, act: Interaction, who: User, at_us: int) -> None:
        """Record and raise the refusal an interaction would get, before asking for more input. Decide nothing."""
        request = self._load_request(act, who.account)
        try:
            decide(
                _under_current_policy(request, None, self.rules.demand_now(request.plan)),
                act,
                who,
                at_us,
                self._break_glass_policy(act),
            )
        except UserError as refused:
            self._record_refusal(request, act, who.account, refused.text)
            raise

    def _load_request(self, act: Interaction, account: Account) -> Request:
        """Load the request. Record a refusal and raise `UserError` if it is missing or corrupt."""
        try:
            request = self.docket.get(act.request_id)
        except CorruptRequestError as illegible:
            detail = _refusal(act, illegible.text)
            why = Event(EventType.VOTE_REFUSED, str(account), request_id=illegible.id, outcome="refused", detail=detail)
            self.record(why)
            raise
        if request is None:
            raise UserError(self._unknown_request(act, account))
        return request

    def _record_refusal(self, request: Request, act: Interaction, account: Account, why: Text) -> None:
        self.record(request_event(request, EventType.VOTE_REFUSED, str(account), "refused", **_refusal(act, why)))

    def _break_glass_policy(self, act: Interaction) -> BreakGlassPolicy:
        return BreakGlassPolicy(
            self.glass_group, self.docket.unreviewed() if act.deed is InteractionType.BREAK_GLASS else ""
        )

    def _unknown_request(self, act: Interaction, account: Account) -> Text:
        """Record and return the refusal for an unknown request, with its ID truncated."""
        why = NO_SUCH_REQUEST.format(id=truncate(act.request_id))
        detail = _refusal(act, why) | {"request": truncate(act.request_id)}
        self.record(Event(EventType.VOTE_REFUSED, str(account), outcome="refused", detail=detail))
        return why

    def _authorize_and_record(self, request: Request, act: Interaction, account: Account, channel: str) -> Text:
        involved = [request.requester, *(vote.account for vote in request.votes)] if act.deed in COUNTED else []
        who_now = self._start_lookups(request, act, [account, *involved])
        who = who_now(account)
        asker = self._current_requester(request, act, who, channel, who_now)
        glass = self._break_glass_policy(act)
        voters = {str(who.account): who}
        said: list[Text] = []

        def edit(now: Request, at_us: int) -> RequestUpdate:
            today = self.rules.demand_now(now.plan)
            if _policy_changed(now, act, who, today):
                said.append(POLICY_CHANGED)
                return _supersede_update(now, act, who)
            now = _under_current_policy(now, asker, today, who)
            decision = decide(now, act, who, at_us, glass)
            if decision.vote is not None:
                _require_first_approval(now, act, who)
                _require_known(now, decision.vote.verdict, voters)
            said.append(decision.said)
            return self._build_update(now, act, who, at_us, decision, voters)

        while not said:
            try:
                self.docket.change(request.id, edit)
            except RequestNotFoundError:
                raise UserError(NO_SUCH_REQUEST.format(id=act.request_id)) from None
            except UnreviewedBreakGlassError:  # a concurrent break-glass won
                raise UserError(UNREVIEWED.format(id=self.docket.unreviewed())) from None
            except UnknownVotersError as newcomers:
                if not {*newcomers.accounts} <= {*involved}:  # they voted after the groups were read
                    who_now = self._start_lookups(request, act, newcomers.accounts)
                voters |= {str(one): who_now(one) for one in newcomers.accounts}
        return said[-1]

    def _start_lookups(self, request: Request, act: Interaction, accounts: Sequence[Account]) -> UserLookup:
        glass_group = self.glass_group if act.deed is InteractionType.BREAK_GLASS else ""
        return self.look_up(request, accounts, glass_group) if self.look_up else self.people.who_now

    def _current_requester(
        self, request: Request, act: Interaction, who: User, channel: str, who_now: UserLookup
    ) -> User | None:
        """Check the channel and the requester, raising `UserError` if the interaction must not count.

        Return the freshly looked-up requester for a reconciliation or review, otherwise None.
        """
        if act.deed not in COUNTED or not who.is_member:  # `decide` refuses non-members
            return None
        self.channels.require_ours_now(channel)
        asker = who_now(request.requester)
        if act.deed not in VOTES:
            return asker
        if why := requester_error(request, asker, self.rules):
            raise UserError(why)
        return None

    def _build_update(
        self, now: Request, act: Interaction, who: User, at_us: int, decision: Decision, voters: dict[str, User]
    ) -> RequestUpdate:
        fields = decision.fields or {}
        if decision.vote is None:
            return RequestUpdate(str(who.account), decision.moved, fields, events=_extra_events(now, act, who))
        moved = decision.moved or _transition_for(now, decision.vote, voters, at_us)
        letters = self.alert(now, decision.said) if act.deed is InteractionType.BREAK_GLASS else ()
        events = _extra_events(now, act, who)
        return RequestUpdate(str(who.account), moved, fields, decision.vote, events=events, letters=letters)


def requester_error(request: Request, asker: User, rules: PolicySource) -> Text | None:
    """Return why the requester could no longer make this request. Raise `UserError` if that is unknown."""
    if asker.person != request.person:
        # Accounts were relinked, so the two-person rule can no longer be checked.
        return REQUESTER_CHANGED.format(name=request.name)
    may = check_membership(lambda who: rules.may_ask(who, request.plan), asker)
    return None if may else REQUESTER_UNAUTHORIZED.format(name=request.name)


def _policy_changed(now: Request, act: Interaction, who: User, today: ApprovalRequirements | None) -> bool:
    """Return whether a vote reveals a policy change. A user without access cannot supersede a request this way."""
    is_vote = act.deed in VOTES and now.state is State.PENDING and who.is_member
    return is_vote and today != now.demand and (today is None or can_view(who, today))


def _under_current_policy(
    now: Request, asker: User | None, demand: ApprovalRequirements | None, who: User | None = None
) -> Request:
    """Apply the current policy to a request's visibility and, if `asker` is given, to its approver quotas.

    `asker` is the requester of a request being reconciled or reviewed. That falls to the current approvers, since
    the original ones may have left while other requests wait. If only the requester had to approve, any member may
    reconcile, as the requester may be away. A break-glass means that no approver was available, so it needs just
    one member to reconcile and another person to review.

    The acting user `who` counts as the requester if they were or are the same person: accounts can be relinked.
    """
    today = demand or now.demand
    now = replace(now, demand=replace(now.demand, seen_by=today.seen_by))
    if asker is None:
        return now
    instead = ApproverQuota(MEMBER if now.state is State.INDETERMINATE else ANYONE)
    slots = (instead,) if now.by_glass else tuple(instead if one.group == REQUESTER else one for one in today.slots)
    person = now.person if who and who.person == now.person else asker.person
    return replace(now, person=person, demand=now.demand.with_quotas(slots))


def _supersede_update(now: Request, act: Interaction, who: User) -> RequestUpdate:
    """Supersede the request and record the vote as refused."""
    refused = request_event(now, EventType.VOTE_REFUSED, str(who.account), "refused", **_refusal(act, POLICY_CHANGED))
    return RequestUpdate(BOT, Transition(Trigger.SUPERSEDE, POLICY_CHANGED), events=(refused,))


def _refusal(act: Interaction, why: Text) -> dict[str, Json]:
    return {"deed": act.deed, "via": act.via, "why": why.render("en")}


def _require_first_approval(now: Request, act: Interaction, who: User) -> None:
    """Refuse a Slack user's second approval, even if the first is stored under another workspace or person."""
    if act.deed is InteractionType.APPROVE and any(
        vote.account.user == who.account.user for vote in now.votes_for(Verdict.APPROVE)
    ):
        raise UserError(ALREADY_VOTED)


def _require_known(now: Request, verdict: Verdict, voters: dict[str, User]) -> None:
    """Raise for voters not yet looked up. Slack is queried outside the lock, so votes can arrive meanwhile."""
    unknown = tuple(vote.account for vote in now.votes_on_question(verdict) if str(vote.account) not in voters)
    if unknown:
        raise UnknownVotersError(unknown)


def _transition_for(now: Request, vote: Vote, voters: dict[str, User], at_us: int) -> Transition | None:
    votes = [(one, voters[str(one.account)]) for one in (*now.votes_on_question(vote.verdict), vote)]
    if vote.verdict is not Verdict.APPROVE:
        return reconcile_transition(now, vote.verdict, _agreeing(vote.verdict, votes))
    return approval_transition(now, tuple(replace(who, person=one.person) for one, who in votes), at_us)


def _agreeing(verdict: Verdict, votes: list[tuple[Vote, User]]) -> tuple[User, ...]:
    """Return the users whose latest vote is `verdict`, treating accounts linked since then as one person."""
    last = {who.person: one.verdict for one, who in votes}
    return tuple({who.account: who for one, who in votes if one.verdict is verdict is last[who.person]}.values())


def _extra_events(now: Request, act: Interaction, who: User) -> tuple[Event, ...]:
    kinds = {
        InteractionType.BREAK_GLASS: EventType.BREAKGLASS_OPENED,
        InteractionType.REVIEW: EventType.BREAKGLASS_REVIEWED,
        InteractionType.STOP: EventType.RUN_STOPPING,
        InteractionType.EXPLAIN: EventType.REQUEST_EXPLAINED,
    }
    if act.deed not in kinds or (act.deed is InteractionType.STOP and now.state is not State.RUNNING):
        return ()
    return (request_event(now, kinds[act.deed], str(who.account), act.deed, reason=act.reason, via=act.via),)


VOTES = frozenset({InteractionType.APPROVE, InteractionType.BREAK_GLASS})
COUNTED = VOTES | {InteractionType.DID, InteractionType.DID_NOT, InteractionType.REVIEW}
REQUESTER_CHANGED = Text(
    en="{name}, who asked for it, is known as somebody else since; it must be asked for again",
    fr="{name}, qui l'a demandée, est connu depuis comme une autre personne ; il faut redemander",
)
REQUESTER_UNAUTHORIZED = Text(
    en="{name}, who asked for it, may no longer do so; somebody who may must ask again",
    fr="{name}, qui l'a demandée, n'en a plus le droit ; à qui l'a de redemander",
)
NO_SUCH_REQUEST = Text(en="There is no request {id}", fr="Il n'y a pas de demande {id}")
