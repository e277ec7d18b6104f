"""Authorize and record votes and other interactions with a request.

Users are looked up afresh, `bot.approvals.decisions` decides, and the result is stored in one transaction.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Protocol

from bot.approvals.decisions import (
    ALREADY_VOTED,
    ANSWERS,
    UNREVIEWED,
    BreakGlassPolicy,
    Decision,
    approval_transition,
    decide,
    has_enough_approvers,
    reconcile_transition,
)
from bot.approvals.delegation_record import record_of
from bot.approvals.lost_step import SECOND_PERSON, UNCHECKED, AnswerForm, StepCheck, admit_power_cut, with_approvers
from bot.approvals.messages import Interaction, InteractionType, OutboundMessage
from bot.approvals.reminders import Reminder, ReminderRenderer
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
from bot.approvals.requirements import (
    ANYONE,
    MEMBER,
    REQUESTER,
    ApprovalRequirements,
    ApproverQuota,
    can_approve,
    can_view,
)
from bot.approvals.staleness import describe_policy_change
from bot.approvals.timers import TimerType
from bot.core.action import Json
from bot.core.errors import BotError
from bot.core.events import Event, EventType, text_detail
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User, check_membership
from bot.core.names import truncate
from bot.core.output.redact import redact
from bot.core.plan import Plan
from bot.core.times.parsing import format_timestamp

Alert = Callable[[Request, Text], tuple[OutboundMessage, ...]]
"""Render the messages that announce a break-glass."""


class UserDirectory(Protocol):
    """Uncached user lookup."""

    def look_up_user(self, account: Account) -> User:
        """Return the account's user. Raise `UserError` if the lookup fails."""


UserLookup = Callable[[Account], User]
LookupFactory = Callable[[Request, Sequence[Account], str], UserLookup]
"""Start the uncached lookups for one decision, given the request, accounts and any break-glass group."""


class PolicySource(Protocol):
    """The current policy."""

    def current_requirements(self, approved: Plan) -> ApprovalRequirements | None:
        """Return a plan's approval requirements, or None if its command or cluster no longer exists."""

    def may_ask(self, who: User, approved: Plan) -> bool:
        """Return whether the user may request the plan."""

    def authorize_line(self, who: User, line: str, cluster: str) -> None:
        """Raise `UserError` unless the user could type the line for the cluster, or for none if that is empty."""

    def may_read_logs(self, who: User, cluster: str) -> bool:
        """Return whether the user may use `logs` on the cluster, and so see step output."""


class ChannelDirectory(Protocol):
    """Uncached channel lookup, since a channel can be shared after a card is posted."""

    def require_internal(self, channel: str) -> None:
        """Raise `UserError` if the channel is shared with another organization or the lookup fails."""


class StepChecker(Protocol):
    """The evidence and the policy for the answers to an unknown outcome."""

    def check_status(self, request: Request) -> StepCheck:
        """Ask only the step's node whether the step is active."""

    def check(self, request: Request) -> StepCheck:
        """Find out whether the request's step can still be running. This reads the nodes."""

    def statement_approvers(self, request: Request) -> tuple[ApproverQuota, ...]:
        """Return who has to state that the step is over, if nothing proves it."""


class UnknownVotersError(BotError):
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
        requester = self.who(request.requester)
        return _under_current_policy(request, requester, self.rules.current_requirements(request.plan))


