"""`history` for a delegate: the requests for their guests. The audit log and the incidents stay closed."""

from collections.abc import Sequence
from dataclasses import dataclass
from zoneinfo import ZoneInfo

from bot.approvals.delegate_views import screen_request
from bot.approvals.outcomes import with_result
from bot.approvals.own_guests import OwnGuests
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State, Verdict
from bot.approvals.requirements import NO_ACCESS
from bot.commands.pipeline import LocalHandler
from bot.commands.processor import CommandProcessor
from bot.commands.result import LocalChange
from bot.commands.rollout.status import label_state
from bot.commands.syntax.parser import Command
from bot.core.action import Cell, Finding, Report, Severity
from bot.core.delegation import find_grant
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.times.parsing import Calendar, format_timestamp
from bot.services.delegates.history_filters import Selection, parse_selection
from bot.services.delegates.requests import MAX_SEARCHED, is_of_team, newest_first
from bot.services.history.action import PageArgs
from bot.services.history.rows import TOO_FEW

_MAX_ROWS = 20


@dataclass(frozen=True)
class DelegateHistory:
    """Answers `history` for a delegate, and passes everyone else on to `full_history`."""

    processor: CommandProcessor
    requests: RequestRepository
    full_history: LocalHandler

    def answer(self, command: Command, who: User, channel: str | None) -> Report | Text | LocalChange:
        delegates = self.processor.delegates
        if not delegates.opens(who, command, command.cluster):
            if delegates.opens(who, command, None):  # only a delegation has admitted them, for another cluster
                raise UserError(NO_ACCESS)
            return self.full_history(command, who, channel)
        args: PageArgs = command.args
        calendar = Calendar.at(self.processor.now_us(), ZoneInfo(self.processor.zone_of(who)))
        selection = parse_selection(args, calendar)

        requests: list[Request] = []
        findings: list[Finding] = []
        for name in self._list_clusters(command, who):
            try:
                own = OwnGuests.of(self.processor.read_own_guests(who, name))
            except UserError:
                own = OwnGuests()
                findings.append(Finding(Severity.UNKNOWN, _UNREAD.format(cluster=name)))
            requests += self._find_requests(who, name, own, selection)
        return _build_report(newest_first(requests), selection, findings)

    def _list_clusters(self, command: Command, who: User) -> list[ClusterName]:
        if command.cluster:
            return [self.processor.chooser.choose(command.cluster, None, who).name]
        return [name for name in self.processor.clusters if find_grant(who, name, self.processor.delegations)]

    def _find_requests(self, who: User, cluster: ClusterName, own: OwnGuests, selection: Selection) -> list[Request]:
        visible = []
        for request in self.requests.find(frozenset(State), cluster=cluster, limit=MAX_SEARCHED, with_children=False):
            if not selection.matches(request, who):
                continue
            if _is_about(request, own) or is_of_team(self.processor, who, request):
                visible.append(request)
        return visible


def _is_about(request: Request, own: OwnGuests) -> bool:
    """Compare the names too: a VMID may have belonged to another team's guest, which has been deleted."""
    changed = OwnGuests.of_plan(request.plan)
    is_own = changed.vmids <= own.vmids and changed.names <= own.names
    return request.plan.action == "guest" and bool(changed.vmids) and is_own


def _build_report(requests: Sequence[Request], selection: Selection, findings: Sequence[Finding]) -> Report:
    rows = tuple(_describe(screen_request(request)) for request in requests[:_MAX_ROWS])
    if rows:
        headline = _HEADLINE
    elif selection != Selection(selection.guest):
        headline = _NO_MATCH
    else:
        headline = _NONE_OF_GUEST.format(word=selection.guest) if selection.guest else _NONE
    more = (_MORE.format(shown=len(rows), n=len(requests)),) if len(rows) < len(requests) else ()
    return Report(Severity.NOTE, headline, rows, (*findings, Finding(Severity.NOTE, _ONLY_REQUESTS)), next=more)


def _describe(request: Request) -> tuple[Text, Cell]:
    mark, state = label_state(request)
    moment = format_timestamp(request.created_us)
    about = _ABOUT.format(state=state, moment=moment, name=request.name, cluster=request.cluster)
    if approvers := [vote.name for vote in request.votes_for(Verdict.APPROVE) if vote.person != request.person]:
        votes = TOO_FEW if request.approved_us is None else _APPROVED
        about = join_texts((about, votes.format(names=", ".join(approvers))), " · ")
    return _TITLE.format(mark=mark, words=request.plan.summary), with_result(request, about)


_HEADLINE = Text("Changes to your guests, newest first")
_NONE = Text("No changes to your guests were requested")
_NONE_OF_GUEST = Text("No changes were requested for a guest “{word}”")
_NO_MATCH = Text("No matching changes were requested")
_ONLY_REQUESTS = Text(
    "Only requests to the bot are listed. For changes made in Proxmox VE or by HA, ask an operator.",
    code="delegation.history-of-requests",
)
_UNREAD = Text(
    "The guests of {cluster} could not be read, so only your team's own requests are listed",
    code="delegation.history-incomplete",
)
_MORE = Text("Showing the newest {shown} of {n}. To narrow the list, name a guest")
_TITLE = Text("{mark} {words}")
_ABOUT = Text("{state} · {moment} · requested by {name} · {cluster}")
_APPROVED = Text("approved by {names}")
