"""`/pve-cluster requests`: list requests, repost a card, or cancel, deny or stop a request."""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Self

from bot.approvals.delegate_views import screen_list_entry
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.outcomes import find_worst_finding, with_result
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.approvals.requirements import describe_approvers
from bot.commands import policy
from bot.commands.gatekeeper import cluster_of
from bot.commands.plans.formatting import format_steps
from bot.commands.plans.guest_profiles import profile_rows
from bot.commands.plans.outline import format_outline
from bot.commands.policy import Rule
from bot.commands.rollout.format import describe_downtime, describe_scope, guest_labels
from bot.commands.rollout.schedule import describe_waits
from bot.commands.rollout.status import STARTS, describe_activity, label_state, rollout_data, scheduled_start_us
from bot.commands.syntax.parser import Command
from bot.core.action import Action, Cell, Finding, Json, NoFacts, Report, Severity, Subcommand, Table
from bot.core.attachments import NavButton
from bot.core.delegation import Delegation, find_grant
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import User
from bot.core.names import ClusterName, truncate
from bot.core.times.parsing import format_timestamp
from bot.services.approval_service import ApprovalService, describe_missing
from bot.services.delegates.requests import TeamRequests, newest_first, screen_queue, view_request
from bot.services.waits import snapshot_freeze
from bot.services.waits.status import load_status
from bot.services.waits.wording import queue_findings, queue_rows, start_limit_rows

NAME = "requests"
_ID = re.compile(r"[a-z0-9-]{1,20}")
MAX_LISTED = 50
_MAX_BUTTONS = 10
PENDING, MINE = "pending", "mine"
PERSON = re.compile(r"[UW][A-Z0-9]+")

CardPoster = Callable[[str, str], None]
"""Post a request's card, given the request ID and a channel or user ID."""


class RequestId(str):
    """A request ID, as shown on its card. Invalid input raises `UserError`."""

    def __new__(cls, word: str) -> Self:
        if not _ID.fullmatch(word.lower()):
            raise UserError(NOT_AN_ID.format(word=truncate(word)))
        return super().__new__(cls, word.lower())


@dataclass(frozen=True)
class ListArgs:
    """The selection: "pending", "mine", a request ID, or None for all open requests."""

    which: RequestId | None = None


@dataclass(frozen=True)
class RequestArgs:
    id: RequestId
    reason: str = field(default="", kw_only=True)


@dataclass(frozen=True)
class RequestsHandler:
    """The `requests` subcommands. A request is visible to users whom `rules` allow to read its cluster.

    `people` holds the accounts of each person in `[people]`. `delegations` add the requests of the user's team.
    """

    requests: RequestRepository
    approvals: ApprovalService
    repost: CardPoster
    rules: Sequence[Rule] = ()
    people: Mapping[str, Collection[str]] = field(default_factory=dict)
    delegations: Sequence[Delegation] = ()

    def answer(self, command: Command, who: User, channel: str | None) -> Report | Text:
        """Run a subcommand. Raise `UserError` if it is forbidden or the request does not exist."""
        if command.subcommand.name in INTERACTIONS:
            act = Interaction(
                INTERACTIONS[command.subcommand.name], command.args.id, "slash", reason=command.args.reason
            )
            return self.approvals.handle(act, who.account, channel)
        which = command.args.which
        if which in {None, PENDING, MINE}:
            return self._list(command, who)
        return self._show(command, who, channel)

    def _list(self, command: Command, who: User) -> Report:
        which = command.args.which
        closed = policy.forbidden_clusters(who, command, self.rules)
        listed = self._find(which, who, closed) if policy.is_authorized(who, command, None, self.rules) else []
        if delegated := [name for name in closed if find_grant(who, name, self.delegations)]:
            listed = newest_first([*listed, *self._find_of_team(which, who, delegated)])
        hidden = {name: why for name, why in closed.items() if name not in delegated}
        return list_report(listed, which, hidden, now_us=self.requests.clock_us())

    def _find_of_team(self, which: str | None, who: User, clusters: Sequence[str]) -> list[Request]:
        states = {PENDING: frozenset({State.PENDING}), MINE: frozenset(State)}.get(which or "", OPEN)
        team = TeamRequests(self.requests, self.delegations, who, clusters)
        requests = team.find(states, MAX_LISTED + 1, person=who.person if which == MINE else None)
        return [screen_list_entry(request) for request in requests]

    def _find(self, which: str | None, who: User, closed: Collection[str]) -> list[Request]:
        """Fetch one more request than is shown, to detect truncation."""
        if which == MINE:
            return find_own(self.requests, who, self.people, but=closed, limit=MAX_LISTED + 1)
        requests = self.requests.find({State.PENDING} if which == PENDING else OPEN, but=closed, limit=MAX_LISTED + 1)
        return [request for request in requests if is_listed(request)]

    def _show(self, command: Command, who: User, channel: str | None) -> Report:
        """Repost the card in the request's channel if the command came from there, otherwise as a direct message."""
        id_ = command.args.which
        request = self.requests.get(id_)
        if request is None:
            raise UserError(describe_missing(self.requests, id_, NO_SUCH))
        has_access = policy.is_authorized(who, command, cluster_of(request.plan), self.rules)
        if not has_access:
            request = view_request(self.approvals.rules, who, request)
        is_here = (has_access and channel == request.channel) or not PERSON.fullmatch(who.account.user)
        self.repost(id_, request.channel if is_here else who.account.user)
        children = self.requests.children(id_) if request.plan.scope else ()
        now_us = self.requests.clock_us()
        report = request_report(request, IN_ITS_CHANNEL if is_here else TO_YOU, children=children, now_us=now_us)
        queue = load_status(self.requests, request)
        if not has_access:
            queue = screen_queue(queue, request)
        return replace(
            report,
            pairs=(*report.pairs, *queue_rows(request, queue), *start_limit_rows(request, queue)),
            findings=(*report.findings, *queue_findings(request, queue), *snapshot_freeze.check_run(request, now_us)),
        )


