"""Take commands from the inbox, process them, and store the replies in the outbox."""

from collections.abc import Callable, Sequence
from concurrent.futures import Executor, Future
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from threading import Lock
from typing import Protocol

import structlog

from bot.approvals import decisions
from bot.approvals.limits import require_approvable_in_time, require_pending_capacity
from bot.approvals.messages import InboundCommand, OutboundMessage, about_cluster
from bot.approvals.other_guests import is_delegated, screen_plan
from bot.approvals.request import Request, State
from bot.approvals.requirements import (
    REQUESTER,
    ApprovalRequirements,
    can_approve,
    describe_approvers,
    missing_approvals,
)
from bot.commands.duplicates import DuplicateRequestError
from bot.commands.phrases.answer import answer_script_line
from bot.commands.plans.formatting import package_changes
from bot.commands.plans.submission import Submission, build_request
from bot.commands.processor import CommandProcessor
from bot.commands.reads.read_log import LoggedRead, collecting_reads
from bot.commands.replies.web_links import add_links, needs_links
from bot.commands.responder import CollectorHook
from bot.commands.result import Proposal, Response
from bot.commands.rollout.schedule import require_free_window
from bot.core import progress
from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.i18n import Language, Text, UserError, join_texts
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import truncate
from bot.core.output.redact import redact
from bot.core.traits import Trait
from bot.core.units import SECOND_US
from bot.services.approval_service import ApprovalService
from bot.services.audited_reads import list_each_read, list_node_digests, merge_reads
from bot.services.delegates.requests import has_access
from bot.services.duplicate_search import DuplicateSearch, mention_identical, show_duplicate
from bot.services.execution.stopping import refine_or_keep
from bot.services.interim_messages import InterimMessages
from bot.services.missing_approvers import list_ways_out
from bot.services.requests_command import PERSON
from bot.services.typed_messages import ThreadTopic, answer_message, answer_typed
from bot.services.waits.status import load_status_for
from bot.services.waits.wording import queue_lines

log = structlog.get_logger()
_MANY_PACKAGES = 1_500  # their list then takes about half of a form
_MAX_REPEATED_LINE_CHARS = 300
MAX_DIRECT_MESSAGES = 10
_SHOWN_ON_CARD = (
    decisions.COUNTED,
    decisions.DENIED,
    decisions.EXPLAINED,
    decisions.CANCELLED,
    decisions.STOPPED,
    decisions.BREAK_GLASS_USED,
    decisions.REVIEWED,
)


class Inbox(Protocol):
    """Incoming commands, stored before they are acknowledged."""

    def put(self, *asked: InboundCommand) -> int:
        """Store the commands atomically, skipping known keys. Return how many were new."""

    def take(self, limit: int, *, now_us: int) -> list[InboundCommand]:
        """Claim waiting commands, including those of a dead process, and record `command.received`."""

    def leave(self, asked: InboundCommand) -> None:
        """Give up the claim on an unfinished command."""

    def finish(
        self, asked: InboundCommand, event: Event, messages: Sequence[OutboundMessage], filing: Submission | None = None
    ) -> None:
        """Mark a command as done.

        The same transaction stores its event, its replies, and any new request with its own event and cards.
        If that request has become a duplicate, it stores nothing and raises `DuplicateRequestError`.
        """


class Outbox(Protocol):
    """Outgoing messages, kept across restarts."""

    def due(self, limit: int, *, now_us: int) -> list[OutboundMessage]:
        """Lease the oldest message of each recipient, which preserves their order."""

    def hold(self, letter: OutboundMessage, *, now_us: int) -> None:
        """Extend the lease on a message that is still being sent."""

    def previous(self, letter: OutboundMessage) -> tuple[OutboundMessage, bool] | None:
        """Return the message before this one in the same thread, and whether its delivery has ended."""

    def sent(self, letter: OutboundMessage, *, now_us: int) -> None: ...
    def later(self, letter: OutboundMessage, *, due_us: int, why: str) -> None:
        """Schedule a retry."""

    def mark_failed(self, letter: OutboundMessage, *, why: str, now_us: int) -> None:
        """Mark a message as undeliverable."""


