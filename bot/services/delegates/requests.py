"""The requests that a delegate sees: those that their team made under a delegation."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice

from bot.approvals.delegate_views import screen_request
from bot.approvals.delegation_record import terms_of
from bot.approvals.own_guests import OwnGuests, is_delegated
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.approvals.requirements import can_view
from bot.commands.policy import VISIBILITY_ACTION
from bot.core.delegate_findings import screen_text
from bot.core.delegation import Delegation, find_grant
from bot.core.i18n import UserError
from bot.core.identity import User
from bot.services.approval_service import PolicySource
from bot.services.waits.status import QueueStatus

MAX_SEARCHED = 1_000  # of a cluster's newest requests


def has_access(rules: PolicySource, who: User, cluster: str) -> bool:
    """Return whether a rule or the channel shows the user all requests of the cluster."""
    try:
        rules.authorize_line(who, VISIBILITY_ACTION, cluster)
    except UserError:
        return False
    return True


def is_of_team(rules: PolicySource, who: User, request: Request) -> bool:
    """Return whether the request was made under a delegation that the user has today."""
    if not who.is_member or not is_delegated(request.plan):
        return False
    current = rules.current_requirements(request.plan)
    return current is not None and can_view(who, current)


def view_request(rules: PolicySource, who: User, request: Request) -> Request:
    """Return the request as the user may read it. Raise `UserError` if they may not."""
    try:
        rules.authorize_line(who, VISIBILITY_ACTION, request.cluster)
    except UserError:
        if not is_of_team(rules, who, request):
            raise
        return screen_request(request)
    return request


@dataclass(frozen=True)
class TeamRequests:
    """Finds the requests of a delegate's team on these clusters. The database leaves out those of other groups."""

    requests: RequestRepository
    delegations: Sequence[Delegation]
    who: User
    clusters: Collection[str]

    def find(self, states: Collection[State], limit: int, *, person: str | None = None) -> list[Request]:
        """Return the newest as they are stored. Decide from these, and screen those that are shown."""
        newest = []
        for cluster in self.clusters:
            newest += self._find_on(cluster, states, limit, person)
        return newest_first(newest)[:limit]

    def _find_on(self, cluster: str, states: Collection[State], limit: int, person: str | None) -> list[Request]:
        grant = find_grant(self.who, cluster, self.delegations)
        groups = frozenset[str]().union(*(delegation.groups for delegation in grant.delegations))
        search = partial(self.requests.find, states, person=person, cluster=cluster, delegated_to=groups)

        candidates = search(limit=limit)
        visible = list(filter(self._is_visible, candidates))
        if len(visible) < len(candidates) == limit:  # a group that shares some guests may have others of its own
            return list(islice(filter(self._is_visible, search(limit=MAX_SEARCHED)), limit))
        return visible

    def _is_visible(self, request: Request) -> bool:
        """Skip the rest of the policy, which `is_of_team` evaluates: no rule hides a request from its team."""
        terms = terms_of(request.plan, self.delegations)
        return self.who.is_member and terms is not None and not terms.team.isdisjoint(self.who.groups)


def newest_first(requests: Iterable[Request]) -> list[Request]:
    return sorted(requests, key=lambda request: (-request.created_us, request.id))


def screen_queue(status: QueueStatus, request: Request) -> QueueStatus:
    """Leave only the IDs and states of the other changes."""
    failure = status.last_failure
    return replace(
        status,
        ahead=tuple(replace(other, request=None) for other in status.ahead),
        overruled=tuple(replace(other, request=None) for other in status.overruled),
        passed=tuple(replace(other, request=None) for other in status.passed),
        last_failure=failure and screen_text(failure, OwnGuests.of_plan(request.plan).vmids),
    )
