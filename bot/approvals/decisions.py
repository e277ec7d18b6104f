"""Decide whether a user may approve, deny, cancel or otherwise act on a request.

Buttons, modals, slash commands, App Home and the CLI all go through `decide`. Nothing else changes a request on a
user's behalf.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace

from bot.approvals.follow_ups import is_follow_up
from bot.approvals.labels import STATE_LABELS
from bot.approvals.lost_step import UNCHECKED, StepCheck
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.request import (
    REVIEW_DUE,
    REVIEW_WAIVED,
    Request,
    State,
    Transition,
    Trigger,
    Verdict,
    Vote,
)
from bot.approvals.requirements import (
    NO_ACCESS,
    ApprovalRequirements,
    can_approve,
    can_run_in_window,
    can_view,
    describe_approvers,
    describe_viewers,
    is_reader,
    missing_approvals,
)
from bot.approvals.stop_reply import describe_stop
from bot.approvals.timers import quiet_until_us
from bot.approvals.waiting import waits_for_others
from bot.core.finding_traits import FindingTrait
from bot.core.free_text import require_short
from bot.core.i18n import Text, UserError
from bot.core.identity import MembershipStatus, User, check_membership
from bot.core.names import truncate
from bot.core.plan import hash_plan
from bot.core.rollout import Scope
from bot.core.step_intents import FollowBackup
from bot.core.times.parsing import format_timestamp
from bot.core.times.windows import is_within, next_closing_us, windows_open_between
from bot.core.units import SECOND_US

ANSWERS: Mapping[InteractionType, Verdict] = {
    InteractionType.DID: Verdict.DID,
    InteractionType.DID_NOT: Verdict.DID_NOT,
    InteractionType.CANNOT_TELL: Verdict.CANNOT_TELL,
}


@dataclass(frozen=True)
class BreakGlassPolicy:
    """The conditions for approving one's own request in an emergency.

    Attributes:
        group: The group allowed to use break-glass; empty if it is disabled.
        unreviewed: The ID of an earlier break-glass request that blocks further use until it is reviewed.
        window_s: How long a first use covers further ones; 0 for not at all.
        first_use: The request that opened the window to which `unreviewed` belongs.
        open_use: For the answer "cannot tell", the request `unreviewed` if it has not ended.
        recent_uses: The latest uses by the person of `first_use`, on its cluster.
    """

    group: str = ""
    unreviewed: str = ""
    window_s: int = 0
    first_use: Request | None = None
    open_use: Request | None = None
    recent_uses: tuple[Request, ...] = ()

    def covers(self, request: Request, at_us: int) -> bool:
        """Return whether the request is by the same person, on the same cluster and within the window."""
        first = self.first_use
        if first is None or first.approved_us is None:
            return False
        is_in_time = first.approved_us <= at_us < first.approved_us + self.window_s * SECOND_US
        return is_in_time and first.person == request.person and first.cluster == request.cluster

    def find_followed_use(self, request: Request, at_us: int) -> Request | None:
        """Return the use whose result offers the request. A follow-up covers no further one."""
        for use in self.recent_uses:
            is_first = self.first_use is not None and use.id == self.first_use.id
            stands_alone = is_first or self.covers(use, use.approved_us or 0)
            if stands_alone and is_follow_up(request, use, at_us, self.recent_uses):
                return use
        return None

    def lets_resolve(self, request: Request, user: User, at_us: int) -> bool:
        """Return whether the user may answer "cannot tell" alone, for anybody's request.

        The answer must belong to a use of break-glass that awaits review. A review of its own would block the recovery.
        """
        use = self.open_use
        has_open_use = use is not None and (use.person, use.cluster) == (user.person, request.cluster)
        is_available = has_open_use or self.covers(replace(request, person=user.person), at_us)
        return is_available and self.group in user.groups


@dataclass(frozen=True)
class Decision:
    """The effect of an accepted interaction.

    Attributes:
        message: The reply to the user.
        vote: The vote to record, if any.
        moved: The state transition, if any.
        fields: Other request fields to update.
    """

    message: Text
    vote: Vote | None = None
    moved: Transition | None = None
    fields: Mapping[str, object] | None = None


def decide(
    request: Request,
    interaction: Interaction,
    user: User,
    at_us: int,
    glass: BreakGlassPolicy,
    lead_us: int = 0,
    *,
    may_request: Callable[[User], bool] = lambda _user: False,
    step_check: StepCheck = UNCHECKED,
) -> Decision:
    """Return the effect of an interaction, or raise `UserError` if the user may not perform it.

    `at_us` must be the database time, read while the request is locked. `lead_us` is its lead over the host's clock.
    `may_request` returns whether the current policy lets a user request the same change.
    """
    is_stop = interaction.type is InteractionType.STOP
    stops_routine = is_stop and _may_stop_routine(request, user, may_request)

    # Only full members act on requests. The shell may withdraw its own, and stop what it could have started alone.
    if not (user.is_member or stops_routine or _is_own_cli_cancel(request, interaction, user)):
        raise UserError(NOT_A_MEMBER[user.standing].format(name=user.name))
    if interaction.type is not InteractionType.CANCEL:  # a requester may cancel even after losing access
        require_visible(request, user)
    if interaction.plan_hash and interaction.plan_hash != request.plan_hash:
        raise UserError(PLAN_MISMATCH)
    require_short(interaction.typed, interaction.statement, interaction.reason)
    if is_stop and not stops_routine:
        _require_may_stop(request, user)

    if interaction.type in ANSWERS:
        return _answer(request, interaction, user, at_us, glass, step_check)
    handler = _HANDLERS[interaction.type]
    decision = handler(request, interaction, user, at_us, glass)
    if interaction.type is InteractionType.APPROVE:
        # The handler has checked the hours by the bot's time. The host's may be the true one.
        _require_hours(request, at_us - lead_us)
    return decision


def _is_requester(request: Request, user: User) -> bool:
    """Return whether the user may withdraw the request, which may be older than their entry in `[people]`."""
    return user.person == request.person or str(user.account) == str(request.requester)


def _is_own_cli_cancel(request: Request, interaction: Interaction, user: User) -> bool:
    """Return whether a CLI user is cancelling their own request, which needs no Slack identity."""
    is_own = user.standing is MembershipStatus.OPERATOR and _is_requester(request, user)
    return is_own and interaction.type is InteractionType.CANCEL


def _may_stop_routine(request: Request, user: User, may_request: Callable[[User], bool]) -> bool:
    """Return whether the change needs no second person, and the user could request it, in Slack or in the shell."""
    if not request.requirements.needs_only_requester:
        return False
    if user.is_member and _is_requester(request, user):  # even if the groups cannot be read
        return True
    is_known = user.is_member or user.standing is MembershipStatus.OPERATOR
    return is_known and check_membership(may_request, user)


def _require_may_stop(request: Request, user: User) -> None:
    if request.requirements.needs_only_requester:
        raise UserError(_STOP_FORBIDDEN)
    if not _is_requester(request, user):
        _require_eligible(request, user)


def require_visible(request: Request, user: User) -> None:
    """Raise `UserError` unless the user may see the request."""
    if not check_membership(lambda candidate: is_reader(candidate, request.requirements.readers), user):
        raise UserError(NO_ACCESS)
    if not check_membership(lambda candidate: can_view(candidate, request.requirements), user):
        raise UserError(ACCESS_DENIED.format(id=request.id, groups=describe_viewers(request.requirements)))


def _approve(request: Request, interaction: Interaction, user: User, at_us: int, _glass: BreakGlassPolicy) -> Decision:
    _require_pending(request, at_us)
    _require_plan_acknowledged(request, interaction)
    if user.person != request.person:  # the requester already typed the command
        _require_confirmation(request, interaction)
    _require_time_window(request, at_us)
    if user.person == request.person and not _is_eligible(request, user):
        raise UserError(SELF_APPROVAL)
    _require_eligible(request, user)
    _require_first_vote(request.votes_for(Verdict.APPROVE), user)
    return Decision(COUNTED, vote=_build_vote(Verdict.APPROVE, request, interaction, user, at_us))


def approval_transition(request: Request, voters: tuple[User, ...], at_us: int) -> Transition | None:
    """Return the APPROVE transition, or None while approvals are missing.

    `voters` must have their current status and groups.

    Raises:
        UserError: The result depends on a group that cannot be read. Returning None instead would strand the request,
            because a recorded vote is not evaluated again.
    """
    if not has_enough_approvers(request, voters):
        return None
    return Transition(Trigger.APPROVE, fields=_execution_window(request.requirements, at_us, request.plan.scope))


def has_enough_approvers(request: Request, voters: Iterable[User]) -> bool:
    """Return whether the voters fill every quota; raise `UserError` if that depends on an unreadable group."""
    return check_membership(
        lambda *people: not missing_approvals(request.requirements, people, request.person), *voters
    )


def _execution_window(requirements: ApprovalRequirements, at_us: int, scope: Scope | None = None) -> dict[str, int]:
    """Return the fields that say when a request that is approved at `at_us` may start."""
    not_before_us = at_us + requirements.cooldown_s * SECOND_US
    if scope:  # a rollout's approvers have seen its own window
        not_before_us = max(not_before_us, scope.start_us)
        execute_by_us = scope.until_us
    else:
        limit_us = not_before_us + requirements.execute_within_s * SECOND_US
        execute_by_us = next_closing_us(requirements.hours, not_before_us, limit_us)
    return {"approved_us": at_us, "not_before_us": not_before_us, "execute_by_us": execute_by_us}


def _deny(request: Request, interaction: Interaction, user: User, at_us: int, _glass: BreakGlassPolicy) -> Decision:
    _require_pending(request, at_us)
    _require_eligible(request, user)
    return Decision(DENIED, moved=_final_transition(Trigger.DENY, DENIED_BY, user, interaction))


def _explain(request: Request, interaction: Interaction, user: User, _at_us: int, _glass: BreakGlassPolicy) -> Decision:
    if request.state is not State.DENIED or request.ended_by != user.person:
        raise UserError(NOT_YOUR_DENIAL)
    message = DENIED_BY if request.approved_us is None else STOPPED_BY  # only an approved request can be stopped
    return Decision(EXPLAINED, fields={"why": _with_reason(message, user, interaction.reason)})


def _remind(request: Request, _interaction: Interaction, user: User, at_us: int, _glass: BreakGlassPolicy) -> Decision:
    _require_pending(request, at_us)
    if not waits_for_others(request):
        raise UserError(_NOBODY_TO_REMIND)
    if not (_is_requester(request, user) or _is_eligible(request, user)):
        raise UserError(_REMIND_FORBIDDEN)
    if at_us < quiet_until_us(request):
        raise UserError(_REMINDED_RECENTLY.format(moment=format_timestamp(quiet_until_us(request))))
    return Decision(_REMINDED)


def _cancel(request: Request, interaction: Interaction, user: User, at_us: int, _glass: BreakGlassPolicy) -> Decision:
    if not _is_requester(request, user):
        raise UserError(NOT_YOURS)
    if request.state is State.ACTIVE and at_us >= (request.not_before_us or 0):
        raise UserError(ROLLOUT_STARTED.format(id=request.id))
    if request.state not in {State.PENDING, State.APPROVED, State.ACTIVE}:
        raise UserError(_too_late_message(request))
    return Decision(CANCELLED, moved=_final_transition(Trigger.CANCEL, CANCELLED_BY, user, interaction))


def _stop(request: Request, interaction: Interaction, user: User, at_us: int, _glass: BreakGlassPolicy) -> Decision:
    if request.state is State.APPROVED:
        return Decision(STOPPED, moved=_final_transition(Trigger.STOP, STOPPED_BY, user, interaction))
    if request.state is State.ACTIVE:
        return _stop_rollout(request, user, at_us)
    if request.state is State.RUNNING:
        return _stop_run(request, user)
    raise UserError(_too_late_message(request))


def _stop_rollout(request: Request, user: User, at_us: int) -> Decision:
    """Record the Stop, which the repository passes on to the open child."""
    fields = {"stop_by": request.stop_by or user.name}
    if at_us < (request.not_before_us or 0):
        return Decision(STOPPED, fields=fields)
    return Decision(ROLLOUT_STOPPING, fields=fields)


def _stop_run(request: Request, user: User) -> Decision:
    """Record the Stop. Only the run's worker ends it, because a step may be on its way to a node."""
    is_backup = any(isinstance(step.intent, FollowBackup) for step in request.plan.steps)
    if is_backup and request.may_have_begun:
        return Decision(_STOPPING_BACKUP, fields={"stop_by": request.stop_by or user.name})
    if request.stops_at_once:
        return Decision(STOPPING_NOW, fields={"stop_by": user.name})
    if not request.steps:
        raise UserError(LAST_STEP_STARTED)
    return Decision(describe_stop(request, STOPPING), fields={"stop_by": request.stop_by or user.name})


