"""Loading of the stored data that a user may see on the Home tab. No node is contacted."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, replace
from itertools import islice

from bot.approvals.decisions import BreakGlassPolicy
from bot.approvals.delegate_views import screen_request
from bot.approvals.messages import InteractionType
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.commands import policy
from bot.commands.processor import CommandProcessor
from bot.commands.rollout.status import describe_activity
from bot.commands.syntax.parser import parse
from bot.core.action import Cell, Report
from bot.core.delegation import find_grant
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.core.names import ClusterName
from bot.services.audit.service import AuditService, RecentEvents
from bot.services.buttons import ButtonGate, Buttons
from bot.services.delegates.requests import TeamRequests, has_access
from bot.services.history.service import HistoryService
from bot.services.monitoring.repository import SnapshotRepository
from bot.services.monitoring.snapshot import CERTS, LINKS, STATUS, HealthSnapshot
from bot.services.monitoring.snoozes import Snooze
from bot.services.overview.service import OverviewService
from bot.services.requests_command import MAX_LISTED, find_own, is_listed

DIAGNOSE = "diagnose"
WIZARD = "wizard"
COMMANDS = (DIAGNOSE, STATUS, LINKS, CERTS, WIZARD)
WAITING_MAX, ROLLOUTS_MAX = 10, 3
OWN_REQUESTS_MAX, EVENTS_MAX = 3, 3
EXECUTED_STATES = (State.SUCCEEDED, State.FAILED, State.ABORTED, State.RECONCILED)
_UNDECIDED_STATES = (State.PENDING, State.INDETERMINATE)
_AWAITED_BY_STATE = {
    State.PENDING: (InteractionType.APPROVE,),
    State.INDETERMINATE: (InteractionType.DID, InteractionType.DID_NOT),
}


@dataclass(frozen=True)
class ClusterOverview:
    """A cluster as one user may see it.

    Attributes:
        commands: The commands that the user may run on it.
        snapshot: The latest snapshot, reduced to what those commands reveal. None if it was never checked.
        changed: The request that last ran on it.
    """

    cluster: ClusterName
    commands: frozenset[str]
    snapshot: HealthSnapshot | None
    changed: Request | None
    snoozes: tuple[Snooze, ...] = ()


@dataclass(frozen=True)
class ActionableRequest:
    """A request, and the gate that decides the user's buttons for it."""

    request: Request
    gate: ButtonGate
    activity: Text | None = None  # of a rollout

    @property
    def is_awaited(self) -> bool:
        """Whether the request waits for this user's decision."""
        awaited = _AWAITED_BY_STATE.get(self.request.state, (InteractionType.REVIEW,))
        return any(self.gate.may_decide(self.request, type_) for type_ in awaited)


@dataclass(frozen=True)
class HomeData:
    """The content of one user's Home tab.

    Attributes:
        waiting: Requests that need the user's decision.
        mine: The user's other requests.
        recent: Not shown; see `activity`.
        refused: The reason, if the user may see nothing.
        rollouts: The approved rollouts, whoever requested them.
        overview: The report on the clusters. Without it, one is built from `healths`.
        activity: The newest rows of `history`, without the requests above.
        can_find_guests: Whether the user may list the guests of any cluster.
        delegated: The clusters on which the user sees only their own guests.
        gate: Decides the buttons that belong to no request.
    """

    who: User | None = None
    healths: tuple[ClusterOverview, ...] = ()
    waiting: tuple[ActionableRequest, ...] = ()
    mine: tuple[ActionableRequest, ...] = ()
    recent: RecentEvents | None = None
    refused: Text | None = None
    rollouts: tuple[ActionableRequest, ...] = ()
    overview: Report | None = None
    activity: tuple[tuple[Text, Cell], ...] = ()
    can_find_guests: bool = False
    delegated: tuple[ClusterName, ...] = ()
    gate: ButtonGate | None = None


