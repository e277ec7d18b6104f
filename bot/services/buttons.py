"""Decide which buttons a view has, by asking the code that would judge each press.

Views propose buttons, and `slack.views.pressable` keeps those that a `ButtonGate` allows. The gate has no rule of its
own: a command goes to the pipeline, and an interaction with a request to `decide`. It grants nothing, because a press
is judged again. Whether a change would pass its checks on the cluster takes reads, and is left to `ButtonCheck`.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial

from bot.approvals.decisions import BreakGlassPolicy, decide
from bot.approvals.delegation_record import DelegatedGuest, record_of
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.commands.delegation.guests import PooledGuest
from bot.commands.processor import CommandProcessor
from bot.commands.replies.command_rights import CommandRights, GuestSource
from bot.commands.replies.suggestions import list_commands
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Language, Text, UserError, per_language
from bot.core.identity import Account, MembershipStatus, User, assume_unknown_groups
from bot.core.plan import Plan
from bot.core.wording.slash_command import slash_command
from bot.services.approval_service import WITH_BREAK_GLASS, CurrentPolicyView, may_request
from bot.services.delegates.requests import has_access, is_of_team
from bot.services.lapsed_offers import LapsedOffers


@dataclass(frozen=True, kw_only=True)
class ButtonGate:
    """The buttons of one view, at one moment. Build a new gate for each view, since it remembers its answers.

    Attributes:
        reader: The only person who sees the view. None for a shared message, which offers what somebody may press.
        channel: The conversation, which chooses the cluster for a command that names none.
        workflow: The current configuration. Without one, as for a sample, only a request's own terms decide.
        who: Looks up a requester. It may raise `UserError`.
        find_guests: The guests by which a delegation is judged. One that it lacks counts as not delegated.
        stored: The request that the view is about, as it was hashed. A delegate is shown a screened copy.
        lapsed: The commands whose reason is gone, as `LapsedOffers` has found.
        offers: Tells whether Request again is outdated.
    """

    at_us: int
    reader: User | None = None
    channel: str | None = None
    workflow: CommandProcessor | None = None
    who: Callable[[Account], User] | None = None
    load_glass: Callable[[], BreakGlassPolicy] = BreakGlassPolicy
    find_guests: GuestSource = lambda _cluster: ()
    stored: Request | None = None
    lapsed: frozenset[str] = frozenset()
    offers: LapsedOffers | None = None
    _lines: dict[tuple[str, str], bool] = field(default_factory=dict, init=False)

    def about(self, request: Request) -> ButtonGate:
        """Return the gate for a view of this stored request. Its plan tells the pools and tags of its guests."""
        return replace(self, stored=request, find_guests=cache(lambda _cluster: _list_guests(request.plan)))

    def shared(self) -> ButtonGate:
        return replace(self, reader=None)

    def is_for(self, person: str) -> bool:
        return self.reader is not None and self.reader.person == person

    # Commands

    def may_run(self, line: str, cluster: str = "") -> bool:
        """Return whether the command would be admitted. `cluster` applies if it names none."""
        if line in self.lapsed:
            return False
        if self._rights is None:
            return True
        if (line, cluster) not in self._lines:
            self._lines[line, cluster] = self._rights.may_run(line, cluster) is not False
        return self._lines[line, cluster]

    def may_repeat(self, request: Request) -> bool:
        if self.offers and not self.offers.may_repeat(self._find_stored(request), self.at_us):
            return False
        return self.may_open(request) and self.may_run(request.plan.line, request.cluster)

    def restate(self, advice: Text, cluster: str) -> Text:
        """Refer the reader to an operator for the commands in a text, such as an Undo, that they may not request."""
        if self.workflow is None or self.reader is None:
            return advice
        refused = [line for line in list_commands(advice, self.workflow.actions) if not self.may_run(line, cluster)]
        return per_language(partial(_without_commands, advice, refused)) if refused else advice

    @cached_property
    def _rights(self) -> CommandRights | None:
        if self.workflow is None:
            return None
        user = self.reader or _stand_in(_SOMEBODY, self._configured_groups)
        # An alert or a shared report does not know the pools and tags, and any team may read it.
        find_guests = self.find_guests if self.reader or self.stored else None
        return CommandRights(self.workflow, user, self.channel, find_guests)

    # Requests

    def may_open(self, request: Request) -> bool:
        """Return whether the reader may open the request's full plan."""
        if self.workflow is None or self.reader is None:
            return True
        request = self._find_stored(request)
        return has_access(self.workflow, self.reader, request.cluster) or is_of_team(
            self.workflow, self.reader, request
        )

    def may_decide(self, request: Request, type_: InteractionType) -> bool:
        """Return whether the interaction would be accepted, once its form is filled in correctly."""
        request = self._find_stored(request)
        if self.workflow and self.who:
            try:
                request = CurrentPolicyView(self.who, self.workflow).of(request)
            except UserError:
                if self.reader:
                    return False  # the approval service would refuse too
        trial = Interaction(type_, request.id, "button", request.plan_hash, request.plan.confirm, "…", "…")
        return any(self._is_accepted(request, trial, user) for user in self._list_deciders(request))

    def _is_accepted(self, request: Request, trial: Interaction, user: User) -> bool:
        workflow = self.workflow
        if trial.type is InteractionType.CANNOT_TELL:
            trial = replace(trial, typed="")
            if workflow and not has_access(workflow, user, request.cluster):
                return False  # its form has evidence about the whole node
        glass = self.load_glass() if trial.type in WITH_BREAK_GLASS else BreakGlassPolicy()
        may_ask = partial(may_request, workflow, request) if workflow else lambda _user: False
        try:
            decide(request, trial, user, self.at_us, glass, may_request=may_ask)
        except UserError:
            return False
        return True

    def _list_deciders(self, request: Request) -> Iterator[User]:
        """Yield the reader, or else one person for each part that somebody can have in the request."""
        if self.reader:
            yield self.reader
            return
        groups = self._configured_groups | request.requirements.groups
        yield _stand_in(_SOMEBODY, groups)
        if request.ended_by:
            yield _stand_in(request.ended_by, groups)
        yield self._find_requester(request) or _stand_in(request.person, groups | {self.load_glass().group})

    def _find_requester(self, request: Request) -> User | None:
        """Return None unless Slack knows them. Someone who requested in the shell may have a Slack account too."""
        with suppress(UserError):
            if self.who and (requester := self.who(request.requester)).is_member:
                return assume_unknown_groups(requester)
        return None

    def _find_stored(self, request: Request) -> Request:
        return self.stored if self.stored and self.stored.id == request.id else request

    @cached_property
    def _configured_groups(self) -> frozenset[str]:
        groups: set[str] = set()
        if self.workflow:
            groups.update(*(rule.named_groups for rule in self.workflow.rules))
            groups.update(*(delegation.groups for delegation in self.workflow.delegations))
        return frozenset(groups)