def _answer(
    request: Request, interaction: Interaction, user: User, at_us: int, glass: BreakGlassPolicy, check: StepCheck
) -> Decision:
    """Decide on any answer to an unknown outcome."""
    if request.state is not State.INDETERMINATE:
        raise UserError(_too_late_message(request))
    verdict = ANSWERS[interaction.type]
    check.require_answerable(verdict)
    if verdict is Verdict.CANNOT_TELL:
        return _cannot_tell(request, interaction, user, at_us, glass, check)
    _require_eligible(request, user)
    _require_first_vote(request.current_votes_for(verdict), user)
    return Decision(COUNTED, vote=_build_vote(verdict, request, interaction, user, at_us))


def _cannot_tell(
    request: Request, interaction: Interaction, user: User, at_us: int, glass: BreakGlassPolicy, check: StepCheck
) -> Decision:
    uses_glass = bool(interaction.reason.strip()) and glass.lets_resolve(request, user, at_us)
    if not uses_glass and not _is_eligible(request, user):
        refusal = _STATEMENT_FORBIDDEN if check.question else NOT_ELIGIBLE
        raise UserError(refusal.format(groups=describe_approvers(request.requirements)))
    if check.question and not interaction.statement.strip():
        raise UserError(_STATEMENT_NEEDED.format(evidence=check.evidence, question=check.question))
    if check.question and interaction.typed and not check.power_cut:  # "it hangs" does not mean "it is off"
        raise UserError(_CUT_GONE.format(id=truncate(interaction.typed)))
    vote = _build_vote(Verdict.CANNOT_TELL, request, replace(interaction, typed=check.power_cut_id), user, at_us)
    if uses_glass:
        why = _describe_cannot_tell(user.name, _with_reason(BREAK_GLASS_BY, user, interaction.reason), check)
        return Decision(why, vote=vote, moved=Transition(Trigger.RECONCILE, why))

    # An earlier answer counts only while the question is the same.
    for earlier in request.current_votes_for(Verdict.CANNOT_TELL):
        if earlier.person != user.person:
            continue
        if check.is_answered_by(earlier) and not _has_gained_proof(earlier, check):
            raise UserError(ALREADY_VOTED)
    return Decision(COUNTED, vote=vote)


