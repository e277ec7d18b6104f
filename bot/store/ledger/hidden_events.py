"""Recognize the events that concern a hidden cluster although their cluster column does not say so.

A command is recorded before it is parsed, and some never get a cluster. Events are signed and cannot be completed
afterwards, so this reads their bodies, which have the same keys in every release.
"""

import re
from collections.abc import Collection

from sqlalchemy import ColumnElement, FromClause, and_, case, exists, false, func, literal, or_, select

from bot.core.events import EventType
from bot.core.units import DAY_US
from bot.ledger.entries import ClusterTraces, ReadAccess
from bot.store.db.tables import audit_event, request
from bot.store.ledger.holders import is_actor
from bot.store.ledger.text_search import TextPosition

_Condition = ColumnElement[bool]
_REFUSALS = (EventType.COMMAND_REFUSED.value, EventType.REQUEST_REFUSED.value)
_OUTCOMES = (EventType.COMMAND_ANSWERED.value, EventType.COMMAND_FAILED.value, *_REFUSALS)
_CONFIGURATION = (EventType.CONFIG_CHANGED.value, EventType.CONFIG_REFUSED.value)
_MAX_COMMAND_US = DAY_US  # a command that a crash interrupts is answered after the restart
# These patterns mean the same in Python and PostgreSQL.
_IN_STRING = r'(?:[^"\\]|\\.)*'
_BEFORE_NAME = rf'(?:{_IN_STRING}(?:[^a-z0-9_"\\-]|\\[^u]|\\u....))?'
_AFTER_NAME = "[^a-z0-9_-]"


def is_shown(access: ReadAccess, traces: ClusterTraces) -> _Condition:
    """Build the condition that an event reveals none of the clusters in `access.but`."""
    event = audit_event.c
    exempt_accounts = [] if traces.is_public else sorted(access.accounts)
    is_hidden = case(
        (is_actor(event.actor, event.at_us, exempt_accounts), 0),
        (event.kind == EventType.COMMAND_RECEIVED.value, _input_verdict(access.but, traces)),
        (event.kind.in_(_CONFIGURATION), int(traces.is_public)),  # lists every cluster's hosts
        (_reveals(audit_event, access.but, traces), 1),
        else_=0,
    )
    return is_hidden == 0


def _input_verdict(hidden: Collection[str], traces: ClusterTraces) -> ColumnElement[int]:
    """Judge a `command.received` like the event that ends its command, or by itself while there is none."""
    received = audit_event.c
    outcome = audit_event.alias("outcome_event")
    is_hidden = or_(
        _reveals(outcome, hidden, traces),
        and_(outcome.c.cluster.is_(None), _names(received.body, traces.names)),  # its copy of the line may be cut
    )
    by_outcome = (
        select(case((is_hidden, 1), else_=0))
        .where(outcome.c.actor == received.actor, outcome.c.kind.in_(_OUTCOMES))
        .where(outcome.c.at_us.between(received.at_us, received.at_us + _MAX_COMMAND_US))
        .where(TextPosition(outcome.c.body, _key_member(received.body)) > 0)
        .order_by(outcome.c.at_us, outcome.c.seq)
        .limit(1)
        .correlate(audit_event)
    )
    return func.coalesce(by_outcome.scalar_subquery(), case((_reveals(audit_event, hidden, traces), 1), else_=0))


def _reveals(events: FromClause, hidden: Collection[str], traces: ClusterTraces) -> _Condition:
    event = events.c
    # A node or guest of another cluster is answered with that cluster's name.
    points_to_hidden = _matches(event.body, rf'"said":"{_IN_STRING} is in {_BEFORE_NAME}{_any_of(hidden)}{_AFTER_NAME}')
    in_open_cluster = or_(
        and_(event.kind.in_(_REFUSALS), _names(event.body, traces.names)),
        and_(event.kind == EventType.COMMAND_ANSWERED.value, points_to_hidden),
    )
    exports = select(request.c.id).where(request.c.cluster == "", _names(request.c.plan_text, traces.names))
    without_cluster = or_(
        _names(event.body, traces.names),
        _matches(event.body, f'"cluster":"{_any_of(hidden)}"'),  # its nodes were read, as for an overview
        _was_addressed_to_hidden(events, traces),
        event.request_id.in_(exports.correlate(None)),
        and_(or_(event.action.is_(None), event.action == "requests"), _names_request(events, hidden)),
    )
    return or_(
        event.cluster.in_(sorted(hidden)),
        and_(event.cluster.is_not(None), in_open_cluster),
        and_(event.cluster.is_(None), without_cluster),
    )


def _was_addressed_to_hidden(events: FromClause, traces: ClusterTraces) -> _Condition:
    """Follow the choice of a command's cluster: `--cluster`, then the channel, then the default."""
    event = events.c
    is_addressed = _is_from(event.body, traces.channels)
    if traces.is_default:
        is_unparsed = and_(event.action.is_(None), event.kind != EventType.COMMAND_ANSWERED.value)
        takes_default = or_(event.action.in_(("ack", "snooze")), is_unparsed)
        is_command = event.kind.in_((EventType.COMMAND_RECEIVED.value, *_OUTCOMES))
        is_addressed = or_(is_addressed, and_(is_command, takes_default, ~_is_from(event.body, traces.open_channels)))
    if not traces.open_clusters:
        return is_addressed
    option = rf'"line":"{_IN_STRING}--cluster[ =]{_any_of(traces.open_clusters)}{_AFTER_NAME}'
    return and_(is_addressed, ~_matches(event.body, option))


def _is_from(body: ColumnElement[str], channels: Collection[str]) -> _Condition:
    return or_(false(), *(TextPosition(body, f'"channel":"{channel}"') > 0 for channel in sorted(channels)))


def _names_request(events: FromClause, hidden: Collection[str]) -> _Condition:
    is_named = TextPosition(events.c.body, literal(" ") + request.c.id) > 0
    has_request = exists().where(request.c.cluster.in_(sorted(hidden)), is_named).correlate(events)
    return and_(events.c.kind.in_((EventType.COMMAND_RECEIVED.value, *_OUTCOMES)), has_request)


def _names(body: ColumnElement[str], names: Collection[str]) -> _Condition:
    """Return whether a typed line, a reply or an audit query has one of the names as a word."""
    return _matches(body, rf'"(?:line|said|what)":"{_BEFORE_NAME}{_any_of(names)}{_AFTER_NAME}')


def _matches(body: ColumnElement[str], pattern: str) -> _Condition:
    return func.lower(body).regexp_match(pattern)


def _any_of(names: Collection[str]) -> str:
    return f"(?:{'|'.join(re.escape(name.lower()) for name in sorted(names))})"


def _key_member(body: ColumnElement[str]) -> ColumnElement[str]:
    """Cut `"key":"…"` from a body. Its keys are sorted, so `line` follows."""
    start = TextPosition(body, '"key":"')
    end = TextPosition(body, ',"line":')
    return case((and_(start > 0, end > start), func.substr(body, start, end - start)))