@dataclass(frozen=True)
class HomeLoader:
    """Loads `HomeData` in a worker thread. `who` may call Slack and raise `UserError`."""

    workflow: CommandProcessor
    requests: RequestRepository
    snapshots: SnapshotRepository
    audit: AuditService
    who: Callable[[Account], User]
    glass: Callable[[], BreakGlassPolicy]
    snoozes: Callable[[str], tuple[Snooze, ...]] = lambda _cluster: ()
    overview: OverviewService | None = None

    def load_home(self, account: Account, *, is_opened: bool = False) -> HomeData:
        """Load a user's data. With `is_opened`, this is a new visit, so the ledger access is audited."""
        who: User | None = None
        try:
            who = self.who(account)
            data = self._add_delegated(self._load_with_access(who, is_opened=is_opened), who)
            return replace(data, gate=self._build_gate(who))
        except UserError as error:
            return HomeData(who, refused=error.text)

    def _load_with_access(self, who: User, *, is_opened: bool) -> HomeData:
        """Load what rules and channels give the user, which for a delegate may be nothing."""
        try:
            policy.authorize(who, parse("help", self.workflow.actions), None, self.workflow.rules)
            policy.require_access(who, parse(STATUS, self.workflow.actions), None, self.workflow.rules)
        except UserError:
            if not find_grant(who, None, self.workflow.delegations):
                raise
            return HomeData(who)
        return self._load(who, is_opened=is_opened)

    def _add_delegated(self, data: HomeData, who: User) -> HomeData:
        granted = [name for name in self.workflow.clusters if find_grant(who, name, self.workflow.delegations)]
        if not granted:
            return data
        closed = [name for name in granted if not has_access(self.workflow, who, name)]
        waiting, mine = self._load_team_requests(who, closed)
        delegated = tuple(name for name in granted if self.workflow.delegates.find_limit(who, name))
        return replace(
            data,
            waiting=(*data.waiting, *map(_for_delegate, waiting))[:WAITING_MAX],
            mine=(*data.mine, *map(_for_delegate, mine)),
            can_find_guests=data.can_find_guests or bool(delegated),
            delegated=delegated,
        )

    def _load_team_requests(self, who: User, clusters: Collection[str]) -> tuple[list[ActionableRequest], ...]:
        """Return the team's requests awaiting the user's decision, and the user's other requests, as they are stored."""
        team = TeamRequests(self.requests, self.workflow.delegations, who, clusters)
        gate = self._build_gate(who)
        offers = self._with_gates(team.find(_UNDECIDED_STATES, MAX_LISTED), gate)
        waiting = _find_awaited(offers)

        known = {offer.request.id for offer in waiting}
        own_requests = []
        for states in (OPEN, frozenset(State) - OPEN):
            own_requests += team.find(states, OWN_REQUESTS_MAX + len(known), person=who.person)
        mine = [request for request in own_requests if request.id not in known][:OWN_REQUESTS_MAX]
        return waiting, self._with_gates(mine, gate)

    def _load(self, who: User, *, is_opened: bool) -> HomeData:
        snapshots = self.snapshots.last()
        clusters = tuple(
            self._load_cluster(who, name, snapshots.get(name))
            for name in self.workflow.clusters
            if self._may_run(who, STATUS, name)
        )
        waiting, rollouts, mine = self._load_requests(who) if self._may_run(who, "requests") else ((), (), ())
        shown = frozenset(offer.request.id for offer in (*waiting, *rollouts, *mine))
        history = HistoryService(self.audit, None, lambda: self.workflow)
        activity = history.recent(who, EVENTS_MAX, is_opened=is_opened, without=shown)
        data = HomeData(who, clusters, waiting, mine, rollouts=rollouts, activity=activity)
        if self.overview is None:
            return data
        may_run = self.overview.permissions_of(who)
        report = self.overview.stored_report(self.workflow.clusters, may_run, shown_requests=shown)
        can_find_guests = any(may_run("guests", name) for name in self.workflow.clusters)
        return replace(data, overview=report, can_find_guests=can_find_guests)

    def _load_cluster(self, who: User, name: ClusterName, snapshot: HealthSnapshot | None) -> ClusterOverview:
        if self.overview:  # the snapshot then only tells the publisher whether to refresh it
            return ClusterOverview(name, frozenset(), snapshot, None)
        commands = frozenset(line for line in COMMANDS if self._may_run(who, line, name))
        if snapshot is not None:
            verdicts = {line: verdict for line, verdict in snapshot.verdicts.items() if line in commands}
            issues = tuple(issue for issue in snapshot.troubles if issue.by in commands)
            returns = {issue.command for issue in issues if issue.command.startswith("return ")}
            commands |= {line for line in returns if self._may_run(who, line, name)}
            snapshot = replace(snapshot, verdicts=verdicts, troubles=issues)
        ran = self.requests.find(EXECUTED_STATES, cluster=name, limit=1) if self._may_run(who, "requests", name) else []
        return ClusterOverview(name, commands, snapshot, next(iter(ran), None), self.snoozes(name))

    def _load_requests(self, who: User) -> tuple[tuple[ActionableRequest, ...], ...]:
        """Return the requests awaiting the user's decision, the approved rollouts, and the user's other requests."""
        closed = policy.forbidden_clusters(who, parse("requests", self.workflow.actions), self.workflow.rules)
        gate = self._build_gate(who)
        glass = gate.load_glass()
        unreviewed = self.requests.get(glass.unreviewed) if glass.unreviewed else None
        others = [unreviewed] if unreviewed and unreviewed.cluster not in closed else []
        offers = self._with_gates([*filter(is_listed, self.requests.find(OPEN, but=closed)), *others], gate)
        waiting = _find_awaited(offers)
        approved = [entry for entry in offers if entry.activity]
        rollouts = sorted(approved, key=lambda entry: entry.request.not_before_us or 0)[:ROLLOUTS_MAX]
        known = {offer.request.id for offer in (*waiting, *rollouts)}
        own_requests = find_own(
            self.requests, who, self.audit.setting.people, but=closed, limit=WAITING_MAX + len(known)
        )
        remaining = sorted(
            (request for request in own_requests if request.id not in known),
            key=lambda request: request.state not in OPEN,
        )
        mine = remaining[:OWN_REQUESTS_MAX]
        return tuple(waiting), tuple(rollouts), tuple(self._with_gates(mine, gate))

    def _build_gate(self, who: User) -> ButtonGate:
        return Buttons(self.workflow, self.who, self.glass, self.requests).gate(who, self.requests.clock_us())

    def _with_gates(self, requests: Iterable[Request], gate: ButtonGate) -> list[ActionableRequest]:
        return [
            ActionableRequest(request, gate.about(request), self._activity(request, gate.at_us)) for request in requests
        ]

    def _activity(self, request: Request, at_us: int) -> Text | None:
        children = self.requests.children(request.id) if request.state is State.ACTIVE else ()
        return describe_activity(request, children, at_us)

    def _may_run(self, who: User, line: str, cluster: ClusterName | None = None) -> bool:
        return policy.is_authorized(who, parse(line, self.workflow.actions), cluster, self.workflow.rules)


def _for_delegate(offer: ActionableRequest) -> ActionableRequest:
    """Replace the request after the decisions on it, which need the plan that was hashed."""
    return replace(offer, request=screen_request(offer.request))


def _find_awaited(offers: Iterable[ActionableRequest]) -> list[ActionableRequest]:
    return list(islice((offer for offer in offers if offer.is_awaited), WAITING_MAX))