def _has_gained_proof(earlier: Vote, check: StepCheck) -> bool:
    """With a proof, fewer approvers may be needed, so the same person can answer again."""
    return bool(earlier.statement) and check.question is None


def _describe_cannot_tell(names: str, basis: Text, check: StepCheck) -> Text:
    if check.power_cut:
        return _CUT_ADMITTED.format(names=names, id=check.power_cut.id, basis=basis)
    return _COULD_NOT_TELL.format(names=names, basis=basis)


def reconcile_transition(
    request: Request, verdict: Verdict, voters: tuple[User, ...], *, step_check: StepCheck = UNCHECKED
) -> Transition | None:
    """Return the RECONCILE transition once enough voters agree on whether the change ran, else None.

    The quotas and errors are those of `approval_transition`.
    """
    if not has_enough_approvers(request, voters):
        return None
    names = ", ".join(user.name for user in voters)
    if verdict is Verdict.CANNOT_TELL:
        basis = _ON_STATEMENT if step_check.question else step_check.evidence
        return Transition(Trigger.RECONCILE, why=_describe_cannot_tell(names, basis, step_check))
    if verdict is Verdict.DID:
        return Transition(Trigger.RECONCILE, why=CONFIRMED_RAN.format(names=names), fields={"did": True})
    return Transition(Trigger.RECONCILE, why=CONFIRMED_NOT_RUN.format(names=names), fields={"did": False})


