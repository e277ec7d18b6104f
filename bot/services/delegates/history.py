"""`history` for a delegate: the requests for their guests. The audit log and the incidents stay closed."""

from collections.abc import Sequence
from dataclasses import dataclass

from bot.approvals.other_guests import OwnGuests, screen_request
from bot.approvals.outcomes import with_result
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State, Verdict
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
from bot.core.times.parsing import format_timestamp
from bot.services.delegates.requests import MAX_SEARCHED, is_of_team, newest_first
from bot.services.history.action import PageArgs

_MAX_ROWS = 20


@dataclass(frozen=True)
class DelegateHistory:
    """Answers `history` for a delegate, and passes everyone else on to `full_history`."""

    processor: CommandProcessor
    requests: RequestRepository
    full_history: LocalHandler

    def answer(self, command: Command, who: User, channel: str | None) -> Report | Text | LocalChange:
        if not self.processor.delegates.opens(who, command, command.cluster):
            return self.full_history(command, who, channel)
        args: PageArgs = command.args
        if args.public or args.before or len(args.filters) > 1 or any(word.is_filter for word in args.filters):
            raise UserError(_ONLY_BY_GUEST)

        requests: list[Request] = []
        findings: list[Finding] = []
        for name in self._list_clusters(command, who):
            try:
                own = OwnGuests.of(self.processor.read_own_guests(who, name))
            except UserError:
                own = OwnGuests()
                findings.append(Finding(Severity.UNKNOWN, _UNREAD.format(cluster=name)))
            requests += self._find_requests(who, name, own)
        selected = [request for request in newest_first(requests) if _is_selected(request, args, who)]
        return _build_report(selected, args, findings)

    def _list_clusters(self, command: Command, who: User) -> list[ClusterName]:
        if command.cluster:
            return [self.processor.chooser.choose(command.cluster, None, who).name]
        return [name for name in self.processor.clusters if find_grant(who, name, self.processor.delegations)]

    def _find_requests(self, who: User, cluster: ClusterName, own: OwnGuests) -> list[Request]:
        candidates = self.requests.find(frozenset(State), cluster=cluster, limit=MAX_SEARCHED, with_children=False)
        return [
            request for request in candidates if _is_about(request, own) or is_of_team(self.processor, who, request)
        ]


def _is_about(request: Request, own: OwnGuests) -> bool:
    """Compare the names too: a VMID may have belonged to another team's guest, which has been deleted."""
    changed = OwnGuests.of_plan(request.plan)
    is_own = changed.vmids <= own.vmids and changed.names <= own.names
    return request.plan.action == "guest" and bool(changed.vmids) and is_own


def _is_selected(request: Request, args: PageArgs, who: User) -> bool:
    guests = OwnGuests.of_plan(request.plan)
    words = {*map(str, guests.vmids), *guests.names}
    people = {request.person, *(vote.person for vote in request.votes_for(Verdict.APPROVE))}
    return all(word.lower() in words for word in args.filters) and (who.person in people or not args.mine)


def _build_report(requests: Sequence[Request], args: PageArgs, findings: Sequence[Finding]) -> Report:
    rows = tuple(_describe(screen_request(request)) for request in requests[:_MAX_ROWS])
    headline = _HEADLINE if rows else _NONE
    if args.filters and not rows:
        headline = _NONE_OF_GUEST.format(word=args.filters[0])
    more = (_MORE.format(shown=len(rows), n=len(requests)),) if len(rows) < len(requests) else ()
    return Report(Severity.NOTE, headline, rows, tuple(findings), next=more)


def _describe(request: Request) -> tuple[Text, Cell]:
    mark, state = label_state(request)
    moment = format_timestamp(request.created_us)
    about = _ABOUT.format(state=state, moment=moment, name=request.name, cluster=request.cluster)
    if approvers := [vote.name for vote in request.votes_for(Verdict.APPROVE) if vote.person != request.person]:
        about = join_texts((about, _APPROVED.format(names=", ".join(approvers))), " · ")
    return _TITLE.format(mark=mark, words=request.plan.summary), with_result(request, about)


_HEADLINE = Text("Changes to your guests, newest first")
_NONE = Text("No changes to your guests were requested")
_NONE_OF_GUEST = Text("No changes were requested for a guest “{word}”")
_ONLY_BY_GUEST = Text("The history of your guests takes only one VMID or name, and --mine")
_UNREAD = Text(
    "The guests of {cluster} could not be read, so only your team's own requests are listed",
    code="delegation.history-incomplete",
)
_MORE = Text("Showing the newest {shown} of {n}. To narrow the list, name a guest")
_TITLE = Text("{mark} {words}")
_ABOUT = Text("{state} · {moment} · requested by {name} · {cluster}")
_APPROVED = Text("approved by {names}")
