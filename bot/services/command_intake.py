"""Take a command from Slack or the shell to its outcome: who sent it, its request, if any, and its audit event."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

import structlog

from bot.approvals.messages import InboundCommand, Interaction
from bot.approvals.request import Request
from bot.commands.plans.submission import DuplicateRequestError, Submission
from bot.commands.reads.read_log import LoggedRead, collecting_reads
from bot.commands.result import Proposal, Response
from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import truncate
from bot.core.output.redact import redact
from bot.services.approval_service import ApprovalService
from bot.services.audited_reads import list_each_read, list_node_digests, merge_reads
from bot.services.request_intake import RequestIntake

log = structlog.get_logger()
_MAX_REPEATED_LINE_CHARS = 300
_OUTCOMES = {
    EventType.COMMAND_ANSWERED: "answered",
    EventType.COMMAND_REFUSED: "refused",
    EventType.COMMAND_FAILED: "failed",
    EventType.REQUEST_REFUSED: "refused",
}
FAILED = Text("The command failed because of an internal error. See the bot's log under number {number}")

ShowDuplicate = Callable[[Response, Request], Response]
"""Turn the answer to a change into one that shows the open request for it."""


class Directory(Protocol):
    """User lookup in Slack or the configuration."""

    def who(self, account: Account) -> User:
        """Return the account's user. Raise `UserError` if the lookup fails."""


class Replies(Protocol):
    """The answers to an identified user."""

    def answer(self, command: InboundCommand, user: User) -> Response:
        """Answer a line, or a press of Share. Each command that a line may mean goes through `CommandPipeline`."""

    def acknowledge(self, command: InboundCommand, message: Text) -> Response:
        """Report the result of an interaction with a request."""

    def explain_block(self, blocked: Response, user: User) -> Response:
        """Show the run of the same change, if there is one, instead of the checks that it made fail."""

    def show_duplicate(self, answer: Response, request: Request) -> Response: ...
    def announce(self, answer: Response, submission: Submission, command: InboundCommand, user: User) -> Response: ...
    def add_links(self, answer: Response, command: InboundCommand, user: User) -> Response: ...


@dataclass(frozen=True)
class HandledCommand:
    """A command's response, user and ledger event. `filing` is the request it created, if any."""

    answer: Response
    who: User
    event: Event
    filing: Submission | None = None


@dataclass(frozen=True)
class _Outcome:
    kind: EventType
    answer: Response
    user: User
    submission: Submission | None = None


@dataclass(frozen=True, kw_only=True)
class CommandIntake:
    """Handles commands. Every command gets an event, also if it fails. The caller stores the result.

    Attributes:
        language: The language for a user who cannot be looked up.
        digest_reads: Whether an event has one entry per node instead of one per read.
    """

    directory: Directory
    approvals: ApprovalService
    requests: RequestIntake
    replies: Replies
    now_us: Callable[[], int]
    language: Language
    digest_reads: bool

    def handle(self, command: InboundCommand) -> HandledCommand:
        with collecting_reads() as logged:
            outcome = self._find_outcome(command)
            answer = self.replies.add_links(outcome.answer, command, outcome.user)
        reads = merge_reads(answer.outputs, logged)
        event = self._build_event(outcome.kind, command, answer, outcome.user, reads)
        return HandledCommand(answer, outcome.user, event, outcome.submission)

    def _find_outcome(self, command: InboundCommand) -> _Outcome:
        try:
            user = self.directory.who(command.account)
        except UserError as error:
            name = str(command.account)
            stranger = User(command.account, name, name, MembershipStatus.UNMAPPED, self.language)
            return _Outcome(EventType.COMMAND_REFUSED, Response(command.line, refusal=error.text), stranger)

        try:
            answer = self._interact(command, command.act) if command.act else self.replies.answer(command, user)
        except Exception:
            log.exception("command failed", **command.names)
            return _internal_error(command, user)

        if answer.blocked:
            return _Outcome(EventType.REQUEST_REFUSED, self.replies.explain_block(answer, user), user)
        if answer.refusal:
            return _Outcome(EventType.COMMAND_REFUSED, answer, user)
        if answer.proposal:
            return self._submit(answer, answer.proposal, command, user)
        return _Outcome(EventType.COMMAND_ANSWERED, answer, user)

    def _interact(self, command: InboundCommand, interaction: Interaction) -> Response:
        """Pass a decision on a request to the approval service, which looks the user up again, without a cache."""
        try:
            message = self.approvals.handle(interaction, command.account, command.channel)
        except UserError as error:
            return Response(command.line, refusal=error.text)
        return self.replies.acknowledge(command, message)

    def _submit(self, answer: Response, proposal: Proposal, command: InboundCommand, user: User) -> _Outcome:
        try:
            submission = self.requests.submit(proposal, command, user)
        except DuplicateRequestError as error:
            return _Outcome(EventType.REQUEST_REFUSED, self.replies.show_duplicate(answer, error.request), user)
        except UserError as error:
            return _Outcome(EventType.REQUEST_REFUSED, replace(answer, proposal=None, refusal=error.text), user)
        except Exception:
            log.exception("cannot create the request", **command.names)
            return _internal_error(command, user)
        answer = self.replies.announce(answer, submission, command, user)
        return _Outcome(EventType.COMMAND_ANSWERED, answer, user, submission)

    def _build_event(
        self, kind: EventType, command: InboundCommand, answer: Response, user: User, reads: Sequence[LoggedRead]
    ) -> Event:
        outcome = answer.report.level if answer.report else _OUTCOMES[kind]
        line = redact(answer.line if answer.is_resolved else command.line)  # `command.received` has it as typed
        if self.digest_reads and answer.proposal is None:
            line = truncate(line, _MAX_REPEATED_LINE_CHARS)
        detail: dict[str, Json] = {
            "key": command.key,
            "line": line,
            "name": user.name,
            "via": command.via,
            "channel": command.channel,
            "verb": answer.subcommand,
            "said": _logged_message(answer),
            "took_us": self.now_us() - command.at_us,
            "outputs": list_node_digests(reads) if self.digest_reads else list_each_read(reads),
        }
        cluster = answer.cluster or answer.logged_cluster
        return Event(kind, str(command.account), cluster, answer.action, outcome=outcome, detail=detail)


def store_handled(
    handled: HandledCommand, store: Callable[[HandledCommand], None], show_duplicate: ShowDuplicate
) -> HandledCommand:
    """Store a command's result and return it. If an identical request was stored first, the result is to show that."""
    try:
        store(handled)
    except DuplicateRequestError as error:
        answer = show_duplicate(handled.answer, error.request)
        detail = {**handled.event.detail, "said": _logged_message(answer)}
        event = replace(handled.event, kind=EventType.REQUEST_REFUSED, outcome="refused", detail=detail)
        handled = HandledCommand(answer, handled.who, event)
        store(handled)
    return handled


def _logged_message(answer: Response) -> str | None:
    if answer.may_quote_hooks:
        return None
    message = answer.report.headline if answer.report else answer.refusal or answer.message
    return redact(message.render("en")) if message else None


def _internal_error(command: InboundCommand, user: User) -> _Outcome:
    """Report a bug with the key under which it was logged."""
    answer = Response(command.line, refusal=FAILED.format(number=command.key))
    return _Outcome(EventType.COMMAND_FAILED, answer, user)
