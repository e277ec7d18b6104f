"""Read what `history` shows from the event of an incident or a snooze, which any release may have written."""

import json
import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from bot.core.i18n import Text, literal, verbatim
from bot.core.legacy.sentences import GUEST_LIST, NODE_IN_TEXT
from bot.ledger.history import HistoryRow, Participant

_NUMBERED = re.compile(r"(?:vm:|ct:)?([0-9]{3,9})(?:-[0-9]+)?")  # a VMID, HA resource or replication job
# Events without `guests` name most guests only in their English text.
_DIGITS = re.compile(r"[0-9]{3}")  # rules out most texts quickly
_WHOLE_CLUSTER = "all"  # the key of a cluster's snooze
_QUOTATION = re.compile(r"“[^”]*”")
# The keys of these kinds do not name their node.
_WITHOUT_NODE = frozenset(
    {"ha-error", "ha-master", "ha-migration", "ha-stuck", "lock", "misplaced", "removed", "stuck-task", "twice"}
)


def describe_incident(row: HistoryRow, body: str) -> HistoryRow:
    """Fill in a row's text and subjects from the event's body. A corrupt event must not hide its row."""
    try:
        return _describe(row, json.loads(body)["detail"])
    except ValueError, TypeError, LookupError, AttributeError, RecursionError:
        return row


def describe_snooze(row: HistoryRow, actor: str, body: str, configured: Collection[str]) -> HistoryRow:
    """Fill in a row as for an incident, and who snoozed it, why and until when.

    The `configured` nodes stand for those of a whole cluster's snooze, which releases up to 0.11.0 did not record.
    """
    try:
        detail = json.loads(body)["detail"]
        described = _describe(row, detail)
        members = configured if _WHOLE_CLUSTER in detail["about"] else ()
        nodes = tuple(map(str, detail.get("nodes", members)))
        return replace(
            described,
            requester=Participant(actor, str(detail["name"])),
            reason=str(detail.get("reason", "")),
            until_us=int(detail["until_us"]) if "until_us" in detail else None,
            other_nodes=nodes,
            involves=described.involves.union(map(str.lower, nodes)),
        )
    except ValueError, TypeError, LookupError, AttributeError, RecursionError:
        return replace(row, requester=Participant(actor, actor))


def _describe(row: HistoryRow, detail: Mapping[str, Any]) -> HistoryRow:
    seen, subjects = str(detail["seen"]), [word for about in detail["about"] for word in about.split()[1:]]
    unquoted = _QUOTATION.sub("", seen)
    lists = GUEST_LIST.findall(unquoted) if _DIGITS.search(unquoted) else []
    listed = (item.split()[0] for items, _ in lists for item in items.split(", "))
    numbers = (_NUMBERED.fullmatch(str(word)) for word in (*subjects, *detail.get("guests", ()), *listed))
    guests = tuple(dict.fromkeys(int(match[1]) for match in numbers if match))
    has_unkeyed_node = any(about.partition(" ")[0] in _WITHOUT_NODE for about in detail["about"])
    names = [*subjects, *(NODE_IN_TEXT.findall(unquoted) if has_unkeyed_node else ())]
    return replace(
        row,
        summary=_stored_text(detail.get("seen_text")) or verbatim(seen),
        resolution=_stored_text(detail.get("resolution")),
        guests=guests,
        involves=frozenset([*(name.lower() for name in names if not name.isdecimal()), *map(str, guests)]),
        omits_guests="guests" not in detail and any(omitted for _, omitted in lists),
    )


def _stored_text(stored: Mapping[str, str] | None) -> Text | None:
    return literal(stored["en"], stored["fr"]) if stored and stored["en"] else None