@dataclass(frozen=True)
class ApprovalService:
    """The entry point for approving, denying, cancelling, stopping and reconciling requests.

    Attributes:
        glass_window_s: How long a break-glass covers the same person's next requests on that cluster.
        awaited: Looks up the users whom Remind notifies.
        explain: Renders the messages about a reason that was added to a denial.
    """

    requests: RequestRepository
    users: UserDirectory
    record: Callable[[Event], object]
    alert: Alert
    glass_group: str = ""
    rules: PolicySource = field(kw_only=True)
    channels: ChannelDirectory = field(kw_only=True)
    look_up: LookupFactory | None = field(default=None, kw_only=True)
    glass_window_s: int = field(default=0, kw_only=True)
    awaited: Callable[[Request], tuple[str, ...]] = field(default=lambda _request: (), kw_only=True)
    remind: ReminderRenderer = field(default=lambda _request, _reminder: (), kw_only=True)
    explain: Callable[[Request], tuple[OutboundMessage, ...]] = field(default=lambda _request: (), kw_only=True)
    lost_steps: StepChecker | None = field(default=None, kw_only=True)

    def handle(self, interaction: Interaction, account: Account, channel: str | None = None) -> Text:
        """Apply an interaction and return a confirmation. `channel` defaults to the request's.

        Raises:
            UserError: The interaction is refused. The refusal is recorded and the request is unchanged.
        """
        # The ledger is permanent, so redact secrets first.
        interaction = replace(interaction, statement=redact(interaction.statement), reason=redact(interaction.reason))
        request = self._load_request(interaction, account)
        name = ""
        try:
            # Slack and the nodes can be slow, so they are asked before the request is locked.
            look_up_user = self._start_lookups(request, interaction, [account, *_involved(request, interaction)])
            who = look_up_user(account)
            name = who.name
            reply = self._authorize_and_record(request, interaction, who, channel or request.channel, look_up_user)
        except UserError as refused:
            self.record(_refusal_event(request, interaction, account, name, refused.text))
            raise
        if interaction.type is InteractionType.REVIEW:
            next_id = self.requests.unreviewed()
            if next_id:
                return _REVIEW_NEXT.format(id=next_id)
        return reply

    def precheck(self, interaction: Interaction, who: User, at_us: int) -> None:
        """Record and raise the refusal an interaction would get, before asking for more input. Decide nothing."""
        request = self._load_request(interaction, who.account)
        try:
            current = _under_current_policy(request, None, self.rules.current_requirements(request.plan))
            decide(current, interaction, who, at_us, self._break_glass_policy(interaction))
        except UserError as refused:
            self.record(_refusal_event(request, interaction, who.account, who.name, refused.text))
            raise

    def prepare_cannot_tell(self, click: Interaction, account: Account) -> AnswerForm:
        """Return what the user has to enter, or record and raise the refusal that they would get. Decide nothing."""
        request = self._load_request(click, account)
        trial = replace(click, statement="…", reason="…")
        voters = [vote.account for vote in request.current_votes_for(Verdict.CANNOT_TELL)]
        look_up_user = self._start_lookups(request, trial, [account, request.requester, *voters])
        who = look_up_user(account)
        check = self._check_step(request, trial, who)
        requirements = self.rules.current_requirements(request.plan)
        current = _under_current_policy(request, look_up_user(request.requester), requirements, who)
        current = self._with_statement_approvers(current, trial, check)
        glass = self._break_glass_policy(trial)
        at_us = self.requests.clock_us()
        try:
            decide(current, trial, who, at_us, glass, step_check=check)
        except UserError as refused:
            self.record(_refusal_event(request, trial, account, who.name, refused.text))
            raise
        is_enough = has_enough_approvers(current, [who, *map(look_up_user, voters)])
        return AnswerForm(
            request,
            check,
            is_approver=can_approve(who, current.requirements, current.person),
            offers_break_glass=not is_enough and glass.lets_resolve(current, who, at_us),
        )

    def _check_step(self, request: Request, interaction: Interaction, who: User) -> StepCheck:
        if self.lost_steps is None or interaction.type not in ANSWERS or not who.is_member:
            return UNCHECKED
        if request.state is not State.INDETERMINATE:  # it may become so before the answer is stored
            return _NOT_LOST
        if interaction.type is InteractionType.CANNOT_TELL:
            return self.lost_steps.check(request)
        return self.lost_steps.check_status(request)

    def _with_statement_approvers(self, request: Request, interaction: Interaction, check: StepCheck) -> Request:
        if interaction.type is not InteractionType.CANNOT_TELL or check.question is None:
            return request
        quotas = self.lost_steps.statement_approvers(request) if self.lost_steps else SECOND_PERSON
        return with_approvers(request, quotas)

    def load_break_glass_policy(self) -> BreakGlassPolicy:
        """Return the conditions under which break-glass can be used now."""
        unreviewed = self.requests.unreviewed()
        first_use = self._first_use(unreviewed) if unreviewed else None
        uses: tuple[Request, ...] = ()
        if first_use:
            recent = self.requests.find(set(State), person=first_use.person, cluster=first_use.cluster)
            uses = tuple(request for request in recent if request.is_break_glass)
        last_use = self.requests.get(unreviewed) if unreviewed else None
        # Nobody can review an open use yet, and it may be waiting for the answer "cannot tell".
        open_use = last_use if last_use and last_use.is_open else None
        return BreakGlassPolicy(self.glass_group, unreviewed, self.glass_window_s, first_use, open_use, uses)

    def _first_use(self, id_: str) -> Request | None:
        """Return the request that opened a break-glass request's window. It may have been reviewed since."""
        for event in self.requests.events(id_):
            if event.kind == EventType.BREAKGLASS_OPENED:
                return self.requests.get(event.detail.get("covered_by", id_))
        return None

    def _load_request(self, interaction: Interaction, account: Account) -> Request:
        """Load the request. Record a refusal and raise `UserError` if it is missing or corrupt."""
        try:
            request = self.requests.get(interaction.request_id)
        except CorruptRequestError as error:
            detail = _refusal(interaction, error.text)
            event = Event(EventType.VOTE_REFUSED, str(account), request_id=error.id, outcome="refused", detail=detail)
            self.record(event)
            raise
        if request is None:
            raise UserError(self._unknown_request(interaction, account))
        return request

    def _break_glass_policy(self, interaction: Interaction) -> BreakGlassPolicy:
        if interaction.type not in WITH_BREAK_GLASS:
            return BreakGlassPolicy(self.glass_group)
        return self.load_break_glass_policy()

    def _unknown_request(self, interaction: Interaction, account: Account) -> Text:
        """Record and return the refusal for an unknown request, with its ID truncated."""
        why = describe_missing(self.requests, interaction.request_id, NO_SUCH_REQUEST)
        detail = _refusal(interaction, why) | {"request": truncate(interaction.request_id)}
        self.record(Event(EventType.VOTE_REFUSED, str(account), outcome="refused", detail=detail))
        return why

    def _authorize_and_record(
        self,
        request: Request,
        interaction: Interaction,
        who: User,
        channel: str,
        look_up_user: Callable[[Account], User],
    ) -> Text:
        requester = self._current_requester(request, interaction, who, channel, look_up_user)
        check = self._check_step(request, interaction, who)
        glass = self._break_glass_policy(interaction)
        awaited = self.awaited(request) if interaction.type is InteractionType.REMIND else ()
        voters = {str(who.account): who}
        replies: list[Text] = []
        lead_us = self.requests.clock_lead_us() if request.requirements.hours else 0

        def edit(current: Request, at_us: int) -> RequestUpdate:
            requirements = self.rules.current_requirements(current.plan)
            if _policy_changed(current, interaction, who, requirements):
                why = describe_policy_change(requirements)
                replies.append(why)
                return _supersede_update(current, interaction, who, why)
            current = _under_current_policy(current, requester, requirements, who)
            current = self._with_statement_approvers(current, interaction, check)
            may_ask = partial(may_request, self.rules, current)
            decision = decide(current, interaction, who, at_us, glass, lead_us, may_request=may_ask, step_check=check)
            if decision.vote is not None:
                _require_first_approval(current, interaction, who)
                _require_known(current, decision.vote.verdict, voters)
            replies.append(decision.message)
            transition = decision.moved
            if transition is None and decision.vote is not None:
                transition = _transition_for(current, decision.vote, voters, at_us, check)
            update = RequestUpdate(
                str(who.account),
                transition,
                decision.fields or {},
                decision.vote,
                events=_extra_events(current, interaction, who, glass),
                messages=self._build_messages(current, interaction, decision, awaited),
            )
            if transition and check.power_cut:
                return admit_power_cut(current, check.power_cut, update)
            return update

        while not replies:
            try:
                self._change(request, edit)
            except UnknownVotersError as newcomers:
                if not set(newcomers.accounts).issubset(_involved(request, interaction)):  # they voted meanwhile
                    look_up_user = self._start_lookups(request, interaction, newcomers.accounts)
                voters |= {str(voter): look_up_user(voter) for voter in newcomers.accounts}
        return replies[-1]

    def _change(self, request: Request, edit: Callable[[Request, int], RequestUpdate]) -> None:
        try:
            self.requests.change(request.id, edit)
        except RequestNotFoundError:
            raise UserError(NO_SUCH_REQUEST.format(id=request.id)) from None
        except UnreviewedBreakGlassError:  # a concurrent break-glass won
            raise UserError(UNREVIEWED.format(id=self.requests.unreviewed())) from None

    def _start_lookups(self, request: Request, interaction: Interaction, accounts: Sequence[Account]) -> UserLookup:
        glass_group = self.glass_group if interaction.type in WITH_BREAK_GLASS else ""
        request = self._with_statement_approvers(request, interaction, UNCHECKED)  # their groups may be needed
        if self.look_up is None:
            return self.users.look_up_user
        return self.look_up(request, accounts, glass_group)

    def _current_requester(
        self, request: Request, interaction: Interaction, who: User, channel: str, look_up_user: UserLookup
    ) -> User | None:
        """Check the channel and the requester, raising `UserError` if the interaction must not count.

        Return the freshly looked-up requester for a reconciliation or review, otherwise None.
        """
        if interaction.type not in COUNTED or not who.is_member:  # `decide` refuses non-members
            return None
        self.channels.require_internal(channel)
        requester = look_up_user(request.requester)
        if interaction.type not in VOTES:
            return requester
        error = requester_error(request, requester, self.rules)
        if error:
            raise UserError(error)
        return None

    def _build_messages(
        self, current: Request, interaction: Interaction, decision: Decision, awaited: tuple[str, ...]
    ) -> tuple[OutboundMessage, ...]:
        if interaction.type in WITH_BREAK_GLASS and decision.moved:
            return self.alert(replace(current, break_glass_reason=interaction.reason), decision.message)
        if interaction.type is InteractionType.REMIND:
            return self.remind(current, Reminder(TimerType.REMIND, awaited, is_urgent=True))
        why = (decision.fields or {}).get("why")
        if interaction.type is InteractionType.EXPLAIN and isinstance(why, Text):
            return self.explain(replace(current, why=why))
        return ()