class Directory(Protocol):
    """User lookup in Slack or the configuration."""

    def who(self, account: Account) -> User:
        """Return the account's user. Raise `UserError` if the lookup fails."""


class ApproverDirectory(Protocol):
    """Lookup of potential approvers."""

    def of(self, requirements: ApprovalRequirements, channel: str) -> Sequence[User]:
        """Return the potential approvers. Raise `UserError` if the lookup fails or the channel is shared externally."""


ReplyRenderer = Callable[[Response, InboundCommand, User], Sequence[OutboundMessage]]
"""Render a response as messages in the user's language."""


@dataclass(frozen=True)
class HandledCommand:
    """A command's response, user and ledger event. `filing` is the request it created, if any."""

    answer: Response
    who: User
    event: Event
    filing: Submission | None = None


def store_handled(handled: HandledCommand, store: Callable[[HandledCommand], None]) -> HandledCommand:
    """Store a command's result and return it. If an identical request was stored first, the result is to show that."""
    try:
        store(handled)
    except DuplicateRequestError as error:
        answer = show_duplicate(handled.answer, error.request, handled.who)
        detail = {**handled.event.detail, "said": _logged_message(answer)}
        event = replace(handled.event, kind=EventType.REQUEST_REFUSED, outcome="refused", detail=detail)
        handled = HandledCommand(answer, handled.who, event)
        store(handled)
    return handled


