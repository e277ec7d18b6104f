"""Press a button as one person, the way that its Slack listener would, and take back whatever that stores."""

from dataclasses import replace
from itertools import count
from types import SimpleNamespace
from unittest.mock import patch

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.commands.result import Response
from bot.core.i18n import UserError
from bot.slack.handlers.buttons import AGAIN, ButtonHandler
from bot.slack.handlers.command_form import CommandFormHandler
from bot.slack.views import modals
from tests.drills.database import rolled_back
from tests.drills.people import channel_of, is_operator
from tests.support.rollout_harness import CHANNEL


class _Admitted(BaseException):
    """Ends a command at its first read, past all error handling."""


class Presses:
    """Each method returns the bot's `Response`."""

    def __init__(self, deployment):
        self._deployment = deployment
        self._numbers = count(1)

    def run(self, line, user):
        return self._handle(line, user)

    def admit(self, line, user):
        """Stop once the command has got as far as the nodes."""

        def stop(_calls):
            raise _Admitted

        try:
            with patch.object(self._deployment.nodes, "ask", stop):
                return self._handle(line, user)
        except _Admitted:
            return Response(line)

    def open_form(self, line, user):
        handler = self._deployment.full_handler
        forms = CommandFormHandler(None, self._receiver, handler.workflow, handler.directory.who)
        try:
            forms._authorized_choices(forms.parse_partial(line), user, channel_of(user))
        except UserError as refusal:
            return Response(line, refusal=refusal.text)
        return Response(line)

    def act(self, button, user):
        """Press a button of a request, and fill in its form correctly."""
        try:
            with rolled_back():
                return self._act(button, user)
        except UserError as refusal:
            return Response(button.action_id, refusal=refusal.text)

    def _act(self, button, user):
        handler = self._deployment.full_handler
        listener = ButtonHandler(
            None, self._receiver, handler.approvals.requests, handler.directory.who, handler.approvals
        )
        request_id, _, plan_hash = button.value.partition(" ")
        name = button.action_id.removeprefix("form/")
        if name == AGAIN:
            body = {"user": {"id": user.account.user, "team_id": user.account.team}}
            command = listener._build_resubmit(body, {"value": button.value, "action_ts": "0"})
            return (self.admit if is_operator(user) else self.run)(command.line, user)
        if name == InteractionType.CANNOT_TELL:
            listener._build_cannot_tell(button.value, user.account, CHANNEL)  # which tries the answer
            return Response(name)
        interaction = None
        if button.kind == "form":
            listener._build_modal(name, button.value, user.account, CHANNEL)
            if name == modals.PLAN:
                return Response(name)
            interaction = modals.trial_interaction(name, self._deployment.get(request_id))
        interaction = interaction or Interaction(InteractionType(name), request_id, "button", plan_hash)
        return self._handle(name, user, interaction)

    def build_command(self, line, user):
        key = f"press/{next(self._numbers)}"
        return InboundCommand(key, line, user.account, "slack", self._deployment.clock(), channel_of(user))

    def _handle(self, line, user, interaction=None):
        command = replace(self.build_command(line, user), act=interaction)
        with rolled_back():
            handled = self._deployment.full_handler.handle(command)
        assert handled.event.kind != "command.failed", f"`{line}` crashed"
        return handled.answer

    @property
    def _receiver(self):
        return SimpleNamespace(now_us=self._deployment.clock)
