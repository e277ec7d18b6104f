"""The filters of a delegate's `history`. None is looked up, so no answer tells which people or guests exist."""

from dataclasses import dataclass

from bot.approvals.own_guests import OwnGuests
from bot.approvals.request import Request, Verdict, Vote
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.times.parsing import Calendar, normalize_words
from bot.ledger.history import REBOOT
from bot.services.audit.args import Filter
from bot.services.audit.filters import OWN, require_once, resolve_period
from bot.services.history.action import PageArgs

_FILTERS = frozenset({"what", "since", "until", "requester", "approver", "node"})
_ANY_CHANGE = "guest"  # a delegate sees no other action


@dataclass(frozen=True)
class Selection:
    """What a request must match. An empty value matches all. `guest` is a VMID or a name."""

    guest: str = ""
    node: str = ""
    only_reboots: bool = False
    only_mine: bool = False
    requester: str = ""
    approver: str = ""
    since_us: int | None = None
    until_us: int | None = None

    def matches(self, request: Request, who: User) -> bool:
        return self._is_in_period(request) and self._has_people(request, who) and self._has_change(request)

    def _is_in_period(self, request: Request) -> bool:
        """Count the whole time from the request to its end."""
        if self.since_us is not None and request.ended_us is not None and request.ended_us < self.since_us:
            return False
        return self.until_us is None or request.created_us < self.until_us

    def _has_people(self, request: Request, who: User) -> bool:
        approvals = [vote for vote in request.votes_for(Verdict.APPROVE) if vote.person != request.person]
        if self.only_mine and who.person not in {request.person, *(vote.person for vote in approvals)}:
            return False
        if self.requester and not _names(self.requester, request, who):
            return False
        return not self.approver or any(_names(self.approver, vote, who) for vote in approvals)

    def _has_change(self, request: Request) -> bool:
        plan = request.plan
        if self.only_reboots and plan.subcommand != REBOOT:
            return False
        nodes = {*(step.on for step in plan.steps), *(plan.claims.nodes if plan.claims else ())}
        if self.node and self.node.lower() not in map(str.lower, nodes):
            return False
        guests = OwnGuests.of_plan(plan)
        return not self.guest or self.guest.lower() in {*map(str, guests.vmids), *guests.names}


def parse_selection(args: PageArgs, calendar: Calendar) -> Selection:
    """Raise `UserError` for anything that only the full history has."""
    if args.outside:
        raise UserError(_NOT_OUTSIDE)
    guests = [word for word in args.filters if not word.is_filter]
    filters = [Filter(word) for word in args.filters if word.is_filter]
    require_once(filters)
    given = {filter_.name: filter_.value for filter_ in filters}
    what = given.get("what", _ANY_CHANGE).lower()
    if args.public or args.before or len(guests) > 1 or given.keys() - _FILTERS or what not in {REBOOT, _ANY_CHANGE}:
        raise UserError(_UNSUPPORTED)
    if "node" in given and not guests:  # the changes to their guests would pass for the node's history
        raise UserError(_NOT_OF_NODES)

    since_us, until_us = resolve_period(given, calendar)
    return Selection(
        guest="".join(guests),
        node=given.get("node", ""),
        only_reboots=what == REBOOT,
        only_mine=args.mine,
        requester=given.get("requester", ""),
        approver=given.get("approver", ""),
        since_us=since_us,
        until_us=until_us,
    )


def _names(word: str, signed: Request | Vote, who: User) -> bool:
    """Return whether the word means the person who made the request, or cast the vote."""
    name = normalize_words(word).removeprefix("@")
    if name in OWN:
        return signed.person == who.person
    account = signed.requester if isinstance(signed, Request) else signed.account
    return name in map(normalize_words, (signed.name, signed.person, account.user))


_UNSUPPORTED = Text(
    "The history of your guests takes one VMID or name, --mine, what:reboot, since:, until:, requester: and approver:"
)
_NOT_OUTSIDE = Text(
    "Only an operator can list the changes made outside the bot. For your guests' requests, run: {suggestion}",
    code="delegation.no-outside-changes",
).suggest("history")
_NOT_OF_NODES = Text("Only an operator can read a node's history. For your guests, run: {suggestion}").suggest(
    "history"
)
