"""The rows of /cluster/ha/status/current."""

import time

from .files import NODE, load
from .guests import all_guests
from .ha import lrm_file, manager_status, resources
from .members import is_quorate, nodes


def rows():
    status, quorate = manager_status(), int(is_quorate())
    first = {"id": "quorum", "type": "quorum", "node": NODE, "quorate": quorate}
    first["status"] = "OK" if quorate else "No quorum!"
    if not status["master_node"]:
        return [first]
    wanted, placed = resources(), status["service_status"]
    return [
        first,
        _master(status, quorate),
        {"id": "fencing", "type": "fencing", "node": status["master_node"], **_armed(status)},
        *(_lrm(node, entry["online"]) for node, entry in sorted(nodes().items())),
        *(_service(sid, service, wanted.get(sid, {})) for sid, service in sorted(placed.items())),
        *(_unplaced(sid, wanted[sid]["state"]) for sid in sorted(set(wanted) - set(placed))),
    ]


def _master(status, quorate: int):
    node, timestamp = status["master_node"], status.get("timestamp", 0)
    stale = "idle" if quorate and not resources() else "old timestamp - dead?"
    state = stale if time.time() - timestamp > 30 else "active"
    row = {"id": "master", "type": "master", "node": node, "quorate": quorate, "timestamp": timestamp}
    return row | {"status": f"{node} ({state}, {time.ctime(timestamp)})"}


def _armed(status) -> dict[str, str]:
    """Return the fencing status, following API2/HA/Status.pm."""
    disarm = status.get("disarm")
    if not disarm:
        return {"armed-state": "armed", "status": "armed (CRM watchdog active)"}
    state, mode = disarm["state"], disarm["mode"]
    watchdog = "released" if state == "disarmed" else "active"
    text = f"{state}, resource mode: {mode} (CRM watchdog {watchdog})"
    return {"armed-state": state, "resource_mode": mode, "status": text}


def _lrm(node: str, is_online: int):
    output = load(lrm_file(node), {})
    row = {"id": f"lrm:{node}", "type": "lrm", "node": node, "timestamp": output.get("timestamp", int(time.time()))}
    if not output:
        return row | {"status": f"{node} (unable to read lrm status)"}
    mode, state = output["mode"], output["state"]
    if mode == "maintenance":
        text = "maintenance mode"
    elif not is_online:
        text = "old timestamp - dead?"
    elif mode == "disarm":
        text = "disarm mode"
    else:
        text = "idle" if state == "wait_for_agent_lock" else state
    has_lock = is_online and state in ("active", "maintenance")
    watchdog = "active" if has_lock else "released" if mode == "disarm" else "standby"
    return row | {"status": f"{node} ({text}, watchdog {watchdog}, {_now()})"}


def _service(sid: str, service, keys: dict[str, str]):
    node, crm_state = service["node"], service["state"]
    state = "starting" if crm_state == "started" and not service.get("running") else crm_state
    return {
        "id": f"service:{sid}",
        "type": "service",
        "sid": sid,
        "node": node,
        "state": state,
        "crm_state": crm_state,
        "request_state": keys.get("state", "started"),
        "max_relocate": int(keys.get("max_relocate", 1)),
        "max_restart": int(keys.get("max_restart", 1)),
        "status": f"{sid} ({node}, {state})",
    }


def _unplaced(sid: str, requested: str):
    """Return the row of a service that the manager ignores or has not seen yet."""
    state = "ignored" if requested == "ignored" else "queued"
    node = all_guests().get(int(sid.partition(":")[2]), ("---",))[0]
    row = {"id": f"service:{sid}", "type": "service", "sid": sid, "node": node, "state": state}
    return row | {"request_state": requested, "status": f"{sid} ({node}, {state})"}


def _now() -> str:
    return time.strftime("%a %b %e %H:%M:%S %Y")
