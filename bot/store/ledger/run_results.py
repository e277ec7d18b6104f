"""Read the level and worst finding of runs from the events that ended them."""

import json
from collections.abc import Collection

from sqlalchemy import Connection, bindparam, or_, select

from bot.approvals.request import STATE_EVENTS, WITH_RESULT
from bot.core.run_result import RESULT_KEY, RunResult, read_result
from bot.store.db.tables import audit_event

_event = audit_event.c
# The concatenation keeps the database from using the index of event types, which has the ends of all runs.
_ENDS = (
    select(_event.request_id, _event.body)
    .where(
        _event.request_id.in_(bindparam("ids")),
        or_(*(_event.kind + "" == STATE_EVENTS[state].value for state in sorted(WITH_RESULT))),
    )
    .order_by(_event.seq + 0)
)


def load_results(connection: Connection, ids: Collection[str]) -> dict[str, RunResult]:
    """Return the results that warn, by request ID. A run whose events were pruned has none."""
    ends = connection.execute(_ENDS, {"ids": [*ids]}).all() if ids else []
    last_ends = {end.request_id: end.body for end in ends}  # a resumed run ends again
    return {id_: result for id_, body in last_ends.items() if (result := _parse_result(body))}


def _parse_result(body: str) -> RunResult | None:
    if f'"{RESULT_KEY}":' not in body:  # most runs have none, and their facts can be long
        return None
    try:
        return read_result(json.loads(body)["detail"])
    except ValueError, TypeError, LookupError, RecursionError:  # a corrupt event must not hide its request
        return None
