"""Decide whether a command only repeats an open request, which is then shown instead of a second one."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.approvals.delegation_record import record_of
from bot.approvals.request import Request, State, Verdict
from bot.approvals.requirements import REQUESTER, ApprovalRequirements, can_view, missing_approvals
from bot.approvals.timers import first_start_us
from bot.commands.plans.parsed_commands import reduce_command
from bot.commands.plans.submission import DuplicateRequestError
from bot.commands.rollout.window import is_rollout
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import Action
from bot.core.i18n import UserError
from bot.core.identity import MembershipStatus, User
from bot.core.plan import Plan
from bot.core.times.windows import is_within


@dataclass(frozen=True)
class DuplicateCheck:
    """A new request and the open ones of its cluster. It does no I/O, so the storing transaction can repeat it.

    Attributes:
        has_glass: Whether the user may use break-glass.
        has_own_end: For a rollout, whether the user gave its end. The default moves with the clock.
        outdated: The IDs of the open requests whose plan no longer fits the cluster.
    """

    new: Request
    user: User
    open_requests: tuple[Request, ...]
    actions: Mapping[str, Action] = field(repr=False)
    has_glass: bool
    has_own_end: bool
    outdated: frozenset[str] = frozenset()

    def require_unique(self, stored_since: Sequence[Request]) -> None:
        """Raise `DuplicateRequestError` if the requests that the check has not seen yet make the new one needless."""
        if duplicate := replace(self, open_requests=(*self.open_requests, *stored_since)).find_duplicate():
            raise DuplicateRequestError(duplicate)

    def find_duplicate(self) -> Request | None:
        """Return the open request that makes the new one needless."""
        for other in self.list_identical():
            if self._can_stand_in(other) and not self._is_followed(other):
                return other
        return None

    def list_identical(self) -> list[Request]:
        """Return the requests for the same change that the user may see, and that can still take effect."""
        # The requirements of a delegated request say who sees that team's requests, and nothing about the others.
        record = record_of(self.new.plan)
        alike = (other for other in self.open_requests if record is None or record_of(other.plan) == record)
        visible = (other for other in alike if is_visible(other, self.user, self.new.requirements))
        return [other for other in visible if self._is_same(other) and self._is_current(other)]

    @cached_property
    def _command(self) -> Command:
        return parser.parse(self.new.plan.line, self.actions)

    def _is_same(self, other: Request) -> bool:
        return is_same_command(self._command, other, self.actions)

    def _is_followed(self, identical: Request) -> bool:
        """Return whether another change would come between the two, as in "shutdown, start, shutdown"."""
        later = (other for other in self.open_requests if _is_later(other, identical))
        return any(_may_undo(other.plan, identical.plan) and not self._is_same(other) for other in later)

    def _is_current(self, other: Request) -> bool:
        now_us = self.new.created_us
        if other.id in self.outdated or (other.is_rollout and not self._has_same_scope(other)):
            return False
        if other.state is State.PENDING:
            return now_us < other.approve_by_us
        if other.is_rollout:  # the schedule refuses another one, and says what would fit
            return False
        if other.state is State.APPROVED:
            return now_us < (other.execute_by_us or 0)
        return other.state is State.INDETERMINATE or not other.stop_by

    def _has_same_scope(self, other: Request) -> bool:
        ours, theirs = self.new.plan.scope, other.plan.scope
        if ours is None or theirs is None:
            return False
        start_us = theirs.start_us if ours.scheduled else ours.start_us
        until_us = theirs.until_us if ours.scheduled or self.has_own_end else ours.until_us
        return ours == replace(theirs, start_us=start_us, until_us=until_us, zone=ours.zone)

    def _can_stand_in(self, other: Request) -> bool:
        """Return whether the open request gets the user as far as one of their own would."""
        if other.state is State.INDETERMINATE:
            return not self._needs_way_past(other)
        if other.state is State.APPROVED:  # break-glass skips a cooldown, but only of a pending request
            return not (self.has_glass and first_start_us(other) > self.new.created_us)
        return other.state is not State.PENDING or self._can_await(other)

    def _can_await(self, other: Request) -> bool:
        """Return whether a pending request is as easy to get approved as the user's own would be."""
        if other.requirements != self.new.requirements:
            return False
        if other.person == self.user.person:
            return True
        missing = missing_approvals(other.requirements, [*_list_voters(other), self.user], other.person)
        if any(quota.group == REQUESTER for quota in missing):  # nobody else can confirm it
            return False
        if not self.has_glass or other.is_rollout:
            return True
        # Break-glass works only on one's own request, which is needless if one's approval starts the other at once.
        is_in_hours = all(is_within(hours, self.new.created_us) for hours in other.requirements.hours)
        return not missing and is_in_hours and not other.requirements.cooldown_s

    def _needs_way_past(self, lost: Request) -> bool:
        """Return whether the user needs an emergency's card, or an open use of break-glass, to resolve the outcome."""
        if self.new.plan.claims and self.new.plan.claims.is_urgent:
            return True
        has_open_use = lost.is_break_glass and lost.person == self.user.person
        can_resolve = not missing_approvals(lost.requirements, [self.user], lost.person)
        return self.has_glass and not has_open_use and not can_resolve


def is_visible(request: Request, user: User, current: ApprovalRequirements) -> bool:
    """Return whether the user may learn of the request under the `current` policy. One without a cluster is private."""
    if request.person == user.person:
        return True
    return bool(request.cluster) and can_view(user, current)


def is_same_command(command: Command, request: Request, actions: Mapping[str, Action]) -> bool:
    """Compare the arguments, however they were spelled. A reason or a ticket does not make another change."""
    plan = request.plan
    if request.parent_id or (plan.action, plan.subcommand) != (command.action.name, command.subcommand.name):
        return False
    try:
        earlier = parser.parse(plan.line, actions)
    except UserError:  # the command has been edited in the config
        return False
    return _comparable_args(command, plan) == _comparable_args(earlier, plan)


def _comparable_args(command: Command, plan: Plan) -> dict[str, object]:
    """Leave out a rollout's times, which its scope has."""
    arguments: dict[str, object] = {**reduce_command(command, plan.cluster, plan.preconditions).arguments}
    if is_rollout(command):
        arguments |= {"at": bool(command.args.at), "until": None, "zone": None}
    return arguments


def _is_later(request: Request, earlier: Request) -> bool:
    """Return whether the request would run after the other one. Pending ones are taken in the order of creation."""
    if request.state is State.PENDING:
        return request.created_us >= earlier.created_us
    if request.state is not State.APPROVED or earlier.state is State.PENDING:
        return False
    return (request.approved_us or 0) >= (earlier.approved_us or 0)


def _may_undo(later: Plan, earlier: Plan) -> bool:
    """Return whether a change could call for repeating an earlier one, as a start does after a shutdown."""
    if later.claims is None or earlier.claims is None:
        return later.action == earlier.action
    if later.claims.is_shared and earlier.claims.is_shared:
        return bool(later.claims.guests & earlier.claims.guests)
    return later.action == earlier.action and bool(later.claims.nodes & earlier.claims.nodes)


def _list_voters(request: Request) -> list[User]:
    votes = request.votes_for(Verdict.APPROVE)
    return [User(vote.account, vote.person, vote.name, MembershipStatus.MEMBER, "en", vote.groups) for vote in votes]
