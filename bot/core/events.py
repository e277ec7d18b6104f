"""One thing that happened, for the audit ledger: its kind, its canonical text, its place in the hash chain. Pure."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from hashlib import sha256

from bot.core.action import Json

GENESIS = "0" * 64
MAX_INT = 2**53 - 1


class EventType(StrEnum):
    """Everything that is ever recorded; a closed list, others script against it."""

    LEDGER_STARTED = "ledger.started"
    LEDGER_UPGRADED = "ledger.upgraded"  # its database was brought to the tables of a newer version
    LEDGER_COPIED = "ledger.copied"  # all before this was brought here from another database
    LEDGER_MOVED = "ledger.moved"  # it goes on in another database, and no bot starts on this one
    LEDGER_REOPENED = "ledger.reopened"  # it was moved, but goes on here nevertheless
    BOT_STARTED = "bot.started"
    BOT_STOPPED = "bot.stopped"
    COMMAND_RECEIVED = "command.received"
    COMMAND_ANSWERED = "command.answered"
    COMMAND_REFUSED = "command.refused"
    COMMAND_FAILED = "command.failed"
    CONFIG_CHANGED = "config.changed"
    CONFIG_REFUSED = "config.refused"  # a bot at work was told to take one that it cannot work with
    POLICY_CHANGED = "policy.changed"
    PERSON_LINKED = "person.linked"  # to other accounts or logins than before
    AUDIT_READ = "audit.read"
    AUDIT_EXPORTED = "audit.exported"
    AUDIT_KEY_CHANGED = "audit.key_changed"  # checkpoints are signed by this key from now on
    AUDIT_FOUND_BROKEN = "audit.found_broken"  # a row is not as it was written: nothing is signed
    AUDIT_RECOVERED = "audit.recovered"  # an older database is in use, and somebody took responsibility for that
    AUDIT_HELD = "audit.held"  # nothing of this is taken out of the database until it is released
    AUDIT_RELEASED = "audit.released"
    AUDIT_PRUNED = "audit.pruned"  # the oldest events are in a sealed file, and no longer in the database
    REQUEST_CREATED = "request.created"
    REQUEST_REFUSED = "request.refused"
    REQUEST_APPROVED = "request.approved"
    REQUEST_DENIED = "request.denied"
    REQUEST_EXPLAINED = "request.explained"  # why it was denied or stopped, said afterwards
    REQUEST_CANCELLED = "request.cancelled"
    REQUEST_EXPIRED = "request.expired"
    REQUEST_SUPERSEDED = "request.superseded"
    REQUEST_REMINDED = "request.reminded"
    REQUEST_ESCALATED = "request.escalated"
    VOTE_RECORDED = "vote.recorded"
    VOTE_REFUSED = "vote.refused"
    RUN_CLAIMED = "run.claimed"
    RUN_STOPPING = "run.stopping"
    RUN_STARTED = "run.started"  # a step, before its first remote byte
    RUN_FINISHED = "run.finished"  # a step
    RUN_SUCCEEDED = "run.succeeded"
    RUN_FAILED = "run.failed"
    RUN_ABORTED = "run.aborted"
    RUN_INDETERMINATE = "run.indeterminate"
    RUN_RECONCILED = "run.reconciled"
    RUN_UNDONE = "run.undone"  # watched afterwards, it was seen not to hold
    RUN_REMINDED = "run.reminded"  # what it did lasts until somebody ends it, and was seen to last
    RUN_OVER = "run.over"  # that was seen to be over
    OUTPUT_ERASED = "output.erased"  # what steps printed is gone; their events stay
    BREAKGLASS_OPENED = "breakglass.opened"
    BREAKGLASS_REVIEWED = "breakglass.reviewed"
    INCIDENT_BEGAN = "incident.began"  # the watch saw, twice, that something is worse than it was
    INCIDENT_OVER = "incident.over"  # and, twice, that it is no longer so


@dataclass(frozen=True)
class Event:
    """*actor* is `TEAM/USER`, `os/LOGIN` or `bot`; *outcome* is one word; *detail* holds the rest, no floats."""

    kind: EventType
    actor: str
    cluster: str | None = None
    action: str | None = None
    request_id: str | None = None
    outcome: str | None = None
    detail: Mapping[str, Json] = field(default_factory=dict)


def canonical(body: Mapping[str, Json]) -> str:
    """The one text of *body*: RFC 8785 without floats. Raise `TypeError` or `ValueError` for what it cannot hold."""
    _require_canonical(body)
    return json.dumps(body, sort_keys=True, separators=(",", ":"), ensure_ascii=True, allow_nan=False)


def chain_hash(previous: str, body: str) -> str:
    """The hash of a row: it binds the text and, through *previous*, every row before it."""
    return sha256(b"pve-audit/1\0" + bytes.fromhex(previous) + sha256(body.encode()).digest()).hexdigest()


def _require_canonical(value: object) -> None:
    match value:
        case None | bool():
            pass
        case str():
            value.encode()  # a lone surrogate has no UTF-8, so no hash
        case int():
            if abs(value) > MAX_INT:
                raise ValueError(f"no exact number in JSON: {value}")
        case Mapping():
            for key, item in value.items():
                if not isinstance(key, str):
                    raise TypeError(f"not a JSON key: {key!r}")
                _require_canonical(key)
                _require_canonical(item)
        case list() | tuple():
            for item in value:
                _require_canonical(item)
        case _:
            raise TypeError(f"not for the ledger: {type(value).__name__}")
