"""Load what `commands.duplicates` decides on, and word its result."""

from dataclasses import dataclass, replace

from bot.approvals.messages import InboundCommand
from bot.approvals.repository import RequestRepository
from bot.approvals.request import OPEN, Request, State
from bot.approvals.staleness import stale_reason
from bot.commands.duplicates import DuplicateCheck, is_same_command, is_visible
from bot.commands.processor import CommandProcessor
from bot.commands.result import Response
from bot.commands.rollout.status import label_state
from bot.commands.syntax import parser
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.introspect import argument_value

_MAX_OPEN = 10_000


@dataclass(frozen=True)
class DuplicateSearch:
    """The search for a user's change among the open requests."""

    requests: RequestRepository
    workflow: CommandProcessor
    user: User

    def build_check(self, new: Request, command: InboundCommand, *, has_glass: bool) -> DuplicateCheck:
        open_requests = tuple(self.requests.find(OPEN, cluster=new.cluster, limit=_MAX_OPEN))
        check = DuplicateCheck(
            new,
            self.user,
            open_requests,
            self.workflow.actions,
            has_glass=has_glass,
            has_own_end=new.is_rollout and self._gives_end(command),
        )
        outdated = frozenset(other.id for other in check.list_identical() if self._is_outdated(other, new))
        return replace(check, outdated=outdated)

    def _gives_end(self, rollout: InboundCommand) -> bool:
        """Read the line as it was typed. The plan's line always has `--until`."""
        line = self.workflow.resolve_line(rollout.line, rollout.channel)
        return bool(argument_value(parser.parse(line, self.workflow.actions).args, "until"))

    def find_running(self, blocked: Response) -> Request | None:
        """Return the run of a command that a check has blocked, as it may well have seen that run's own effects."""
        command = parser.parse(blocked.line, self.workflow.actions)
        if command.dry_run or not blocked.cluster:
            return None
        for run in self.requests.find({State.RUNNING}, cluster=blocked.cluster):
            if run.stop_by or not is_same_command(command, run, self.workflow.actions):
                continue
            current = self.workflow.current_requirements(run.plan)
            if current and is_visible(run, self.user, current):
                return run
        return None

    def _is_outdated(self, other: Request, new: Request) -> bool:
        if other.state not in {State.PENDING, State.APPROVED} or other.is_rollout:
            return False
        if not stale_reason(other.plan, new.plan):
            return False
        # The plans may differ only in what each chose for itself, such as a snapshot's name. Judge as its run would.
        try:
            return bool(stale_reason(other.plan, self.workflow.replanner.replan(other.plan, other.requirements).plan))
        except UserError:
            return True


def show_duplicate(answer: Response, request: Request) -> Response:
    """Turn the answer to a change into one that shows the open request for it."""
    refusal = ALREADY_OPEN.format(request=_describe(request), id=request.id)
    answer = replace(answer, report=None, blocked=False, proposal=None, message=None, submitted=None, is_on_card=False)
    return replace(answer, refusal=refusal, duplicate=request)


def mention_identical(request: Request) -> Text:
    return _ALSO_OPEN.format(request=_describe(request))


def _describe(request: Request) -> Text:
    _icon, state = label_state(request)
    return _REQUEST.format(id=request.id, name=request.name, state=state, words=request.plan.summary)


ALREADY_OPEN = Text(
    "No new request was created. The same change is open as {request}. Show it with {suggestion}",
    code="request.duplicate",
).suggest("requests {id}")
_ALSO_OPEN = Text("The same change is also open as {request}")
_REQUEST = Text("request {id} by {name}, {state}: {words}")
