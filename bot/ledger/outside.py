"""What Proxmox reports about changes that bypassed the bot, as the details of `outside.*` events.

The health watch records them, so their actor is the bot. `account` is a Proxmox user or API token, and never one of
the bot's people. Times in seconds are from the node's clock; the event's own time tells when the bot noticed.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, ClassVar, Self

from bot.core.action import Json
from bot.core.events import EventType, read_text_detail, text_detail
from bot.core.i18n import Text, verbatim

CLAIMED_BY = "proxmox"
EDIT = "edit"


class GapCause(StrEnum):
    """Why changes may be missing."""

    FIRST_START = "first_start"  # the watch had never read this node
    ROTATED = "rotated"  # the node no longer has its records of the period
    UNREADABLE = "unreadable"  # the node answers, but the read fails, as with an outdated reader


@dataclass(frozen=True, kw_only=True)
class OutsideChange:
    """The fields that tasks and edits share.

    Attributes:
        at_s: When it began.
        account: The Proxmox user or token, such as `alice@pve` or `ci@pve!deploy`.
        operation: One word, such as `stop`, `snapshot` or `edit`.
        title: What was done, without who or where: "Stop of VM 100".
        actor: The account, and what is known of its origin: "root@pam, from an SSH or console login".
        guests: The VMIDs. Empty for a change to the node.
        keys: The names of the config keys that were set or deleted.
    """

    node: str
    at_s: int
    account: str
    operation: str
    title: Text
    actor: Text
    guests: tuple[int, ...] = ()
    keys: tuple[str, ...] = ()

    @property
    def is_token(self) -> bool:
        return "!" in self.account

    @property
    def qualified_account(self) -> str:
        """The account for a field that otherwise holds `TEAM/USER` or `os/LOGIN`."""
        return f"{CLAIMED_BY}/{self.account}"

    @property
    def summary(self) -> Text:
        return _REPORTED.format(title=self.title, node=self.node, actor=self.actor)

    def to_detail(self) -> dict[str, Json]:
        return {
            **_shared_detail(self.node, self.summary),
            **text_detail("title", self.title),
            **text_detail("proxmox_actor", self.actor),
            "proxmox_account": self.account,
            "proxmox_at_s": self.at_s,
            "operation": self.operation,
            "guests": [*self.guests],
            "keys": [*self.keys],
        }

    @staticmethod
    def _read_fields(detail: Mapping[str, Any]) -> dict[str, Any]:
        account = str(detail["proxmox_account"])
        return {
            "node": str(detail["node"]),
            "at_s": int(detail["proxmox_at_s"]),
            "account": account,
            "operation": str(detail["operation"]),
            "title": read_text_detail(detail, "title") or verbatim(str(detail["operation"])),
            "actor": read_text_detail(detail, "proxmox_actor") or verbatim(account),
            "guests": tuple(int(vmid) for vmid in detail["guests"]),
            "keys": tuple(str(key) for key in detail["keys"]),
        }


@dataclass(frozen=True, kw_only=True)
class OutsideTask(OutsideChange):
    """A task. `outcome` is `succeeded`, `failed`, `requested` (of HA) or, if it lasts long, `running`.

    Attributes:
        target: The node to which a guest was migrated, if known.
    """

    KIND: ClassVar = EventType.OUTSIDE_TASK

    upid: str
    outcome: str
    ended_s: int | None = None
    target: str = ""

    def to_detail(self) -> dict[str, Json]:
        own: dict[str, Json] = {"upid": self.upid, "result": self.outcome, "proxmox_ended_s": self.ended_s}
        return super().to_detail() | own | {"target": self.target}

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> Self:
        return cls(
            **cls._read_fields(detail),
            upid=str(detail["upid"]),
            outcome=str(detail["result"]),
            ended_s=detail["proxmox_ended_s"],
            target=str(detail["target"]),
        )


@dataclass(frozen=True, kw_only=True)
class OutsideEdit(OutsideChange):
    """An edit of a guest's config. Proxmox logs it before applying it, so it may have failed."""

    KIND: ClassVar = EventType.OUTSIDE_EDIT
    outcome: ClassVar = "requested"

    operation: str = EDIT

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> Self:
        return cls(**cls._read_fields(detail))


@dataclass(frozen=True, kw_only=True)
class OutsideGap:
    """A period for which a node's changes may be missing. `since_s` is None if its start is unknown."""

    KIND: ClassVar = EventType.OUTSIDE_GAP
    outcome: ClassVar = "missed"

    node: str
    since_s: int | None
    until_s: int
    cause: GapCause

    @property
    def summary(self) -> Text:
        return _GAPS[self.cause].format(node=self.node)

    def to_detail(self) -> dict[str, Json]:
        period: dict[str, Json] = {"since_s": self.since_s, "until_s": self.until_s}
        return _shared_detail(self.node, self.summary) | period | {"cause": self.cause.value}

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> Self:
        cause = GapCause(detail["cause"])
        return cls(node=str(detail["node"]), since_s=detail["since_s"], until_s=int(detail["until_s"]), cause=cause)


@dataclass(frozen=True, kw_only=True)
class OutsideFlood:
    """`count` changes on a node that have no events of their own. The counts by account and operation add up to it."""

    KIND: ClassVar = EventType.OUTSIDE_FLOOD
    outcome: ClassVar = "counted"

    node: str
    since_s: int
    until_s: int
    count: int
    accounts: Mapping[str, int] = field(default_factory=dict)
    operations: Mapping[str, int] = field(default_factory=dict)
    guests: tuple[int, ...] = ()

    @property
    def summary(self) -> Text:
        return _FLOOD.format(n=self.count, node=self.node)

    def to_detail(self) -> dict[str, Json]:
        return {
            **_shared_detail(self.node, self.summary),
            "since_s": self.since_s,
            "until_s": self.until_s,
            "count": self.count,
            "proxmox_accounts": dict(self.accounts),
            "operations": dict(self.operations),
            "guests": [*self.guests],
        }

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> Self:
        return cls(
            node=str(detail["node"]),
            since_s=int(detail["since_s"]),
            until_s=int(detail["until_s"]),
            count=int(detail["count"]),
            accounts=dict(detail["proxmox_accounts"]),
            operations=dict(detail["operations"]),
            guests=tuple(int(vmid) for vmid in detail["guests"]),
        )


type OutsideRecord = OutsideTask | OutsideEdit | OutsideGap | OutsideFlood

_BY_KIND: Mapping[str, type[OutsideRecord]] = {
    record.KIND: record for record in (OutsideTask, OutsideEdit, OutsideGap, OutsideFlood)
}
OUTSIDE_KINDS = frozenset(_BY_KIND)


def read_outside(kind: str, detail: Mapping[str, Json]) -> OutsideRecord | None:
    """Return what an event records, or None if it is of another kind or its detail is corrupt."""
    try:
        return _BY_KIND[kind].from_detail(detail)
    except KeyError, TypeError, ValueError:
        return None


def _shared_detail(node: str, summary: Text) -> dict[str, Json]:
    return {"claimed_by": CLAIMED_BY, "node": node, **text_detail("seen", summary)}


_REPORTED = Text("Proxmox reports: {title} on {node}, by {actor}")
_FLOOD = Text("Proxmox reports {n} more {n:change|changes} on {node}, too many to record each")
_GAPS = {
    GapCause.FIRST_START: Text("Earlier changes on {node} are not recorded: the watch had not read this node yet"),
    GapCause.ROTATED: Text("Changes on {node} may be missing: the node no longer has its records of that period"),
    GapCause.UNREADABLE: Text("Changes on {node} may be missing: the bot cannot read the node's records"),
}