def describe_missing(requests: RequestRepository, id_: str, otherwise: Text) -> Text:
    """Return the reply for an unknown request: that a restore may have lost it, if there was one."""
    restored_us = requests.restored_us()
    if restored_us is None:
        return otherwise.format(id=truncate(id_))
    return _LOST.format(id=truncate(id_), time=format_timestamp(restored_us))


def may_request(rules: PolicySource, request: Request, user: User) -> bool:
    """Return whether the user could make this request now. Nobody can if its command or cluster is gone."""
    return rules.current_requirements(request.plan) is not None and rules.may_ask(user, request.plan)


def requester_error(request: Request, requester: User, rules: PolicySource) -> Text | None:
    """Return why the requester could no longer make this request. Raise `UserError` if that is unknown."""
    if requester.person != request.person:
        # Accounts were relinked, so the two-person rule can no longer be checked.
        return REQUESTER_CHANGED.format(name=request.name)
    record = record_of(request.plan)
    has_left_team = record is not None and not check_membership(lambda user: record.group in user.groups, requester)
    if has_left_team or not check_membership(lambda user: rules.may_ask(user, request.plan), requester):
        return REQUESTER_UNAUTHORIZED.format(name=request.name)
    return None


def _policy_changed(
    current: Request, interaction: Interaction, who: User, requirements: ApprovalRequirements | None
) -> bool:
    """Return whether a vote reveals a policy change. A user without access cannot supersede a request this way."""
    is_vote = interaction.type in VOTES and current.state is State.PENDING and who.is_member
    if not is_vote or requirements == current.requirements:
        return False
    return requirements is None or can_view(who, requirements)