@dataclass(frozen=True)
class CommandHandler:
    """The processing of one command. The caller stores the result.

    Attributes:
        new_id: Generates a request ID.
        can_be_shown: Returns whether approvers can be shown a request's whole plan.
        share: Answers a press of a report's Share button.
        digest_reads: Whether an event has one entry per node instead of one per read.
        slack_glass_group: For the shell, which has no break-glass: the group that has it in Slack.
        find_topic: Returns what is known about the cluster of a message's thread.
    """

    workflow: CommandProcessor
    directory: Directory
    approvers: ApproverDirectory
    approvals: ApprovalService
    now_us: Callable[[], int]
    new_id: Callable[[], str]
    language: Language = "en"
    can_be_shown: Callable[[Request], bool] = lambda _request: True
    share: Callable[[InboundCommand, User], Response] | None = None
    digest_reads: bool = False
    slack_glass_group: str = ""
    find_topic: Callable[[InboundCommand], ThreadTopic] = lambda _command: ThreadTopic()

    def handle(self, asked: InboundCommand, track: CollectorHook | None = None) -> HandledCommand:
        with collecting_reads() as logged:
            answer, who, kind, submission = self._handle(asked, track)
            if needs_links(answer):
                link = partial(add_links, self.workflow, answer, asked.line, who, asked.channel)
                answer = refine_or_keep(link, answer)
        event = self._build_event(kind, asked, answer, who, merge_reads(answer.outputs, logged))
        return HandledCommand(answer, who, event, submission)

    def _build_event(
        self, kind: EventType, command: InboundCommand, answer: Response, who: User, reads: Sequence[LoggedRead]
    ) -> Event:
        outcome = answer.report.level if answer.report else kind.partition(".")[2]
        line = redact(answer.line if answer.is_resolved else command.line)  # `command.received` has it as typed
        if self.digest_reads and answer.proposal is None:
            line = truncate(line, _MAX_REPEATED_LINE_CHARS)
        detail: dict[str, Json] = {
            "key": command.key,
            "line": line,
            "name": who.name,
            "via": command.via,
            "channel": command.channel,
            "verb": answer.subcommand,
            "said": _logged_message(answer),
            "took_us": self.now_us() - command.at_us,
            "outputs": list_node_digests(reads) if self.digest_reads else list_each_read(reads),
        }
        cluster = answer.cluster or answer.logged_cluster
        return Event(kind, str(command.account), cluster, answer.action, outcome=outcome, detail=detail)

    def _handle(
        self, command: InboundCommand, track: CollectorHook | None
    ) -> tuple[Response, User, EventType, Submission | None]:
        answer, who, kind = self._respond(command, track)
        if answer.blocked:
            answer = refine_or_keep(partial(self._show_run, answer, who), answer)
        if answer.proposal is None:
            return answer, who, kind, None
        try:
            submission = self._submit(answer.proposal, command, who)
        except DuplicateRequestError as error:
            return show_duplicate(answer, error.request, who), who, EventType.REQUEST_REFUSED, None
        except UserError as refused:
            return replace(answer, proposal=None, refusal=refused.text), who, EventType.REQUEST_REFUSED, None
        except Exception:
            log.exception("cannot create the request", **command.names)
            return _internal_error(command), who, EventType.COMMAND_FAILED, None
        message = SUBMITTED.format(
            id=submission.request.id,
            words=submission.request.plan.summary,
            needs=describe_approvers(submission.request.requirements),
        )
        identical = submission.duplicates.list_identical() if submission.duplicates else []
        if command.via == "cli":
            with suppress(UserError):  # storing the request reports a database outage
                status = load_status_for(self.approvals.requests, submission.request, who)
                if lines := queue_lines(submission.request, status):
                    message = join_texts([message, *lines], "\n")
        is_on_card = _is_beside_card(command, submission.request) and not answer.unused and not identical
        answer = replace(answer, message=message, is_on_card=is_on_card, submitted=submission.request)
        if self._needs_copy(submission.request, who):  # point to their copy of the card
            answer = replace(answer, submitted=replace(submission.request, channel=who.account.user), is_on_card=False)
        if identical:
            answer = replace(answer, notice=mention_identical(identical[0]))
        return answer, who, kind, submission

    def _lacks_channel(self, request: Request, who: User) -> bool:
        return is_delegated(request.plan) and not has_access(self.workflow, who, request.cluster)

    def _needs_copy(self, request: Request, who: User) -> bool:
        """Return whether the requester cannot open the channel's card, or reads another language."""
        if self._lacks_channel(request, who):
            return True
        is_foreign = who.language != self.language and PERSON.fullmatch(who.account.user) is not None
        return is_foreign and has_access(self.workflow, who, request.cluster)

    def _show_run(self, blocked: Response, who: User) -> Response:
        run = DuplicateSearch(self.approvals.requests, self.workflow, who).find_running(blocked)
        return show_duplicate(blocked, run, who) if run else blocked

    def _respond(self, command: InboundCommand, track: CollectorHook | None) -> tuple[Response, User, EventType]:
        stranger = User(
            command.account, str(command.account), str(command.account), MembershipStatus.UNMAPPED, self.language
        )
        try:
            who = self.directory.who(command.account)
        except UserError as refused:
            return Response(command.line, refusal=refused.text), stranger, EventType.COMMAND_REFUSED
        try:
            if command.act:
                answer = self._handle_interaction(command)
            elif command.shares and self.share:
                answer = self.share(command, who)
            elif command.via == "cli":
                answer = answer_script_line(self.workflow, command.line, who, command.channel, track)
            else:
                answer = self._answer_line(command, who, track)
                answer = self._without_refused_buttons(answer)
        except Exception:
            log.exception("command failed", **command.names)
            return _internal_error(command), who, EventType.COMMAND_FAILED
        return answer, who, _event_type(answer)

    def _answer_line(self, command: InboundCommand, who: User, track: CollectorHook | None) -> Response:
        if not command.is_message:
            return answer_typed(self.workflow, command, who, track)
        topic = self.find_topic(command) if command.thread else None
        return answer_message(self.workflow, command, who, topic, track)

    def _without_refused_buttons(self, answer: Response) -> Response:
        if answer.report is None or not answer.cluster:
            return answer
        action = self.workflow.actions.get(answer.action or "")
        traits = action.traits if action else Trait.NONE
        if Trait.TRIES_SUMMARY_BUTTONS in traits:
            check = self.workflow.without_refused_summary_buttons
        elif answer.blocked or Trait.TRIES_BUTTONS in traits:
            check = self.workflow.without_refused_buttons
        else:
            return answer
        return replace(answer, report=refine_or_keep(partial(check, answer.report, answer.cluster), answer.report))

    def _handle_interaction(self, command: InboundCommand) -> Response:
        try:
            message = self.approvals.handle(command.act, command.account, command.channel) if command.act else None
        except UserError as refused:
            return Response(command.line, refusal=refused.text)
        return Response(
            command.line, message=message, is_on_card=message in _SHOWN_ON_CARD and self._acts_on_card(command)
        )

    def _acts_on_card(self, command: InboundCommand) -> bool:
        """Return whether the user decided where the request is kept up to date, and not, say, in a thread."""
        if command.act is None:
            return False
        if not command.channel or command.channel.startswith("D"):  # the Home tab, a modal or a direct message
            return True
        try:
            request = self.approvals.requests.get(command.act.request_id)
        except UserError:
            return False
        return request is not None and _is_beside_card(command, request)

    def _submit(self, proposal: Proposal, command: InboundCommand, who: User) -> Submission:
        """Build a request.

        Raises:
            DuplicateRequestError: An open request makes it needless.
            UserError: It lacks approvers or a channel, or too many are pending.
        """
        self.approvals.requests.require_open()
        is_own = not proposal.plan.cluster and {slot.group for slot in proposal.requirements.slots} == {REQUESTER}
        # Keep a self-approved request about the bot's own records private.
        channel = (
            command.account.user
            if is_own
            else self.workflow.chooser.choose_channel(proposal.plan.cluster, command.channel)
        )
        present = [*self.approvers.of(proposal.requirements, channel), who]
        request = build_request(proposal, command, who, self.new_id(), channel, self.approvals.requests.clock_us())
        has_glass = self.approvals.glass_group in who.groups
        search = DuplicateSearch(self.approvals.requests, self.workflow, who)
        duplicates = search.build_check(request, command.line, has_glass=has_glass)
        duplicates.require_unique(())
        require_pending_capacity(self.approvals.requests.find((State.PENDING,), person=who.person))
        if request.is_rollout:
            require_free_window(self.approvals.requests, request)
        if request.is_rollout or not has_glass:  # break-glass cannot approve a rollout
            self._require_approvers(request, present, who)
        if not has_glass:
            require_approvable_in_time(request)
        if not self.can_be_shown(request):
            packages = len(package_changes(proposal.plan))
            raise UserError(TOO_MANY_PACKAGES.format(n=packages) if packages > _MANY_PACKAGES else TOO_LONG)
        copies = _direct_recipients(request, present)
        if self._needs_copy(request, who):
            copies = [*dict.fromkeys([*copies, who.account.user])]
        elif _is_beside_card(command, request):
            copies = [user for user in copies if user != command.account.user]
        return Submission(request, (channel, *copies), duplicates)

    def _require_approvers(self, request: Request, present: Sequence[User], who: User) -> None:
        """Raise `UserError`, with the ways out, if the available users cannot approve the request."""
        missing = missing_approvals(request.requirements, present, request.person)
        if not missing:
            return
        glass_group = self.approvals.glass_group or self.slack_glass_group
        if glass_group and self.approvals.load_break_glass_policy().unreviewed:
            glass_group = ""
        refusal = NO_APPROVERS.format(missing=describe_approvers(request.requirements.with_quotas(missing)))
        plan = screen_plan(request.plan) if self._lacks_channel(request, who) else request.plan
        causes = [finding.text for finding in plan.findings if finding.code == "policy.not-routine"]
        refusal = join_texts((refusal, *causes), "\n")
        raise UserError(join_texts((refusal, *list_ways_out(request, missing, who, glass_group)), "\n→ "))


