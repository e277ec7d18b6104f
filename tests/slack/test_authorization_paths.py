"""Every listener and subcommand that changes a request goes through the same authorization."""

import asyncio
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from typing import Any

import pytest
from slack_bolt import BoltResponse
from slack_bolt.async_app import AsyncAck, AsyncApp
from sqlalchemy import Engine, func, select

from bot.approvals.messages import InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Request, State
from bot.commands.plans.submission import Submission
from bot.core.events import Event, EventType
from bot.core.i18n import verbatim
from bot.core.wording.slash_command import DEFAULT_COMMAND
from bot.demo.slack.server import LocalSlack
from bot.services.approval_service import ApprovalService
from bot.services.requests_command import ACTION, NAME
from bot.slack.handlers.conf_editor import CALLBACK_ID, CONF, EditorMetadata
from bot.slack.views.answer_modal import CALLBACK_ID as ANSWER_CALLBACK_ID
from bot.slack.views.block_kit import FORM_ACTION_ID
from bot.slack.views.command_form import CALLBACK_ID as COMMAND_FORM_CALLBACK_ID
from bot.slack.views.command_form import GUEST_CALLBACK_ID
from bot.slack.views.modals import KINDS, RequestMetadata
from bot.store.db.tables import audit_event
from bot.store.repositories.requests import SqlRequestRepository
from tests.slack.gear_action import GEAR
from tests.slack.handlers.duplicate_clicks_helpers import press
from tests.slack.handlers.helpers import RECORDED
from tests.slack.harness import SlackHarness
from tests.slack.helpers import _request, dispatch
from tests.slack.message_events import MENTION, message_event

pytestmark = pytest.mark.integration

PAGES = ("wizard/chosen/name", "wizard/back/hosts")
PRESSES = [
    *InteractionType,
    *(f"form/{kind}" for kind in KINDS),
    "again",
    "ask",
    "find-guest",
    "turn/1",
    "share",
    "receipt",
    "file/plan",
    "dry-run/details",
    "planted",
    FORM_ACTION_ID,
    *PAGES,
]
INTERACTIONS = ("shortcut", "message_action", "block_suggestion", "dialog_submission", "thought_transfer")
EVENTS = ("app_home_opened", "app_mention", "message", "member_left_channel")
STATES = (State.PENDING, State.APPROVED, State.RUNNING, State.INDETERMINATE, State.DENIED)
WHO = {"team": {"id": "T0LOCAL"}, "api_app_id": "A0PVEBOT", "trigger_id": "1.2.3"}
numbers = count(1)


@dataclass
class Counts:
    """Counts of accepted decisions and of request changes from any source."""

    decided: int = 0
    changed: int = 0


@dataclass(frozen=True)
class CountingRequests(SqlRequestRepository):
    watch: Counts = field(default_factory=Counts)

    def change(self, id_: str, edit: Callable[[Request, int], RequestUpdate | None]) -> Request:
        before = self.get(id_)
        after = super().change(id_, edit)
        self.watch.changed += before != after
        return after


@dataclass(frozen=True)
class CountingApprovals(ApprovalService):
    watch: Counts = field(default_factory=Counts)

    def handle(self, *args: Any) -> Any:
        decision = super().handle(*args)
        self.watch.decided += 1
        return decision


