"""Word the answers to commands, for `command_intake` and `request_intake`."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

from bot.approvals import decisions
from bot.approvals.delegate_views import screen_plan
from bot.approvals.messages import InboundCommand
from bot.approvals.own_guests import is_delegated
from bot.approvals.request import Request
from bot.approvals.requirements import ApproverQuota, describe_approvers
from bot.commands.delegation.admission import KnownGuest
from bot.commands.phrases.answer import answer_script_line
from bot.commands.plans.formatting import package_changes
from bot.commands.plans.submission import Submission
from bot.commands.processor import CommandProcessor
from bot.commands.replies.command_rights import CommandRights
from bot.commands.replies.suggestions import list_buttons
from bot.commands.replies.web_links import add_links, needs_links
from bot.commands.responder import CollectorHook
from bot.commands.result import Response
from bot.core.delegation import find_grant
from bot.core.i18n import Language, Text, UserError, join_texts
from bot.core.identity import User
from bot.core.plan import Plan
from bot.core.traits import Trait
from bot.core.wording.evidence_links import guest_report
from bot.services.approval_service import ApprovalService
from bot.services.buttons import ButtonGate, Buttons
from bot.services.delegates.requests import has_access
from bot.services.duplicate_search import DuplicateSearch, mention_identical, show_duplicate
from bot.services.execution.stopping import refine_or_keep
from bot.services.lapsed_offers import LapsedOffers
from bot.services.missing_approvers import list_ways_out
from bot.services.request_intake import is_beside_card
from bot.services.requests_command import PERSON
from bot.services.typed_messages import ThreadTopic, answer_message, answer_typed
from bot.services.waits.status import load_status_for
from bot.services.waits.wording import queue_lines

_MANY_PACKAGES = 1_500  # their list then takes about half of a form
_SHOWN_ON_CARD = (
    decisions.COUNTED,
    decisions.DENIED,
    decisions.EXPLAINED,
    decisions.CANCELLED,
    decisions.STOPPED,
    decisions.BREAK_GLASS_USED,
    decisions.REVIEWED,
)


@dataclass(frozen=True, kw_only=True)
class CommandReplies:
    """The implementation of `Replies` and `RequestWording`. `CommandHandler` describes its attributes."""

    workflow: CommandProcessor
    approvals: ApprovalService
    buttons: Buttons
    language: Language
    share: Callable[[InboundCommand, User], Response] | None
    slack_glass_group: str
    find_topic: Callable[[InboundCommand], ThreadTopic]
    track: CollectorHook | None

    def answer(self, command: InboundCommand, user: User) -> Response:
        if command.shares and self.share:
            return self.share(command, user)
        if command.via == "cli":
            return answer_script_line(self.workflow, command.line, user, command.channel, self.track)
        answer = self._answer_line(command, user)
        if answer.proposal and command.shown_us:
            return self._refuse_outdated_force(answer, answer.proposal.plan, command)
        return self._without_refused_buttons(answer)

    def _refuse_outdated_force(self, answer: Response, plan: Plan, command: InboundCommand) -> Response:
        """Slack cannot edit a private reply, and a client may show an edit late."""
        offers = LapsedOffers(self.approvals.requests, self.workflow.actions)
        refusal = offers.check_force(plan, command.shown_us, command.at_us)
        if refusal is None:
            return answer
        details = tuple(f"{guest_report(vmid)} --cluster {plan.cluster}" for vmid in sorted(plan.effects.guests)[:1])
        return replace(answer, proposal=None, refusal=refusal, offers=details)

    def _answer_line(self, command: InboundCommand, user: User) -> Response:
        if not command.is_message:
            return answer_typed(self.workflow, command, user, self.track)
        topic = self.find_topic(command) if command.thread else None
        return answer_message(self.workflow, command, user, topic, self.track)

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

    def add_links(self, answer: Response, command: InboundCommand, user: User) -> Response:
        answer = replace(answer, gate=self._build_gate(answer, command, user))
        if not needs_links(answer):
            return answer
        return refine_or_keep(partial(add_links, self.workflow, answer, command.line, user, command.channel), answer)

    def _build_gate(self, answer: Response, command: InboundCommand, user: User) -> ButtonGate:
        gate = self.buttons.gate(user, self.workflow.now_us(), command.channel)
        guests = self._find_delegated_guests(answer, user)
        return replace(gate, find_guests=lambda cluster: guests if cluster == answer.cluster else ())

    def _find_delegated_guests(self, answer: Response, user: User) -> Sequence[KnownGuest]:
        """Read them only for a delegate who sees the whole cluster, and only if a button depends on them."""
        if answer.own_guests is not None or answer.report is None or answer.cluster is None:
            return answer.delegated_guests
        if not find_grant(user, answer.cluster, self.workflow.delegations):
            return ()
        rights = CommandRights(self.workflow, user, None, lambda _cluster: ())
        if not any(rights.needs_guests(line, answer.cluster) for line in list_buttons(answer.report)):
            return ()
        try:
            return self.workflow.read_own_guests(user, answer.cluster)
        except UserError:
            return ()

    # Decisions on requests

    def acknowledge(self, command: InboundCommand, message: Text) -> Response:
        is_on_card = message in _SHOWN_ON_CARD and self._acts_on_card(command)
        return Response(command.line, message=message, is_on_card=is_on_card)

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
        return request is not None and is_beside_card(command, request)

    # New requests

    def announce(self, answer: Response, submission: Submission, command: InboundCommand, user: User) -> Response:
        request = submission.request
        message = SUBMITTED.format(
            id=request.id, words=request.plan.summary, needs=describe_approvers(request.requirements)
        )
        identical = submission.duplicates.list_identical() if submission.duplicates else []
        if command.via == "cli":
            with suppress(UserError):  # storing the request reports a database outage
                status = load_status_for(self.approvals.requests, request, user)
                if lines := queue_lines(request, status):
                    message = join_texts([message, *lines], "\n")
        is_on_card = is_beside_card(command, request) and not answer.unused and not identical
        answer = replace(answer, message=message, is_on_card=is_on_card, submitted=request)
        if self.needs_copy(request, user):  # point to their copy of the card
            answer = replace(answer, submitted=replace(request, channel=user.account.user), is_on_card=False)
        if identical:
            answer = replace(answer, notice=mention_identical(identical[0]))
        return answer

    def needs_copy(self, request: Request, user: User) -> bool:
        """Return whether the requester cannot open the channel's card, or reads another language."""
        if self._lacks_channel(request, user):
            return True
        is_foreign = user.language != self.language and PERSON.fullmatch(user.account.user) is not None
        return is_foreign and has_access(self.workflow, user, request.cluster)

    def _lacks_channel(self, request: Request, user: User) -> bool:
        return is_delegated(request.plan) and not has_access(self.workflow, user, request.cluster)

    # Refused requests

    def show_duplicate(self, answer: Response, request: Request) -> Response:
        return show_duplicate(answer, request)

    def explain_block(self, blocked: Response, user: User) -> Response:
        return refine_or_keep(partial(self._show_run, blocked, user), blocked)

    def _show_run(self, blocked: Response, user: User) -> Response:
        run = DuplicateSearch(self.approvals.requests, self.workflow, user).find_running(blocked)
        return show_duplicate(blocked, run) if run else blocked

    def explain_missing_approvers(self, request: Request, missing: tuple[ApproverQuota, ...], user: User) -> Text:
        glass_group = self.approvals.glass_group or self.slack_glass_group
        if glass_group and self.approvals.load_break_glass_policy().unreviewed:
            glass_group = ""
        refusal = NO_APPROVERS.format(missing=describe_approvers(request.requirements.with_quotas(missing)))
        plan = screen_plan(request.plan) if self._lacks_channel(request, user) else request.plan
        causes = [finding.text for finding in plan.findings if finding.code == "policy.not-routine"]
        refusal = join_texts((refusal, *causes), "\n")
        return join_texts((refusal, *list_ways_out(request, missing, user, glass_group)), "\n→ ")

    def explain_too_long(self, request: Request) -> Text:
        packages = len(package_changes(request.plan))
        return TOO_MANY_PACKAGES.format(n=packages) if packages > _MANY_PACKAGES else TOO_LONG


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
