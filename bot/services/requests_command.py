"""`/pve-cluster requests`: list requests, repost a card, or cancel, deny or stop a request."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Self

from bot.approvals.labels import STATE_ICONS, STATE_LABELS
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.approvals.requirements import describe_approvers
from bot.commands import policy
from bot.commands.parser import Command
from bot.commands.plan_format import format_steps
from bot.commands.policy import Rule
from bot.core.action import Action, Cell, Finding, Json, NoFacts, Report, Severity, Subcommand, Table
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import User
from bot.core.names import ClusterName, truncate
from bot.services.approval_service import ApprovalService

NAME = "requests"
_ID = re.compile(r"[a-z0-9-]{1,20}")
MAX_LISTED = 50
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
    """The `requests` subcommands. A request is visible to users whom `rules` allow to read its cluster."""

    docket: RequestRepository
    judge: ApprovalService
    put_up: CardPoster
    rules: Sequence[Rule] = ()

    def answer(self, command: Command, who: User, channel: str | None) -> Report | Text:
        """Run a subcommand. Raise `UserError` if it is forbidden or the request does not exist."""
        if command.verb.name in INTERACTIONS:
            act = Interaction(INTERACTIONS[command.verb.name], command.args.id, "slash", reason=command.args.reason)
            return self.judge.handle(act, who.account, channel)
        which = command.args.which
        if which in {None, PENDING, MINE}:
            closed = policy.forbidden_clusters(who, command, self.rules)
            return list_report(self._find(which, who, closed), which, closed)
        return self._show(command, who, channel)

    def _find(self, which: str | None, who: User, closed: Collection[str]) -> list[Request]:
        """Fetch one more request than is shown, to detect truncation."""
        if which == MINE:
            return self.docket.find(frozenset(State), person=who.person, but=closed, limit=MAX_LISTED + 1)
        return self.docket.find({State.PENDING} if which == PENDING else OPEN, but=closed, limit=MAX_LISTED + 1)

    def _show(self, command: Command, who: User, channel: str | None) -> Report:
        """Repost the card in the request's channel if the command came from there, otherwise as a direct message."""
        id_ = command.args.which
        request = self.docket.get(id_)
        if request is None:
            raise UserError(NO_SUCH.format(id=id_))
        policy.authorize(who, command, ClusterName(request.cluster) if request.cluster else None, self.rules)
        is_here = channel == request.channel or not PERSON.fullmatch(who.account.user)
        self.put_up(id_, request.channel if is_here else who.account.user)
        return request_report(request, IN_ITS_CHANNEL if is_here else TO_YOU)


def list_report(found: list[Request], which: str | None, closed: Mapping[ClusterName, Text] | None = None) -> Report:
    """List requests, newest first. `closed` holds the hidden clusters and the reasons."""
    count = str(len(found)) if len(found) <= MAX_LISTED else f"{MAX_LISTED}+"
    headline, found = HEADLINES.get(which or "", OPEN_ONES).format(count=count), found[:MAX_LISTED]
    table = Table((REQUEST, STATE, CLUSTER, WHAT, REQUESTED_BY), tuple(_row(request) for request in found))
    tables = (table,) if found else ()
    hidden = tuple(
        Finding(Severity.NOTE, NOT_SHOWN.format(cluster=name, why=why)) for name, why in (closed or {}).items()
    )
    data: dict[str, Json] = {"requests": [_data(request) for request in found]}
    return Report(Severity.NOTE, headline, findings=hidden, tables=tables, next=(ONE_OF_THEM,), data=data)


def request_report(request: Request, where: Text) -> Report:
    """Describe a request for a user who cannot see its card."""
    pairs: list[tuple[Text, Cell]] = [
        (STATE, _state(request)),
        (CLUSTER, request.cluster),
        (REQUESTED_BY, f"{request.name} ({request.requester})"),
    ]
    pairs += [(label, value) for label, value in ((REASON, request.reason), (OUTCOME, request.why)) if value]
    pairs += [(NEEDS, describe_approvers(request.demand))]
    commands = tuple(
        code for code, *_ in format_steps(request.plan.steps, lambda number, step: verbatim(f"{number}. {step.on}"))
    )
    headline = ONE.format(id=request.id, words=request.plan.words)
    return Report(Severity.NOTE, headline, tuple(pairs), code=commands, next=(where,), data=_data(request))


def _row(request: Request) -> tuple[Cell, ...]:
    return (request.id, _state(request), request.cluster, request.plan.words, request.name)


def _state(request: Request) -> Text:
    return MARKED.format(mark=STATE_ICONS[request.state], state=STATE_LABELS[request.state])


