"""Connect the intake of commands and requests to planning and replies."""

from collections.abc import Callable
from dataclasses import dataclass

from bot.approvals.messages import InboundCommand
from bot.approvals.request import Request
from bot.commands.duplicates import DuplicateCheck
from bot.commands.processor import CommandProcessor
from bot.commands.responder import CollectorHook
from bot.commands.result import Response
from bot.commands.rollout.schedule import require_free_window
from bot.core.i18n import Language
from bot.core.identity import User
from bot.services.approval_service import ApprovalService
from bot.services.buttons import Buttons
from bot.services.command_intake import CommandIntake, Directory, HandledCommand
from bot.services.command_replies import CommandReplies
from bot.services.duplicate_search import DuplicateSearch, show_duplicate
from bot.services.inbox_worker import InterimWriter, MessageSender
from bot.services.interim_messages import InterimMessages
from bot.services.request_intake import ApproverDirectory, RequestIntake
from bot.services.typed_messages import ThreadTopic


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

    @property
    def buttons(self) -> Buttons:
        return Buttons(
            self.workflow, self.directory.who, self.approvals.load_break_glass_policy, self.approvals.requests
        )

    def handle(self, asked: InboundCommand, track: CollectorHook | None = None) -> HandledCommand:
        replies = CommandReplies(
            workflow=self.workflow,
            approvals=self.approvals,
            buttons=self.buttons,
            language=self.language,
            share=self.share,
            slack_glass_group=self.slack_glass_group,
            find_topic=self.find_topic,
            track=track,
        )
        requests = RequestIntake(
            approvals=self.approvals,
            approvers=self.approvers,
            open_requests=_OpenRequests(self.approvals, self.workflow),
            wording=replies,
            choose_channel=self.workflow.chooser.choose_channel,
            can_be_shown=self.can_be_shown,
            new_id=self.new_id,
        )
        intake = CommandIntake(
            directory=self.directory,
            approvals=self.approvals,
            requests=requests,
            replies=replies,
            now_us=self.now_us,
            language=self.language,
            digest_reads=self.digest_reads,
        )
        return intake.handle(asked)

    def prepare_interim(self, command: InboundCommand, write: InterimWriter, send: MessageSender) -> InterimMessages:
        return InterimMessages(command, write, send)

    def show_duplicate(self, answer: Response, request: Request) -> Response:
        return show_duplicate(answer, request)


@dataclass(frozen=True)
class _OpenRequests:
    approvals: ApprovalService
    workflow: CommandProcessor

    def compare(self, request: Request, command: InboundCommand, user: User, *, has_glass: bool) -> DuplicateCheck:
        search = DuplicateSearch(self.approvals.requests, self.workflow, user)
        return search.build_check(request, command, has_glass=has_glass)

    def require_free_window(self, rollout: Request) -> None:
        require_free_window(self.approvals.requests, rollout)