def _under_current_policy(
    current: Request, requester: User | None, policy_requirements: ApprovalRequirements | None, who: User | None = None
) -> Request:
    """Apply the current policy to a request's visibility and, if `requester` is given, to its approver quotas.

    `requester` is given for a request that is being reconciled or reviewed. That falls to the current approvers, since
    the original ones may have left while other requests wait. If only the requester had to approve, any member may
    reconcile, as the requester may be away. A break-glass means that no approver was available, so it needs just
    one member to reconcile and another person to review.

    The acting user `who` counts as the requester if they were or are the same person: accounts can be relinked.
    """
    requirements = policy_requirements or current.requirements
    visibility = replace(current.requirements, seen_by=requirements.seen_by, readers=requirements.readers)
    current = replace(current, requirements=visibility)
    if requester is None:
        return current

    fallback = ApproverQuota(MEMBER if current.state is State.INDETERMINATE else ANYONE)
    quotas: tuple[ApproverQuota, ...] = (fallback,)
    if not current.is_break_glass:
        quotas = tuple(fallback if quota.group == REQUESTER else quota for quota in requirements.slots)
    is_original_requester = who is not None and who.person == current.person
    person = current.person if is_original_requester else requester.person
    return replace(current, person=person, requirements=current.requirements.with_quotas(quotas))


def _supersede_update(current: Request, interaction: Interaction, who: User, why: Text) -> RequestUpdate:
    """Supersede the request and record the vote as refused."""
    event = _refusal_event(current, interaction, who.account, who.name, why)
    return RequestUpdate(BOT, Transition(Trigger.SUPERSEDE, why), events=(event,))


def _involved(request: Request, interaction: Interaction) -> list[Account]:
    """Return the other accounts whose groups the decision needs."""
    return [request.requester, *(vote.account for vote in request.votes)] if interaction.type in COUNTED else []


def _refusal_event(request: Request, interaction: Interaction, account: Account, name: str, why: Text) -> Event:
    """`name` is empty if the lookup failed. An outsider may have no other event that names them."""
    detail = _refusal(interaction, why) | ({"name": name} if name else {})
    return request_event(request, EventType.VOTE_REFUSED, str(account), "refused", **detail)


