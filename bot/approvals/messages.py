"""Values that pass through the inbox and outbox: commands, interactions and outgoing messages."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from hashlib import sha256
from typing import Literal

from bot.core.action import Json
from bot.core.identity import Account

INTERIM = "interim/"
SLASH_COMMAND = "command/"  # the start of a slash command's key
MESSAGE = "message/"  # the start of the key of a direct message or a mention
SET_ASIDE = " (set aside)"  # suffix of an outbox error that lets later messages overtake the failing one
# Keys of an outbox payload that are stored but not sent.
SHARE_KEY = "share"  # the copy of a private report that its Share button posts
DRY_RUN_KEY = "dry_run"  # the details that a dry run's button opens
CARD_LINK_KEY = (
    "card_link"  # the request whose card the message links to, with the places to look in and the link's label
)
DEADLINE_KEY = "deadline_us"  # of a post that is dropped after that time or if its channel is external
AMENDMENT_KEY = "amendment"  # blocks to append to the thread's last message, instead of posting this one
DEFERRED_KEY = "deferred"  # describes a report that is read on delivery, and replaces the message's content
FOLLOW_KEY = "follow"  # the request and version that a modal or direct message shows, until its card replaces that
REPLY_SUFFIX = "/reply"  # of the place of a follower that keeps its content, and only loses buttons
POSTED_KEY = "posted"  # the channel and ts that Slack gave a message that a later one may amend or replace
REVISION_KEY = "revision"  # names a subject; the message replaces a recent one just before it with the same subject
THREAD_KEY = "thread"  # the ts of the thread that a reply belongs in
CLUSTER_KEY = "cluster"  # the cluster that the message concerns, and so what a reply in its thread means
ROOT_KEY = "root"  # CHANNEL/TS of the message as posted, which may start a thread
ANSWERS_KEY = "answers"  # CHANNEL/TS of the user's message that it answers, if that is in no thread


class InteractionType(StrEnum):
    """What a user can do to a request. DID, DID_NOT and CANNOT_TELL resolve an unknown outcome."""

    APPROVE = "approve"
    DENY = "deny"
    EXPLAIN = "explain"  # add a reason to one's own denial afterwards
    CANCEL = "cancel"
    STOP = "stop"
    DID = "did"
    DID_NOT = "did_not"
    CANNOT_TELL = "cannot_tell"
    BREAK_GLASS = "break_glass"
    REVIEW = "review"
    REMIND = "remind"


@dataclass(frozen=True)
class Interaction:
    """A click, form submission or typed command that acts on a request.

    Attributes:
        type: The type of interaction.
        via: The interface it came through, such as `button`.
        plan_hash: The hash of the plan the user saw; empty if none was shown.
        typed: The confirmation word entered.
        statement: The answer to the plan's attestation question.
    """

    type: InteractionType
    request_id: str
    via: str
    plan_hash: str = ""
    typed: str = ""
    statement: str = ""
    reason: str = ""


@dataclass(frozen=True)
class InboundCommand:
    """A command or interaction as it was received.

    Attributes:
        key: The deduplication key, identical for a redelivery.
        line: The command line, or a description of `act` for the audit log.
        reply_url: Slack's response_url, if any.
        act: The interaction, if this is not a typed command.
        replaces: Whether the reply replaces the message whose button was pressed.
        shares: The ID of the report to share, if this is a press of its Share button.
        thread: The ts of the thread in which the button was pressed or the message was written, if any.
        view_id: The modal that shows the reply, for a button outside a conversation.
        left_out: The quoted, struck-through and further text of a typed message, which is no part of `line`.
        has_further_lines: Whether some of that is neither quoted nor struck through.
        shown_us: When a pressed button's message was posted, or the request that it repeats was made; otherwise 0.
    """

    key: str
    line: str
    account: Account
    via: Literal["slack", "cli"]
    at_us: int
    channel: str | None = None
    reply_url: str = ""
    id: int = 0
    act: Interaction | None = None
    replaces: bool = False
    shares: str = ""
    thread: str = ""
    view_id: str = ""
    left_out: str = ""
    has_further_lines: bool = False
    shown_us: int = 0

    @property
    def is_message(self) -> bool:
        """Whether it is a direct message or a mention, which has no response_url and cannot open a form."""
        return self.key.startswith(MESSAGE)

    @property
    def is_direct(self) -> bool:
        """Whether it is a message in the user's direct conversation with the bot."""
        return self.is_message and str(self.channel).startswith("D")

    @property
    def is_typed(self) -> bool:
        """Whether the user typed `line` in Slack, instead of pressing a button or submitting a form."""
        return self.key.startswith((SLASH_COMMAND, MESSAGE))

    @property
    def interim_id(self) -> str:
        """The block_id that marks the messages sent while this command is still running."""
        return INTERIM + sha256(self.key.encode(errors="replace")).hexdigest()[:32]

    @property
    def names(self) -> dict[str, str]:
        """The log fields that identify this command and its request."""
        return {"command_id": self.key, **({"request_id": self.act.request_id} if self.act else {})}