def is_listed(request: Request) -> bool:
    """Return whether an open request is shown. A rollout stands for its child, unless the child needs a person."""
    return request.parent is None or not request.parent.is_open or request.state is State.INDETERMINATE


def find_own(
    requests: RequestRepository, who: User, people: Mapping[str, Collection[str]], *, but: Collection[str], limit: int
) -> list[Request]:
    """Return a user's newest requests, including those made before their accounts were listed in `[people]`."""
    names = {who.person, str(who.account), *people.get(who.person, ())}
    if who.account.enterprise:
        names.add(f"{who.account.enterprise}/{who.account.user}")
    own_requests = [
        request
        for name in names
        for request in requests.find(frozenset(State), person=name, but=but, limit=limit, with_children=False)
    ]
    return sorted(own_requests, key=lambda request: (-request.created_us, request.id))[:limit]


def list_report(
    found: list[Request],
    which: str | None,
    closed: Mapping[ClusterName, Text] | None = None,
    *,
    now_us: int | None = None,
) -> Report:
    """List requests, newest first. `closed` holds the hidden clusters and the reasons."""
    count = str(len(found)) if len(found) <= MAX_LISTED else f"{MAX_LISTED}+"
    headline, found = HEADLINES.get(which or "", OPEN_ONES).format(count=count), found[:MAX_LISTED]
    table = Table((REQUEST, STATE, CLUSTER, WHAT, REQUESTED_BY), tuple(_row(request, now_us) for request in found))
    tables = (table,) if found else ()
    hidden = policy.describe_closed(closed or {}, NOT_SHOWN, _PRIVATE)
    data: dict[str, Json] = {"requests": [_data(request) for request in found]}
    pending = [request for request in found if request.state is State.PENDING][:_MAX_BUTTONS]
    buttons = tuple(NavButton(_REVIEW.format(id=request.id), f"{NAME} {request.id}") for request in pending)
    return Report(
        Severity.NOTE,
        headline,
        findings=(*_list_results(found), *describe_waits(found), *hidden),
        tables=tables,
        next=(ONE_OF_THEM,),
        data=data,
        buttons=buttons,
    )


def request_report(
    request: Request, where: Text, *, children: Sequence[Request] = (), now_us: int | None = None
) -> Report:
    """Describe a request for a user who cannot see its card."""
    pairs: list[tuple[Text, Cell]] = [
        (STATE, _state(request, now_us)),
        (CLUSTER, request.cluster),
        (REQUESTED_BY, f"{request.name} ({request.requester})"),
    ]
    scope, activity = request.plan.scope, describe_activity(request, children, now_us or 0)
    rows = (
        (PART_OF, request.parent_id),
        (REASON, request.reason),
        (NOW, activity) if activity else (OUTCOME, request.why and with_result(request, request.why)),
    )
    pairs += [(label, value) for label, value in rows if value]
    pairs += describe_scope(scope) if scope else ()
    pairs += profile_rows(request.plan)
    pairs += [(NEEDS, describe_approvers(request.requirements))]
    commands = tuple(
        code for code, *_ in format_steps(request.plan.steps, lambda number, step: verbatim(f"{number}. {step.on}"))
    )
    headline = ONE.format(id=request.id, words=request.plan.summary)
    downtime = describe_downtime(scope, guest_labels(request.plan)) if scope else ()
    data = _data(request) | (rollout_data(request, children) if scope else {})
    code = (*format_outline(request.plan), *commands)
    return Report(Severity.NOTE, headline, tuple(pairs), downtime, code=code, next=(where,), data=data)