def _data(request: Request) -> dict[str, Json]:
    return {
        "id": request.id,
        "state": str(request.state),
        "cluster": request.cluster,
        "line": request.plan.line,
        "requester": str(request.requester),
        "created_us": request.created_us,
        "approve_by_us": request.approve_by_us,
    }


def _handled_by_service(_args: object, _facts: NoFacts, _after: NoFacts) -> Report:
    """Fail if called: the answer depends on the caller, so `RequestsHandler` produces it."""
    raise TypeError("requests are kept by the bot, not by nodes")


INTERACTIONS: Mapping[str, InteractionType] = {
    "cancel": InteractionType.CANCEL,
    "deny": InteractionType.DENY,
    "stop": InteractionType.STOP,
}
NOT_AN_ID = Text(en="“{word}” is not the number of a request", fr="« {word} » n'est pas le numéro d'une demande")
NO_SUCH = Text(
    en="There is no request {id}. Those that wait: /pve-cluster requests",
    fr="Il n'y a pas de demande {id}. Celles qui attendent : /pve-cluster requests",
)
NOT_SHOWN = Text(
    code="request.cluster-hidden",
    en="Those of {cluster} are not shown to you. {why}",
    fr="Celles de {cluster} ne vous sont pas montrées. {why}",
)
OPEN_ONES = Text(en="Requests that are not over: {count}", fr="Demandes non terminées : {count}")
HEADLINES: Mapping[str, Text] = {
    PENDING: Text(en="Requests that wait for approval: {count}", fr="Demandes en attente d'approbation : {count}"),
    MINE: Text(en="Your requests: {count}", fr="Vos demandes : {count}"),
}
ONE = Text(en="Request {id}: {words}", fr="Demande {id} : {words}")
ONE_OF_THEM = Text(
    en="Open the card of one again: /pve-cluster requests ID", fr="Rouvrir la carte de l'une : /pve-cluster requests ID"
)
IN_ITS_CHANNEL = Text(en="Its card is put up again in its channel", fr="Sa carte est remise dans son canal")
TO_YOU = Text(en="Its card comes to you directly", fr="Sa carte vous arrive en message direct")
MARKED = Text(en="{mark} {state}", fr="{mark} {state}")
REQUEST = Text(en="Request", fr="Demande")
STATE = Text(en="State", fr="État")
CLUSTER = Text(en="Cluster", fr="Cluster")
WHAT = Text(en="What", fr="Quoi")
REQUESTED_BY = Text(en="Asked by", fr="Demandé par")
REASON = Text(en="Reason", fr="Raison")
OUTCOME = Text(en="Outcome", fr="Issue")
NEEDS = Text(en="Needs", fr="Il faut")
SUMMARY = Text(
    en="Requests for approval: list them, open one again, take one back",
    fr="Demandes d'approbation : les lister, en rouvrir une, en retirer une",
)
HELP = Text(
    en="What changes a cluster is first asked of people, on a card. `requests` lists those that are not over, `requests "
    "pending` those that wait, `requests mine` yours; with a number the card is put up again, also when it was deleted. "
    "Approving is done on the card only, where the whole plan is seen.",
    fr="Ce qui change un cluster est d'abord demandé à des personnes, sur une carte. `requests` liste celles non terminées, "
    "`requests pending` celles qui attendent, `requests mine` les vôtres ; avec un numéro la carte est remise, même si elle "
    "a été supprimée. On n'approuve que sur la carte, où l'on voit tout le plan.",
)
LIST = Text(
    en="The requests that are not over, that wait, or yours; with ID: that card again",
    fr="Les demandes non terminées, en attente, ou les vôtres ; avec ID : cette carte à nouveau",
)
CANCEL = Text(en="Takes your own request back, until it runs", fr="Retire votre demande, jusqu'à son exécution")
DENY = Text(en="Denies a request that you could approve", fr="Rejette une demande que vous pourriez approuver")
STOP = Text(
    en="Stops an approved request; one that runs, before its next step",
    fr="Arrête une demande approuvée ; en cours, avant l'étape suivante",
)
ACTION = Action(
    name=NAME,
    summary=SUMMARY,
    help=HELP,
    verbs=(
        Subcommand(name="list", summary=LIST, args=ListArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="cancel", summary=CANCEL, args=RequestArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="deny", summary=DENY, args=RequestArgs, facts=NoFacts, report=_handled_by_service),
        Subcommand(name="stop", summary=STOP, args=RequestArgs, facts=NoFacts, report=_handled_by_service),
    ),
)
