"""What App Home has for one person: gathered from what is recorded and was last seen, as far as they may read. Asks no node."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from bot.approvals.decisions import BreakGlassPolicy, decide
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.commands import policy
from bot.commands.parser import parse
from bot.commands.processor import CommandProcessor
from bot.core.events import EventType
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.core.names import ClusterName
from bot.services.approval_service import CurrentPolicyView
from bot.services.audit.service import AuditService, RecentEvents
from bot.services.monitoring.repository import SnapshotRepository
from bot.services.monitoring.snapshot import CERTS, LINKS, STATUS, HealthSnapshot

DIAGNOSE = "diagnose"
WIZARD = "wizard"
COMMANDS = (DIAGNOSE, STATUS, LINKS, CERTS, WIZARD)
WAITING_MAX = 10  # requests that wait, of each kind
OWN_REQUESTS_MAX, EVENTS_MAX = 5, 8
EXECUTED_STATES = (State.SUCCEEDED, State.FAILED, State.ABORTED, State.RECONCILED)
AWAITED_INTERACTIONS = frozenset(
    {InteractionType.APPROVE, InteractionType.DID, InteractionType.DID_NOT, InteractionType.REVIEW}
)  # what a request waits for people to say
SHOWN_EVENT_TYPES = frozenset(
    {
        *(
            kind
            for kind in EventType
            if kind.startswith(("incident.", "breakglass.", "request.", "config.", "policy."))
        ),
        *(
            EventType.RUN_SUCCEEDED,
            EventType.RUN_FAILED,
            EventType.RUN_ABORTED,
            EventType.RUN_INDETERMINATE,
            EventType.RUN_UNDONE,
        ),
    }
)


@dataclass(frozen=True)
class ClusterOverview:
    """*asks*: the commands that they may ask of it. *sight*: how it was last seen, as far as those tell; None: it never was.

    *changed*: what last ran there.
    """

    cluster: ClusterName
    asks: frozenset[str]
    sight: HealthSnapshot | None
    changed: Request | None


@dataclass(frozen=True)
class ActionableRequest:
    """A request, and what they could do to it now."""

    request: Request
    deeds: frozenset[InteractionType]


@dataclass(frozen=True)
class HomeData:
    """*waiting*: what needs them. *mine*: what else they asked for. *recent*: None where they may not read the ledger.

    *refused*: why they see nothing of it all.
    """

    who: User | None = None
    healths: tuple[ClusterOverview, ...] = ()
    waiting: tuple[ActionableRequest, ...] = ()
    mine: tuple[ActionableRequest, ...] = ()
    recent: RecentEvents | None = None
    refused: Text | None = None


@dataclass(frozen=True)
class HomeLoader:
    """Called in worker threads. *who*: may ask Slack, and raise `Refused`."""

    workflow: CommandProcessor
    docket: RequestRepository
    sights: SnapshotRepository
    audit: AuditService
    who: Callable[[Account], User]
    glass: Callable[[], BreakGlassPolicy]

    def household(self, account: Account, *, is_opened: bool = False) -> HomeData:
        """*is_opened*: they just came; that they read the ledger is then recorded, and again when they come again."""
        who: User | None = None
        try:
            who = self.who(account)
            policy.authorize(who, parse("help", self.workflow.actions), None, self.workflow.rules)
            return self._load(who, is_opened=is_opened)
        except UserError as refused:
            return HomeData(who, refused=refused.text)

    def _load(self, who: User, *, is_opened: bool) -> HomeData:
        seen = self.sights.last()
        healths = tuple(
            self._load_cluster(who, name, seen.get(name))
            for name in self.workflow.clusters
            if self._may_run(who, STATUS, name)
        )
        waiting, mine = self._load_requests(who) if self._may_run(who, "requests") else ((), ())
        recent = (
            self.audit.recent(who, SHOWN_EVENT_TYPES, EVENTS_MAX, is_opened=is_opened)
            if self._may_run(who, "audit")
            else None
        )
        return HomeData(who, healths, waiting, mine, recent)

    def _load_cluster(self, who: User, name: ClusterName, sight: HealthSnapshot | None) -> ClusterOverview:
        asks = frozenset(line for line in COMMANDS if self._may_run(who, line, name))
        if sight is not None:
            verdicts = {line: one for line, one in sight.verdicts.items() if line in asks}
            troubles = tuple(one for one in sight.troubles if one.by in asks)
            sight = replace(sight, verdicts=verdicts, troubles=troubles)
        ran = self.docket.find(EXECUTED_STATES, cluster=name, limit=1) if self._may_run(who, "requests", name) else []
        return ClusterOverview(name, asks, sight, next(iter(ran), None))

    def _load_requests(self, who: User) -> tuple[tuple[ActionableRequest, ...], tuple[ActionableRequest, ...]]:
        """Those that need them, the rest of their own."""
        closed = policy.forbidden_clusters(who, parse("requests", self.workflow.actions), self.workflow.rules)
        glass, at_us = self.glass(), self.docket.clock_us()
        unreviewed = self.docket.get(glass.unreviewed) if glass.unreviewed else None
        others = [unreviewed] if unreviewed and unreviewed.cluster not in closed else []
        found = self._with_interactions([*self.docket.find(OPEN, but=closed), *others], who, at_us, glass)
        waiting = [one for one in found if one.deeds & AWAITED_INTERACTIONS][:WAITING_MAX]
        known = {one.request.id for one in waiting}
        own = self.docket.find(frozenset(State), person=who.person, but=closed, limit=OWN_REQUESTS_MAX + len(known))
        mine = [one for one in own if one.id not in known][:OWN_REQUESTS_MAX]
        return tuple(waiting), tuple(self._with_interactions(mine, who, at_us, glass))

    def _with_interactions(
        self, requests: Iterable[Request], who: User, at_us: int, glass: BreakGlassPolicy
    ) -> list[ActionableRequest]:
        return [ActionableRequest(one, self._allowed_interactions(one, who, at_us, glass)) for one in requests]

    def _allowed_interactions(
        self, request: Request, who: User, at_us: int, glass: BreakGlassPolicy
    ) -> frozenset[InteractionType]:
        try:
            today = CurrentPolicyView(self.who, self.workflow).of(request)
        except UserError:
            return frozenset()  # nor would the judge hear anybody
        return frozenset(deed for deed in InteractionType if _is_allowed(today, deed, who, at_us, glass))

    def _may_run(self, who: User, line: str, cluster: ClusterName | None = None) -> bool:
        return policy.is_authorized(who, parse(line, self.workflow.actions), cluster, self.workflow.rules)


def _is_allowed(request: Request, deed: InteractionType, who: User, at_us: int, glass: BreakGlassPolicy) -> bool:
    """Were all that is asked for entered well. Only `decide` says so; it is asked again when they do it."""
    act = Interaction(deed, request.id, "button", request.plan_hash, request.plan.confirm, "…", "…")
    try:
        decide(request, act, who, at_us, glass)
    except UserError:
        return False
    return True
