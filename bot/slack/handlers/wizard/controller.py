"""Opening the wizard, storing its drafts and loading the data for its pages."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Protocol

import msgspec
import structlog
from slack_bolt.async_app import AsyncApp
from slack_sdk.errors import SlackApiError

from bot.approvals.messages import InboundCommand
from bot.commands.processor import CommandProcessor
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import Account, User
from bot.core.wording.enrollment import for_cluster, init_command
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.commands import LANGUAGE_TIMEOUT_S, CommandReceiver
from bot.slack.outbound.delivery import send_message
from bot.slack.outbound.fallback import send_first_accepted, show_view
from bot.slack.views.block_kit import Object, message_payload
from bot.slack.views.modals import render_error_modal
from bot.slack.views.plain_forms import message_forms
from bot.slack.views.wizard import pages
from bot.slack.views.wizard.draft import Draft, Inventory, Page

log = structlog.get_logger()
Body = dict[str, Any]
RunCommand = Callable[[InboundCommand], Response]
"""Runs and audits a read-only command as if it were typed. It blocks while nodes are queried."""


class WizardRefusedError(UserError):
    """The user may not use the wizard, or could not be looked up."""


class DraftRepository(Protocol):
    def get(self, account: Account, about: str) -> str: ...

    def put(self, account: Account, about: str, text: str) -> None: ...


@dataclass(frozen=True)
class Wizard:
    app: AsyncApp
    receiver: CommandReceiver
    ask: RunCommand
    drafts: DraftRepository
    workflow: CommandProcessor
    who: Callable[[Account], User]

    async def on_command(self, body: Body) -> None:
        """Open the wizard if a slash command asks for it. The command is also recorded and answered as usual."""
        account = Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")
        await self.open(body["trigger_id"], body.get("text") or "", account, body["channel_id"])

    async def open(
        self, trigger_id: str, line: str, account: Account, channel: str, thread: str = "", *, is_stacked: bool = False
    ) -> None:
        """Open a placeholder within the trigger's three seconds, and fill it once the hosts have responded."""
        if not self.has_form(line, channel):
            return
        language = await self.receiver.user_language(account.user, LANGUAGE_TIMEOUT_S)
        command = InboundCommand(
            f"wizard/{trigger_id}", line, account, "slack", self.receiver.now_us(), channel, thread=thread
        )
        method = "views.push" if is_stacked else "views.open"
        try:
            shown = await show_view(
                self.app.client, method, pages.render_loading(language), language, trigger_id=trigger_id
            )
            await self.update_view(shown["view"]["id"], lambda: self._render_first_page(command, language), language)
        except CALL_ERRORS as error:  # the command's reply suggests an alternative
            log.warning("cannot open the wizard", error=str(error)[:200])

    async def update_view(self, view_id: str, draw: Callable[[], Object], language: Language) -> None:
        """Render a page in a thread and show it. Nothing is lost if the user has closed the modal meanwhile."""
        try:
            view = await asyncio.to_thread(draw)
        except UserError as error:
            view = render_error_modal(error.text, language)
        except Exception:
            log.exception("cannot render the wizard page")
            view = render_error_modal(FAILED, language)
        try:
            await show_view(self.app.client, "views.update", view, language, view_id=view_id)
        except CALL_ERRORS as error:
            log.info("cannot show the wizard page", error=str(error)[:200])

    async def offer_resume(self, draft: Draft, account: Account, language: Language) -> None:
        """Privately offer to resume: in the original channel if there is one, otherwise by direct message."""
        payload = message_payload(pages.render_resume_offer(draft.cluster, language))

        async def post(method: str, **where: str) -> None:
            await send_first_accepted(
                message_forms(payload, is_update=False),
                lambda form: send_message(self.app.client, method, form, **where),
                is_repeated=False,
            )

        thread = {"thread_ts": draft.thread} if draft.thread else {}
        try:
            if draft.channel:
                with suppress(SlackApiError):
                    await post("chat.postEphemeral", channel=draft.channel, user=account.user, **thread)
                    return
            await post("chat.postMessage", channel=account.user)
        except CALL_ERRORS as error:  # typed again, it goes on there all the same
            log.info("cannot offer to resume the wizard", error=str(error)[:200])

    def has_form(self, line: str, channel: str) -> bool:
        try:
            return (
                parser.parse(self.workflow.resolve_line(line, channel), self.workflow.actions).action.name == "wizard"
            )
        except UserError:
            return False

    def _render_first_page(self, command: InboundCommand, language: Language) -> Object:
        """Query the hosts, then resume the user's draft or start a new one."""
        answer = self.ask(command)
        report = answer.report
        if report is None or answer.cluster is None or not report.data.get("networks"):
            return render_error_modal(report.headline if report else answer.refusal or FAILED, language)
        offer, saved = Inventory.of(report.data), self.load_draft(command.account, answer.cluster)
        if report.data["is_complete"] and saved is None:  # a draft resumes at its checklist, which has the next steps
            return render_error_modal(report.headline, language)
        new = Draft(answer.cluster, command.channel or "", offer, name=offer.default_name(answer.cluster))
        draft = replace(saved.with_inventory(offer), channel=new.channel) if saved else new
        draft = replace(draft, thread=command.thread)
        self.save_draft(command.account, draft)
        return self.render_page(draft, command.account, language)

    def load_draft(self, account: Account, cluster: str) -> Draft | None:
        """Return the saved draft, or None if it is missing or in an incompatible format.

        A draft lists hosts and addresses, so raise `WizardRefusedError` if the user could no longer type `wizard`.
        """
        try:
            self.workflow.authorize_line(self.who(account), "wizard", cluster)
        except UserError as refused:
            raise WizardRefusedError(refused.text) from None
        try:
            return Draft.read(self.drafts.get(account, cluster))
        except msgspec.DecodeError:
            return None

    def save_draft(self, account: Account, draft: Draft) -> None:
        self.drafts.put(account, draft.cluster, draft.text)

    def render_page(self, draft: Draft, account: Account, language: Language) -> Object:
        """Render the draft's current page. The checklist blocks while it queries the hosts again."""
        if draft.page is Page.CHECKLIST:
            key, now_us = f"wizard/{self.receiver.now_us()}", self.receiver.now_us()
            command = InboundCommand(key, f"{draft.line} --dry-run", account, "slack", now_us, draft.channel)
            view = pages.render_checklist(draft, self.ask(command), language)
        elif not draft.offer.available_hosts(draft.name):
            return render_error_modal(NO_HOST_AVAILABLE, language)
        else:
            view = (pages.render_hosts if draft.page is Page.HOSTS else pages.render_networks)(draft, language)
        return view | {"private_metadata": draft.cluster}


NO_HOST_AVAILABLE = Text(
    "Every reachable host is already in another cluster. To enroll hosts for a new one, run on the bot's host: {command}"
).format(command=for_cluster(init_command(), "NAME"))
FAILED = Text("The wizard stopped because of an internal error. See the bot's log.")
