"""Decide whether a proposal becomes a pending request, and who receives its card."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from bot.approvals.limits import require_approvable_in_time, require_pending_capacity
from bot.approvals.messages import InboundCommand
from bot.approvals.request import Request, State
from bot.approvals.requirements import REQUESTER, ApprovalRequirements, ApproverQuota, can_approve, missing_approvals
from bot.commands.plans.submission import Submission, UniquenessCheck, build_request
from bot.commands.result import Proposal
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.services.approval_service import ApprovalService

MAX_DIRECT_MESSAGES = 10


class ApproverDirectory(Protocol):
    """Lookup of potential approvers."""

    def of(self, requirements: ApprovalRequirements, channel: str) -> Sequence[User]:
        """Return the potential approvers. Raise `UserError` if the lookup fails or the channel is shared externally."""


class OpenRequests(Protocol):
    """The comparisons of a new request with the open ones. They can only refuse it."""

    def compare(self, request: Request, command: InboundCommand, user: User, *, has_glass: bool) -> UniquenessCheck:
        """Load the requests that the new one may repeat."""

    def require_free_window(self, rollout: Request) -> None:
        """Raise `UserError` if a new rollout conflicts with an approved one."""


class RequestWording(Protocol):
    """What the requester is shown."""

    def needs_copy(self, request: Request, user: User) -> bool:
        """Return whether the requester needs the card as a direct message."""

    def explain_missing_approvers(self, request: Request, missing: tuple[ApproverQuota, ...], user: User) -> Text: ...
    def explain_too_long(self, request: Request) -> Text: ...


@dataclass(frozen=True, kw_only=True)
class RequestIntake:
    """Builds new requests. The caller stores them.

    Attributes:
        choose_channel: Returns the channel for a card, given its cluster and the channel of the command.
        can_be_shown: Returns whether approvers can be shown a request's whole plan.
    """

    approvals: ApprovalService
    approvers: ApproverDirectory
    open_requests: OpenRequests
    wording: RequestWording
    choose_channel: Callable[[str, str | None], str]
    can_be_shown: Callable[[Request], bool]
    new_id: Callable[[], str]

    def submit(self, proposal: Proposal, command: InboundCommand, user: User) -> Submission:
        """Build a request.

        Raises:
            DuplicateRequestError: An open request makes it needless.
            UserError: It lacks approvers or a channel, or too many are pending.
        """
        requests = self.approvals.requests
        requests.require_open()
        channel = self._find_channel(proposal, command)
        candidates = [*self.approvers.of(proposal.requirements, channel), user]
        request = build_request(proposal, command, user, self.new_id(), channel, requests.clock_us())
        has_glass = self.approvals.glass_group in user.groups

        duplicates = self.open_requests.compare(request, command, user, has_glass=has_glass)
        duplicates.require_unique(())
        require_pending_capacity(requests.find((State.PENDING,), person=user.person))
        if request.is_rollout:
            self.open_requests.require_free_window(request)
        if request.is_rollout or not has_glass:  # break-glass cannot approve a rollout
            self._require_approvers(request, candidates, user)
        if not has_glass:
            require_approvable_in_time(request)
        if not self.can_be_shown(request):
            raise UserError(self.wording.explain_too_long(request))

        copies = self._list_copies(request, candidates, command, user)
        return Submission(request, (channel, *copies), duplicates)

    def _find_channel(self, proposal: Proposal, command: InboundCommand) -> str:
        """Keep a self-approved request about the bot's own records private."""
        groups = {quota.group for quota in proposal.requirements.slots}
        if not proposal.plan.cluster and groups == {REQUESTER}:
            return command.account.user
        return self.choose_channel(proposal.plan.cluster, command.channel)

    def _require_approvers(self, request: Request, candidates: Sequence[User], user: User) -> None:
        missing = missing_approvals(request.requirements, candidates, request.person)
        if missing:
            raise UserError(self.wording.explain_missing_approvers(request, missing, user))

    def _list_copies(
        self, request: Request, candidates: Sequence[User], command: InboundCommand, requester: User
    ) -> list[str]:
        """Return the Slack users who get the card as a direct message."""
        recipients = _list_approvers(request, candidates)
        if len(recipients) > MAX_DIRECT_MESSAGES:  # so many would be noise
            recipients = []

        if self.wording.needs_copy(request, requester):
            if requester.account.user not in recipients:
                recipients.append(requester.account.user)
        elif is_beside_card(command, request) and command.account.user in recipients:
            recipients.remove(command.account.user)
        return recipients


def is_beside_card(command: InboundCommand, request: Request) -> bool:
    """Return whether the user is looking at the card's channel. On a phone, a thread hides it."""
    return command.via == "slack" and command.channel == request.channel and not command.thread


def _list_approvers(request: Request, candidates: Sequence[User]) -> list[str]:
    approvers: list[str] = []
    for user in candidates:
        if can_approve(user, request.requirements, request.person) and user.account.user not in approvers:
            approvers.append(user.account.user)
    return approvers