def _logged_message(answer: Response) -> str | None:
    message = answer.report.headline if answer.report else answer.refusal or answer.message
    return redact(message.render("en")) if message and not answer.may_quote_hooks else None


def _is_beside_card(command: InboundCommand, request: Request) -> bool:
    """Return whether the user is looking at the card's channel. On a phone, a thread hides it."""
    return command.via == "slack" and command.channel == request.channel and not command.thread


def _internal_error(command: InboundCommand) -> Response:
    """Report a bug with the key under which it was logged."""
    return Response(command.line, refusal=FAILED.format(number=command.key))


def _direct_recipients(request: Request, present: Sequence[User]) -> list[str]:
    """Return the approvers to message directly, or none if there are so many that it would be noise."""
    approvers = [who for who in present if can_approve(who, request.requirements, request.person)]
    users = dict.fromkeys(who.account.user for who in approvers)
    return [*users] if len(users) <= MAX_DIRECT_MESSAGES else []


def _event_type(answer: Response) -> EventType:
    if answer.blocked:
        return EventType.REQUEST_REFUSED
    return EventType.COMMAND_REFUSED if answer.refusal else EventType.COMMAND_ANSWERED


@dataclass
class InboxWorker:
    """The concurrent consumer of the inbox. Call `wake` after adding a command; a missed call only delays it."""

    handler: CommandHandler
    inbox: Inbox
    write: ReplyRenderer
    answered: Callable[[Event], None]
    pool: Executor
    limit: int = 16
    _under_way: set[Future[None]] = field(default_factory=set)
    _lock: Lock = field(default_factory=Lock)
    _next: Lock = field(default_factory=Lock)
    send_progress: Callable[[Sequence[OutboundMessage]], None] = lambda _letters: None

    def wake(self) -> None:
        """Claim commands up to the limit and start them in the pool. Thread-safe."""
        if not self._next.acquire(blocking=False):
            return  # another thread is about to take, and will find the same rows
        with self._lock:
            self._next.release()
            self._under_way = {future for future in self._under_way if not future.done()}
            room = self.limit - len(self._under_way)
            waiting = self.inbox.take(room, now_us=self.handler.now_us()) if room > 0 else []
            self._under_way |= {self._submit(command) for command in waiting}

    def close(self) -> None:
        """Stop claiming commands, leaving the rest to the next worker."""
        with self._lock:
            self.limit = 0

    def _submit(self, command: InboundCommand) -> Future[None]:
        """Queue a command and start its timer, so that it gets a notice even while it waits for a thread."""
        interim = InterimMessages(command, self._write_interim, self.send_progress)
        future = self.pool.submit(self._serve, command, interim)
        future.add_done_callback(lambda _future: interim.close())  # also if it is cancelled
        interim.start((self.handler.now_us() - command.at_us) / SECOND_US)
        return future

    def _write_interim(self, answer: Response, command: InboundCommand) -> Sequence[OutboundMessage]:
        return self.write(answer, command, self.handler.directory.who(command.account))

    def _serve(self, command: InboundCommand, interim: InterimMessages) -> None:
        """Process a command and store its replies and event atomically. On failure it stays in the inbox."""
        try:
            with closing(interim), progress.reporting_to(progress.throttled(interim.notify, self.handler.now_us)):
                handled = self.handler.handle(command, interim.track)
            handled = store_handled(handled, partial(self._finish, command, interim))
        except Exception:
            self.inbox.leave(command)
            log.exception("cannot record the command result", **command.names)
        else:
            self.answered(handled.event)

    def _finish(self, command: InboundCommand, interim: InterimMessages, handled: HandledCommand) -> None:
        replies = self.write(handled.answer, interim.reply_target(handled.answer), handled.who)
        messages = [about_cluster(reply, handled.event.cluster) for reply in replies]
        self.inbox.finish(command, handled.event, messages, handled.filing)


SUBMITTED = Text("Request {id} is awaiting approval: {words}. Needed: {needs}")
NO_APPROVERS = Text("There are not enough eligible approvers. Missing: {missing}")
TOO_LONG = Text(
    "This plan is too long to show for approval. Split it into smaller requests.", code="request.plan-too-long"
)
TOO_MANY_PACKAGES = Text(
    "This plan changes {n} packages, and Slack's forms hold about 3,000. "
    "Evacuate the node, run `apt full-upgrade` on its console, then request `reboot`.",
    code="request.too-many-packages",
)
FAILED = Text("The command failed because of an internal error. See the bot's log under number {number}")
