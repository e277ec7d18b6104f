"""Conversion of button and modal payloads into inbox commands with deduplication keys."""

from dataclasses import replace
from hashlib import sha256
from typing import Any, Protocol

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.request import Request
from bot.commands.syntax.parser import split_line
from bot.commands.syntax.tokenizer import truncate_line
from bot.core.identity import Account
from bot.core.output.control_characters import UNSAFE_CHARACTERS
from bot.core.units import SECOND_US

VALUE_MAX = 200
DOUBLE_CLICK_S = 10  # clicks within one such interval create one request
FORM_INTERACTIONS = frozenset(
    {InteractionType.APPROVE, InteractionType.EXPLAIN, InteractionType.CANNOT_TELL, InteractionType.BREAK_GLASS}
)


class ShownRequest(Protocol):
    """The request and plan that a modal showed. The approval service checks both again."""

    @property
    def request_id(self) -> str: ...
    @property
    def plan_hash(self) -> str: ...
    @property
    def confirm(self) -> str: ...
    @property
    def channel(self) -> str: ...


def value_of(action: dict[str, Any]) -> str:
    """Return a card button's sanitized value, normally `REQUEST HASH`."""
    return _read_value(action)[:VALUE_MAX]


def parse_click(body: dict[str, Any], action: dict[str, Any], now_us: int) -> InboundCommand:
    """Parse a click on a card. A redelivery gets the same key."""
    request_id, _, plan_hash = value_of(action).partition(" ")
    act = Interaction(InteractionType(action["action_id"]), request_id, "button", plan_hash)
    place = body.get("container", {}).get("message_ts") or body.get("view", {}).get("id", "")
    key = _dedup_key("click", body["user"]["id"], place, action["action_id"], action["action_ts"])
    command = _build_command(body, key, f"{act.type} {request_id}", now_us, act)
    return replace(command, view_id=place) if is_in_modal(body) else command


def parse_submission(
    body: dict[str, Any], view: dict[str, Any], shown: ShownRequest, values: dict[str, str], now_us: int
) -> InboundCommand:
    """Parse a submitted request modal. Raise `ValueError` if that kind of modal cannot be submitted."""
    kind = view["callback_id"].removeprefix("form/")
    if kind not in FORM_INTERACTIONS:
        raise ValueError(kind)
    interaction_type = InteractionType(kind)
    if interaction_type is InteractionType.CANNOT_TELL:  # the power cut that the form showed, if any
        values = {**values, "typed": shown.confirm}
    act = Interaction(interaction_type, shown.request_id, "modal", shown.plan_hash, **values)
    return command_from_form(body, view, f"{interaction_type} {shown.request_id}", now_us, shown.channel, act)


def command_from_form(
    body: dict[str, Any], view: dict[str, Any], line: str, now_us: int, channel: str, act: Interaction | None = None
) -> InboundCommand:
    """Build the command for a submitted form. A redelivery gets the same key."""
    key = _dedup_key("form", body["user"]["id"], view["id"], view["hash"])
    thread = form_thread(view)
    # A form that was opened from an answer closes onto that modal, which then shows the form's own answer.
    view_id = "" if channel else str(view.get("previous_view_id") or "")
    return replace(_build_command(body, key, line, now_us, act, channel=channel), thread=thread, view_id=view_id)


def with_thread(view: dict[str, Any], thread: str) -> dict[str, Any]:
    """Add the thread that a form was opened from as a second line of its metadata. A submission names no thread."""
    if not thread or "private_metadata" not in view:
        return view
    return {**view, "private_metadata": f"{view['private_metadata']}\n{thread}"}


def metadata_of(view: dict[str, Any]) -> str:
    """Return a form's own metadata, without the thread."""
    return str(view.get("private_metadata") or "").partition("\n")[0]


def form_thread(view: dict[str, Any]) -> str:
    """Return the thread that a form was opened from, or ""."""
    return str(view.get("private_metadata") or "").partition("\n")[2]


def parse_resubmit(body: dict[str, Any], action: dict[str, Any], request: Request, now_us: int) -> InboundCommand:
    """Repeat a request's command in the clicking user's name, to be planned again. A double click counts once."""
    interval = _click_interval(action)
    key = _dedup_key("again", body["user"]["id"], request.id, interval)
    line = request.plan.line
    _tokens, named_cluster = split_line(line)
    if request.cluster and named_cluster is None:
        line = f"{line} --cluster {request.cluster}"
    return replace(_build_command(body, key, line, now_us, None), shown_us=request.created_us)


