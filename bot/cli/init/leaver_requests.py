"""End the requests that a leaver made or approved, whether or not the bot is running."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace

from bot.app.factories import database, signing
from bot.app.factories.approvals import build_shell_repository
from bot.app.factories.people import shell_account
from bot.app.leavers import list_accounts
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State, Verdict
from bot.config.loader import Config
from bot.core.i18n import Text
from bot.services.approval_service import REQUESTER_UNAUTHORIZED
from bot.services.execution.authorization import NO_LONGER
from bot.services.lapsed_requests import find_unstarted, supersede_unstarted
from bot.services.request_timers import MAX_REQUESTS


@dataclass(frozen=True)
class _Leavers:
    """A request may be older than its person's entry in `[people]`, so their Slack IDs count too."""

    people: Collection[str]
    user_ids: Collection[str]

    def explain_end(self, request: Request) -> Text | None:
        """Return why the request cannot stay open, or None if it rests on none of these people."""
        if request.person in self.people or request.requester.user in self.user_ids:
            return REQUESTER_UNAUTHORIZED.format(name=request.name)
        for vote in request.votes_for(Verdict.APPROVE):
            if vote.person in self.people or vote.account.user in self.user_ids:
                return NO_LONGER.format(name=vote.name)
        return None


def end_requests(config: Config, people: Collection[str]) -> Iterator[Text]:
    """Yield a line for each request that was ended, and for each that is already under way."""
    user_ids = {account.user for person in people for account in list_accounts(config, person)}
    with database.LedgerSession.open(config) as session:
        engine = session.ledger.engine
        gate = signing.build_restore_gate(config, engine)
        requests = replace(build_shell_repository(config, engine), require=gate.require)
        yield from _end_unstarted(requests, _Leavers(people, user_ids))


def _end_unstarted(requests: RequestRepository, leavers: _Leavers) -> Iterator[Text]:
    for request in find_unstarted(requests):
        why = leavers.explain_end(request)
        if why and supersede_unstarted(requests, request, why, str(shell_account())):
            yield _ENDED.format(id=request.id, line=request.plan.line, why=why)
    for request in requests.find((State.RUNNING, State.ACTIVE), limit=MAX_REQUESTS, with_children=False):
        if leavers.explain_end(request):
            yield _UNDER_WAY.format(id=request.id, line=request.plan.line)


_ENDED = Text("Ended request {id} ({line}). {why}")
_UNDER_WAY = Text("Request {id} ({line}) has already begun. To stop it, press Stop on its card.")
