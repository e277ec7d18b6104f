"""OCSF 1.8, class 6003 (API Activity): https://schema.ocsf.io/1.8.0/classes/api_activity.

The hash chain and the event details have no OCSF attribute, and go into `unmapped` under their ledger names.
"""

from collections.abc import Mapping
from enum import IntEnum

from bot.core.action import Json
from bot.core.events import EventType, canonical
from bot.ledger.formats.product import NAME, VERSION
from bot.ledger.formats.record import Record
from bot.ledger.formats.severity import event_severity, event_status
from bot.ledger.formats.shortening import body_fields
from bot.ledger.outside import CLAIMED_BY, OutsideChange, read_outside

SCHEMA = "1.8.0"
CATEGORY = 6
CLASS = 6003


class Activity(IntEnum):
    CREATE = 1
    READ = 2
    UPDATE = 3
    OTHER = 99


_ACTIVITIES: Mapping[str, Activity] = {
    EventType.REQUEST_CREATED: Activity.CREATE,
    EventType.AUDIT_READ: Activity.READ,
    EventType.OUTSIDE_TASK: Activity.UPDATE,
    EventType.OUTSIDE_EDIT: Activity.UPDATE,
}
_UPDATES = ("request.", "vote.", "run.", "breakglass.")


def format_ocsf(record: Record) -> str:
    """Format an event as one line. OCSF times are Unix milliseconds; the exact time is in `unmapped`."""
    return canonical({**_classification(record), **_actor(record), **_resources(record), **_context(record)})


def _classification(record: Record) -> dict[str, Json]:
    activity = _activity(record.get_str("kind"))
    return {
        "category_uid": CATEGORY,
        "class_uid": CLASS,
        "activity_id": int(activity),
        "activity_name": activity.name.title() if activity is not Activity.OTHER else record.get_str("kind"),
        "type_uid": CLASS * 100 + activity,
        "severity_id": int(event_severity(record)),
        "status_id": int(event_status(record)),
        "status_detail": record.get_str("outcome") or "none",
        "time": record.at_us // 1000,
        "message": _message(record),
    }


def _message(record: Record) -> str:
    if outside := read_outside(record.get_str("kind"), record.detail):
        return outside.summary.render("en")
    return " ".join(filter(None, (record.get_str("actor"), record.get_str("kind"), record.get_str("action"))))


def _activity(kind: str) -> Activity:
    return _ACTIVITIES.get(kind, Activity.UPDATE if kind.startswith(_UPDATES) else Activity.OTHER)


def _actor(record: Record) -> dict[str, Json]:
    outside = read_outside(record.get_str("kind"), record.detail)
    if isinstance(outside, OutsideChange):
        account: dict[str, Json] = {"uid": outside.qualified_account, "name": outside.account}
        return {"actor": {"user": account}, "src_endpoint": {"svc_name": CLAIMED_BY}}
    actor = record.get_str("actor")
    service = {"os": "shell", "bot": NAME}.get(actor.partition("/")[0], "slack")
    user: dict[str, Json] = {"uid": actor, "name": actor}
    if record.person:
        user["full_name"] = record.person
    return {"actor": {"user": user}, "src_endpoint": {"svc_name": service}}


def _resources(record: Record) -> dict[str, Json]:
    cluster = record.get_str("cluster")
    return {"resources": [{"name": cluster, "type": "cluster"}]} if cluster else {}


def _context(record: Record) -> dict[str, Json]:
    request = record.get_str("request_id")
    api: dict[str, Json] = {"operation": record.get_str("action") or record.get_str("kind"), "service": {"name": NAME}}
    request_fields: dict[str, Json] = {"request": {"uid": request}} if request else {}
    chain: dict[str, Json] = {"seq": record.seq, "prev_hash": record.prev_hash, "hash": record.hash}
    return {"api": api | request_fields, "metadata": _metadata(record), "unmapped": chain | body_fields(record)}


def _metadata(record: Record) -> dict[str, Json]:
    product: dict[str, Json] = {"name": NAME, "vendor_name": NAME, "version": VERSION}
    event: dict[str, Json] = {
        "uid": record.get_str("event_id"),
        "sequence": record.seq,
        "event_code": record.get_str("kind"),
    }
    return {"version": SCHEMA, "product": product, "log_name": "audit", **event}