def parse_command_button(body: dict[str, Any], action: dict[str, Any], now_us: int) -> InboundCommand:
    """Parse the command of a button or of a menu's option as if the user had typed it. A double click counts once."""
    pressed = action.get("selected_option") or action
    line = truncate_line(_read_value(pressed))
    interval = _click_interval(action)
    key = _dedup_key("ask", body["user"]["id"], channel_of(body) or "", line, interval)
    return replace(_build_command(body, key, line, now_us, None), shown_us=_find_shown_us(body, action, now_us))


def parse_page_button(body: dict[str, Any], action: dict[str, Any], now_us: int) -> InboundCommand:
    """Parse a paging button's command, which runs with the clicking user's permissions.

    The new page replaces the old one only if that message is ephemeral.
    """
    line = truncate_line(_read_value(action))
    container = body.get("container", {})
    key = _dedup_key(
        "turn", body["user"]["id"], container.get("message_ts", ""), action["action_id"], action["action_ts"]
    )
    is_ephemeral = bool(container.get("is_ephemeral"))
    shown_us = _find_shown_us(body, action, now_us)
    return replace(_build_command(body, key, line, now_us, None), replaces=is_ephemeral, shown_us=shown_us)


def _find_shown_us(body: dict[str, Any], action: dict[str, Any], now_us: int) -> int:
    """Return when the pressed message was posted. Only its age is taken from Slack, whose clock may differ from ours."""
    message_ts = body.get("container", {}).get("message_ts")
    if not message_ts:
        return 0
    return now_us - round((float(action["action_ts"]) - float(message_ts)) * SECOND_US)


def parse_share_button(body: dict[str, Any], action: dict[str, Any], now_us: int) -> InboundCommand:
    """Parse a press of Share, whose value is `REPORT LINE`. A double click counts once."""
    report, _, line = value_of(action).partition(" ")
    interval = _click_interval(action)
    key = _dedup_key("share", body["user"]["id"], report, interval)
    return replace(_build_command(body, key, f"share {line}", now_us, None), shares=report or "unknown")


def account_of(body: dict[str, Any]) -> Account:
    """Return the account that pressed, as a slash command typed in the same place would name it.

    `user.team_id` is the user's own workspace, also over Slack Connect. On Enterprise Grid it is an arbitrary one of
    their workspaces (slackapi/bolt-js#1875), so `team.id` is used there. Membership is decided by users.info.
    """
    user = body["user"]
    enterprise = (body.get("enterprise") or {}).get("id") or ""
    home_team = user.get("team_id") or ""
    current_team = (body.get("team") or {}).get("id") or ""
    if enterprise:
        return Account(current_team or home_team, user["id"], enterprise)
    return Account(home_team or current_team, user["id"], enterprise)


def _build_command(
    body: dict[str, Any], key: str, line: str, now_us: int, act: Interaction | None, channel: str | None = None
) -> InboundCommand:
    return InboundCommand(
        key=key,
        line=line,
        account=account_of(body),
        via="slack",
        at_us=now_us,
        channel=channel or channel_of(body),
        reply_url=body.get("response_url") or "",
        act=act,
        thread=thread_of(body),
    )


def channel_of(body: dict[str, Any]) -> str:
    return str((body.get("channel") or {}).get("id") or body.get("container", {}).get("channel_id") or "")


def is_in_modal(body: dict[str, Any]) -> bool:
    """Return whether the pressed button is in a modal, so that another modal must be pushed onto it."""
    return (body.get("view") or {}).get("type") == "modal"


def thread_of(body: dict[str, Any]) -> str:
    """Return the ts of the thread that holds the pressed button, or "".

    For an ephemeral message, only the container names it (slackapi/java-slack-sdk#1200). A thread's parent has a
    thread_ts too, but is shown in the channel.
    """
    container = body.get("container") or {}
    thread = container.get("thread_ts") or (body.get("message") or {}).get("thread_ts") or ""
    return "" if thread == container.get("message_ts") else str(thread)


def _read_value(element: dict[str, Any]) -> str:
    return UNSAFE_CHARACTERS.sub("\N{REPLACEMENT CHARACTER}", str(element.get("value") or ""))


def _click_interval(action: dict[str, Any]) -> str:
    return str(int(float(action["action_ts"])) // DOUBLE_CLICK_S)


def _dedup_key(*words: str) -> str:
    return f"{words[0]}/{sha256(' '.join(words).encode()).hexdigest()}"