def _refusal(interaction: Interaction, why: Text) -> dict[str, Json]:
    return {_INTERACTION_TYPE_KEY: interaction.type, "via": interaction.via, **text_detail("why", why)}


def _require_first_approval(current: Request, interaction: Interaction, who: User) -> None:
    """Refuse a Slack user's second approval, even if the first is stored under another workspace or person."""
    if interaction.type is not InteractionType.APPROVE:
        return
    for vote in current.votes_for(Verdict.APPROVE):
        if vote.account.user == who.account.user:
            raise UserError(ALREADY_VOTED)


def _require_known(current: Request, verdict: Verdict, voters: dict[str, User]) -> None:
    """Raise for voters not yet looked up. Slack is queried outside the lock, so votes can arrive meanwhile."""
    unknown = tuple(vote.account for vote in current.votes_on_question(verdict) if str(vote.account) not in voters)
    if unknown:
        raise UnknownVotersError(unknown)


def _transition_for(
    current: Request, new_vote: Vote, voters: dict[str, User], at_us: int, check: StepCheck
) -> Transition | None:
    """Count the votes on the new vote's question, with the voters as Slack describes them now."""
    verdict = new_vote.verdict
    votes = [*current.votes_on_question(verdict), new_vote]
    if verdict is Verdict.APPROVE:
        approvers = tuple(replace(voters[str(vote.account)], person=vote.person) for vote in votes)
        return approval_transition(current, approvers, at_us)

    if verdict is Verdict.CANNOT_TELL:  # such a vote counts only if it answers the question that is open now
        votes = [vote for vote in votes if vote.verdict is not verdict or check.is_answered_by(vote)]
    return reconcile_transition(current, verdict, _agreeing(verdict, votes, voters), step_check=check)


def _agreeing(verdict: Verdict, votes: list[Vote], voters: dict[str, User]) -> tuple[User, ...]:
    """Return the users whose latest vote is `verdict`, treating accounts linked since then as one person."""
    latest_by_person = {}
    for vote in votes:
        voter = voters[str(vote.account)]
        latest_by_person[voter.person] = vote.verdict

    agreeing = {}
    for vote in votes:
        voter = voters[str(vote.account)]
        if vote.verdict is verdict and latest_by_person[voter.person] is verdict:
            agreeing[voter.account] = voter
    return tuple(agreeing.values())


def _extra_events(current: Request, interaction: Interaction, who: User, glass: BreakGlassPolicy) -> tuple[Event, ...]:
    """Return the interaction's own event, unless its vote or transition records it already."""
    kind = _INTERACTION_EVENTS.get(interaction.type)
    ends_before_start = interaction.type is InteractionType.STOP and current.state not in {State.RUNNING, State.ACTIVE}
    if kind is None or ends_before_start:
        return ()
    detail = {"reason": interaction.reason, "via": interaction.via}
    if glass.first_use:
        detail["covered_by"] = glass.first_use.id
    return (request_event(current, kind, str(who.account), interaction.type, **detail),)


_INTERACTION_TYPE_KEY = "deed"  # as stored in the audit log
_INTERACTION_EVENTS = {
    InteractionType.BREAK_GLASS: EventType.BREAKGLASS_OPENED,
    InteractionType.REVIEW: EventType.BREAKGLASS_REVIEWED,
    InteractionType.STOP: EventType.RUN_STOPPING,
    InteractionType.EXPLAIN: EventType.REQUEST_EXPLAINED,
    InteractionType.REMIND: EventType.REQUEST_REMINDED,
}
VOTES = frozenset({InteractionType.APPROVE, InteractionType.BREAK_GLASS})
COUNTED = VOTES | {*ANSWERS, InteractionType.REVIEW}
WITH_BREAK_GLASS = frozenset({InteractionType.BREAK_GLASS, InteractionType.CANNOT_TELL})
_NOT_LOST = StepCheck(
    Text("The state of the request has just changed. Read its card, then answer again."), is_active=True
)
REQUESTER_CHANGED = Text("The identity of the requester, {name}, has changed. Submit a new request.")
REQUESTER_UNAUTHORIZED = Text(
    "The requester, {name}, is no longer authorized. An authorized user must submit a new request."
)
NO_SUCH_REQUEST = Text("There is no request {id}")
_LOST = Text(
    "There is no request {id}. A restore of the database from a backup was recorded at {time}. Requests made between "
    "that backup and the restore are lost and will not start, whatever their cards show. Some may already have run, "
    "so check the cluster before you submit a new one."
)
_REVIEW_NEXT = Text("Reviewed. Another use of break-glass still needs a review: {suggestion}").suggest("requests {id}")
