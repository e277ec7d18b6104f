"""End the waiting requests whose requester or approvers have lost their rights.

Votes and the runner refuse such a request anyway. Until then, its card would say that it is still going to run.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace

import structlog

from bot.approvals.repository import BOT, RequestRepository, RequestUpdate
from bot.approvals.request import Request, State, Transition, Trigger, Verdict
from bot.approvals.requirements import can_approve
from bot.approvals.rollout_outcomes import node_runs
from bot.core.i18n import Text, UserError
from bot.core.identity import check_membership
from bot.services.approval_service import LookupFactory, PolicySource, UserDirectory, requester_error
from bot.services.execution.authorization import NO_LONGER, approval_error
from bot.services.request_timers import MAX_REQUESTS, WAITING

log = structlog.get_logger()


def find_unstarted(requests: RequestRepository) -> list[Request]:
    """Return the pending, queued and scheduled requests. A rollout that has begun checks its approval before each node."""
    unstarted = []
    for request in requests.find((*WAITING, State.ACTIVE), limit=MAX_REQUESTS, with_children=False):
        if request.state is not State.ACTIVE or not node_runs(requests.children(request.id)):
            unstarted.append(request)
    return unstarted


def supersede_unstarted(requests: RequestRepository, request: Request, why: Text, actor: str) -> bool:
    """End a request that `find_unstarted` returned. Return False if it has begun or ended since."""
    has_ended = False

    def supersede(current: Request, _at_us: int) -> RequestUpdate | None:
        nonlocal has_ended
        # Every child raises its rollout's version.
        is_still_scheduled = current.state is State.ACTIVE and current.version == request.version
        has_ended = current.state in WAITING or is_still_scheduled
        return RequestUpdate(actor, Transition(Trigger.SUPERSEDE, why)) if has_ended else None

    requests.change(request.id, supersede)
    return has_ended


@dataclass
class LapsedRequests:
    """Checks once each request that was waiting when the config was loaded.

    Later requests are left alone, because another replica may have admitted them under a newer config.

    Attributes:
        is_trusted: Returns whether the database may be changed, which a restore can rule out.
    """

    requests: RequestRepository
    rules: PolicySource
    users: UserDirectory
    look_up: LookupFactory
    glass_group: str
    is_trusted: Callable[[], bool]
    _unchecked_ids: set[str] | None = field(default=None, init=False)

    def end_lapsed(self) -> None:
        """Check the remaining requests. One that Slack leaves in doubt stays open, and remains for the next call."""
        if self._unchecked_ids == set() or not self.is_trusted():
            return
        remaining = set()
        for request in find_unstarted(self.requests):
            is_due = self._unchecked_ids is None or request.id in self._unchecked_ids
            if is_due and not self._settle(request):
                remaining.add(request.id)
        self._unchecked_ids = remaining

    def _settle(self, request: Request) -> bool:
        try:
            why = self._find_lapse(request)
            return why is None or supersede_unstarted(self.requests, request, why, BOT)
        except UserError as error:
            log.warning("cannot check the rights behind a request", request_id=request.id, reason=str(error))
            return False

    def _find_lapse(self, request: Request) -> Text | None:
        if request.state is not State.PENDING:
            return approval_error(request, self.rules, self.users, self.look_up, self.glass_group)

        votes = request.votes_for(Verdict.APPROVE)
        look_up_user = self.look_up(request, [request.requester, *(vote.account for vote in votes)], "")
        # Somebody whose accounts were only relinked has not left, and can still cancel the request.
        requester = replace(look_up_user(request.requester), person=request.person)
        if error := requester_error(request, requester, self.rules):
            return error

        # A vote cannot be withdrawn, so the card would go on counting it.
        requirements = self.rules.current_requirements(request.plan) or request.requirements
        for vote in votes:
            voter = replace(look_up_user(vote.account), person=vote.person)
            if not check_membership(lambda user: can_approve(user, requirements, request.person), voter):
                return NO_LONGER.format(name=vote.name)
        return None