def _break_glass(
    request: Request, interaction: Interaction, user: User, at_us: int, glass: BreakGlassPolicy
) -> Decision:
    _require_may_break_glass(request, interaction, user, at_us, glass)

    # An emergency waits neither for the cooldown nor for the allowed hours.
    at_once = replace(request.requirements, cooldown_s=0, hours=())
    fields: dict[str, object] = {**_execution_window(at_once, at_us), "by_glass": True}
    reply = BREAK_GLASS_USED
    if glass.unreviewed:  # a follow-up, or a further use within the window of the first
        fields["reviewed_by"] = REVIEW_DUE
    elif glass.window_s:
        window_end = format_timestamp(at_us + glass.window_s * SECOND_US)
        reply = _WINDOW_OPENED.format(used=BREAK_GLASS_USED, moment=window_end)

    vote = _build_vote(Verdict.APPROVE, request, interaction, user, at_us)
    reason = _with_reason(BREAK_GLASS_BY, user, interaction.reason)
    return Decision(reply, vote=vote, moved=Transition(Trigger.APPROVE, why=reason, fields=fields))


def _require_may_break_glass(
    request: Request, interaction: Interaction, user: User, at_us: int, glass: BreakGlassPolicy
) -> None:
    if not glass.group:
        raise UserError(BREAK_GLASS_DISABLED)
    if request.is_rollout:
        raise UserError(BREAK_GLASS_ROLLOUT)
    _require_pending(request, at_us)
    _require_plan_acknowledged(request, interaction)
    _require_confirmation(request, interaction)
    if user.person != request.person or not check_membership(lambda candidate: glass.group in candidate.groups, user):
        raise UserError(BREAK_GLASS_FORBIDDEN.format(group=glass.group))
    if glass.unreviewed and not (glass.covers(request, at_us) or glass.find_followed_use(request, at_us)):
        raise UserError(UNREVIEWED.format(id=glass.unreviewed))
    if not interaction.reason.strip():
        raise UserError(BREAK_GLASS_NEEDS_REASON)


