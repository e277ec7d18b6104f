"""Look at every view as each person who sees it, and press all its buttons. No press has a lasting effect."""

from collections import defaultdict
from datetime import UTC
from functools import cache
from unittest.mock import patch

from bot.approvals.request import State
from bot.commands.replies.suggestions import list_commands
from bot.commands.syntax.parser import parse
from bot.core.i18n import UserError
from bot.core.times.parsing import Calendar
from bot.core.wording.slash_command import slash_command
from bot.services.history.service import HistoryService
from bot.slack.outbound.replies import build_replies
from bot.slack.views.home import render_home
from tests.drills.database import read_version
from tests.drills.deployment import Deployment, is_submitted_as_is, without_cluster
from tests.drills.oracle import DrillFailedError
from tests.drills.people import DELEGATE, EVERYONE, OPERATORS, is_operator
from tests.drills.presses import Presses
from tests.drills.workspace import Button, View

_UNDO = "undo"  # stands for the action ID of a command that has to be typed


class Readers:
    """A private view's buttons must work for its reader, and a shared one's for somebody.

    The bot cannot know what has happened to the cluster since it wrote a message. So only a current message's
    commands must pass their checks, and an older one's must merely be admitted.
    """

    def __init__(self, drill, log):
        self._drill = drill
        self._deployment = drill.deployment
        self._log = log
        self._presses = Presses(drill.deployment)
        self._people = EVERYONE if drill.deployment.delegations else OPERATORS
        self._admitted = set()  # commands, with the groups of those who have pressed them
        self._judged = set()  # presses that need no repetition
        self._answers = {}  # of this look
        self._seen_moment = None
        self._seen_on_home = set()
        self._undo_lines = {}  # by request
        self._once_on_card = defaultdict(set)  # commands by request

    def look(self, replies, alerts, *, is_thorough):
        """Press the buttons of the messages and the Home tabs, and of any `replies` and `alerts` of this moment."""
        self._answers = {}
        if self._seen_moment != (read_version(), self._deployment.clock()):
            self._look_at_messages()
            self._look_at_homes(is_thorough=is_thorough)
            self._seen_moment = read_version(), self._deployment.clock()
        for line, user, answer in replies:
            self._press_all(self._render_reply(line, user, answer), is_current=True)
        for alert in alerts:
            self._press_all(self._deployment.workspace.show_alert(alert), is_current=False)  # the review runs them

    def _look_at_messages(self):
        messages = self._deployment.receive_messages()
        for view in sorted(messages, key=lambda view: not view.reader):  # a shared button needs only one presser
            self._press_all(view, is_current=self._drill.is_result_current(view.request_id))
        self._check_reasons([view for view in messages if view.request_id])

    def _look_at_homes(self, *, is_thorough):
        """Look once for each situation of an open request. The look after the review sees those that have ended."""
        request = self._drill.request
        kind = _describe_situation(request) if request and request.is_open else None
        if is_thorough or (kind and kind not in self._seen_on_home):
            self._seen_on_home.add(kind)
            for user in self._people:
                self._press_all(self._render_home(user), is_current=False)

    def look_as_delegate(self, down_vmids):
        """The details of a guest that runs offer its changes untried, because that would cost a healthy cluster reads."""
        for line in ("help", "guests", f"guests {down_vmids[0] if down_vmids else 200}"):
            reply = self._render_reply(line, DELEGATE, self._presses.run(line, DELEGATE))
            self._press_all(reply, is_current=bool(down_vmids) or line == "guests")

    def _render_home(self, user):
        with patch.object(HistoryService, "recent", lambda *_args, **_options: ()):  # slow, and without buttons
            data = self._deployment.home_loader.load_home(user.account)
        assert data.refused is None, f"{user.name} has no Home tab"
        tab = render_home(data, Calendar.at(self._deployment.clock(), UTC), "en")
        return View("Home", tab["blocks"], user.account.user)

    def _render_reply(self, line, user, answer):
        messages = build_replies(answer, self._presses.build_command(line, user), user)
        blocks = [block for message in messages for block in message.payload.get("blocks", ())]
        return View(f"`{line}`", blocks, user.account.user)

    def _press_all(self, view, *, is_current):
        readers = [user for user in self._people if user.account.user == view.reader] or OPERATORS
        for button in (*view.buttons, *self._find_undo(view)):
            self._drill.statistics["buttons seen in", "reply" if view.name.startswith("`") else view.name] += 1
            if button.is_command or button.action_id == _UNDO:
                self._press_command(view, button, readers[0], is_current=is_current)
            elif button.action_id != "share":
                self._press_on_request(view, button, readers)

    def _find_undo(self, view):
        request = self._find_request(view) if "Undo" in view.text else None
        if request is None:
            return []
        if request.id not in self._undo_lines:
            self._undo_lines[request.id] = list_commands(request.plan.undo, self._deployment.actions)
        lines = self._undo_lines[request.id]
        return [Button(_UNDO, line) for line in lines if f"{slash_command()} {line}" in view.text]

    def _find_request(self, view):
        """After a restore of the database, a card may have lost its request."""
        return self._deployment.bot.requests.get(view.request_id) if view.request_id else None

    # Buttons of requests

    def _press_on_request(self, view, button, readers):
        request = self._deployment.bot.requests.get(button.value.split()[0])
        if request is None:
            return
        if not view.reader and request.requester == DELEGATE.account:
            readers = [*readers, DELEGATE]  # whom one can invite to the channel
        if any(self._identify_press(button, user, request) in self._judged for user in readers):
            return
        for user in readers:
            answer = self._presses.act(button, user)
            self._count(user)
            if answer.refusal is None or answer.duplicate or answer.unknown or self._is_evidence(request, answer):
                self._judged.add(self._identify_press(button, user, request))
                return
        self._fail(view, user, f"{button.action_id} of a {request.state} request", answer.refusal)

    def _identify_press(self, button, user, request):
        """Return all that the answer depends on."""
        if button.action_id == "form/plan":
            return button, user.groups
        if request.state is State.PENDING and self._deployment.clock() == request.created_us:
            return button.action_id, user.name, _describe_situation(request)
        return button, user.name, request.version, request.is_open and self._deployment.clock()

    def _is_evidence(self, request, answer):
        """An answer about a lost step asks its node first. If the step may still run, the reply has the way on."""
        if request.state is not State.INDETERMINATE:
            return False
        lost_steps = self._deployment.bot.approvals.lost_steps
        return any(answer.refusal == check(request).evidence for check in (lost_steps.check, lost_steps.check_status))

    # Commands

    def _press_command(self, view, button, user, *, is_current):
        line = without_cluster(button.value)
        if button.action_id == _UNDO:
            is_current = is_current and self._must_undo_pass(view)
        is_form = button.kind == "fill" and not is_submitted_as_is(line)
        key = line, user.groups
        if key in self._admitted and (is_form or not is_current):
            return
        self._admitted.add(key)
        self._count(user)
        self._log(f"  {user.name} presses [{line}] in {self._describe(view)}")
        if is_form:
            answer = self._presses.open_form(line, user)
        elif is_operator(user) and not (is_current and _is_change(line)):
            answer = self._presses.admit(line, user)
        else:
            answer = self._run(line, user)
            if is_current and (is_operator(user) or answer.blocked):
                self._drill.judge_button(line, self._describe(view), answer)
                return
            if answer.refusal and self._run(line, OPERATORS[0]).refusal:  # so it is no matter of rights
                return
        if answer.refusal and not (answer.duplicate or answer.is_incomplete):
            self._fail(view, user, f"`{line}`", answer.refusal)

    def _must_undo_pass(self, view):
        """An Undo is part of the approved plan, so it cannot allow for faults. Of several commands, one prepares the next."""
        has_faults = any(topic == "faults by kind" for topic, _ in self._drill.statistics)
        return not has_faults and self._find_request(view).state is State.SUCCEEDED and len(self._find_undo(view)) == 1

    def _run(self, line, user):
        """People with the same groups get the same answer."""
        key = line, user.groups
        if key not in self._answers:
            self._answers[key] = self._presses.run(line, user)
        return self._answers[key]

    # Reasons

    def _check_reasons(self, views):
        """Fail on a change that a message offers after its card has withdrawn it, or a later request has made it."""
        on_card = defaultdict(set)
        for view in views:
            if view.name == "card" and not view.reader:
                on_card[view.request_id] |= self._list_changes(view)
                self._once_on_card[view.request_id] |= on_card[view.request_id]
        succeeded = self._deployment.bot.requests.find([State.SUCCEEDED], with_children=False)
        for view in views:
            request = self._find_request(view)
            if request is None or request.is_open:
                continue
            gone = dict.fromkeys(self._once_on_card[request.id] - on_card[request.id], "its card has withdrawn it")
            for later in succeeded:
                is_later = later.created_us >= request.ended_us and later.ended_us > request.ended_us
                if is_later and later.cluster == request.cluster:  # after a rename, old buttons name no cluster
                    gone[without_cluster(later.plan.line)] = f"{later.id} has done that"
            offered = self._list_changes(view)
            if request.plan.subcommand == "snapshot":  # any other Undo stays on its card as a record
                offered |= {button.value for button in self._find_undo(view)}
            for line in sorted(offered & gone.keys()):
                raise DrillFailedError("stale button", f"{self._describe(view)} offers `{line}`, but {gone[line]}")

    def _list_changes(self, view):
        buttons = [button for button in view.buttons if button.is_command]
        lines = {without_cluster(button.value) for button in buttons}
        return set(filter(_is_change, lines))

    def _describe(self, view):
        request = self._find_request(view)
        return f"the result of `{request.plan.line}` ({view.name})" if request else view.name

    def _count(self, user):
        self._drill.statistics["buttons pressed by", user.name] += 1

    def _fail(self, view, user, button, refusal):
        raise DrillFailedError(
            "refused button", f"{self._describe(view)} offers {user.name} {button}: {refusal.render('en')}"
        )


def _describe_situation(request):
    """Return what decides who may do what to a request. Its steps play no part."""
    plan = request.plan
    form = bool(plan.confirm), bool(plan.statement)
    return request.state, request.person, request.requirements.text, request.is_rollout, len(request.votes), form


@cache
def _is_change(line):
    try:
        return parse(line, Deployment.actions).subcommand.change is not None
    except UserError:
        return False
