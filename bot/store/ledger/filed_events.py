"""The events that `audit node:` selects: those of everything that `history` lists under the node."""

import json
import re

from sqlalchemy import ColumnElement, Connection, Select, bindparam, or_, select

from bot.core.events import EventType
from bot.store.db.tables import audit_event, request
from bot.store.ledger.history_plans import outline_plan

_PROBLEM_KINDS = tuple(
    kind.value
    for kind in (
        EventType.INCIDENT_BEGAN,
        EventType.INCIDENT_OVER,
        EventType.INCIDENT_SNOOZED,
        EventType.INCIDENT_UNSNOOZED,
        EventType.INCIDENT_ACKNOWLEDGED,
        EventType.INCIDENT_UNACKNOWLEDGED,
    )
)
_event = audit_event.c


def concerns_node(connection: Connection, node: str, among: Select[str | None]) -> ColumnElement[bool]:
    """Match the events that happened on a node, and those of the requests and problems that are filed under it.

    `among` selects the request IDs of the events that the search will examine. Only their plans are read.
    """
    plans = select(request.c.id, request.c.plan_text).where(request.c.id.in_(among))
    lowercase, filed = node.lower(), []
    for id_, text in connection.execute(plans):
        if (lowercase in text or lowercase in text.lower()) and outline_plan(text).filing.has_node(node):
            filed.append(id_)
    # This pattern means the same in Python and PostgreSQL.
    names_node = _event.body.regexp_match(rf'"(?:about|nodes)":\[[^\]]*[ "]{re.escape(node)}[ "]')
    return or_(
        _event.body.contains(f'"node":{json.dumps(node)}', autoescape=True),
        # The concatenations keep the database on the index of the scan. Literals are not limited in number.
        (_event.request_id + "").in_(bindparam(None, filed, expanding=True, literal_execute=True)),
        (_event.kind + "").in_(_PROBLEM_KINDS) & names_node,
    )