def _list_results(listed: Sequence[Request]) -> list[Finding]:
    """Give the worst finding of each listed run, which its state does not show."""
    findings = []
    for request in listed:
        if worst := find_worst_finding(request):
            text = _REPORTED.format(id=request.id, finding=worst.text)
            findings.append(Finding(worst.level, text))
    return findings


def _row(request: Request, now_us: int | None) -> tuple[Cell, ...]:
    state = _state(request, now_us)
    if now_us is not None and (start_us := scheduled_start_us(request, now_us)):
        state = state.format(state=STARTS.format(moment=format_timestamp(start_us)))
    return (request.id, state, request.cluster, request.plan.summary, request.name)


def _state(request: Request, now_us: int | None) -> Text:
    mark, state = label_state(request, now_us)
    return MARKED.format(mark=mark, state=state)


def _data(request: Request) -> dict[str, Json]:
    return {
        "id": request.id,
        "state": str(request.state),
        "cluster": request.cluster,
        "line": request.plan.line,
        "requester": str(request.requester),
        "created_us": request.created_us,
        "approve_by_us": request.approve_by_us,
        **({"result": request.result.to_json()} if request.result else {}),
        **({"parent": request.parent_id} if request.parent_id else {}),
        **({"not_before_us": request.not_before_us} if request.plan.scope else {}),
    }


def _handled_by_service(_args: object, _facts: NoFacts, _after: NoFacts) -> Report:
    """Fail if called: the answer depends on the caller, so `RequestsHandler` produces it."""
    raise TypeError("request commands do not run on nodes")


INTERACTIONS: Mapping[str, InteractionType] = {
    "cancel": InteractionType.CANCEL,
    "deny": InteractionType.DENY,
    "stop": InteractionType.STOP,
}
NOT_AN_ID = Text("“{word}” is not a request ID")
NO_SUCH = Text("There is no request {id}. List open requests: {suggestion}").suggest("requests")
NOT_SHOWN = Text("Requests for {cluster} are hidden. {why}", code="request.cluster-hidden")
_PRIVATE = Text("Clusters to which you have no access are left out").with_code(NOT_SHOWN.code)
OPEN_ONES = Text("Open requests: {count}")
HEADLINES: Mapping[str, Text] = {
    PENDING: Text("Requests awaiting approval: {count}"),
    MINE: Text("Your requests: {count}"),
}
ONE = Text("Request {id}: {words}")
ONE_OF_THEM = Text("To repost a card: /pve-cluster requests ID")
_REVIEW = Text("Review {id}")
IN_ITS_CHANNEL = Text("The card will be reposted in its channel")
TO_YOU = Text("The card will be sent to you in a direct message")
_REPORTED = Text("Request {id} reported: {finding}", code="request.reported")
MARKED = Text("{mark} {state}")
REQUEST = Text("Request")
STATE = Text("State")
CLUSTER = Text("Cluster")
WHAT = Text("Change")
REQUESTED_BY = Text("Requested by")
REASON = Text("Reason")
OUTCOME = Text("Outcome")
NOW = Text("Now")
PART_OF = Text("Part of rollout")
NEEDS = Text("Needs")
SUMMARY = Text("List, cancel, deny or stop requests")
HELP = Text(
    "Every change starts as a request with a card. `requests` lists open requests, `requests pending` those "
    "awaiting approval, and `requests mine` your own.\n\n"
    "Give a request ID to repost its card, even if it was deleted. You can approve only from the card, which "
    "links to the full plan."
)
LIST = Text("List requests, or repost the card of one")
CANCEL = Text("Cancel your request before it runs")
DENY = Text("Deny a request that you can approve")
STOP = Text("Stop an approved request before its next step")
ACTION = Action(
    name=NAME,
    group="health",
    summary=SUMMARY,
    help=HELP,
    subcommands=(
        Subcommand(
            name="list",
            summary=LIST,
            examples=("requests", "requests 62w7tc2bxa"),
            args=ListArgs,
            facts=NoFacts,
            report=_handled_by_service,
        ),
        Subcommand(
            name="cancel",
            summary=CANCEL,
            form_title=Text("Cancel a request"),
            examples=("requests cancel 62w7tc2bxa",),
            args=RequestArgs,
            facts=NoFacts,
            report=_handled_by_service,
        ),
        Subcommand(
            name="deny",
            summary=DENY,
            form_title=Text("Deny a request"),
            args=RequestArgs,
            facts=NoFacts,
            report=_handled_by_service,
        ),
        Subcommand(
            name="stop",
            summary=STOP,
            form_title=Text("Stop a request"),
            args=RequestArgs,
            facts=NoFacts,
            report=_handled_by_service,
        ),
    ),
)