def _review(request: Request, _interaction: Interaction, user: User, _at_us: int, _glass: BreakGlassPolicy) -> Decision:
    if not request.is_break_glass or request.is_open or request.reviewed_by == REVIEW_WAIVED:
        raise UserError(NOTHING_TO_REVIEW)
    if not request.waits_for_review:
        raise UserError(REVIEWED_BY.format(name=request.reviewed_by))
    _require_eligible(request, user)
    return Decision(REVIEWED, fields={"reviewed_by": user.name})


def _require_pending(request: Request, at_us: int) -> None:
    if request.state is not State.PENDING:
        raise UserError(_too_late_message(request))
    if at_us >= request.approve_by_us:
        raise UserError(TOO_LATE.format(state=STATE_LABELS[State.EXPIRED]))


def _require_plan_acknowledged(request: Request, interaction: Interaction) -> None:
    """Require that the user saw the stored plan and answered its attestation question, if any."""
    if interaction.plan_hash != request.plan_hash or hash_plan(request.plan_text) != request.plan_hash:
        raise UserError(PLAN_MISMATCH)
    question = request.plan.statement
    if question and not interaction.statement.strip():
        raise UserError(ATTESTATION_REQUIRED.format(question=question))


def matches_confirmation(typed: str, word: str) -> bool:
    """Compare without case and spacing, which a phone's keyboard changes."""
    return typed.casefold().split() == word.casefold().split()


def _require_confirmation(request: Request, interaction: Interaction) -> None:
    word = request.plan.confirm
    if word and not matches_confirmation(interaction.typed, word):
        raise UserError(CONFIRMATION_REQUIRED.format(word=word))


def _require_hours(request: Request, at_us: int) -> None:
    for hours in request.requirements.hours:
        if not is_within(hours, at_us):
            raise UserError(OUTSIDE_WINDOW.format(hours=hours))


