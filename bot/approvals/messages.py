"""MERGED

What a person does to a request: one click, form or typed word. Pure.

What comes in and what goes out: a command or a click as it arrived, a message as it will be sent. Pure values.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256
from typing import Literal

from bot.core.action import Json
from bot.core.identity import Account


class InteractionType(StrEnum):
    """DID, DID_NOT: of a run of which the bot cannot tell whether it did."""

    APPROVE = "approve"
    DENY = "deny"
    EXPLAIN = "explain"  # the reason of one's own denial, given after it
    CANCEL = "cancel"
    STOP = "stop"
    DID = "did"
    DID_NOT = "did_not"
    BREAK_GLASS = "break_glass"
    REVIEW = "review"


@dataclass(frozen=True)
class Interaction:
    """*via*: which door. *plan_hash*: of the plan that was shown there, "" where none was; the rest is as entered."""

    deed: InteractionType
    request_id: str
    via: str
    plan_hash: str = ""
    typed: str = ""
    statement: str = ""
    reason: str = ""


INTERIM = "interim/"
SLASH_COMMAND = "command/"  # the start of a slash command's key
SET_ASIDE = " (set aside)"  # suffix of an outbox error that lets later messages overtake the failing one


@dataclass(frozen=True)
class InboundCommand:
    """A command line as it arrived. *key* is the same for a redelivery. *reply_url*: Slack's response_url, or "".

    *act*: what was clicked instead; *line* then says it in words, for the record. *replaces*: the answer takes the
    place of the one whose button was pressed.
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

    @property
    def interim_id(self) -> str:
        """The block_id that marks the messages sent while this command is still running."""
        return INTERIM + sha256(self.key.encode(errors="replace")).hexdigest()[:32]

    @property
    def names(self) -> dict[str, str]:
        """By which a log names it, and the request that it is about."""
        return {"command": self.key, **({"request": self.act.request_id} if self.act else {})}


@dataclass(frozen=True)
class OutboundMessage:
    """A message to send. *to* is `CHANNEL`, `CHANNEL/USER` for an ephemeral one, `RESPONSE_URL CHANNEL/USER`,
    or `CHANNEL#REQUEST/USER` for a reply in the thread of that request's card there, or else to that person directly;
    of files `CHANNEL/USER` where all there may see them, or `USER`.
    """

    way: Literal["response", "message", "ephemeral", "file"]
    to: str
    payload: Mapping[str, Json]
    due_us: int
    id: int = 0
    attempts: int = 0

    @property
    def names(self) -> dict[str, int | str]:
        """By which a log names it, and the request in whose thread it goes."""
        request = self.to.partition("#")[2].partition("/")[0] if self.way == "message" else ""
        return {"letter": self.id, **({"request": request} if request else {})}