@dataclass
class EntryPoints:
    """Sends payloads to every listener. Each payload targets a new request in the same state."""

    slack: SlackHarness
    watch: Counts
    template: Request | None = None

    async def send_all(self, app: AsyncApp, state: State) -> int:
        """Send every payload and return the number of decisions. Fail if a request changes without one."""
        await self.slack.asks()
        self.template, decided = self.slack.request(), self.watch.decided
        silent = set(app._async_listeners)
        for user in ("U0ALICE", "U0CAROL"):
            for make in _payloads(user):
                body = make(self.filed(state))
                silent -= await _listening(app, silent, body)
                before = (self.watch.decided, self.watch.changed)
                await dispatch(app, body)
                await self.slack.work()
                came = (self.watch.decided - before[0], self.watch.changed - before[1])
                assert came[0] == came[1], f"changed without a decision: {body}"
        assert silent == set(), "a listener that nothing here reaches"
        return self.watch.decided - decided

    async def recorded(self, app: AsyncApp) -> set[str]:
        """Return the listeners whose input was recorded in the ledger."""
        await self.slack.asks()
        self.template, names = self.slack.request(), set()
        for make in _payloads("U0ALICE"):
            body = make(self.filed(State.PENDING))
            listener, before = await _first_listener(app, body), self._received()
            await dispatch(app, body)
            await self.slack.work()
            names |= {listener} if self._received() > before else set()
        return names

    def _received(self) -> int:
        query = select(func.count()).where(audit_event.c.kind == EventType.COMMAND_RECEIVED)
        with self.slack.engine.connect() as connection:
            return int(connection.execute(query).scalar_one())

    def filed(self, state: State) -> Request:
        assert self.template is not None
        id_ = f"w{next(numbers)}"
        made = replace(self.template, id=id_, cluster=id_, state=state, ended_by="T0LOCAL/U0CAROL", execute_by_us=2**50)
        self.slack.requests.file(Submission(made, ()), Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0ALICE"))
        return made


def _payloads(user: str) -> Iterator[Callable[[Request], dict[str, Any]]]:
    for action in PRESSES:
        yield partial(_press, user, action)
    for kind in (*KINDS, "planted"):
        for what in ("view_submission", "view_closed"):
            yield partial(_form, user, kind, what)
    yield partial(_editor_submission, user)
    for page in ("wizard/hosts", "wizard/ask", "wizard/qdevice", COMMAND_FORM_CALLBACK_ID, GUEST_CALLBACK_ID):
        yield partial(_form_submission, user, page)
    for page in ("wizard/hosts", ANSWER_CALLBACK_ID):
        yield partial(_form_closed, user, page)
    for what in INTERACTIONS:
        yield partial(_other, user, what)
    for line in _lines():
        yield partial(_typed, user, line)
        yield partial(_mention, user, line)
    for event in EVENTS:
        yield partial(_event, user, event)


def _lines() -> list[str]:
    """Return a command line for every subcommand. ID stands for a request ID."""
    subcommands = [
        f"{action.name} {subcommand.name} ID" for action in (ACTION, GEAR) for subcommand in action.subcommands
    ]
    return [*subcommands, "requests", "requests ID", "requests deny ID --reason no", "gear turn", "help"]


def _press(user: str, action: str, about: Request) -> dict[str, Any]:
    card = {"ts": "1.1", "channel": "C0OPS", "blocks": [{"type": "actions", "elements": [{"value": ""}]}]}
    return press(card, action, user, value=f"{about.id} {about.plan_hash}", action_ts=f"{about.id.removeprefix('w')}.1")


def _form(user: str, kind: str, what: str, about: Request) -> dict[str, Any]:
    values = {name: {name: {"value": "because"}} for name in ("statement", "reason")}
    view = {"id": about.id, "hash": "h", "type": "modal", "callback_id": f"form/{kind}", "state": {"values": values}}
    meant = {"private_metadata": RequestMetadata(about.id, about.plan_hash, "", "C0OPS").text}
    return WHO | {"user": {"id": user, "team_id": "T0LOCAL"}, "type": what, "view": view | meant}


def _editor_submission(user: str, about: Request) -> dict[str, Any]:
    """Build a corosync.conf editor submission whose text and metadata name a request."""
    values = {CONF: {CONF: {"value": f"requests cancel {about.id}"}}}
    view = {"id": about.id, "hash": "h", "type": "modal", "callback_id": CALLBACK_ID, "state": {"values": values}}
    meant = {"private_metadata": EditorMetadata("pve-prod", about.id, "C0OPS").text}
    return WHO | {"user": {"id": user, "team_id": "T0LOCAL"}, "type": "view_submission", "view": view | meant}


def _form_submission(user: str, page: str, about: Request) -> dict[str, Any]:
    """Build a wizard or command form submission whose input and metadata name a request."""
    values = {"address": {"address": {"value": about.id}}}
    view = {"id": about.id, "hash": "h", "type": "modal", "callback_id": page, "state": {"values": values}}
    meant = {"private_metadata": about.id}
    return WHO | {"user": {"id": user, "team_id": "T0LOCAL"}, "type": "view_submission", "view": view | meant}


def _form_closed(user: str, page: str, about: Request) -> dict[str, Any]:
    """Build the payload for closing the wizard or an answer."""
    return _form_submission(user, page, about) | {"type": "view_closed"}


def _other(user: str, what: str, about: Request) -> dict[str, Any]:
    more = {"callback_id": "x", "action_id": "x", "block_id": "b", "message": {}, "value": about.id}
    return WHO | {"user": {"id": user, "team_id": "T0LOCAL"}, "type": what, "submission": {}} | more


def _typed(user: str, line: str, about: Request) -> dict[str, Any]:
    fields = {"team_id": "T0LOCAL", "user_id": user, "channel_id": "C0OPS", "response_url": "http://127.0.0.1:9/"}
    command = "/other" if line == "help" and user == "U0CAROL" else DEFAULT_COMMAND
    return fields | {"command": command, "text": line.replace("ID", about.id), "trigger_id": about.id}


def _mention(user, line, about):
    return message_event(user, "C0OPS", f"{MENTION} {line.replace('ID', about.id)}")


def _event(user: str, event: str, about: Request) -> dict[str, Any]:
    return {"type": "event_callback", "team_id": "T0LOCAL", "event": {"type": event, "user": user, "text": about.id}}


async def _listening(app: AsyncApp, silent: set[Any], body: dict[str, Any]) -> set[Any]:
    response = BoltResponse(status=200)
    return {one for one in silent if await one.async_matches(req=_request(body), resp=response)}


async def _first_listener(app: AsyncApp, body: dict[str, Any]) -> str:
    """Return the name of the first matching listener, which is the one that Bolt runs."""
    for one in app._async_listeners:
        if await one.async_matches(req=_request(body), resp=BoltResponse(status=200)):
            return str(getattr(one, "ack_function").__name__)  # noqa: B009 - of no public type
    return ""


Factory = Callable[..., EntryPoints]


@pytest.fixture
def make_entry_points(local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor) -> Factory:
    def make(**more: Any) -> EntryPoints:
        watch = Counts()
        requests, approvals = partial(CountingRequests, watch=watch), partial(CountingApprovals, watch=watch)
        slack = SlackHarness(
            local_slack, engine, threads, glass="glass", new_docket=requests, new_judge=approvals, **more
        )
        return EntryPoints(slack, watch)

    return make


@pytest.mark.parametrize("state", STATES)
async def test_requests_change_only_through_decision_function(make_entry_points: Factory, state: State) -> None:
    entry_points = make_entry_points()
    async with entry_points.slack.open() as app:
        decided = await entry_points.send_all(app, state)
    assert decided > 0


async def test_every_listener_is_audited_or_known_read_only(make_entry_points: Factory) -> None:
    entry_points = make_entry_points()
    async with entry_points.slack.open() as app:
        assert await entry_points.recorded(app) == RECORDED


def _by_itself(slack: SlackHarness, id_: str) -> None:
    slack.requests.change(id_, lambda _now, _at: RequestUpdate(fields={"stop_by": "by itself"}))


@pytest.mark.parametrize("kind", ["button", "form", "event"])
async def test_a_planted_listener_that_changes_a_request_by_itself_is_found(
    make_entry_points: Factory, kind: str
) -> None:
    entry_points = make_entry_points()

    async def planted(ack: AsyncAck, body: dict[str, Any]) -> None:
        await ack()
        id_ = {
            "button": lambda: body["actions"][0]["value"].split(" ")[0],
            "form": lambda: body["view"]["id"],
            "event": lambda: body["event"]["text"],
        }[kind]()
        await asyncio.to_thread(_by_itself, entry_points.slack, id_)

    def plant(app: AsyncApp) -> None:
        {"button": app.action("planted"), "form": app.view("form/planted"), "event": app.event("message")}[kind](
            planted
        )

    async with entry_points.slack.open(plant=plant) as app:
        with pytest.raises(AssertionError, match="without a decision"):
            await entry_points.send_all(app, State.PENDING)


async def test_a_planted_listener_that_nothing_reaches_is_found(make_entry_points: Factory) -> None:
    entry_points = make_entry_points()

    async def planted(ack: AsyncAck) -> None:
        await ack()

    async with entry_points.slack.open(plant=lambda app: app.action("unheard of")(planted)) as app:
        with pytest.raises(AssertionError, match="nothing here reaches"):
            await entry_points.send_all(app, State.PENDING)


async def test_a_planted_subcommand_that_changes_a_request_by_itself_is_found(make_entry_points: Factory) -> None:
    def planted(command: Any, _who: Any, _channel: Any) -> Any:
        if command.subcommand.name == "stop":
            _by_itself(entry_points.slack, command.args.id)
        return verbatim("done")

    entry_points = make_entry_points(planted={NAME: planted})
    async with entry_points.slack.open() as app:
        with pytest.raises(AssertionError, match="without a decision"):
            await entry_points.send_all(app, State.PENDING)
