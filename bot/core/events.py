"""Audit events, their canonical JSON form and the hash that chains them."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from hashlib import sha256

from bot.core.action import Json
from bot.core.i18n import Text, literal

GENESIS = "0" * 64
MAX_INT = 2**53 - 1


class EventType(StrEnum):
    """Every type of ledger event. The values are a public interface."""

    LEDGER_STARTED = "ledger.started"
    LEDGER_UPGRADED = "ledger.upgraded"  # the database schema was migrated
    LEDGER_COPIED = "ledger.copied"  # all earlier events were copied from another database
    LEDGER_MOVED = "ledger.moved"  # continues in another database; the bot refuses to start on this one
    LEDGER_REOPENED = "ledger.reopened"  # a moved database is in use again
    LEDGER_RESTORED = "ledger.restored"  # all earlier events come from a backup
    BOT_STARTED = "bot.started"
    BOT_STOPPED = "bot.stopped"
    CLOCK_AHEAD = "clock.ahead"  # the bot's time leads its host's clock
    CLOCK_RESET = "clock.reset"  # an operator ended that lead
    COMMAND_RECEIVED = "command.received"
    COMMAND_ANSWERED = "command.answered"
    COMMAND_REFUSED = "command.refused"
    COMMAND_FAILED = "command.failed"
    CONFIG_CHANGED = "config.changed"
    CONFIG_EDITED = "config.edited"  # init changed the config or a host key; running bots reload
    CONFIG_REFUSED = "config.refused"  # a reload was rejected
    POLICY_CHANGED = "policy.changed"
    PERSON_LINKED = "person.linked"  # a person's accounts or logins changed
    AUDIT_READ = "audit.read"
    AUDIT_EXPORTED = "audit.exported"
    AUDIT_KEY_CHANGED = "audit.key_changed"  # checkpoints are signed by this key from now on
    AUDIT_FOUND_BROKEN = "audit.found_broken"  # a row was altered; signing stops
    AUDIT_RECOVERED = "audit.recovered"  # an owner accepted a restored, older database
    AUDIT_HELD = "audit.held"  # a hold prevents removal from the database until released
    AUDIT_RELEASED = "audit.released"
    AUDIT_PRUNED = "audit.pruned"  # the oldest events are in a sealed file, and no longer in the database
    REQUEST_CREATED = "request.created"
    REQUEST_REFUSED = "request.refused"
    REQUEST_APPROVED = "request.approved"
    REQUEST_ACTIVATED = "request.activated"  # an approved rollout may now create its children
    REQUEST_DENIED = "request.denied"
    REQUEST_EXPLAINED = "request.explained"  # a reason for a denial or stop was added later
    REQUEST_CANCELLED = "request.cancelled"
    REQUEST_EXPIRED = "request.expired"
    REQUEST_SUPERSEDED = "request.superseded"
    REQUEST_REMINDED = "request.reminded"
    REQUEST_ESCALATED = "request.escalated"
    REQUEST_RECHECKED = "request.rechecked"  # a scheduled rollout was checked before its start
    REQUEST_WAITING = "request.waiting"  # a rollout began or ceased to wait, or a queued request got more time
    VOTE_RECORDED = "vote.recorded"
    VOTE_REFUSED = "vote.refused"
    RUN_CLAIMED = "run.claimed"
    RUN_STOPPING = "run.stopping"
    RUN_STARTED = "run.started"  # written before a step is sent to its node
    RUN_FINISHED = "run.finished"  # a step ended
    RUN_SUCCEEDED = "run.succeeded"
    RUN_FAILED = "run.failed"
    RUN_ABORTED = "run.aborted"
    RUN_INDETERMINATE = "run.indeterminate"
    RUN_RECONCILED = "run.reconciled"
    RUN_UNDONE = "run.undone"  # a drift check found that the change no longer holds
    RUN_CLEARED = "run.cleared"  # a later one found that it holds again
    RUN_REMINDED = "run.reminded"  # a temporary state, such as maintenance, is still active
    RUN_OVER = "run.over"  # that temporary state has ended
    OUTPUT_ERASED = "output.erased"  # step output was deleted; the events remain
    BREAKGLASS_OPENED = "breakglass.opened"
    BREAKGLASS_REVIEWED = "breakglass.reviewed"
    INCIDENT_BEGAN = "incident.began"  # the health monitor saw a problem in two polls
    INCIDENT_OVER = "incident.over"  # the problem was absent in two polls
    INCIDENT_ACKNOWLEDGED = "incident.acknowledged"
    INCIDENT_UNACKNOWLEDGED = "incident.unacknowledged"  # withdrawn before its expiry
    INCIDENT_SNOOZED = "incident.snoozed"
    INCIDENT_UNSNOOZED = "incident.unsnoozed"  # ended before its expiry
    TASK_DISMISSED = "task.dismissed"
    GUEST_DISMISSED = "guest.dismissed"
    GUEST_UNDISMISSED = "guest.undismissed"  # it runs again
    OUTSIDE_TASK = "outside.task"  # Proxmox reports a task that the bot did not start
    OUTSIDE_EDIT = "outside.edit"  # Proxmox reports a config edit that the bot did not make
    OUTSIDE_GAP = "outside.gap"  # such changes may be missing for a period
    OUTSIDE_FLOOD = "outside.flood"  # such changes were only counted


@dataclass(frozen=True)
class Event:
    """An audit event. `actor` is `TEAM/USER`, `os/LOGIN` or `bot`; `outcome` is one word; `detail` has no floats."""

    kind: EventType
    actor: str
    cluster: str | None = None
    action: str | None = None
    request_id: str | None = None
    outcome: str | None = None
    detail: Mapping[str, Json] = field(default_factory=dict)


def canonical(body: Mapping[str, Json]) -> str:
    """Serialize as canonical JSON (RFC 8785 without floats). Raise `TypeError` or `ValueError` if impossible."""
    _require_canonical(body)
    return json.dumps(body, sort_keys=True, separators=(",", ":"), ensure_ascii=True, allow_nan=False)


def chain_hash(previous: str, body: str) -> str:
    """Return a ledger row's hash, which covers its body and, through `previous`, every earlier row."""
    return sha256(b"pve-audit/1\0" + bytes.fromhex(previous) + sha256(body.encode()).digest()).hexdigest()


def text_detail(key: str, text: Text | None) -> dict[str, Json]:
    """Return a text's entries in an event's detail: English under `key`, and French under `key`_fr."""
    if text is None:
        return {key: None}
    return {key: text.render("en"), f"{key}_fr": text.render("fr")}


def read_text_detail(detail: Mapping[str, Json], key: str) -> Text | None:
    """Return a recorded text. What people typed, and most of what 0.10.0 recorded, has only one language."""
    english = detail.get(key)
    return literal(str(english), str(detail.get(f"{key}_fr") or english)) if english else None


def _require_canonical(value: object) -> None:
    match value:
        case None | bool():
            pass
        case str():
            value.encode()  # a lone surrogate has no UTF-8, so no hash
        case int():
            if abs(value) > MAX_INT:
                raise ValueError(f"integer out of range for JSON: {value}")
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
            raise TypeError(f"unsupported type in an audit event: {type(value).__name__}")