def _require_time_window(request: Request, at_us: int) -> None:
    requirements = request.requirements
    _require_hours(request, at_us)
    if request.is_rollout:
        window = _execution_window(requirements, at_us, request.plan.scope)
        if not windows_open_between(requirements.start_hours, window["not_before_us"], window["execute_by_us"]):
            raise UserError(NO_TIME_LEFT)
    elif not can_run_in_window(requirements, at_us):
        raise UserError(
            RUN_OUTSIDE_WINDOW.format(minutes=requirements.cooldown_s // 60, hours=" · ".join(requirements.hours))
        )


def _require_eligible(request: Request, user: User) -> None:
    """Require an eligible approver. The requester is not one if someone else's approval is needed."""
    if not _is_eligible(request, user):
        raise UserError(NOT_ELIGIBLE.format(groups=describe_approvers(request.requirements)))


def _require_first_vote(votes: Iterable[Vote], user: User) -> None:
    """Count a person once, whichever of their accounts they use."""
    for vote in votes:
        if vote.person == user.person:
            raise UserError(ALREADY_VOTED)


def _is_eligible(request: Request, user: User) -> bool:
    return check_membership(lambda candidate: can_approve(candidate, request.requirements, request.person), user)


def _build_vote(verdict: Verdict, request: Request, interaction: Interaction, user: User, at_us: int) -> Vote:
    return Vote(
        verdict=verdict,
        account=user.account,
        person=user.person,
        name=user.name,
        plan_hash=request.plan_hash,
        at_us=at_us,
        via=interaction.via,
        typed=interaction.typed.strip(),
        statement=interaction.statement.strip(),
        groups=user.groups,
        number=_vote_number(verdict, request, user),
    )


def _vote_number(verdict: Verdict, request: Request, user: User) -> int:
    """Return 0 for an approval, which is cast once. Outcome votes can be revised, and count from 1."""
    if verdict is Verdict.APPROVE:
        return 0
    earlier = [vote for vote in request.votes_on_question(verdict) if vote.person == user.person]
    return len(earlier) + 1


def _final_transition(trigger: Trigger, text: Text, user: User, interaction: Interaction) -> Transition:
    return Transition(trigger, why=_with_reason(text, user, interaction.reason), fields={"ended_by": user.person})


def _with_reason(text: Text, user: User, reason: str) -> Text:
    reason = reason.strip()
    if not reason:
        return text.format(name=user.name, because=Text(""))
    return text.format(name=user.name, because=BECAUSE.format(reason=reason))


def _too_late_message(request: Request) -> Text:
    if request.state is State.RUNNING:
        return RUNNING_NOW
    if request.state is State.INDETERMINATE:
        return OUTCOME_UNKNOWN
    return TOO_LATE.format(state=STATE_LABELS[request.state])


DecisionHandler = Callable[[Request, Interaction, User, int, BreakGlassPolicy], Decision]
_HANDLERS: Mapping[InteractionType, DecisionHandler] = {
    InteractionType.APPROVE: _approve,
    InteractionType.DENY: _deny,
    InteractionType.EXPLAIN: _explain,
    InteractionType.CANCEL: _cancel,
    InteractionType.STOP: _stop,
    InteractionType.BREAK_GLASS: _break_glass,
    InteractionType.REVIEW: _review,
    InteractionType.REMIND: _remind,
}


NOT_A_MEMBER: Mapping[MembershipStatus, Text] = {
    MembershipStatus.GUEST: Text("{name} is a guest in this workspace. Only full members can act on requests."),
    MembershipStatus.INVITED: Text("{name} has not joined this workspace yet. Accept the invitation first."),
    MembershipStatus.BOT: Text("{name} is a bot. Bots cannot act on requests."),
    MembershipStatus.DEACTIVATED: Text("{name}'s account is deactivated"),
    MembershipStatus.EXTERNAL: Text(
        "{name} belongs to another organization. Only members of this workspace can act on requests."
    ),
    MembershipStatus.OPERATOR: Text(
        "The shell cannot verify {name}'s Slack identity. Use the request's card in Slack."
    ),
    MembershipStatus.UNMAPPED: Text("The login {name} is not in [people] in the config, so it has read-only access"),
}
ACCESS_DENIED = Text("Request {id} is restricted to members of {groups}")
BECAUSE = Text(": {reason}")
COUNTED = Text("Your decision is recorded")
DENIED = Text("Denied. The request will not run.")
DENIED_BY = Text("Denied by {name}{because}")
EXPLAINED = Text("Your reason is recorded")
CANCELLED = Text("Cancelled. The request will not run.")
CANCELLED_BY = Text("Cancelled by {name}{because}")
STOPPED = Text("Stopped. No step was started.")
STOPPED_BY = Text("Stopped by {name}{because}")
STOPPING_NOW = Text("The bot stops waiting now. Earlier steps are not undone, and anything they started continues.")
STOPPING = Text("The request stops before its next step. The current step cannot be interrupted.")
BREAK_GLASS_USED = Text("Break-glass used. The request is approved, and an alert was sent.")
BREAK_GLASS_BY = Text("Break-glass by {name}{because}")
REVIEWED = Text("Reviewed: break-glass can be used again")
CONFIRMED_RAN = Text(
    "{names} confirmed that the step ran", code="request.confirmed-ran", traits=FindingTrait.SHOWN_TO_DELEGATES
)
CONFIRMED_NOT_RUN = Text(
    "{names} confirmed that the step did not run",
    code="request.confirmed-not-run",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_COULD_NOT_TELL = Text("The step may have run: {names} could not tell. {basis}", code="request.may-have-run")
_CUT_ADMITTED = Text(
    "{names} let request {id} cut the power of the step's node. Other changes wait until the step is over. {basis}",
    code="request.power-cut-admitted",
)
_CUT_GONE = Text(
    "Request {id} no longer waits to cut the power, so your answer was not counted.", code="request.power-cut-gone"
)
_ON_STATEMENT = Text("The bot could not verify that the step had ended")
_STATEMENT_NEEDED = Text(
    "{evidence}. Press “Cannot tell” again to answer: {question}", code="request.step-statement-needed"
)
_STATEMENT_FORBIDDEN = Text(
    "The step could still be running, so “Cannot tell” needs a second person's statement. It needs: {groups}",
    code="request.step-statement-forbidden",
)
SELF_APPROVAL = Text("Someone else must approve your request, whichever account you use")
NOT_ELIGIBLE = Text("You are not an approver of this request. It needs: {groups}")
ALREADY_VOTED = Text("Your decision was already recorded and counts once")
NOT_YOURS = Text("Only the requester can cancel this request")
NOT_YOUR_DENIAL = Text("Only the person who denied this request can add a reason")
TOO_LATE = Text("Too late: this request is {state}")
RUNNING_NOW = Text("Too late: this request is running")
OUTCOME_UNKNOWN = Text("This request started, but its outcome is unknown. Resolve it on its card.")
LAST_STEP_STARTED = Text("The last step has already started and cannot be stopped")
PLAN_MISMATCH = Text("The plan you saw does not match this request. Reopen the card with {suggestion}").suggest(
    "requests"
)
CONFIRMATION_REQUIRED = Text("Type “{word}” to confirm")
ATTESTATION_REQUIRED = Text("An answer is needed: {question}")
OUTSIDE_WINDOW = Text("This request can be approved and run only during: {hours}")
RUN_OUTSIDE_WINDOW = Text(
    "Cannot approve now. The request would run {minutes} min after approval, outside the allowed hours: {hours}"
)
NO_TIME_LEFT = Text(
    "Cannot approve: the policy's cooldown and allowed hours leave no time to start within the rollout's window. "
    "Submit it again with a later --until."
)
ROLLOUT_STARTED = Text("Too late to cancel: the rollout has started. Stop it with {suggestion}").suggest(
    "requests stop {id}"
)
ROLLOUT_STOPPING = Text(
    "The rollout stops, and no new step starts. A command that is already running is not interrupted."
)
BREAK_GLASS_ROLLOUT = Text("Break-glass cannot approve a rollout. In an emergency, request one node without --at.")
BREAK_GLASS_DISABLED = Text("Break-glass is not configured")
BREAK_GLASS_FORBIDDEN = Text("Only members of {group} can use break-glass, and only on their own requests")
UNREVIEWED = Text("Break-glass is unavailable until its last use ({id}) has been reviewed")
BREAK_GLASS_NEEDS_REASON = Text("Break-glass needs a reason")
NOTHING_TO_REVIEW = Text("There is nothing to review here")
REVIEWED_BY = Text("Already reviewed by {name}")
_WINDOW_OPENED = Text("{used} Until {moment}, you can use it again on this cluster without waiting for the review.")
_REMINDED = Text("Reminder sent")
_REMINDED_RECENTLY = Text("The approvers were reminded recently. You can remind them again from {moment}")
_REMIND_FORBIDDEN = Text("Only the requester and the approvers can send a reminder")
_NOBODY_TO_REMIND = Text("There is nobody to remind: this request needs only its requester's confirmation")
_STOP_FORBIDDEN = Text("Only people who may request this change can stop it", code="request.stop-forbidden")
_STOPPING_BACKUP = Text(
    "The bot is stopping the backup task. Completed backups are kept, and the other guests are not backed up.",
    code="request.stopping-backup",
)