@dataclass(frozen=True)
class Buttons:
    """Builds the gates of one configuration."""

    workflow: CommandProcessor
    who: Callable[[Account], User]
    load_glass: Callable[[], BreakGlassPolicy]
    requests: RequestRepository

    def gate(self, reader: User | None, at_us: int, channel: str | None = None) -> ButtonGate:
        """Return the gate for a private view, or without a `reader` for a shared message."""
        return ButtonGate(
            at_us=at_us,
            reader=reader,
            channel=channel,
            workflow=self.workflow,
            who=self.who,
            load_glass=cache(self.load_glass),
            offers=LapsedOffers(self.requests, self.workflow.actions),
        )

    def gate_for_account(self, account: Account | None, at_us: int) -> ButtonGate:
        """Treat a direct message as a shared one while its reader cannot be looked up, rather than hold it back."""
        reader = None
        if account:
            with suppress(UserError):
                reader = self.who(account)
        return self.gate(reader, at_us)


def _stand_in(person: str, groups: frozenset[str]) -> User:
    return User(Account("", person), person, person, MembershipStatus.MEMBER, "en", groups)


def _list_guests(plan: Plan) -> Sequence[PooledGuest]:
    """Combine both sources: a profile may be unknown, and a delegation's record has only what that delegation names."""
    if plan.action != "guest":
        return ()
    record = record_of(plan)
    sources: list[GuestProfile | DelegatedGuest] = [*plan.profiles, *(record.guests if record else ())]
    guests = {}
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        pool = ""
        tags: set[str] = set()
        for source in sources:
            if source.vmid == guest.vmid:
                pool = source.pool or pool
                tags.update(source.tags or ())
        guests[guest.vmid] = PooledGuest(guest.vmid, guest.kind, guest.node, guest.name, tuple(tags), pool=pool)
    return [*guests.values()]


def _without_commands(advice: Text, lines: Sequence[str], language: Language) -> str:
    """Replace each sentence that names one of the commands. The others may say what is lost for good."""
    sentences = []
    for sentence in _SENTENCE_END.split(advice.render(language)):
        is_refused = any(f"{slash_command()} {line}" in sentence for line in lines)
        sentences.append(_ASK_OPERATOR.render(language) if is_refused else sentence)
    return " ".join(dict.fromkeys(sentences))


_SOMEBODY = "@somebody"  # no person has this identifier
_SENTENCE_END = re.compile(r"(?<=\.) |\n")
_ASK_OPERATOR = Text("Ask an operator")