@dataclass(frozen=True)
class OutboundMessage:
    """A message queued for delivery.

    Attributes:
        way: The delivery method.
        to: The destination, whose format depends on `way`.
            response: `RESPONSE_URL CHANNEL/USER`.
            message: `CHANNEL`, or `CHANNEL#REQUEST/USER` for the thread of a request's card, falling back to a DM.
            ephemeral: `CHANNEL/USER`, or `USER/USER` for a DM. A public reply is posted as an ordinary message.
            view: `VIEW_ID/USER`, to fill a modal, falling back to a DM.
            file: `CHANNEL/USER` to share it in the channel, or `USER` for a DM.
    """

    way: Literal["response", "message", "ephemeral", "file", "view"]
    to: str
    payload: Mapping[str, Json]
    due_us: int
    id: int = 0
    attempts: int = 0

    @property
    def names(self) -> dict[str, int | str]:
        """The log fields that identify this message and the request whose thread it goes to."""
        request = self.to.partition("#")[2].partition("/")[0] if self.way == "message" else ""
        return {"message_id": self.id, **({"request_id": request} if request else {})}


def as_follower(message: OutboundMessage, request_id: str, version: int) -> OutboundMessage:
    """Have the request's card replace a message for one user, once the request is newer than `version`."""
    return replace(message, payload={**message.payload, FOLLOW_KEY: {"request": request_id, "version": version}})


def as_reply(message: OutboundMessage, request_id: str) -> OutboundMessage:
    """Have a report on the request lose its buttons for changes when they lapse, as the request's card does."""
    followed: Json = {"request": request_id, "version": 0, "since_us": message.due_us}
    return replace(message, payload={**message.payload, FOLLOW_KEY: followed})


def about_cluster(message: OutboundMessage, cluster: str | None) -> OutboundMessage:
    """Note the one cluster that a message concerns, if it has one."""
    return replace(message, payload={**message.payload, CLUSTER_KEY: cluster}) if cluster else message


def merge_results(notices: Sequence[OutboundMessage], report: Sequence[OutboundMessage]) -> list[OutboundMessage]:
    """Put the notice of a request's outcome at the top of its report, so that the thread gets a single result."""
    if not report or report[0].way != "message":
        return [*report, *notices]
    first, others = report[0], []
    for notice in notices:
        above, below = notice.payload.get("blocks"), first.payload.get("blocks")
        is_same_thread = "#" in notice.to and notice.to == first.to.partition("/")[0]
        if is_same_thread and isinstance(above, list) and isinstance(below, list):
            text = f"{notice.payload['text']}\n{first.payload['text']}"
            first = replace(first, payload={**first.payload, "text": text, "blocks": [*above, *below]})
        else:
            others.append(notice)
    return [first, *report[1:], *others]
